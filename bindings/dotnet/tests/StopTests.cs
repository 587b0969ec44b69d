using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Tests;

/// <summary>Stops real processes as a deployment does.</summary>
internal static class StopTests
{
    private static readonly string[] SignalsToOneServer = { "CONT", "STOP", "KILL" };

    public static async Task A_web_host_keeps_the_locks_of_work_that_outlasts_its_shutdown()
    {
        await using var servers = await Servers.Start(3);
        using var first = new Instance("web", servers);
        await Until(() => Instances.Kinds.All(kind => first.Steps(kind).Any()));
        using var second = new Instance("web", servers);
        await Until(() => second.Steps("started").Any());
        await first.Terminate();
        // The work that ends by itself passes its lock on while the process still runs. The rest is cut off by the exit.
        await Until(() => first.Steps("disposed").Any());
        await Task.Delay(Instances.Ttl + TimeSpan.FromSeconds(1));
        await first.Process.StandardInput.WriteLineAsync();
        await Until(() => second.Steps("block").Any() && second.Steps("handle").Any() && second.Steps("term").Any());
        await first.Process.StandardInput.WriteLineAsync();
        Equal(0, await first.ExitCode());
        await Until(() => second.Steps("endless").Any());
        foreach (string kind in Instances.Kinds)
        {
            double gap = (second.Steps(kind).Min() - first.Steps(kind).Max()) / (double)Stopwatch.Frequency;
            Console.WriteLine($"{kind}: the successor began {gap:0.00} s after the last step");
            // The endless work has a TTL of an hour, so it has not simply expired.
            True(gap > 0 && first.Steps(kind).Max() > first.Steps("disposed").Single(), $"{kind}: {gap} s");
        }
    }

    public static Task The_recipe_for_a_host_keeps_each_kind_of_lock_until_its_work_ends() => Task.WhenAll(SignalsToOneServer.Select(each => Stop("host", each)));

    public static Task A_shutdown_under_running_work_does_so_too() => Task.WhenAll(SignalsToOneServer.Select(each => Stop("console", each)));

    public static async Task The_recipes_finish_an_order_with_a_nested_lock_and_cancel_a_wait()
    {
        await using var servers = await Servers.Start(1);
        await using var locks = Open(servers.Uris);
        await Ready(locks);
        foreach (var (recipe, orders) in new[] { ("worker", 1), ("hosted-worker", 2) })
        {
            using var working = new Instance(recipe, servers);
            await Until(() => working.Steps("began").Count() == orders);
            using var waiting = new Instance(recipe == "worker" ? recipe : "hosted-waiter", servers);
            await Until(async () => (await locks.InspectAsync("orders")).Waiting > 0);
            await Until(() => recipe == "worker" || waiting.Steps("started").Any());
            var watch = Stopwatch.StartNew();
            await waiting.Terminate();
            Equal(0, await waiting.ExitCode());
            Console.WriteLine($"{recipe}: the waiter exited {watch.Elapsed.TotalSeconds:0.00} s after the signal");
            True(watch.Elapsed < Ways.LessThanATtl && !waiting.Steps("began").Any());

            await working.Terminate();
            await Task.Delay(500);
            await working.Process.StandardInput.WriteLineAsync();
            Equal(0, await working.ExitCode());
            Equal(working.Steps("began").Count(), working.Steps("ended").Count());
            True(await IsFree(locks, "orders"));
        }
    }

    public static async Task A_claim_outlasts_the_exit_and_a_failed_leader_exits_with_1()
    {
        await using var servers = await Servers.Start(1);
        await using var locks = Open(servers.Uris);
        await Ready(locks);
        using var instance = new Instance("failing", servers);
        Equal(1, await instance.ExitCode());
        True((await locks.InspectAsync("tick")).Remaining > TimeSpan.FromMinutes(10) && await IsFree(locks, "failing"));
    }

    private static async Task Stop(string recipe, string signal)
    {
        await using var servers = await Servers.Start(3);
        await using var locks = Open(servers.Uris);
        await Ready(locks);
        using var instance = new Instance(recipe, servers);
        await Until(() => Ways.All.Append("began").All(way => instance.Steps(way).Any()));
        await servers.Signal(0, signal);
        var successors = Ways.All.ToDictionary(way => way, way => Ways.Successor(way, locks));
        await instance.Terminate();
        await Until(() => instance.Steps("refused").Any());
        await Task.Delay(1000);
        long end = Stopwatch.GetTimestamp();
        await instance.Process.StandardInput.WriteLineAsync();
        foreach (var (way, successor) in successors)
        {
            double gap = (await successor.WaitAsync(Ways.LessThanATtl) - end) / (double)Stopwatch.Frequency;
            Console.WriteLine($"{recipe}, {signal}, {way}: the successor began {gap:0.00} s after the work");
            True(gap > 0, way);
        }
        await instance.Process.WaitForExitAsync().WaitAsync(Ways.LessThanATtl); // And so before the recipe's limit.
        Equal(0, await instance.ExitCode());
        True(Ways.All.All(way => instance.Steps(way).Count() == 2));
        True(instance.Steps("began").Count() == instance.Steps("ended").Count() && await IsFree(locks, "orders"));
    }

