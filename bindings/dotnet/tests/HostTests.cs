using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Tests;

internal static class HostTests
{
    public static async Task The_servers_and_options_come_from_the_configuration()
    {
        await using var servers = await Servers.Start(1);
        using var host = Build(services => services.AddRedisDistributedLock(options => options.Prefix += "b:"),
            $"ConnectionStrings:Redis={servers.Endpoint(0)}", "QuorumLock:Prefix=a:", "QuorumLock:MaxTtl=00:00:20", "QuorumLock:RestartGuard=off");
        await host.StartAsync();
        await using var held = await host.Services.GetRequiredService<LockService>().AcquireAsync("x");
        True(held.Remaining <= TimeSpan.FromSeconds(20));
        Equal(held.Token, await servers.Command(0, "GET", "a:b:x"));
    }

    public static async Task A_wrong_setting_stops_the_start_unless_a_double_replaces_the_service()
    {
        static async Task Fails(string cause, params string[] settings)
        {
            using var host = Build(services => services.AddRedisDistributedLock(), settings);
            True((await Throws<Exception>(() => host.StartAsync())).ToString().Contains(cause), cause);
        }

        await Fails("ConnectionStrings:Redis");
        await Fails("Prefx", "ConnectionStrings:Redis=memory:", "QuorumLock:Prefx=a");
        await Fails("maxTtl", "ConnectionStrings:Redis=memory:", "QuorumLock:MaxTtl=60");
        await using var memory = Open();
        using var tested = Build(services => services.AddRedisDistributedLock().AddSingleton<IDistributedLockService>(new DistributedLockService(memory)));
        await tested.StartAsync();
        using var mocked = Build(services => services.AddRedisDistributedLock().AddSingleton(Mock.Of<ILockService>((_, _) => null)));
        await mocked.StartAsync();
    }

    public static async Task The_log_the_meter_and_the_health_check_follow_the_servers()
    {
        await using var servers = await Servers.Start(3);
        var log = new Log();
        using var host = Build(services => services.AddRedisDistributedLock(servers.Uris).AddSingleton<ILoggerProvider>(log).AddHealthChecks().AddDistributedLock());
        Task Becomes(HealthStatus status) => Until(async () => (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status == status);
        await Becomes(HealthStatus.Healthy);
        await host.Services.GetRequiredService<LockService>().RunAsync("a", _ => Task.CompletedTask);

        var seen = new ConcurrentDictionary<string, bool>();
        using var listener = new MeterListener { InstrumentPublished = (instrument, its) => its.EnableMeasurementEvents(instrument) };
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) =>
        {
            if (value > 0) seen[$"{instrument.Meter.Name} {instrument.Name} {string.Concat(tags.ToArray())}"] = true;
        });
        listener.Start();
        await Until(() =>
        {
            listener.RecordObservableInstruments();
            return new[] { "quorumlock.hold.count ", "quorumlock.hold.bucket [le, +Inf]", $"quorumlock.node.round_trip.sum [node, {servers.Endpoint(2)}]" }
                .All(name => seen.ContainsKey($"QuorumLock {name}"));
        });

        await servers.Signal(0, "KILL");
        await Becomes(HealthStatus.Degraded);
        await host.Services.GetRequiredService<LockService>().RunAsync("a", _ => Task.CompletedTask);
        await Until(() => log.Lines.Any(line => line.StartsWith("ServerDown", StringComparison.Ordinal) && line.Contains(servers.Endpoint(0))));
        await servers.Signal(1, "KILL");
        await Becomes(HealthStatus.Unhealthy);
    }

    public static async Task A_leader_service_runs_on_one_host_at_a_time()
    {
        await using var servers = await Servers.Start(3);
        var terms = new ConcurrentQueue<long>();
        IHost Instance() => Build(services => services.AddRedisDistributedLock(servers.Uris).AddSingleton(terms).AddHostedService<Leader>());
        using IHost first = Instance(), second = Instance();
        await first.StartAsync();
        await Until(() => terms.Count == 1);
        await second.StartAsync();
        await first.StopAsync();
        await Until(() => terms.Count == 3);
        await Break(second.Services.GetRequiredService<LockService>(), "leader");
        await Until(() => terms.Count == 5);
        await second.StopAsync();
        long[] all = terms.ToArray();
        True(all[0] < all[2] && all[2] < all[4] && all.SequenceEqual(new[] { all[0], -all[0], all[2], -all[2], all[4], -all[4] }), string.Join(' ', all));
    }

    internal static IHost Build(Action<IServiceCollection> register, params string[] settings) =>
        new HostBuilder().ConfigureAppConfiguration(configuration => configuration.AddCommandLine(settings)).ConfigureServices(register)
            .UseDefaultServiceProvider(options => options.ValidateScopes = options.ValidateOnBuild = true).Build();

    /// <summary>Notes its term at the beginning, and the negative at the end.</summary>
    private sealed class Leader : LeaderService
    {
        private readonly ConcurrentQueue<long> terms;

        public Leader(LockService locks, ConcurrentQueue<long> terms) : base(locks, "leader") => this.terms = terms;

        protected override async Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken)
        {
            terms.Enqueue(term.FencingToken);
            await Cancellation(cancellationToken);
            terms.Enqueue(-term.FencingToken);
        }
    }

    internal sealed class Log : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        IDisposable ILogger.BeginScope<TState>(TState state) => this;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue($"{eventId.Name} {formatter(state, exception)}");

        public void Dispose() { }
    }
}
