-- Gives one or two members of a sorted set at least this score, and returns how many have changed.
local function postpone(set, score, first, second)
    local changed = redis.pcall('ZADD', set, 'GT', 'CH', score, first, score, second or first)
    if type(changed) == 'number' then return changed end
    -- Redis 6.0 has no GT. Any other error comes again here.
    changed = 0
    for _, member in ipairs({first, second}) do
        if redis.call('ZADD', set, 'INCR', 0, member) - score < 0 then
            changed = changed + redis.call('ZADD', set, 'CH', score, member)
        end
    end
    return changed
end
