-- Issues the next fencing token from `counter`. A counter starts at the server's clock in
-- microseconds, or just ahead of it, so a server that has lost its data repeats no number.
-- Rules F1, F3, F4, F5, F7.
--
-- If the counter is young, this part returns its new number. Otherwise the code after it must call
-- finish_count(). Lua makes functions anew for each run, and a young counter needs none. That saves a
-- tenth of the acquire script's time.
--
-- ARGV[3]  the client's wall clock in whole seconds
-- ARGV[4]  a smaller counter may lack the last counts, and starts again
-- ARGV[5]  1: start a counter even if the server's clock differs from the client's
-- ARGV[6]  the counter's lifetime in ms
-- ARGV[7]  optional. The number that the client proposes to all servers, in case the counter starts
-- ARGV[8]  with ARGV[7]. How far that number may be ahead of this server's clock
local SECOND = 1000000
local MAX_CLOCK_ERROR = 10 * SECOND
local life_ms, proposal = ARGV[6], ARGV[7]
local max_age = life_ms * 1000 / 2
if max_age > 60 * SECOND then max_age = 60 * SECOND end

local number = redis.pcall('INCR', counter)
local unsure
if type(number) == 'number' then
    -- The number shows the counter's age. While it is young, INCR is enough. A counter that
    -- began at 1 would look young to a client whose clock shows 1970.
    local age = ARGV[3] * SECOND - number
    unsure = number - ARGV[4] < 0
    if age < max_age and age > -2 * MAX_CLOCK_ERROR and not unsure and number > SECOND then
        return number
    end
end
--#include errors

-- Returns the new number, or an error. After an error, there is no new key. A counter that starts
-- at the clock in spite of a proposal returns {number}.
local function finish_count()
    -- 2^53 - 1. Lua's numbers are exact up to here.
    local MAX_COUNT = 9007199254740991
    local NOT_A_COUNTER = 'QLFENCE the fencing counter is not a number below 2^53'

    if failed(number) then
        local foreign = string.find(number.err, 'WRONGTYPE', 1, true) or
            string.find(number.err, 'not an int', 1, true)
        return foreign and redis.error_reply(NOT_A_COUNTER) or number
    end
    if number >= MAX_COUNT then return redis.error_reply(NOT_A_COUNTER) end
    local created = number == 1

    local time = redis.pcall('TIME')
    if failed(time) then
        if created then redis.pcall('DEL', counter) end
        return time
    end
    local now = time[1] * SECOND + time[2]
    local lead = proposal and proposal - now
    local accepted = lead and lead >= 0 and lead <= tonumber(ARGV[8])

    local function give_up(why)
        if created then redis.pcall('DEL', counter) end
        return why
    end
    -- The client has rounded its clock down, so the server may be a second further ahead.
    local ahead = now - ARGV[3] * SECOND
    local wrong_clock = ARGV[5] ~= '1' and
        (ahead > MAX_CLOCK_ERROR + SECOND or ahead < -MAX_CLOCK_ERROR)
    if created and wrong_clock then
        local message = string.format('QLCLOCK its clock is %.0f s off', ahead / SECOND)
        return give_up(redis.error_reply(message))
    end

    local start = accepted and now + lead or now
    local starts = not wrong_clock and (number < now - max_age or (unsure and number < start))
    if starts then number = start end
    -- The counter expires only after the clock has passed it.
    local px = string.format('%.0f', life_ms + math.max(number - now, 0) / 1000)
    local stored = redis.pcall('SET', counter, string.format('%.0f', number), 'PX', px)
    if failed(stored) then return give_up(stored) end
    return starts and proposal and not accepted and {number} or number
end