    private sealed class Instance : IDisposable
    {
        private readonly ConcurrentQueue<string[]> lines = new();

        public Instance(string kind, Servers servers)
        {
            Process = Servers.Run(Environment.ProcessPath!, "--instance", kind, servers.Uris);
            Process.OutputDataReceived += (_, line) => lines.Enqueue((line.Data ?? "").Split(' '));
            Process.BeginOutputReadLine();
        }

        public Process Process { get; }

        public IEnumerable<long> Steps(string kind) => lines.Where(line => line[0] == kind).Select(line => long.Parse(line[1]));

        public Task Terminate() => Servers.OutputOf("sh", "-c", $"kill -TERM {Process.Id}");

        public async Task<int> ExitCode()
        {
            await Process.WaitForExitAsync().WaitAsync(Patience);
            return Process.ExitCode;
        }

        public void Dispose()
        {
            Process.Kill();
            Process.Dispose();
        }
    }
}

/// <summary>The programs that these tests stop. They print each step with the time of the machine's monotonic clock.</summary>
internal static class Instances
{
    public static readonly string[] Kinds = { "block", "handle", "term", "endless" };
    public static readonly TimeSpan Ttl = TimeSpan.FromSeconds(4);
    private static volatile bool mayEnd;
    private static Func<Task> orderWork = () => Task.Delay(500);

    public static async Task<int> Run(string kind, string servers)
    {
        await (kind switch
        {
            "web" => Web(servers),
            "console" => ConsoleProgram(servers),
            "host" => HostProgram(servers),
            "worker" => Worker(servers),
            "hosted-worker" or "hosted-waiter" => HostedWorker(servers, sendsRequest: kind == "hosted-worker"),
            _ => Failing(servers),
        });
        return Environment.ExitCode;
    }

    public static async Task ProcessOrderAsync()
    {
        Print("began");
        await orderWork();
        Print("ended");
    }

    private static void Print(string step) => Console.WriteLine($"{step} {Stopwatch.GetTimestamp()}");

    private static async Task Steps(string kind)
    {
        for (; !mayEnd || kind == "endless"; await Task.Delay(50)) Print(kind);
    }

    private static WebApplicationBuilder Builder(string servers)
    {
        var builder = WebApplication.CreateBuilder(new[] { $"ConnectionStrings:Redis={servers}", "urls=http://127.0.0.1:0" });
        builder.Logging.ClearProviders();
        builder.Services.AddRedisDistributedLock();
        return builder;
    }

