-- Acquires or repairs a reader's share of a lock. Rules C1 .. C4.
--
-- KEYS[1]  the lock
-- KEYS[2]  its fencing counter, or the lock again if nothing is counted
-- KEYS[3]  the set of its readers
-- KEYS[4]  the announcement of a waiting writer. A repair leaves it out
--
-- ARGV and the replies are those of acquire.lua, but a refused repair replies nil.
--#include clock
--#include errors
--#include peek
--#include postpone
--#include readers
--#include value

local lock, readers, announcement = KEYS[1], KEYS[3], KEYS[4]
local counter = ARGV[3] and KEYS[2]
local value, ttl_ms = ARGV[1], ARGV[2]

-- A waiting reader has subscribed to the lock's key (rule W1). That is enough if it yields to a
-- waiting writer: the key changes when the writer gets the lock or gives up.
local writer_waits = announcement and peek(announcement)
if failed(writer_waits) then return writer_waits end
local held = peek(lock)
local shared = is_shared(held)
if writer_waits and (shared or not held) then
    return {0, redis.call('PTTL', announcement), 'writer'}
end
if not shared then
    if held and not announcement then return false end
--#include take
end

--#include reader_notes

-- A first reader without a label has stored no time. Its fencing token, which follows the clock, is
-- the only hint of when it came.
local first_count = token_of(held) ~= ALL_READERS and counter and peek(counter)

-- Moves the only reader from the lock's key into the set.
local function start_set(now)
    local left_ms = redis.call('PTTL', lock)
    -- A lock that was deleted by hand may have left its set behind.
    redis.call('DEL', readers)
    redis.call('ZADD', readers, now + left_ms, token_of(held), now + left_ms, LATEST)
    redis.call('PEXPIRE', readers, left_ms)
    redis.call('SET', lock, ALL_READERS .. string.sub(held, TOKEN_LENGTH + 1), 'KEEPTTL')
    add_note(readers, held, type(first_count) == 'string' and '~' .. string.sub(first_count, 1, 16))
end

local function join(now)
    if token_of(held) ~= ALL_READERS then
        start_set(now)
    elseif redis.call('ZREMRANGEBYSCORE', readers, 0, now) > 0 then
        remove_stale_notes(readers)
    end
    local expiry = now + ttl_ms
    local changed = postpone(readers, expiry, token_of(value), LATEST)
    local expires_last = changed == 2
    if expires_last then
        redis.call('PEXPIRE', readers, ttl_ms)
        redis.call('SET', lock, ALL_READERS .. string.sub(value, TOKEN_LENGTH + 1), 'PX', ttl_ms)
    end
    add_note(readers, value, string.format('%.0f', math.floor(now / 1000)))
end

local function count()
--#inline count
    return finish_count()
end

local time = redis.pcall('TIME')
if failed(time) then return time end
local granted = counter and count() or {ok = 'OK'}
if failed(granted) then return granted end
local joined, why = pcall(join, to_ms(time))
if joined then return granted end
-- Rule N10: only QLHALF says that something may have been written.
return redis.error_reply('QLHALF the lock was shared in part: ' .. (failed(why) or why))
