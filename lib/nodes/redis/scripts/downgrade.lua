-- Replaces a writer's token by a reader's, and issues a new fencing token. Rule C6.
--
-- KEYS[1]  the lock
-- KEYS[2]  its fencing counter, or the lock again if nothing is counted
-- KEYS[3]  the set of its readers, so that the ACL refuses a user who may not be a reader. While a
--          slot moves, the lock again (rule C5)
-- ARGV[1]  the writer's token, followed by the reader's value
--
-- The other ARGV, and the reply to a grant, are those of acquire.lua. Otherwise it replies ABSENT or
-- TAKEN.
--#include errors
--#include replies
--#include value

local lock, counter = KEYS[1], ARGV[3] and KEYS[2]
local writer, value, ttl_ms = token_of(ARGV[1]), string.sub(ARGV[1], TOKEN_LENGTH + 1), ARGV[2]

local function count()
--#inline count
    return finish_count()
end

local held = redis.pcall('GET', lock)
if failed(held) then return held end
if not held then return ABSENT end
if token_of(held) ~= writer then return TAKEN end

local granted = counter and count() or {ok = 'OK'}
if failed(granted) then return granted end
local set = redis.pcall('SET', lock, value, 'PX', ttl_ms)
return failed(set) and set or granted
