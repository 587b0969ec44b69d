-- Stores who each of several readers is, for `list` and `inspect`. Rule C7.
--
-- The set of readers has a second member for each reader: its token, a space and its note. Without
-- a label, the note is only the second in which it joined. The score is negative, so older scripts
-- take it for a reader that has long expired, and don't remove it.
--
-- Notes are only for people, so no error here fails a script. Include this after the cases of a
-- single reader, which then do not pay for making these functions.
local NOTE_START = TOKEN_LENGTH + #' readers ' + 1

-- The score is computed from the token, so that a release can find the note without its text.
local function note_score(token)
    return string.format('%.0f', -1 - (tonumber(string.sub(token, 2, 11), 16) or 0))
end

-- `reader`: its value, as an acquire would write it. `since` stands in for a missing note.
local function add_note(set, reader, since)
    local note = #reader >= NOTE_START and string.sub(reader, NOTE_START) or since
    if note then redis.pcall('ZADD', set, note_score(reader), token_of(reader) .. ' ' .. note) end
end

local function remove_note(set, token)
    local score = note_score(token)
    redis.pcall('ZREMRANGEBYSCORE', set, score, score)
end

local function remove_stale_notes(set)
    local members, present = redis.pcall('ZRANGE', set, 0, -1), {}
    for _, member in ipairs(members) do present[member] = true end
    for _, member in ipairs(members) do
        if not present[token_of(member)] then redis.pcall('ZREM', set, member) end
    end
end

-- The lock's key, whose value is `held`, must not go on naming a reader that has left.
local function name_another_reader(key, set, held, now)
    if #held < NOTE_START then return end
    local first = redis.pcall('ZRANGE', set, 0, 0)[1] or ''
    local note = string.match(first, '^%S+( %d+ .+)')
    local expiry = note and tonumber(redis.pcall('ZADD', set, 'XX', 'INCR', 0, token_of(first)))
    local named = ALL_READERS .. ' readers' .. (expiry and expiry > now and note or '')
    if named ~= held then redis.pcall('SET', key, named, 'KEEPTTL') end
end
