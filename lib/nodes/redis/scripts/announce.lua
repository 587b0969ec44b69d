-- Announces that a writer waits for the readers of a lock. Rule C3.
--
-- ARGV[1]  for how many ms, or 0 if the writer no longer waits
--#include errors
--#include readers
--#include replies

local lock, announcement, wait_ms = KEYS[1], KEYS[2], ARGV[1]

local value = redis.pcall('GET', lock)
if failed(value) then return value end
if wait_ms == '0' then
    -- Rewriting the lock's key notifies the readers, and other writers, which announce themselves
    -- again.
    if redis.call('DEL', announcement) == 0 then return DONE end
    if is_shared(value) then
        redis.call('SET', lock, value, 'KEEPTTL')
    elseif not value then
        redis.pcall('SET', lock, 1, 'PX', 1)
        redis.call('DEL', lock)
    end
elseif is_shared(value) then
    redis.call('SET', announcement, 1, 'PX', wait_ms)
end
return DONE
