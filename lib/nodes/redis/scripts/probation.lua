-- A server that has this script in its cache has no probation. Only `cluster up` and tests load it.
-- Rule G11.
return 'quorumlock: probation served'
