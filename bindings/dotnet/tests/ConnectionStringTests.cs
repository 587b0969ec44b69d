namespace Tests;

internal static class ConnectionStringTests
{
    public static async Task The_login_and_the_database_arrive()
    {
        await using var servers = await Servers.Start(1);
        const string Password = "p@ss/w://rd=?#% ü";
        await servers.Command(0, "ACL", "SETUSER", "app", "on", $">{Password}", "~*", "+@all");
        await using var locks = Open($" {servers.Endpoint(0)} , User=app,PASSWORD={Password},defaultDatabase=3,ssl=False,abortConnect=false,$KEYS=,");
        await using var held = await locks.AcquireAsync("a", Patience);
        Equal(held.Token, await servers.Command(0, "-n", "3", "GET", "a"));
        True((await servers.Command(0, "CLIENT", "LIST")).Contains("user=app"));
    }

    public static async Task A_user_needs_no_password_in_the_string()
    {
        await using var servers = await Servers.Start(1);
        await servers.Command(0, "ACL", "SETUSER", "app", "on", ">token", "~*", "+@all");
        await using var plain = Open($"{servers.Endpoint(0)},user=default,password=");
        await using var provided = new LockService($"{servers.Endpoint(0)},user=app", new() { PasswordProvider = _ => Task.FromResult("token"), OnEvent = _ => { } });
        await Task.WhenAll(Ready(plain), Ready(provided));
        True((await servers.Command(0, "CLIENT", "LIST")).Contains("user=app"));
    }

    public static async Task Several_endpoints_have_one_vote_and_follow_a_failover()
    {
        await using var servers = await Servers.Start(2);
        // The guard would quarantine the promoted server for longer than the calls wait.
        await using var locks = new LockService($"{servers.Endpoint(0)},{servers.Endpoint(1)}", new() { RestartGuard = RestartGuard.Off, OnEvent = _ => { } });
        await Until(async () => (await locks.GetNodesAsync()).Single().Cause?.Contains("both claim to be the primary") == true);
        foreach (int primary in new[] { 1, 0 })
        {
            if (primary == 1) await servers.Command(0, "REPLICAOF", "127.0.0.1", servers.Port(1));
            else await Task.WhenAll(servers.Signal(1, "KILL"), servers.Command(0, "REPLICAOF", "NO", "ONE"));
            await using var held = await locks.AcquireAsync($"on {primary}", Patience);
            Equal(held.Token, await servers.Command(primary, "GET", $"on {primary}"));
        }
    }

    public static async Task A_service_opens_while_no_endpoint_is_up()
    {
        await using var servers = await Servers.Start(2);
        await Task.WhenAll(servers.Signal(0, "KILL"), servers.Signal(1, "KILL"));
        await using var locks = Open($"{servers.Endpoint(0)},{servers.Endpoint(1)}");
        Equal(LockError.NoQuorum, (await Throws<LockException>(async () => await locks.TryAcquireAsync("a"))).Code);
    }

    public static async Task A_call_outlasts_a_stall_within_the_time_limit_of_the_string()
    {
        await using var servers = await Servers.Start(1);
        await using var locks = Open($"{servers.Endpoint(0)},asyncTimeout=20000");
        await Ready(locks);
        await servers.Command(0, "CLIENT", "PAUSE", "2500");
        var first = locks.TryAcquireAsync("a").AsTask();
        await Task.Delay(1500);
        await using var second = await locks.TryAcquireAsync("b");
        await using var held = await first;
        True(held is not null && second is not null);
    }

