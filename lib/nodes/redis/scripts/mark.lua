-- Writes a job's run record: its expiry in ms of the server's clock, a space and a text. A newer
-- record is kept. Rule O5.
--#include clock
--#include errors
--#include replies

local key, expiry, text = KEYS[1], ARGV[1], ARGV[2]

-- Orders the runs of a history: by their numbers, and a result after its start. Expiries cannot,
-- because a promoted replica has records that another clock has dated.
local function rank(record)
    local number, outcome = string.match(record, '^%d+ run1 (%d+) %S+ (%a+)')
    return number and 2 * tonumber(number) + (outcome == 'running' and 0 or 1)
end

local function replaces(new, old)
    local of_run_key = string.find(key, '#quorumlock:key=', 1, true)
    local new_rank, old_rank = rank(new), rank(old)
    if new_rank and old_rank and new_rank ~= old_rank and not of_run_key then
        return new_rank > old_rank
    end
    -- A later run of a key may have a shorter period. Distant numbers may be unrelated (rule O3).
    local MAX_GAP = 2 * 10000
    local gap = new_rank and old_rank and new_rank - old_rank or 0
    if gap > 0 and gap <= MAX_GAP then return true end
    return tonumber(expiry) > tonumber(string.match(old, '^%d+') or 0)
end

local old, new = redis.pcall('GET', key), expiry .. ' ' .. text
if failed(old) then return old end
if old and not replaces(new, old) then return DONE end
local stored = redis.pcall('SET', key, new, 'PXAT', expiry)
if failed(stored) and string.find(stored.err, 'syntax error', 1, true) then
    -- Redis 6.0 has no PXAT.
    local left_ms = math.max(expiry - to_ms(redis.call('TIME')), 1)
    stored = redis.pcall('SET', key, new, 'PX', string.format('%.0f', left_ms))
end
return failed(stored) and stored or DONE
