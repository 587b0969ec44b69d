-- Takes a lock if it is free.
--
-- KEYS[1]  the lock
-- KEYS[2]  optional. Its fencing counter; then ARGV continues as parts/count.lua says
-- ARGV[1]  the owner token, or the token, a space and a note
-- ARGV[2]  the TTL in ms
--
-- Granted: replies with the counter's new number (see parts/count.lua), or OK without a counter.
-- Refused: replies with {0, the holder's remaining ms, the holder's note or '', the holder's token}.

local lock, counter, value, ttl_ms = KEYS[1], KEYS[2], ARGV[1], ARGV[2]
--#include take
