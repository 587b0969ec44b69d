using System.Collections.Concurrent;

namespace Tests;

internal static class HandleTests
{
    public static async Task A_handle_waits_and_is_released_at_the_end_of_its_block()
    {
        await using var locks = Open();
        ValueTask<LockHandle> waiter;
        LockHandle first;
        using (first = await locks.AcquireAsync("a"))
        {
            True(await locks.TryAcquireAsync("a") is null && await locks.TryAcquireAllAsync(new[] { "b", "a" }) is null);
            True(await locks.TryAcquireAsync("a", TimeSpan.FromMilliseconds(50)) is null);
            var refusal = await Throws<LockException>(async () => await locks.AcquireAsync("a", TimeSpan.FromMilliseconds(50)));
            True(refusal.Code == LockError.Contended && refusal.HolderRemaining > TimeSpan.Zero);
            True(first.Votes == 1 && first.Remaining > TimeSpan.Zero && first.Slot is null && !first.LostToken.IsCancellationRequested);
            waiter = locks.AcquireAsync("a");
        }
        await using (var second = await waiter) True(second.FencingToken > first.FencingToken);
        True(await IsFree(locks, "a") && !first.IsHeld && !first.LostToken.IsCancellationRequested && !await first.ReleaseAsync());
    }

    public static async Task Disposing_logs_a_loss_and_keeps_the_exception_of_the_work()
    {
        var log = new ConcurrentQueue<LockEvent>();
        await using var locks = Open(log: log);
        await Throws<IOException>(async () =>
        {
            await using var held = await locks.AcquireAsync("a");
            await Break(locks, "a");
            throw new IOException();
        });
        True(log.Any(what => what.Kind == LockEventKind.Warning && what.Message.Contains("lost")));
        Equal(LockError.Lost, (await Throws<LockException>(() => locks.RunAsync("a", _ => Break(locks, "a")))).Code);
        Equal("a", await locks.RunAsync("a", held => Task.FromResult(held.Name)));
    }

    public static async Task A_cancellation_ends_a_block_in_a_stall()
    {
        await using var servers = await Servers.Start(1);
        await using var locks = new LockService(servers.Uris, new LockServiceOptions { NodeTimeout = Patience });
        using var cancellation = new CancellationTokenSource();
        var held = await locks.AcquireAsync("a", cancellationToken: cancellation.Token);
        await locks.RunAsync("b", async _ =>
        {
            await servers.Signal(0, "STOP");
            cancellation.CancelAfter(300);
        }, cancellationToken: cancellation.Token).WaitAsync(Patience / 3);
        await Task.Run(held.Dispose).WaitAsync(Patience / 3);
        await servers.Signal(0, "CONT");
        await Until(async () => (await servers.Command(0, "EXISTS", "a", "b")).Trim() == "0");
    }

    public static async Task An_inherited_timeout_does_not_shorten_a_configured_grace()
    {
        await using var servers = await Servers.Start(1);
        await servers.ClosePort(0);
        await using var inherits = new LockService($"{servers.Endpoint(0)},syncTimeout=500", new LockServiceOptions { OutageGrace = Patience });
        await using var own = new LockService(servers.Uris, new LockServiceOptions { OutageGrace = Patience, NodeTimeout = TimeSpan.FromSeconds(1) });
        var trying = inherits.TryAcquireAsync("a").AsTask();
        Equal(LockError.NoQuorum, (await Throws<LockException>(async () => await own.TryAcquireAsync("b"))).Code);
        await servers.Command(0, "CONFIG", "SET", "port", servers.Port(0));
        await using var held = await trying;
        True(held is not null);
    }

    public static async Task A_forgotten_handle_is_not_released_under_its_work()
    {
        var log = new ConcurrentQueue<LockEvent>();
        await using var locks = Open(log: log);
        var watched = await Task.Run(async () => (await locks.AcquireAsync("watched")).LostToken);
        await Task.Run(async () => { await locks.AcquireAsync("forgotten", new LockOptions { Ttl = TimeSpan.FromMinutes(10) }); });
        await Until(() => Collect() && log.Any(what => what.Message.StartsWith("forgotten: ", StringComparison.Ordinal)));
        True(!await IsFree(locks, "forgotten") && !log.Any(what => what.Message.Contains("watched")));
        await locks.CloseNowAsync();
        await Cancellation(watched).WaitAsync(Patience);
    }