    // The hosts are made up, so only the translation is called.
    public static Task Real_strings_become_these_uris()
    {
        foreach (var (text, uri) in new[]
        {
            // Azure Cache for Redis
            ("shop.redis.cache.windows.net:6380,password=a+b/c=,ssl=True,abortConnect=False", "rediss+auto://:a%2Bb%2Fc%3D@shop.redis.cache.windows.net:6380/0?sni=shop.redis.cache.windows.net"),
            ("shop.redis.cache.windows.net:6380,password=p", "rediss+auto://:p@shop.redis.cache.windows.net:6380/0?sni=shop.redis.cache.windows.net"),
            ("SHOP.REDIS.CACHE.CHINACLOUDAPI.CN:6380", "rediss+auto://SHOP.REDIS.CACHE.CHINACLOUDAPI.CN:6380/0?sni=SHOP.REDIS.CACHE.CHINACLOUDAPI.CN"),
            ("shop.redis.cache.windows.net:6379,password=p", "redis+auto://:p@shop.redis.cache.windows.net:6379/0"),
            ("shop.redis.cache.windows.net:6380,ssl=false", "redis+auto://shop.redis.cache.windows.net:6380/0"),
            ("shop.redis.cache.windows.net.example:6380", "redis+auto://shop.redis.cache.windows.net.example:6380/0"),
            // Azure Managed Redis, and Enterprise
            ("shop.westus3.redis.azure.net:10000,password=p", "rediss+auto://:p@shop.westus3.redis.azure.net:10000/0?sni=shop.westus3.redis.azure.net"),
            ("shop.eastus.redisenterprise.cache.azure.net:10000", "rediss+auto://shop.eastus.redisenterprise.cache.azure.net:10000/0?sni=shop.eastus.redisenterprise.cache.azure.net"),
            // ElastiCache without a cluster, with one, and serverless
            ("shop.ab12cd.ng.0001.use1.cache.amazonaws.com:6379,shop-ro.ab12cd.ng.0001.use1.cache.amazonaws.com:6379,defaultDatabase=2",
                "redis+auto://shop.ab12cd.ng.0001.use1.cache.amazonaws.com:6379,shop-ro.ab12cd.ng.0001.use1.cache.amazonaws.com:6379/2"),
            ("clustercfg.shop.ab12cd.use1.cache.amazonaws.com:6379,ssl=true,user=app,password=p",
                "rediss+auto://app:p@clustercfg.shop.ab12cd.use1.cache.amazonaws.com:6379/0?sni=clustercfg.shop.ab12cd.use1.cache.amazonaws.com"),
            ("shop-ab12cd.serverless.use1.cache.amazonaws.com:6379,ssl=true,sslHost=other.example", "rediss+auto://shop-ab12cd.serverless.use1.cache.amazonaws.com:6379/0?sni=other.example"),
            // Sentinel
            ("s1.example,s2.example:26380,serviceName=main,password=p", "redis+sentinel://:p@s1.example,s2.example:26380/main/0"),
            ("s1.example,serviceName=main,ssl=true,password=p,sentinelUser=watch,sentinelPassword=a&b", "rediss+sentinel://:p@s1.example/main/0?sentinel_user=watch&sentinel_password=a%26b"),
            ("s1.example,serviceName=main,user=app,password=p,sentinelPassword=q", "redis+sentinel://app:p@s1.example/main/0?sentinel_user=app&sentinel_password=q"),
            // Aspire: a container, one with TLS, and Azure with Entra ID
            ("cache.example:53117,password={x}~y", "redis+auto://:%7Bx%7D~y@cache.example:53117/0"),
            ("192.0.2.1:53117,password=p,ssl=true", "rediss+auto://:p@192.0.2.1:53117/0"),
            ("cache-x7.redis.cache.windows.net,ssl=true", "rediss+auto://cache-x7.redis.cache.windows.net:6380/0?sni=cache-x7.redis.cache.windows.net"),
            ("!/run/redis.sock,defaultDatabase=1", "unix:///run/redis.sock?db=1"),
            ("!/run/redis.sock,replica.example", "redis+auto://%2Frun%2Fredis.sock,replica.example:6379/0"),
        })
        {
            Equal(uri, (string)Translate("ToUris", text));
        }
        return Task.CompletedTask;
    }

    public static Task The_time_limits_apply_unless_the_options_have_their_own()
    {
        static string Limits(LockServiceOptions? given, params string[] servers)
        {
            var options = (LockServiceOptions)Translate("WithTimeLimits", given, servers);
            return $"connect {options.ConnectTimeout?.TotalMilliseconds}, reply {options.NodeTimeout?.TotalMilliseconds}";
        }

        Equal("connect , reply ", Limits(null, "a.example,connectTimeout=0"));
        Equal("connect 300, reply 200", Limits(null, "a.example,connectTimeout=300,syncTimeout=200"));
        Equal("connect , reply 200", Limits(null, "a.example,asyncTimeout=200"));
        Equal("connect 7000, reply 7000", Limits(null, "a.example,syncTimeout=5000", "redis://b.example", "c.example,asyncTimeout=7000"));
        Equal("connect 60000, reply ", Limits(null, "a.example,connectTimeout=2147483647"));
        Equal("connect 5000, reply 100", Limits(new() { NodeTimeout = TimeSpan.FromMilliseconds(100) }, "a.example,syncTimeout=5000"));
        return Task.CompletedTask;
    }

    public static async Task A_mistake_is_refused_without_showing_the_password()
    {
        foreach (string text in new[]
        {
            "", " ", "password=secret", "127.0.0.1:1;password=secret", "127.0.0.1:1,pasword=secret", "127.0.0.1:1,password=a,secret",
            "127.0.0.1:1,password=a,secret=b", "127.0.0.1:1,ssl=secret", "127.0.0.1:99999,password=secret", "a:secret@127.0.0.1:1",
            "127.0.0.1:1,password=secret,defaultDatabase=x", "redis://:secret@127.0.0.1:1,,", "127.0.0.1:1,syncTimeout=secret",
            "127.0.0.1:1,serviceName=main,sentinelPassword=a,secret", "127.0.0.1:1,!/secret.sock,ssl=true",
        })
        {
            var refusal = await Refuses<ArgumentException>(() => Open(text));
            True(refusal.ParamName == "servers" && !refusal.Message.Contains("secret"), refusal.Message);
        }
        string mixed = (await Refuses<ArgumentException>(() => Open("redis://127.0.0.1:1/0,password=secret,abortConnect=false"))).Message;
        True(mixed.Contains("without a scheme") && !mixed.Contains("secret"), mixed);
    }

    private static object Translate(string method, params object?[] arguments) =>
        typeof(LockService).Assembly.GetType("QuorumLock.ConnectionString")!.GetMethod(method)!.Invoke(null, arguments)!;
}
