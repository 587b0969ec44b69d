-- The end of a script. Sets `lock` to `value` for `ttl_ms` if it is free, and counts the grant unless
-- `counter` is nil. See acquire.lua for the replies. It is not a function, because Lua would make
-- that anew for each run.

-- The lock comes first: a server that is out of memory refuses only a script's first write.
local set = redis.pcall('SET', lock, value, 'NX', 'PX', ttl_ms)
if not set then
--#include value
    -- Only a refusal reads the key, because reading subscribes to it (rule W1).
    local held = redis.pcall('GET', lock)
    if type(held) ~= 'string' then return {0, redis.call('PTTL', lock)} end
    -- Rule F9: a plain SET of this attempt may have taken the lock, which is then counted here.
    if held ~= value or not counter then
        local space = TOKEN_LENGTH + 1
        local has_note = string.sub(held, space, space) == ' '
        local note = has_note and string.sub(held, space + 1, MAX_SHOWN) or ''
        return {0, redis.call('PTTL', lock), note, token_of(held)}
    end
elseif set.err or not counter then
    return set
end

--#inline count
local counted = finish_count()
if not failed(counted) or not set then return counted end
-- Rule N10: an error says that nothing was written. QLHALF is the only exception.
local deleted = redis.pcall('DEL', lock)
if not failed(deleted) then return counted end
return redis.error_reply('QLHALF the lock was set and not counted: ' .. counted.err)
