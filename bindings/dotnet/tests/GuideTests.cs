using Microsoft.AspNetCore.Builder;

namespace Tests;

/// <summary>The code of docs/guides/dotnet.md and the README, word for word. examples/guides/Patterns.cs has the rest.</summary>
internal static class GuideTests
{
    public static async Task The_registration_starts_a_leader()
    {
        var builder = WebApplication.CreateBuilder(new[] { "ConnectionStrings:Redis=memory:", "Logging:LogLevel:Default=None", "urls=http://127.0.0.1:0" });
        var work = new Work();
        builder.Services.AddSingleton(work);

        builder.Services.AddRedisDistributedLock();

        builder.Services.AddHostedService<Scheduler>();

        builder.Services.AddHealthChecks().AddDistributedLock();

        await using var app = builder.Build();
        await app.StartAsync();
        await Until(() => work.IsDone);
        await app.StopAsync();
    }

    public static async Task The_handles_do_their_work()
    {
        await using var service = new LockService("memory:");
        var (database, report) = (new Database(), new Work());
        {
            await using var held = await service.AcquireAsync("orders:42", wait: TimeSpan.FromSeconds(5));
            await database.SaveAsync(held.FencingToken, held.LostToken);
        }
        await Try(service, database);
        await service.RunOnceAsync("report", TimeSpan.FromHours(24), _ => report.RunAsync());
        True(database.Saves == 2 && report.IsDone);
    }

    public static async Task A_step_runs_only_under_an_extended_lock()
    {
        await using var service = new LockService("memory:");
        var (locks, order) = (new DistributedLockService(service), new Work());
        async Task Step()
        {
            if (!await locks.ExtendLockAsync("orders:42", expiryInSeconds: 30))
                return; // The lock is gone, and another instance may have the order.
            await order.RunAsync();
        }

        await Step();
        True(!order.IsDone && await locks.TryAcquireLockAsync("orders:42"));
        await Step();
        True(order.IsDone);
    }

    public static async Task The_first_example_saves()
    {
        var database = new Database();
        await using var service = new LockService("memory:");
        await using var held = await service.AcquireAsync("orders:42", wait: TimeSpan.FromSeconds(5));
        await database.SaveAsync(held.FencingToken, held.LostToken);
        Equal(1, database.Saves);
    }

    private static async Task Try(LockService service, Database database)
    {
        await using var held = await service.TryAcquireAsync("orders:42");
        if (held is null) return; // Another client has it.
        await database.SaveAsync(held.FencingToken, held.LostToken);
        await held.CompleteAsync(); // Throws if the lock was lost.
    }

    private sealed class Database
    {
        private long last;

        public int Saves { get; private set; }

        public Task SaveAsync(long fencingToken, CancellationToken cancellationToken)
        {
            True(fencingToken > last && !cancellationToken.IsCancellationRequested);
            (last, Saves) = (fencingToken, Saves + 1);
            return Task.CompletedTask;
        }
    }
}

sealed class Scheduler : LeaderService
{
    private readonly Work work;

    public Scheduler(LockService service, Work work) : base(service, "scheduler") => this.work = work;

    protected override async Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken)
    {
        while (term.IsCurrent)
        {
            await work.RunAsync();
            await Task.Delay(TimeSpan.FromSeconds(10), cancellationToken);
        }
    }
}