    private static async Task Web(string servers)
    {
        var builder = Builder(servers);
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(0.5)).AddHostedService<Stubborn>();
        var app = builder.Build();
        app.MapGet("/block", (LockService locks) => locks.RunAsync("block", _ => Steps("block"), new LockOptions { Ttl = Ttl }));
        app.MapGet("/endless", (ILockService locks) => locks.RunAsync("endless", _ => Steps("endless"), new LockOptions { Ttl = TimeSpan.FromHours(1) }));
        app.MapGet("/handle", async (LockService locks) =>
        {
            await using var held = await locks.AcquireAsync("handle", new LockOptions { Ttl = Ttl });
            await Steps("handle");
        });
        using var client = new HttpClient(new HttpClientHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };
        app.Lifetime.ApplicationStarted.Register(() =>
        {
            foreach (string path in new[] { "block", "endless", "handle" }) _ = client.GetAsync($"{app.Urls.First()}/{path}");
            Print("started");
        });
        await app.RunAsync();
        Print("disposed");
        Console.ReadLine();
        mayEnd = true;
        Console.ReadLine();
    }

    /// <summary>Makes each order wait for a line, and then take a second lock.</summary>
    private static void Prepare(LockService service)
    {
        var line = Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning);
        orderWork = async () =>
        {
            await line;
            await service.RunAsync("stock", _ => Task.CompletedTask);
        };
    }

    private static async Task Worker(string servers)
    {
        await using var service = new LockService(servers);
        Prepare(service);

        using var stopping = new CancellationTokenSource();
        using var sigterm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true; // The program exits by itself.
            stopping.Cancel();
        });
        try
        {
            while (true) await service.RunAsync("orders", _ => ProcessOrderAsync(), cancellationToken: stopping.Token);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested) { }
        try { await service.ShutdownAsync(TimeSpan.FromSeconds(25)); }
        catch (LockException error) { Console.Error.WriteLine(error.Message); }
    }

    private static async Task HostedWorker(string servers, bool sendsRequest)
    {
        var builder = Builder(servers);
        builder.Services.AddHostedService<Orders>().Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(15));
        var app = builder.Build();
        var service = app.Services.GetRequiredService<LockService>();
        Prepare(service);
        app.MapGet("/", () => service.RunAsync("request", _ => ProcessOrderAsync()));
        using var client = new HttpClient(new HttpClientHandler { UseProxy = false });
        Task reply = Task.CompletedTask;
        app.Lifetime.ApplicationStarted.Register(() =>
        {
            if (sendsRequest) reply = client.GetStringAsync(app.Urls.First());
            Print("started");
        });
        await app.RunAsync();
        await service.ShutdownAsync(TimeSpan.FromSeconds(10));
        await reply;
    }

    private static async Task ConsoleProgram(string servers)
    {
        using var stopping = new CancellationTokenSource();
        using var sigterm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true; // The program exits by itself.
            stopping.Cancel();
        });
        await using var service = new LockService(servers);
        try { await WorkAsync(service).WaitAsync(stopping.Token); }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested) { }
        try { await service.ShutdownAsync(TimeSpan.FromSeconds(25)); }
        catch (LockException error) { Console.Error.WriteLine(error.Message); }
    }

    private static async Task HostProgram(string servers)
    {
        var builder = Builder(servers);
        builder.Services.AddHostedService<Orders>().AddHostedService<Unseen>();
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(15));
        var app = builder.Build();
        var service = app.Services.GetRequiredService<LockService>();
        await app.RunAsync();
        try { await service.ShutdownAsync(TimeSpan.FromSeconds(10)); }
        catch (LockException error) { Console.Error.WriteLine(error.Message); }
    }

    /// <summary>Works in every way until a line arrives, and processes orders until the service refuses them.</summary>
    private static async Task WorkAsync(LockService service)
    {
        await Ready(service);
        var line = Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning);
        foreach (string way in Ways.All)
        {
            _ = Ways.Hold(way, service, async () =>
            {
                Print(way);
                await line;
                Print(way);
            });
        }
        try
        {
            while (true) await service.RunAsync("orders", _ => ProcessOrderAsync());
        }
        finally
        {
            Print("refused");
        }
    }

    // It has no web server, because Kestrel throws if the host stops before it has bound its port.
    private static IHost WorkerHost(string servers, Action<IServiceCollection> configure) => new HostBuilder()
        .ConfigureAppConfiguration(settings => settings.AddCommandLine(new[] { $"ConnectionStrings:Redis={servers}" }))
        .ConfigureServices(services => services.AddRedisDistributedLock())
        .ConfigureServices(configure)
        .Build();

    private static async Task Failing(string servers)
    {
        var app = WorkerHost(servers, services => services.AddSingleton<Work>().AddHostedService<LifeTests.Failing>());
        await Ready(app.Services.GetRequiredService<LockService>());
        var locks = app.Services.GetRequiredService<IDistributedLockService>();
        True(await locks.TryAcquireLockAsync("tick", 3600));
        await app.RunAsync();
        GC.KeepAlive(locks);
    }

    /// <summary>Starts work that the host does not know of.</summary>
    private sealed class Unseen : BackgroundService
    {
        private readonly LockService service;
        private readonly IHostApplicationLifetime lifetime;

        public Unseen(LockService service, IHostApplicationLifetime lifetime) => (this.service, this.lifetime) = (service, lifetime);

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.FromResult(lifetime.ApplicationStarted.Register(() => _ = WorkAsync(service)));
    }

    private sealed class Stubborn : LeaderService
    {
        public Stubborn(LockService locks) : base(locks, "term", Ttl) { }

        protected override Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken) => Steps("term");
    }

    private sealed class Orders : BackgroundService
    {
        private readonly LockService service;

        public Orders(LockService service) => this.service = service;

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            while (true)
            {
                try
                {
                    await service.RunAsync("orders", _ => ProcessOrderAsync(), cancellationToken: stoppingToken);
                }
                catch (LockException error) when (error.Code == LockError.Lost)
                {
                    Console.Error.WriteLine(error.Message);
                }
            }
        }
    }
}
