using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using QuorumLock;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Registers <see cref="IDistributedLockService"/>, <see cref="ILockService"/> and <see cref="LockService"/>. Their options
/// come from the section <c>QuorumLock</c> of the configuration, and then from your function.
/// </summary>
public static class QuorumLockServiceCollectionExtensions
{
    private static readonly ServiceDescriptor OurLockService = ServiceDescriptor.Singleton<ILockService>(provider => provider.GetRequiredService<LockService>());

    /// <summary>Locks on the servers in <c>ConnectionStrings:Redis</c>: a connection string of StackExchange.Redis, or URIs.</summary>
    public static IServiceCollection AddRedisDistributedLock(this IServiceCollection services, Action<LockServiceOptions>? configure = null) =>
        Add(services, configure, (provider, options) => new LockService(ConfiguredServers(provider), options));

    /// <summary>Locks on these servers: a connection string of StackExchange.Redis, or URIs. <c>memory:</c> needs no server.</summary>
    public static IServiceCollection AddRedisDistributedLock(this IServiceCollection services, string connectionString, Action<LockServiceOptions>? configure = null) =>
        Add(services, configure, OpenerOf(NotEmpty(connectionString)));

    /// <summary>Locks on a majority of independent servers. Each is a URI, or a connection string of StackExchange.Redis.</summary>
    public static IServiceCollection AddRedisDistributedLock(this IServiceCollection services, IEnumerable<string> servers, Action<LockServiceOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(servers);
        string[] all = servers.Select(each => NotEmpty(each, nameof(servers))).ToArray();
        if (all.Length == 0) throw new ArgumentException("The list has no server.", nameof(servers));
        return Add(services, configure, (_, options) => new LockService(all, options));
    }

    /// <summary>Locks in a lock store of this program's Dapr sidecar, whose address and API token come from Dapr's variables.</summary>
    public static IServiceCollection AddDaprDistributedLock(this IServiceCollection services, string storeName, Action<LockServiceOptions>? configure = null) =>
        Add(services, configure, OpenerOf($"dapr:///{Uri.EscapeDataString(NotEmpty(storeName))}"));

    private static IServiceCollection Add(IServiceCollection services, Action<LockServiceOptions>? configure, Func<IServiceProvider, LockServiceOptions, LockService> open)
    {
        ArgumentNullException.ThrowIfNull(services);
        var builder = services.AddOptions<LockServiceOptions>().Configure<IServiceProvider>(ReadSettings);
        if (configure is not null) builder.Configure(configure);

        services.AddSingleton<LockMeter>();
        services.AddSingleton(provider =>
        {
            var options = provider.GetRequiredService<IOptions<LockServiceOptions>>().Value;
            var service = open(provider, WithLogger(options, LoggerOf(provider)));
            var behavior = provider.GetService<IOptions<HostOptions>>()?.Value.BackgroundServiceExceptionBehavior;
            service.Host = new(() => IsDisposed(provider), behavior == BackgroundServiceExceptionBehavior.Ignore);
            provider.GetRequiredService<LockMeter>().Observe(service);
            return service;
        });

        // One object for each scope, so that a request releases only its own locks. A singleton could not use a scoped service.
        var ofScopes = new ConditionalWeakTable<IServiceProvider, DistributedLockService>();
        services.AddTransient<IDistributedLockService>(scope => ofScopes.GetValue(scope, its => new(its.GetRequiredService<LockService>())));
        services.Add(OurLockService);
        return services.AddHostedService(provider => new Opener(services.LastOrDefault(IsLockService) == OurLockService ? provider : null));
    }

    /// <summary>A container refuses all requests before it disposes of its services.</summary>
    private static bool IsDisposed(IServiceProvider provider)
    {
        try
        {
            _ = provider.GetService(typeof(IServiceProvider));
            return false;
        }
        catch (ObjectDisposedException)
        {
            return true;
        }
    }

    private static bool IsLockService(ServiceDescriptor registered) => registered.ServiceType == typeof(ILockService);

    private static ILogger? LoggerOf(IServiceProvider provider) => provider.GetService<ILoggerFactory>()?.CreateLogger("QuorumLock");

    private static void ReadSettings(LockServiceOptions options, IServiceProvider provider)
    {
        void Warn(string message)
        {
            if (LoggerOf(provider) is { } logger) Log(logger, new LockEvent(LockEventKind.Warning, LockEventLevel.Warning, null, message));
            else Console.Error.WriteLine($"quorumlock: {message}");
        }

        if (provider.GetService<IConfiguration>() is { } configuration) Setting.ReadAll(configuration.GetSection("QuorumLock"), options, Warn);
    }

    private static Func<IServiceProvider, LockServiceOptions, LockService> OpenerOf(string servers) => (_, options) => new LockService(servers, options);

    private static string NotEmpty(string text, [CallerArgumentExpression("text")] string parameter = "")
    {
        ArgumentNullException.ThrowIfNull(text, parameter);
        return string.IsNullOrWhiteSpace(text) ? throw new ArgumentException($"{parameter} must not be empty.", parameter) : text;
    }

    private static string ConfiguredServers(IServiceProvider provider) =>
        provider.GetService<IConfiguration>()?.GetConnectionString("Redis") is { } servers && !string.IsNullOrWhiteSpace(servers)
            ? servers
            : throw new InvalidOperationException("AddRedisDistributedLock() needs the setting ConnectionStrings:Redis, such as \"localhost:6379\".");

    private static LockServiceOptions WithLogger(LockServiceOptions options, ILogger? logger) => logger is null ? options : options with
    {
        Debug = options.Debug || logger.IsEnabled(LogLevel.Trace),
        OnEvent = (what => Log(logger, what)) + options.OnEvent,
    };

    private static void Log(ILogger logger, LockEvent what)
    {
        var level = what.Level switch
        {
            LockEventLevel.Debug => LogLevel.Trace,
            LockEventLevel.Info => LogLevel.Information,
            LockEventLevel.Warning => LogLevel.Warning,
            _ => LogLevel.Error,
        };
        var state = new Dictionary<string, object?> { ["Name"] = what.Name, ["Message"] = what.Message, ["{OriginalFormat}"] = "{Message}" };
        logger.Log(level, new EventId((int)what.Kind + 1, what.Kind.ToString()), state, null, (_, _) => what.Message);
    }

    /// <summary>Makes a wrong setting stop the program at its start, and not at its first lock.</summary>
    private sealed class Opener : IHostedService
    {
        private readonly IServiceProvider? provider;

        /// <summary>The provider is null if a test has replaced <see cref="ILockService"/>, and so needs no servers.</summary>
        public Opener(IServiceProvider? provider) => this.provider = provider;

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            if (provider is null) return;
            // By the other interface, which a test may have replaced too.
            var scope = provider.CreateAsyncScope();
            await using (scope.ConfigureAwait(false)) _ = scope.ServiceProvider.GetService<IDistributedLockService>();
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
