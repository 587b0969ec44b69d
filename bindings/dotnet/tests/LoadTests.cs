using System.Diagnostics;

namespace Tests;

internal static class LoadTests
{
    public static async Task Ten_thousand_waiters_need_no_threads()
    {
        await using var locks = Open();
        var first = await locks.AcquireAsync("a");
        int inside = 0, threads = Process.GetCurrentProcess().Threads.Count;
        var waiters = Enumerable.Range(0, 10_000).Select(async _ =>
        {
            await using var held = await locks.AcquireAsync("a");
            Equal(1, Interlocked.Increment(ref inside));
            Interlocked.Decrement(ref inside);
        }).ToList();
        True(!waiters.Any(waiter => waiter.IsCompleted) && Process.GetCurrentProcess().Threads.Count < threads + 20);
        await first.DisposeAsync();
        await Task.WhenAll(waiters);
    }

    public static async Task A_cancellation_that_races_with_a_grant_leaves_no_lock()
    {
        await using var servers = await Servers.Start(3);
        await using var locks = Open(servers.Uris);
        await Ready(locks);
        var forLong = new LockOptions { Ttl = TimeSpan.FromHours(1) };
        await Parallel.ForEachAsync(Enumerable.Range(0, 300), new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (i, _) =>
        {
            using var cancel = new CancellationTokenSource();
            var holder = i % 2 == 0 ? await locks.AcquireAsync($"{i}", forLong, CancellationToken.None) : null;
            var waiter = locks.AcquireAsync($"{i}", forLong, cancel.Token);
            var release = holder?.ReleaseAsync() ?? Task.CompletedTask;
            Thread.SpinWait(i * 20);
            cancel.Cancel();
            await release;
            try
            {
                await (await waiter).DisposeAsync();
            }
            catch (OperationCanceledException cancelled)
            {
                Equal(cancel.Token, cancelled.CancellationToken);
            }
            await Until(() => IsFree(locks, $"{i}"));
        });
    }
}

internal static class ExitTests
{
    public static async Task A_program_that_exits_under_load_releases_its_locks_last()
    {
        await using var servers = await Servers.Start(3);
        await using var locks = Open(servers.Uris);
        await Ready(locks);
        foreach (string how in new[] { "return", "exit", "dispose" })
        {
            using var child = Servers.Run(Environment.ProcessPath!, "--child", how, servers.Uris);
            Equal("True", (await child.StandardOutput.ReadToEndAsync()).Trim());
            await child.WaitForExitAsync();
            Equal(7, child.ExitCode);
            if (how == "dispose") await Until(() => IsFree(locks, how)); // A lock that a close has spared outlasts the exit for a moment.
            else True(await IsFree(locks, how));
        }
    }

    public static async Task An_unhandled_exception_waits_for_the_release_of_its_block()
    {
        await using var servers = await Servers.Start(1);
        using var child = Servers.Run(Environment.ProcessPath!, "--child", "throw", servers.Uris);
        Equal("held", await child.StandardOutput.ReadLineAsync());
        await servers.ClosePort(0);
        await servers.Command(0, "CLIENT", "KILL", "TYPE", "normal");
        child.StandardInput.Close();
        Equal("unhandled", await child.StandardOutput.ReadLineAsync());
        await Task.WhenAny(child.WaitForExitAsync(), Task.Delay(500)); // A program that does not wait is gone by then.
        await servers.Command(0, "CONFIG", "SET", "port", servers.Port(0));
        await child.WaitForExitAsync();
        Equal("0", (await servers.Command(0, "EXISTS", "job")).Trim());
    }

    private static async Task<int> ThrowInBlock(string servers)
    {
        AppDomain.CurrentDomain.UnhandledException += (_, _) => Console.WriteLine("unhandled");
        var locks = new LockService(servers, new() { OutageGrace = TimeSpan.FromSeconds(15) });
        AppDomain.CurrentDomain.UnhandledException += (_, _) => System.Diagnostics.Process.GetCurrentProcess().Kill(); // No core dump.
        await using var held = await locks.AcquireAsync("job");
        Console.WriteLine("held");
        await Console.In.ReadLineAsync();
        throw new InvalidOperationException("the job has failed");
    }

    internal static async Task<int> Child(string how, string servers)
    {
        if (how == "throw") return await ThrowInBlock(servers);
        var locks = Open(servers);
        var held = await locks.AcquireAsync(how, new LockOptions { Ttl = TimeSpan.FromHours(1) });
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Console.WriteLine(held.IsHeld);
        int cycles = 0;
        for (int i = 0; i < 16; i++)
        {
            string name = $"{how}:{i % 4}";
            _ = Task.Run(async () =>
            {
                while (true) await locks.RunAsync(name, async its => await Task.Run(() => Interlocked.Increment(ref cycles), its.LostToken));
            });
        }
        await Until(() => cycles > 100);
        if (how == "exit") Environment.Exit(7);
        if (how == "dispose") locks.Dispose();
        return 7;
    }
}