    public static async Task Everything_can_be_disposed_of_in_any_order()
    {
        for (int i = 0; i < 30; i++)
        {
            var locks = Open();
            var held = await locks.AcquireAsync("a");
            var waiter = locks.AcquireAsync("a").AsTask();
            var election = locks.Elect("e", (_, ended) => Task.Delay(Timeout.Infinite, ended));
            var steps = new Func<Task>[]
            {
                async () => await locks.DisposeAsync(), () => Task.Run(locks.Dispose), async () => await held.DisposeAsync(),
                () => Task.Run(held.Dispose), async () => await election.DisposeAsync(), () => Task.FromResult((held.IsHeld, held.LostToken, election.Term)),
            }.OrderBy(_ => Random.Shared.Next());
            if (i % 2 == 0) await Task.WhenAll(steps.Select(Task.Run));
            else foreach (var step in steps) await step();
            await Task.WhenAny(waiter);
            if (waiter.Exception?.InnerException is not ObjectDisposedException) await (await waiter).DisposeAsync();
            True(!held.IsHeld && !election.IsLeader && election.Completion.IsCompletedSuccessfully);
            await Throws<ObjectDisposedException>(async () => await locks.AcquireAsync("a"));
            await Throws<ObjectDisposedException>(() => held.ExtendAsync(Patience));
        }
    }

    public static async Task Callbacks_that_throw_or_block_stop_nothing()
    {
        var log = new ConcurrentQueue<LockEvent>();
        await using var locks = Open(log: log);
        var held = await locks.AcquireAsync("a", new LockOptions { RenewEvery = TimeSpan.FromMilliseconds(100) });
        held.LostToken.Register(() =>
        {
            held.Dispose();
            locks.InspectAsync("a").Wait();
            throw new IOException("in the callback");
        });
        await Break(locks, "a");
        await Until(() => log.Any(what => what.Message.Contains("in the callback")));
    }

    public static async Task A_leader_leads_until_its_work_has_stopped()
    {
        await using var locks = Open();
        TaskCompletionSource began = new(), cancelled = new(), mayEnd = new();
        var first = locks.Elect("e", async (_, ended) =>
        {
            began.SetResult();
            await Cancellation(ended);
            cancelled.SetResult();
            await mayEnd.Task;
        });
        await began.Task;
        await using var second = locks.Elect("e");
        var resigning = first.ResignAsync();
        await cancelled.Task;
        True(!await Within(TimeSpan.FromMilliseconds(200), () => Task.FromResult(second.IsLeader || resigning.IsCompleted)));
        mayEnd.SetResult();
        await Until(() => second.IsLeader && resigning.IsCompleted);
    }

    public static async Task A_leader_that_throws_or_resigns_makes_way()
    {
        var log = new ConcurrentQueue<LockEvent>();
        await using var locks = Open(log: log);
        await Throws<IOException>(() => locks.Elect("e", (_, _) => throw new IOException()).Completion);
        True(await IsFree(locks, "e"));
        await Throws<TaskCanceledException>(() => locks.Elect("e", (_, _) => throw new TaskCanceledException("a timeout of its own")).Completion);
        await Until(() => log.Any(what => what.Message.Contains("left the election: a timeout of its own")));
        var self = new TaskCompletionSource<Election>();
        self.SetResult(locks.Elect("e", async (_, _) => await (await self.Task).ResignAsync()));
        await (await self.Task).Completion;
        True(await IsFree(locks, "e"));
    }

    public static async Task A_job_that_disposes_of_its_lock_still_counts()
    {
        await using var locks = Open();
        True((await locks.RunOnceAsync("j", TimeSpan.FromHours(1), async held => await held.DisposeAsync())).Ran);
        True(!(await locks.RunOnceAsync("j", TimeSpan.FromHours(1), _ => throw new IOException())).Ran);
    }

    public static async Task An_observer_can_be_cancelled()
    {
        await using var locks = Open();
        using var cancel = new CancellationTokenSource();
        await Throws<OperationCanceledException>(async () =>
        {
            await foreach (var _ in locks.ObserveLeaderAsync("e", cancel.Token)) cancel.CancelAfter(50);
        });
    }

    public static async Task A_provider_supplies_the_password_and_its_failure_shows_no_secret()
    {
        await using var servers = await Servers.Start(1);
        await servers.Command(0, "CONFIG", "SET", "requirepass", "right");
        var log = new ConcurrentQueue<LockEvent>();
        int calls = 0;
        await using var locks = new LockService(servers.Uris, new()
        {
            OnEvent = log.Enqueue,
            PasswordProvider = async node =>
            {
                await Task.Yield();
                return Interlocked.Increment(ref calls) > 1 && node == servers.Endpoint(0) ? "right" : throw new IOException("a secret");
            },
        });
        await using var held = await locks.AcquireAsync("a", Patience);
        await Until(() => log.Any(what => what.Message.Contains(nameof(IOException))));
        True(!log.Any(what => what.Message.Contains("a secret")));
    }

    internal static bool Collect()
    {
        GC.Collect();
        GC.WaitForPendingFinalizers();
        return true;
    }
}
