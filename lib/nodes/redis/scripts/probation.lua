-- A process that has this script in its cache has finished a probation. The cache outlives FLUSHALL
-- and serves all prefixes and databases, but it ends with its process. Rule G11.
return 'quorumlock: probation served'
