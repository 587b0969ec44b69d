using System.Collections.Concurrent;
using Examples;

namespace Tests;

/// <summary>Runs the patterns in several instances of one process.</summary>
internal static class Competition
{
    /// <summary>Six requests try each pattern once, at the same time. One of them must win, and the work must run alone.</summary>
    public static async Task Run(Action<IServiceCollection> register, int instances = 3)
    {
        var providers = Enumerable.Range(0, instances).Select(_ => Provider(register)).ToList();
        foreach (var provider in providers) await Ready(provider.GetRequiredService<LockService>());
        for (int pattern = 0; pattern < Patterns.Count; pattern++)
        {
            var work = new Work();
            bool[] ran = await Task.WhenAll(Enumerable.Range(0, 6).Select(i => Task.Run(async () =>
            {
                using var scope = providers[i % instances].CreateScope();
                return await new Patterns(scope.ServiceProvider.GetRequiredService<IDistributedLockService>(), work).Run(pattern, CancellationToken.None);
            })));
            // Only the stock changes once for each request.
            True(work.IsDone && work.Runs == (pattern == 1 ? ran.Count(its => its) : 1), $"pattern {pattern}: {work.Result}");
        }
        foreach (var provider in providers) await provider.DisposeAsync();
    }

    public static async Task OnDapr(string store)
    {
        await Run(services => services.AddDaprDistributedLock(store));
        await using var provider = Provider(services => services.AddDaprDistributedLock(store));
        var service = provider.GetRequiredService<LockService>();
        await Ready(service);
        await using (var held = await service.AcquireAsync("handle")) True(held.IsHeld && held.FencingToken == 0);
        var named = provider.GetRequiredService<IDistributedLockService>();
        Equal(LockError.Lost, (await Throws<LockException>(() => named.ExecuteWithLockAsync("slow", () => Task.Delay(5100), 5))).Code);
        Equal(LockError.Unsupported, (await Throws<LockException>(async () => await service.AcquireAsync("renewed", new LockOptions { Renew = true }))).Code);
    }

    public static ServiceProvider Provider(Action<IServiceCollection> register)
    {
        var services = new ServiceCollection().AddLogging();
        register(services);
        return services.BuildServiceProvider(new ServiceProviderOptions { ValidateScopes = true, ValidateOnBuild = true });
    }
}

/// <summary>Work that notices if two callers do it at once.</summary>
internal sealed class Work : IWork
{
    private readonly ConcurrentBag<int> runs = new();
    private int inside;

    public int Runs => runs.Count;

    public bool IsDone => Runs > 0;

    public string Result => $"{Runs} runs";

    public async Task RunAsync()
    {
        Equal(1, Interlocked.Increment(ref inside));
        await Task.Delay(20);
        runs.Add(Interlocked.Decrement(ref inside));
    }
}
