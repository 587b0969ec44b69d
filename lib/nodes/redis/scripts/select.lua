-- Finds out whether a script may choose its database, and reads a key there. Rule G9.
--
-- KEYS[1]  optional. The restart record
-- ARGV     ends with the database. Envoy demands a word after the number of keys
--
-- Replies with the key's value, or nil.
redis.call('SELECT', ARGV[#ARGV])
return KEYS[1] and redis.call('GET', KEYS[1])
