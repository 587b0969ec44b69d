namespace Tests;

internal static class InterfaceTests
{
    public static Task The_patterns_run_in_memory() => Competition.Run(services => services.AddRedisDistributedLock("memory:"), instances: 1);

    public static async Task The_patterns_run_on_one_server()
    {
        await using var servers = await Servers.Start(1);
        await Competition.Run(services => services.AddRedisDistributedLock(servers.Endpoint(0)));
    }

    public static async Task The_patterns_run_on_five_servers()
    {
        await using var servers = await Servers.Start(5);
        await Competition.Run(services => services.AddRedisDistributedLock(Enumerable.Range(0, 5).Select(servers.Endpoint)));
    }

    public static Task It_has_four_abstract_methods_so_that_doubles_keep_compiling()
    {
        var methods = typeof(IDistributedLockService).GetMethods().Where(method => method.IsAbstract).Select(method =>
            $"{method.Name}({string.Join(' ', method.GetParameters().Select(its => its.HasDefaultValue ? $"{its.Name}={its.DefaultValue}" : its.Name))})");
        Equal("TryAcquireLockAsync(resourceId expiryInSeconds=60 cancellationToken=) ReleaseLockAsync(resourceId cancellationToken=) "
            + "ExecuteWithLockAsync(resourceId function expiryInSeconds=60 cancellationToken=) "
            + "ExecuteWithLockAsync(resourceId action expiryInSeconds=60 cancellationToken=)", string.Join(' ', methods));
        return Task.CompletedTask;
    }

    public static async Task False_means_another_holder_and_an_outage_throws()
    {
        await using var servers = await Servers.Start(1);
        await using var service = Open(servers.Uris);
        var locks = new DistributedLockService(service);
        await Ready(service);
        True(await locks.TryAcquireLockAsync("a"));
        True(!await locks.TryAcquireLockAsync("a"));
        True(!await locks.ExecuteWithLockAsync("a", () => throw new InvalidOperationException("it ran")));
        Equal(0, await locks.ExecuteWithLockAsync("a", () => Task.FromResult(7)));
        Equal(7, await locks.ExecuteWithLockAsync("b", () => Task.FromResult(7)));
        await servers.Signal(0, "KILL");
        var outage = await Throws<LockException>(() => locks.TryAcquireLockAsync("b"));
        True(outage.Code == LockError.NoQuorum && outage.Nodes.Single().Node == servers.Endpoint(0));
        await Throws<LockException>(() => locks.ExecuteWithLockAsync("b", () => Task.FromResult(7)));
        await Throws<LockException>(() => locks.ExtendLockAsync("a"));
        await Throws<LockException>(() => locks.ReleaseLockAsync("a"));
    }

    public static async Task A_late_release_leaves_the_lock_of_another_scope()
    {
        await using var provider = Competition.Provider(services => services.AddRedisDistributedLock("memory:"));
        using IServiceScope first = provider.CreateScope(), second = provider.CreateScope();
        IDistributedLockService Of(IServiceScope scope) => scope.ServiceProvider.GetRequiredService<IDistributedLockService>();
        True(await Of(first).TryAcquireLockAsync("a", 1));
        await Until(() => IsFree(provider.GetRequiredService<LockService>(), "a"));
        True(await Of(second).TryAcquireLockAsync("a"));
        True(!await Of(first).ReleaseLockAsync("a"));
        True(await Of(second).ReleaseLockAsync("a"));
    }

