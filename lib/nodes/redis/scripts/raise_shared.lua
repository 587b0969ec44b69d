-- Like raise.lua, but any reader may have the lock's key. Rule C4.
--#include errors
--#include lift
--#include readers
--#include replies
--#include value

local lock, counter = KEYS[1], KEYS[2]
local token, target, life_ms = ARGV[1], ARGV[2], ARGV[3]

local value = redis.pcall('GET', lock)
if failed(value) then return value end
if is_shared(value) then
    -- Another reader may have counted further since. That is just as good.
    local stored = redis.pcall('GET', counter)
    if type(stored) == 'string' and (tonumber(stored) or 0) > tonumber(target) then return DONE end
elseif not value or token_of(value) ~= token then
    return ABSENT
end
return lift(counter, target, life_ms)
