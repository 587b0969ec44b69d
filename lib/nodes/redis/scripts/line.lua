-- Changes a client's place in a line. See include/quorumlock/node_line.h, and rules U1 to U4.
--
-- KEYS[1]  the line
-- KEYS[2]  optional. The member's note, which 'leave' removes
-- ARGV[1]  'enter', 'pass' or 'leave'
-- ARGV[2]  the member
-- ARGV[3]  the lease in ms
-- ARGV[4]  its ticket
-- ARGV[5]  how many of the first members are rung in any case
-- ARGV[6]  the note. With 'leave', 'tracked' if the server still tracks the member's bell
--
-- 'leave' replies 1 if others wait, or else 0. The others reply with the fields of LineAnswer, or
-- with 0 if the line is full.
--#include errors
--#include members

local line, action, me, life_ms = KEYS[1], ARGV[1], ARGV[2], ARGV[3] + KEPT_MS
local MAX_MEMBERS = 10000
-- Usually only this many members are read: a waiter further back needs no exact position.
local FRONT = 64
local reads = permits_of(me) == 0

-- Wakes a member by touching its bell, an absent key that it tracks. PUBLISH would be simpler, but
-- the documented ACL lacks it. A bell cannot be declared in KEYS, because only the line knows its
-- members. If a server refuses undeclared keys, the member polls.
local function ring(member)
    local bell = line .. ':' .. member
    redis.pcall('SET', bell, 1, 'PX', 1000)
    redis.pcall('DEL', bell)
end

local function range(last)
    return redis.call('ZRANGE', line, 0, last)
end

local function ring_readers()
    for _, member in ipairs(range(-1)) do
        if permits_of(member) > 0 then return end
        ring(member)
    end
end

local my_slots = slots_of(me)

-- Wakes the members whose turn has come now that this member has left or moved. That includes
-- members with more slots than all ahead of them, which may use the extra slots (rule S5).
local function ring_called(first, former)
    if not reads and permits_of(first) == 0 then
        ring_readers()
    elseif first ~= former then
        ring(first)
    end
    local most = slots_of(first)
    if my_slots <= most then return end
    for _, member in ipairs(range(-1)) do
        if slots_of(member) > most then
            most = slots_of(member)
            if member ~= me then ring(member) end
        end
    end
end

-- Wakes members behind the first, because there are free slots for them too (rule S4).
local function ring_followers(front)
    for i = 2, math.min(#front, tonumber(ARGV[5])) do
        if front[i] ~= me then ring(front[i]) end
    end
end

local function leave(former)
    if ARGV[6] == 'tracked' then ring(me) end
    if KEYS[2] then redis.pcall('DEL', KEYS[2]) end
    if not former then return 0 end
    local removed = redis.call('ZREM', line, me) == 1
    local front = range(math.max(tonumber(ARGV[5]) - 1, 0))
    if not front[1] then return 0 end
    if former == me then redis.call('PEXPIRE', line, life_ms) end
    if removed then ring_called(front[1], former) end
    ring_followers(front)
    return 1
end

-- Returns the permits ahead of this member, its floor (see LineAnswer), whether it is in `members`,
-- and the index of the first member that has to wait for it.
local function find_me(members)
    local ahead, floor, found = 0, 0, false
    for i, member in ipairs(members) do
        local permits = math.max(permits_of(member), reads and 0 or 1)
        if member == me then
            found = true
        elseif found then
            if permits > 0 then return ahead, floor, true, i - 1 end
        elseif my_slots < math.huge and slots_of(member) < my_slots then
            floor = math.max(floor, slots_of(member))
        else
            ahead = ahead + permits
        end
    end
    return ahead, floor, found
end

-- Removes all other members, and wakes them. Only live ones enter again, so this drops all dead
-- waiters at once (rule U4).
local function call_the_roll()
    for _, member in ipairs(range(-1)) do
        if member ~= me then ring(member) end
    end
    redis.call('DEL', line)
    redis.call('ZADD', line, ARGV[4], me)
end

local before = redis.pcall('ZRANGE', line, 0, 0)
if failed(before) then return before end
local former = before[1]
if action == 'leave' then return leave(former) end

local added = redis.pcall('ZADD', line, ARGV[4], me)
if failed(added) then return added end
local front = range(FRONT - 1)
local ahead, floor, found, rival = find_me(front)
if ahead == 0 and not rival and #front == FRONT then ahead, floor, found, rival = find_me(range(-1)) end
if not found then
    ahead = MAX_MEMBERS
    if added == 1 and redis.call('ZRANGE', line, MAX_MEMBERS, MAX_MEMBERS)[1] then
        redis.call('ZREM', line, me)
        return 0
    end
end
local rivals_ticket = ahead == 0 and rival and
    math.floor(tonumber(redis.call('ZRANGE', line, rival, rival, 'WITHSCORES')[2]))

-- A newcomer whose clock is behind is first for a moment. It must check for a lapse too, or it
-- would renew the lease of a line of dead waiters.
local displaces = former and former ~= me and front[1] == me
local lapsed = (displaces or ahead + floor > 0 and front[1] == former) and redis.call('PTTL', line) < KEPT_MS
if lapsed then
    call_the_roll()
    ahead, floor = 0, 0
end
if ahead == 0 and added == 1 and action == 'pass' and not lapsed then
    redis.call('ZREM', line, me)
elseif ahead + floor == 0 or front[1] ~= former then
    local renewed = redis.pcall('PEXPIRE', line, life_ms)
    if failed(renewed) then
        redis.call('DEL', line)
        return renewed
    end
    if front[1] ~= former and former then
        if front[1] == me then ring(former) else ring_called(front[1], former) end
    end
elseif added == 0 and ahead > 0 and floor > 0 then
    ring_called(front[1], former)
end
if ahead > 0 then ring_followers(front) end
if KEYS[2] then redis.pcall('SET', KEYS[2], ARGV[6], 'PX', life_ms) end
local time = redis.pcall('TIME')
local clock = failed(time) and 0 or time[1] * 1000000 + time[2]
return {ahead, added, lapsed and 1 or 0, rivals_ticket or 0, clock, floor}
