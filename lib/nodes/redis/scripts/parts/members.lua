-- A line is a sorted set of members, scored by their tickets. It outlives its lease by this long, so
-- that a roll call can still ring them. requests/lines.cpp has the same number.
local KEPT_MS = 10000

local function permits_of(member)
    return tonumber(string.match(member, '^%d+')) or 1
end

-- Only a semaphore's members have a number of slots in their names.
local function slots_of(member)
    return tonumber(string.match(member, '^%d+/(%d+)')) or math.huge
end
