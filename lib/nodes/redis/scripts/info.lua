-- Replies with INFO server, and another section if one is named. Rule G9.
--
-- ARGV[1]  the key of the vote that this belongs to. It is not used here, but Envoy chooses the
--          server by the word after the number of keys
-- ARGV[2]  optional. The other section
return redis.call('INFO', 'server') .. (ARGV[2] and redis.call('INFO', ARGV[2]) or '')