    public static async Task A_late_release_leaves_the_next_lock_of_a_singleton()
    {
        await using var provider = Competition.Provider(services => services.AddRedisDistributedLock("memory:").AddSingleton<Singleton>());
        var (service, locks) = (provider.GetRequiredService<LockService>(), provider.GetRequiredService<Singleton>().Locks);
        // An async helper hides the attempt from its caller.
        async Task<bool> InHelper(string name, int expiry)
        {
            while (!await locks.TryAcquireLockAsync(name, expiry)) await Task.Delay(50);
            return true;
        }

        async Task Race(string name, Func<string, int, Task<bool>> early, Func<string, int, Task<bool>> next)
        {
            TaskCompletionSource taken = new(), retaken = new(), released = new();
            await Task.WhenAll(Task.Run(async () =>
            {
                True(await early(name, 1));
                taken.SetResult();
                await retaken.Task;
                bool extended = await locks.ExtendLockAsync(name);
                bool wasHeld = await locks.ReleaseLockAsync(name), isFree = await IsFree(service, name);
                released.SetResult();
                True(!extended && !wasHeld && !isFree, name);
            }), Task.Run(async () =>
            {
                await taken.Task;
                while (!await next(name, 60)) await Task.Delay(50);
                retaken.SetResult();
                await released.Task;
                True(await locks.ExtendLockAsync(name) && await locks.ReleaseLockAsync(name), name);
            }));
        }

        Task<bool> Directly(string name, int expiry) => locks.TryAcquireLockAsync(name, expiry);
        await Task.WhenAll(Race("a", Directly, Directly), Race("b", InHelper, InHelper), Race("c", Directly, InHelper), Race("d", InHelper, Directly));
    }

    public static async Task A_forgotten_release_costs_a_singleton_one_miss()
    {
        await using var service = Open();
        var locks = new DistributedLockService(service);
        async Task<bool> InHelper(int expiry) => await locks.TryAcquireLockAsync("a", expiry);
        True(await InHelper(1));
        await Until(() => IsFree(service, "a"));
        True(await InHelper(1) && !await locks.ReleaseLockAsync("a"));
        await Until(() => IsFree(service, "a"));
        for (int i = 0; i < 3; i++) True(await InHelper(60) && await locks.ReleaseLockAsync("a"));
    }

    public static async Task Requests_that_overrun_in_a_row_leave_the_next_lock_of_a_singleton()
    {
        await using var service = Open();
        DistributedLockService locks = new(service);
        AsyncLocal<object> request = new();
        async Task InHelper(int expiry)
        {
            while (!await locks.TryAcquireLockAsync("a", expiry)) await Task.Delay(50);
        }

        async Task<Func<Task<bool>>> Begin(int expiry)
        {
            TaskCompletionSource taken = new(), mayRelease = new();
            var released = Task.Run(async () =>
            {
                request.Value = new();
                await InHelper(expiry);
                taken.SetResult();
                await mayRelease.Task;
                return await locks.ReleaseLockAsync("a");
            });
            await taken.Task;
            return () =>
            {
                mayRelease.SetResult();
                return released;
            };
        }

        var first = await Begin(1);
        var second = await Begin(1);
        True(!await first());
        var third = await Begin(60);
        True(!await second() && !await IsFree(service, "a") && await third());
    }

    public static async Task A_caller_without_the_lock_releases_nothing()
    {
        await using var service = Open();
        var locks = new DistributedLockService(service);
        True(await locks.TryAcquireLockAsync("mine") && await locks.ReleaseLockAsync("mine"));
        Task<bool> others;
        using (ExecutionContext.SuppressFlow()) others = Task.Run(async () => await locks.TryAcquireLockAsync("mine") && await locks.TryAcquireLockAsync("a"));
        True(await others);
        True(!await locks.ReleaseLockAsync("mine"));
        True(!await locks.TryAcquireLockAsync("a") && !await locks.ReleaseLockAsync("a"));
        True(!await IsFree(service, "mine") && !await IsFree(service, "a"));
    }

