using System.Collections.Concurrent;
using System.Diagnostics;

namespace Tests;

internal static class ShutdownTests
{
    public static async Task At_its_limit_it_names_each_kind_of_lock_and_takes_none_away()
    {
        await using var servers = await Servers.Start(1);
        await using var other = Open(servers.Uris);
        foreach (string way in Ways.All)
        {
            var locks = Open(servers.Uris);
            await Ready(locks);
            var (began, mayEnd) = (false, new TaskCompletionSource());
            var work = Ways.Hold(way, locks, () =>
            {
                began = true;
                return mayEnd.Task;
            });
            await Until(() => began);
            var successor = Ways.Successor(way, other);
            var late = await Throws<LockException>(() => locks.ShutdownAsync(TimeSpan.Zero));
            True(late.Code == LockError.TimedOut && late.Message.Contains(way), late.Message);
            await Throws<ObjectDisposedException>(async () => await locks.TryAcquireAsync("new"));
            await locks.DisposeAsync();
            await Throws<LockException>(() => locks.ShutdownAsync(TimeSpan.FromMilliseconds(100)));
            True(!successor.IsCompleted, way);
            mayEnd.SetResult();
            await Task.WhenAll(locks.ShutdownAsync(Timeout.InfiniteTimeSpan), work, successor).WaitAsync(Ways.LessThanATtl);
            await locks.ShutdownAsync(TimeSpan.Zero);
        }
    }

    public static Task A_closed_service_logs_the_locks_that_keep_it_alive()
    {
        var log = new ConcurrentQueue<LockEvent>();
        var locks = Open(log: log);
        return locks.RunAsync("slow", async _ =>
        {
            await locks.DisposeAsync();
            await Until(() => log.Any(what => what.Message.Contains("closed") && what.Message.Contains("\"slow\"")));
        });
    }

    public static async Task A_wrong_limit_stops_nothing()
    {
        await using var locks = Open();
        Equal("timeout", (await Throws<ArgumentException>(() => locks.ShutdownAsync(TimeSpan.FromSeconds(-1)))).ParamName);
        await locks.RunAsync("a", _ => Task.CompletedTask);
    }
}

/// <summary>Each way to hold a lock that the guide teaches. The lock has the name of the way.</summary>
internal static class Ways
{
    public static readonly string[] All = { "by-name", "execute", "handle", "try", "run", "reader", "slots", "several", "adopted", "job", "leader" };
    public static readonly TimeSpan LessThanATtl = TimeSpan.FromSeconds(6);

    public static async Task Hold(string way, LockService service, Func<Task> work)
    {
        var locks = new DistributedLockService(service);
        switch (way)
        {
            case "by-name":
                True(await locks.TryAcquireLockAsync(way));
                await work();
                True(await locks.ReleaseLockAsync(way));
                return;
            case "execute":
                True(await locks.ExecuteWithLockAsync(way, work));
                return;
            case "run":
                await service.RunAsync(way, _ => work());
                return;
            case "job":
                await service.RunOnceAsync(way, TimeSpan.FromHours(1), _ => work(), new JobOptions { Again = true });
                return;
            case "leader":
                await service.Elect(way, (_, _) => work()).Completion;
                return;
        }
        await using var held = way switch
        {
            "try" => await service.TryAcquireAsync(way),
            "reader" => await service.AcquireAsync(way, new LockOptions { Shared = true }),
            "slots" => await service.AcquireAsync(way, new LockOptions { Slots = 2, Permits = 2 }),
            "several" => await service.AcquireAllAsync(new[] { way, "second" }),
            "adopted" => await service.AdoptAsync((await service.AcquireAsync(way)).HandOver()),
            _ => await service.AcquireAsync(way),
        };
        await work();
        True(held!.IsHeld);
    }

    /// <summary>When another holder got this way's lock.</summary>
    public static Task<long> Successor(string way, LockService service)
    {
        var began = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task Begin() => Task.FromResult(began.TrySetResult(Stopwatch.GetTimestamp()));
        _ = way is "slots" or "job" or "leader" ? Hold(way, service, Begin) : service.RunAsync(way, _ => Begin());
        return began.Task;
    }
}
