-- Puts the fencing counter of a lock back on the only server, after a restart. Replies DONE, or
-- ABSENT if the lock has another token or the counter is larger: then the lock was broken, or another
-- client has held it. An equal or smaller counter has come from a snapshot. Rule G7.
--#include clock
--#include errors
--#include replies
--#include value

local lock, counter = KEYS[1], KEYS[2]
local token, number, life_ms = ARGV[1], ARGV[2], ARGV[3]

local value = redis.pcall('GET', lock)
if failed(value) then return value end
if not value or token_of(value) ~= token then return ABSENT end
if (tonumber(redis.call('GET', counter)) or 0) > tonumber(number) then return ABSENT end
-- Rule F4: the counter expires only after the clock has passed it.
local lead_ms = math.max(number / 1000 - to_ms(redis.call('TIME')), 0)
local px = string.format('%.0f', life_ms + lead_ms)
redis.call('SET', counter, number, 'PX', px)
return DONE
