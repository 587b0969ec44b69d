-- Replaces the server's mark, but only if it is still the one that the client has read. Replies with
-- the mark that the server has afterwards. An empty text stands for none. Rule G10.
--#include errors

local key, expected, wanted = KEYS[1], ARGV[1], ARGV[2]

local mark = redis.pcall('GET', key)
if failed(mark) then return mark end
mark = mark or ''
if mark ~= expected or mark == wanted then return mark end
local written = redis.pcall('SET', key, wanted)
if failed(written) then return written end
return wanted
