// Six everyday tasks with IDistributedLockService. Several instances run the same code, and one of them does the work.
using QuorumLock;

namespace Examples;

/// <summary>Stands for your own work. A lock does not remember that work is done, so store that with your data.</summary>
internal interface IWork
{
    bool IsDone { get; }

    string Result { get; }

    Task RunAsync();
}

internal sealed class Patterns
{
    public const int Count = 6;
    private readonly IDistributedLockService locks;
    private readonly IWork order, stock, payment, report, cleanUp, prices;
    private bool mustRetry;

    public Patterns(IDistributedLockService locks, IWork work)
    {
        this.locks = locks;
        order = stock = payment = report = cleanUp = prices = work;
    }

    /// <summary>Runs one pattern once. Returns false if that has queued a retry.</summary>
    public async Task<bool> Run(int pattern, CancellationToken cancellationToken)
    {
        await (pattern switch
        {
            0 => ProcessOrder(cancellationToken),
            1 => UpdateStock(),
            2 => Pay(),
            3 => WriteReport(),
            4 => CleanUp(),
            _ => FillCache(cancellationToken),
        });
        return !mustRetry;
    }

    private void QueueRetry() => mustRetry = true;

    private async Task ProcessOrder(CancellationToken cancellationToken)
    {
        if (!await locks.TryAcquireLockAsync("orders:42", expiryInSeconds: 30, cancellationToken))
            return; // Another instance has the order.
        try
        {
            if (!order.IsDone) await order.RunAsync();
        }
        finally
        {
            await locks.ReleaseLockAsync("orders:42", cancellationToken);
        }
    }

    // The result is false if another instance has the lock. Your work has then not run.
    private async Task UpdateStock()
    {
        bool ran = await locks.ExecuteWithLockAsync("stock:7", action: stock.RunAsync);
        if (!ran) QueueRetry();
    }

    // If another instance has the lock, the result is the default value of its type.
    private async Task Pay()
    {
        string? receipt = await locks.ExecuteWithLockAsync("payments:4711", function: async () =>
        {
            if (!payment.IsDone) await payment.RunAsync();
            return payment.Result;
        }, expiryInSeconds: 120);
        if (receipt is null) QueueRetry();
    }

    // If you have no place to record that the report is done, use LockService.RunOnceAsync().
    private async Task WriteReport()
    {
        await locks.ExecuteWithLockAsync("reports:2026-03-01", async () =>
        {
            if (!report.IsDone) await report.RunAsync();
        }, expiryInSeconds: 300);
    }

    private async Task CleanUp()
    {
        await locks.ExecuteWithLockAsync("clean-up", async () =>
        {
            while (!cleanUp.IsDone) await cleanUp.RunAsync();
        }, expiryInSeconds: 600);
    }

    // Without the loop, every caller but the first would get nothing. To wait without polling, use LockService.AcquireAsync().
    private async Task FillCache(CancellationToken cancellationToken)
    {
        while (!prices.IsDone)
        {
            bool ran = await locks.ExecuteWithLockAsync("cache:prices", async () =>
            {
                if (!prices.IsDone) await prices.RunAsync(); // Look again: another may have finished.
            }, expiryInSeconds: 10, cancellationToken);
            if (!ran) await Task.Delay(100, cancellationToken);
        }
    }
}
