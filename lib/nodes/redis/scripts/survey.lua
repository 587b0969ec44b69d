-- Reports who waits for a lock, and which slots of a semaphore are taken. Rule S3.
--
-- KEYS[1]  the lock, or the name of a slot without its number
-- ARGV[1]  its line. See inspect.lua for why it is an argument
-- ARGV[2]  the number of slots, or 0
--
-- Replies {a '1' or '0' for each slot, the line's length or -1, the permits of its first member or 0}.
--#include errors
--#include members

local line, slots = ARGV[1], {}
for i = 1, tonumber(ARGV[2]) do slots[i] = KEYS[1] .. (i - 1) end

-- Older ACLs have no MGET. Asking first leaves nothing in the server's ACL LOG.
local function read_all()
    local known, allowed = pcall(redis.acl_check_cmd, 'MGET', slots[1])
    if known and not allowed then return end
    local values = redis.pcall('MGET', unpack(slots))
    return not failed(values) and values
end

local values, taken = slots[1] and read_all(), {}
for i, slot in ipairs(slots) do
    local present = values and values[i] or not values and redis.call('PTTL', slot) ~= -2
    taken[i] = present and '1' or '0'
end

local members = redis.pcall('ZRANGE', line, 0, -1)
local alive = members[1] and redis.call('PTTL', line) >= KEPT_MS
return {table.concat(taken), failed(members) and -1 or #members, alive and permits_of(members[1]) or 0}
