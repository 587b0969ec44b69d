--#include clock
--#include errors
--#include replies

-- Sets the counter to `target`, unless it is missing or larger. Rule F2.
local function lift(counter, target, life_ms)
    local stored = redis.pcall('GET', counter)
    if failed(stored) then return stored end
    local number = stored and tonumber(stored)
    if not number or number > tonumber(target) then return ABSENT end
    local time = redis.pcall('TIME')
    if failed(time) then return time end
    -- Rule F4: the counter expires only after the clock has passed it.
    local lead_ms = math.max(target / 1000 - to_ms(time), 0)
    redis.call('SET', counter, target, 'PX', string.format('%.0f', life_ms + lead_ms))
    return DONE
end
