-- Reports who waits for a lock, and which slots of a semaphore are taken. Rule S3.
--
-- KEYS[1]  the lock, or the name of a slot without its number
-- KEYS[2]  and following: the slots, and then optionally the line
-- ARGV[1]  the number of slots, or 0
--
-- Replies {a mark for each slot, the line's length or -1, the permits that a try leaves free}. A free
-- slot has '0'. Different tokens usually have different marks.
--#include members
--#include slots

local slots = {unpack(KEYS, 2, ARGV[1] + 1)}
local line = KEYS[#slots + 2]

local function mark_of(value)
    if failed(value) or #value < 32 then return '1' end
    return string.char(49 + (17 * string.byte(value, 31) + string.byte(value, 32)) % 77)
end

local values, taken = slots[1] and read_all(slots), {}
for i, slot in ipairs(slots) do
    local value = values and values[i] or not values and redis.pcall('GET', slot)
    taken[i] = value and mark_of(value) or '0'
end

if not line then return {table.concat(taken), -1, 0} end
local members = redis.pcall('ZRANGE', line, 0, -1)
local alive = members[1] and redis.call('PTTL', line) >= KEPT_MS
-- A try leaves the first waiter's permits free, so that it does not starve (rule S4). Several
-- members are checked, because that waiter may stand behind a holder, or behind newcomers whose
-- tickets are still wrong.
local FRONT, kept = 8, 0
for i = 1, alive and math.min(#members, FRONT) or 0 do
    if slots_of(members[i]) >= #slots then kept = math.max(kept, permits_of(members[i])) end
end
return {table.concat(taken), failed(members) and -1 or #members, kept}
