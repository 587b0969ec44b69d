-- Replies with the command that can release a lock without a script: 1 for DELEX, 2 for DELIFEQ, or
-- 0 if the server has neither or the user may not run it. Unlike trying the command, asking leaves
-- nothing in the server's ACL LOG. Rule R5.
local lock = ARGV[1]

local function may_run(...)
    local known, allowed = pcall(redis.acl_check_cmd, ...)
    return known and allowed == true
end

if may_run('DELEX', lock, 'IFEQ', 'token') then return 1 end
return may_run('DELIFEQ', lock, 'token') and 2 or 0
