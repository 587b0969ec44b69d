using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Tests;

internal static class LifeTests
{
    private static readonly LockOptions Short = new() { Ttl = TimeSpan.FromSeconds(3) };

    public static async Task A_host_and_an_explicit_dispose_leave_all_locks_to_their_holders()
    {
        await using var servers = await Servers.Start(1);
        await using var other = Open(servers.Uris);
        var provider = Competition.Provider(services => services.AddRedisDistributedLock(servers.Uris).AddSingleton<Wrapper>());
        var (service, locks) = (provider.GetRequiredService<Wrapper>().Service, provider.GetRequiredService<IDistributedLockService>());
        await Task.WhenAll(Ready(service), Ready(other));
        var held = await service.AcquireAsync("handle", Short);
        True(await locks.TryAcquireLockAsync("by name", 600));
        await provider.DisposeAsync();
        await Throws<ObjectDisposedException>(async () => await service.AcquireAsync("new"));
        True(await other.TryAcquireAsync("handle", TimeSpan.FromSeconds(4)) is null && held.IsHeld && !held.LostToken.IsCancellationRequested);
        await held.CompleteAsync();
        True(await IsFree(other, "handle") && !await IsFree(other, "by name"));
        True(await locks.ReleaseLockAsync("by name") && await IsFree(other, "by name"));

        await using var second = Competition.Provider(services => services.AddRedisDistributedLock(servers.Uris));
        held = await second.GetRequiredService<LockService>().AcquireAsync("handle");
        await second.GetRequiredService<LockService>().DisposeAsync();
        True(held.IsHeld && !await IsFree(other, "handle"));
        await held.CompleteAsync();
        True(await IsFree(other, "handle"));
    }

    public static async Task Work_that_closes_its_service_keeps_its_lock_and_hears_of_a_loss()
    {
        await using var servers = await Servers.Start(1);
        var log = new ConcurrentQueue<LockEvent>();
        await using LockService service = Open(servers.Uris, log), other = Open(servers.Uris);
        await Ready(other);
        bool hasHeard = false;
        var failure = await Throws<LockException>(() => service.RunAsync("a", async held =>
        {
            service.Dispose();
            await held.ExtendAsync(TimeSpan.FromSeconds(3));
            await Break(other, "a");
            await Cancellation(held.LostToken).WaitAsync(Patience);
            hasHeard = true;
        }, Short));
        True(hasHeard && failure.Code == LockError.Lost);
        await Until(() => log.Any(what => what.Kind == LockEventKind.Lost));
    }

    public static async Task A_candidate_stands_again_until_the_program_asks_for_its_end()
    {
        var log = new ConcurrentQueue<LockEvent>();
        await using var locks = Open(log: log);
        int terms = 0;
        var election = locks.Elect("e", (_, _) => throw new IOException($"term {Interlocked.Increment(ref terms)}"));
        await Until(() => log.Any(what => what.Message.Contains("stands again") && what.Message.Contains("term 2")));
        await Throws<IOException>(() => election.Completion);
        True(await IsFree(locks, "e"));
    }

    public static async Task A_leader_service_outlasts_a_refused_password()
    {
        await using var servers = await Servers.Start(1);
        await servers.Command(0, "CONFIG", "SET", "requirepass", "right");
        var (log, work) = (new HostTests.Log(), new Work());
        using var host = HostTests.Build(services => services.AddRedisDistributedLock($"{servers.Endpoint(0)},password=wrong")
            .AddSingleton<ILoggerProvider>(log).AddSingleton(work).AddHostedService<Scheduler>());
        await host.StartAsync();
        await Until(() => log.Lines.Any(line => line.Contains("stands again")));
        await servers.Command(0, "-a", "right", "--no-auth-warning", "CONFIG", "SET", "requirepass", "wrong");
        await Until(() => work.IsDone);
        True(!host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested);
        await host.StopAsync();
    }

    public static async Task A_failed_leader_service_stands_again_if_its_host_ignores_failures()
    {
        var work = new Work();
        using var host = HostTests.Build(services => services.AddRedisDistributedLock("memory:").AddSingleton(work).AddHostedService<Failing>()
            .Configure<HostOptions>(options => options.BackgroundServiceExceptionBehavior = BackgroundServiceExceptionBehavior.Ignore));
        await host.StartAsync();
        await Until(() => work.Runs >= 2);
        await host.StopAsync();
    }

