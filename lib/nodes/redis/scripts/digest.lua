-- The name by which the script cache would know a script. Rule G10.
return redis.sha1hex(ARGV[2])