    public static async Task A_caller_releases_its_own_lock_whatever_came_before()
    {
        await using var service = Open();
        var locks = new DistributedLockService(service);
        True(await locks.TryAcquireLockAsync("a", 1));
        await Until(() => IsFree(service, "a"));
        True(await locks.TryAcquireLockAsync("a") && !await locks.TryAcquireLockAsync("a"));
        True(await locks.ReleaseLockAsync("a", new CancellationToken(canceled: true)));

        Equal(1, (await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => locks.TryAcquireLockAsync("b")))).Count(won => won));
        True(await locks.ReleaseLockAsync("b"));
        True(await Task.Run(() => locks.TryAcquireLockAsync("b")) && await locks.ReleaseLockAsync("b"));

        for (int i = 0; i < 2100; i++) True(await locks.TryAcquireLockAsync($"many:{i}", 600));
        for (int i = 0; i < 2100; i++) True(await locks.ReleaseLockAsync($"many:{i}"));
    }

    public static async Task A_lock_outlives_its_scope()
    {
        await using var provider = Competition.Provider(services => services.AddRedisDistributedLock("memory:"));
        var named = await Task.Run(async () =>
        {
            await using var scope = provider.CreateAsyncScope();
            var locks = scope.ServiceProvider.GetRequiredService<IDistributedLockService>();
            True(await locks.TryAcquireLockAsync("throttle", 600));
            return new WeakReference(locks);
        });
        await Until(() => HandleTests.Collect() && !named.IsAlive && HandleTests.Collect());
        await Task.Delay(100);
        True(!await IsFree(provider.GetRequiredService<LockService>(), "throttle"));
    }

    public static async Task Work_keeps_its_lock_beyond_the_expiry_and_reports_a_loss()
    {
        await using var service = Open();
        var locks = new DistributedLockService(service);
        Equal(false, await locks.ExecuteWithLockAsync<bool?>("a", async () =>
        {
            await Task.Delay(3300);
            return await IsFree(service, "a");
        }, 3));
        await Throws<IOException>(() => locks.ExecuteWithLockAsync("a", () => throw new IOException()));
        True(await IsFree(service, "a"));
        Equal(LockError.Lost, (await Throws<LockException>(() => locks.ExecuteWithLockAsync("a", () => Break(service, "a")))).Code);
    }

    public static async Task Bad_input_names_its_parameter()
    {
        await using var service = Open();
        var locks = new DistributedLockService(service);
        async Task Names(string parameter, Func<Task> call) => Equal(parameter, (await Throws<ArgumentException>(call)).ParamName);
        foreach (string name in new[] { null!, "", "a\0b", "half \ud800", new string('x', 4097) })
        {
            await Names("resourceId", () => locks.TryAcquireLockAsync(name));
            await Names("resourceId", () => locks.ReleaseLockAsync(name));
            await Names("resourceId", () => locks.ExtendLockAsync(name));
            await Names("resourceId", () => locks.ExecuteWithLockAsync(name, () => Task.CompletedTask));
            await Names("name", async () => await service.AcquireAsync(name));
            await Names("names", async () => await service.AcquireAllAsync(new[] { "a", name }));
            await Names("name", () => service.InspectAsync(name));
            await Names("name", () => service.RunOnceAsync(name, Patience, _ => Task.CompletedTask));
            await Names("name", () => service.Elect(name).Completion);
        }
        foreach (int expiry in new[] { 0, -1, int.MinValue, int.MaxValue })
        {
            await Names("expiryInSeconds", () => locks.TryAcquireLockAsync("a", expiry));
            await Names("expiryInSeconds", () => locks.ExtendLockAsync("a", expiry));
            await Names("expiryInSeconds", () => locks.ExecuteWithLockAsync("a", () => Task.FromResult(1), expiry));
        }
        foreach (var ttl in new[] { TimeSpan.Zero, TimeSpan.FromTicks(1), TimeSpan.MinValue, TimeSpan.MaxValue, Timeout.InfiniteTimeSpan })
        {
            await Names("ttl", async () => await service.AcquireAsync("a", new LockOptions { Ttl = ttl }));
            await Names("ttl", () => service.Elect("a", ttl: ttl).Completion);
        }
        await Names("action", () => locks.ExecuteWithLockAsync("a", action: null!));
        await Names("function", () => locks.ExecuteWithLockAsync<int>("a", function: null!));
        await Names("slots", async () => await service.AcquireAsync("a", new LockOptions { Slots = 0 }));
        await Names("permits", async () => await service.AcquireAsync("a", new LockOptions { Slots = 2, Permits = 0 }));
        await Names("maxHold", async () => await service.AcquireAsync("a", new LockOptions { MaxHold = TimeSpan.FromSeconds(-1) }));
        await Names("handover", async () => await service.AdoptAsync("nonsense"));
        await Names("maxBacklog", () => Task.FromResult(new LockService("memory:", new() { MaxBacklog = 0 })));
        await Names("servers", () => Task.FromResult(new LockService(Array.Empty<string>())));
        await Throws<OperationCanceledException>(() => locks.TryAcquireLockAsync("a", 60, new CancellationToken(canceled: true)));
        True(await IsFree(service, "a"));
    }

    private sealed record Singleton(IDistributedLockService Locks);
}
