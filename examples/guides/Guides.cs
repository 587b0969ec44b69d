// The examples of the guides, one function a page. As the Program.cs of a project, run one with: dotnet run waiting
using QuorumLock;

var scheduled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
var pages = new Dictionary<string, Func<LockService, Task>>
{
    ["waiting"] = Waiting,
    ["quick-release"] = QuickRelease,
    ["leader"] = Leader,
    ["semaphores"] = Semaphores,
    ["read-write"] = ReadWrite,
    ["run-once"] = RunOnce,
    ["several"] = Several,
    ["hand-over"] = HandOver,
    ["long-jobs"] = LongJobs,
    ["database-row"] = DatabaseRow,
    ["labels"] = Labels,
};

if (args.FirstOrDefault() is null or "first-lock")
{
    // --8<-- [start:first-lock]
    // Save this as the Program.cs of a console project, and run: dotnet run
    await using var locks = new QuorumLock.LockService(); // the servers in QUORUMLOCK_NODES

    // The lock is renewed until it is disposed of, at the end of the block.
    await using var held = await locks.AcquireAsync("orders:42", wait: TimeSpan.FromSeconds(5));
    Console.WriteLine($"I have the lock, with fencing token {held.FencingToken}");
    // --8<-- [end:first-lock]
}
else
{
    if (args.Length != 1 || !pages.TryGetValue(args[0], out var page)) throw new ArgumentException("usage: dotnet run PAGE");
    await using var locks = new LockService();
    await page(locks);
}

async Task Waiting(LockService locks)
{
    // --8<-- [start:waiting]
    await using var held = await locks.TryAcquireAsync("printer", wait: TimeSpan.FromSeconds(10));
    if (held is not null)
        Console.WriteLine("printing");
    else
        Console.WriteLine("somebody else is printing: try again later");
    // --8<-- [end:waiting]
}

async Task QuickRelease(LockService locks)
{
    await using var held = await locks.AcquireAsync("printer", wait: TimeSpan.FromSeconds(10));
    Console.WriteLine("printing");
    _ = held.ReleaseAsync();
}

async Task Leader(LockService locks)
{
    // --8<-- [start:leader]
    await using var election = locks.Elect("scheduler", async (term, cancellationToken) =>
    {
        while (term.IsCurrent)
            await ScheduleNextJobAsync(term.FencingToken, cancellationToken);
    });
    await WaitForShutdownAsync(); // Then disposing of the election resigns.
    // --8<-- [end:leader]
}

async Task Semaphores(LockService locks)
{
    // --8<-- [start:semaphores]
    var options = new LockOptions { Slots = 5, Wait = TimeSpan.FromHours(1) };
    await using var held = await locks.AcquireAsync("crawler", options);
    await CrawlAsync(held.Slot); // 0 to 4
    // --8<-- [end:semaphores]
}

async Task ReadWrite(LockService locks)
{
    // --8<-- [start:read-write]
    var options = new LockOptions { Shared = true, Wait = TimeSpan.FromMinutes(1) };
    await using var held = await locks.AcquireAsync("prices", options);
    await ReadPricesAsync();
    // --8<-- [end:read-write]
}

async Task RunOnce(LockService locks)
{
    // --8<-- [start:run-once]
    var run = await locks.RunOnceAsync("nightly:stock", TimeSpan.FromHours(24),
        _ => Console.Out.WriteLineAsync("writing the report"));
    if (!run.Ran) Console.WriteLine($"already done by {run.By}");
    // --8<-- [end:run-once]
}

async Task Several(LockService locks)
{
    // --8<-- [start:several]
    var options = new LockOptions { Wait = TimeSpan.FromSeconds(5) };
    await using var both = await locks.AcquireAllAsync(new[] { "account:7", "account:42" }, options);
    await MoveMoneyAsync(7, 42, 100);
    // --8<-- [end:several]
}

async Task HandOver(LockService locks)
{
    // --8<-- [start:hand-over]
    // In the sender. Put `text` into your queue.
    var options = new LockOptions { Ttl = TimeSpan.FromSeconds(60), Wait = TimeSpan.Zero };
    await using var held = await locks.AcquireAsync("video:7", options);
    string text = held.HandOver();

    // In the receiver:
    await using var adopted = await locks.AdoptAsync(text);
    await WriteVideoAsync(adopted.FencingToken);
    // --8<-- [end:hand-over]
}

async Task LongJobs(LockService locks)
{
    // --8<-- [start:long-jobs]
    await using var held = await locks.AcquireAsync("import", wait: TimeSpan.Zero);
    for (int part = 1; part <= 10 && held.IsHeld; part++)
        Console.WriteLine($"importing part {part}");
    await held.CompleteAsync(); // Throws if the lock was lost.
    // --8<-- [end:long-jobs]
}

async Task DatabaseRow(LockService locks)
{
    // --8<-- [start:database-row]
    await using var held = await locks.AcquireAsync("accounts:7", wait: TimeSpan.FromSeconds(5));
    int rows = await UpdateBalanceAsync(7, 100, held.FencingToken); // the UPDATE above
    if (rows == 0) Console.Error.WriteLine("refused: a later holder has written");
    // --8<-- [end:database-row]
}

async Task Labels(LockService locks)
{
    // --8<-- [start:labels]
    var options = new LockOptions { Wait = TimeSpan.Zero, Label = "Ann" };
    await using var held = await locks.AcquireAsync("orders:42", options);

    // In any process:
    var seen = await locks.InspectAsync("orders:42");
    if (seen.Label is not null) Console.WriteLine($"{seen.Label} is editing order 42");
    // --8<-- [end:labels]
}

// These stand for your own work.

Task CrawlAsync(int? account) => Console.Out.WriteLineAsync($"crawling with account {account}");

Task ReadPricesAsync() => Console.Out.WriteLineAsync("reading the prices");

Task MoveMoneyAsync(int from, int to, int sum) => Console.Out.WriteLineAsync($"moving {sum} from {from} to {to}");

Task WriteVideoAsync(long fence) => Console.Out.WriteLineAsync($"encoding with token {fence}");

async Task<int> UpdateBalanceAsync(int account, int balance, long fence)
{
    await Console.Out.WriteLineAsync($"account {account} has {balance} with token {fence}");
    return 1;
}

async Task ScheduleNextJobAsync(long term, CancellationToken cancellationToken)
{
    if (!scheduled.Task.IsCompleted) Console.WriteLine($"scheduling in term {term}");
    scheduled.TrySetResult();
    await Task.Delay(10, cancellationToken);
}

Task WaitForShutdownAsync() => scheduled.Task;