    internal sealed class Failing : LeaderService
    {
        private readonly Work work;

        public Failing(LockService locks, Work work) : base(locks, "failing") => this.work = work;

        protected override async Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken)
        {
            await work.RunAsync();
            throw new IOException();
        }
    }

    private sealed record Wrapper(LockService Service) : IDisposable
    {
        public void Dispose() => Service.Dispose();
    }
}

/// <summary>These look at the thread pool or the garbage collector, so no other test may run beside them.</summary>
internal static class AloneTests
{
    public static async Task Tokens_are_cancelled_although_the_pool_is_starved_and_a_callback_blocks()
    {
        await using var servers = await Servers.Start(1);
        await using var locks = Open(servers.Uris);
        var often = new LockOptions { RenewEvery = TimeSpan.FromMilliseconds(100) };
        await using LockHandle first = await locks.AcquireAsync("a", often), second = await locks.AcquireAsync("b", often);
        TaskCompletionSource<CancellationToken> lost = new(), resigned = new();
        await using var leader = locks.Elect("e", (_, ended) => Task.FromResult(lost.TrySetResult(ended)), TimeSpan.FromSeconds(3));
        await using var resigning = locks.Elect("f", (_, ended) => Task.FromResult(resigned.TrySetResult(ended)));
        var tokens = new[] { first.LostToken, second.LostToken, await lost.Task, await resigned.Task };
        var (recovered, starved) = (new CancellationTokenSource(), new ManualResetEventSlim());
        foreach (var token in tokens) token.Register(() => recovered.Token.WaitHandle.WaitOne());

        bool allInTime = await Task.Factory.StartNew(() =>
        {
            ThreadPool.GetMaxThreads(out int workers, out int ports);
            ThreadPool.GetMinThreads(out int fewest, out _);
            True(ThreadPool.SetMaxThreads(Math.Max(fewest, Environment.ProcessorCount), ports));
            for (int i = 0; i < 1000; i++) ThreadPool.QueueUserWorkItem(_ => recovered.Token.WaitHandle.WaitOne());
            ThreadPool.QueueUserWorkItem(_ => starved.Set());
            using (var cli = Servers.Run("redis-cli", "-p", servers.Port(0), "DEL", "a", "b", "e")) cli.WaitForExit();
            _ = resigning.ResignAsync();
            bool all = tokens.All(token => token.WaitHandle.WaitOne(Patience)) && !starved.IsSet;
            recovered.Cancel();
            return ThreadPool.SetMaxThreads(workers, ports) && all;
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        True(allInTime);
    }

    public static async Task A_grant_that_nobody_receives_expires_in_an_idle_process()
    {
        await using var locks = Open();
        var options = new LockOptions { Ttl = TimeSpan.FromSeconds(2) };
        var earlier = await locks.AcquireAllAsync(new[] { "timed out", "lost the race", "received" });
        var received = locks.AcquireAsync("received", options);
        await Task.Run(() => Throws<TimeoutException>(() => locks.AcquireAsync("timed out", options).AsTask().WaitAsync(TimeSpan.FromMilliseconds(200))));
        await Task.Run(async () => { await Task.WhenAny(locks.AcquireAsync("lost the race", options).AsTask(), Task.Delay(200)); });
        await earlier.DisposeAsync();
        await using var kept = await received;
        // Waiting allocates nothing, so no collection comes by itself.
        await using (await locks.AcquireAsync("timed out", Patience)) await (await locks.AcquireAsync("lost the race", Patience)).DisposeAsync();
        True(kept.IsHeld);
    }

    public static async Task Asking_for_a_loss_keeps_no_memory()
    {
        await using var locks = Open();
        await using var lasting = await locks.AcquireAsync("lasting");
        async Task<long> MemoryAfterAsking()
        {
            for (int i = 0; i < 3000; i++)
            {
                await using var held = await locks.AcquireAsync("a");
                True(!held.LostToken.IsCancellationRequested && !lasting.LostToken.IsCancellationRequested && lasting.IsHeld);
            }
            return GC.GetTotalMemory(forceFullCollection: true);
        }

        long before = await MemoryAfterAsking(), growth = await MemoryAfterAsking() - before;
        True(growth < 3000 * 24, $"{growth} bytes"); // The smallest object has 24.
    }
}
