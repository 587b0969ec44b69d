--#include errors

-- Reads a key without subscribing to it (rule W1). Redis 6.0 has no GETEX, so there it subscribes.
local function peek(key)
    local value = redis.pcall('GETEX', key)
    local unknown = failed(value) and string.find(value.err, 'Unknown Redis command', 1, true)
    if unknown then return redis.pcall('GET', key) end
    return value
end
