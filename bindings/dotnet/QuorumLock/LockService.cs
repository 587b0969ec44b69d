using System.Runtime.Loader;
using static QuorumLock.Arguments;
using static QuorumLock.Native;

namespace QuorumLock;

/// <summary>
/// The connections to the servers. Make one for your process, and share it: any thread may call any method.
/// </summary>
public sealed partial class LockService : IAsyncDisposable, IDisposable
{
    private static int opened;
    private readonly ServicePointer service;
    private readonly LockServiceOptions settings;
    private volatile bool disposed;

    /// <summary>Opens a service. It connects in the background.</summary>
    /// <param name="servers">
    /// URIs, separated by commas, or a connection string of StackExchange.Redis, which always has one vote.
    /// Null: the URIs in the environment variable QUORUMLOCK_NODES.
    /// </param>
    /// <param name="options">The service copies them.</param>
    public LockService(string? servers = null, LockServiceOptions? options = null)
    {
        settings = ConnectionString.WithTimeLimits(options, servers);
        var native = settings.ToNative();
        if (settings.OnEvent is not null) native.events = settings.Debug ? ql_event_mode.EventsDebug : ql_event_mode.EventsQueue;
        native.password_requests = settings.PasswordProvider is null ? 0 : 1;
        native.node_timeout_inherited = settings.NodeTimeoutInherited ? 1 : 0;
        ql_spell_options(ql_spelling.SpellDotnet);
        service = ql_open(servers is null ? null : ConnectionString.ToUris(servers), native, out var error);
        if (service.IsInvalid) throw LockException.Of(error, new Parameters(nameof(servers)));
        nint ended = ql_await_closed(service); // Keeps the service's thread, events and passwords going for work that outlasts a close.
        new Thread(() => Serve(ended)) { IsBackground = true, Name = "QuorumLock" }.UnsafeStart();
        if (Interlocked.Exchange(ref opened, 1) == 0) ReleaseAtExit();
    }

    /// <summary>Opens a service over independent servers. A lock needs a majority of them.</summary>
    /// <param name="servers">For each server a URI, or a connection string of StackExchange.Redis.</param>
    /// <param name="options">The service copies them.</param>
    public LockService(IEnumerable<string> servers, LockServiceOptions? options = null)
        : this(options, (servers ?? throw new ArgumentNullException(nameof(servers))).ToArray())
    {
    }

    private LockService(LockServiceOptions? options, string[] servers)
        : this(string.Join(',', servers.Select(ConnectionString.ToUris)), ConnectionString.WithTimeLimits(options, servers))
    {
    }

    internal ServicePointer Pointer => disposed ? throw new ObjectDisposedException(nameof(LockService)) : service;

    /// <summary>Set if QuorumLock.Hosting has registered the service.</summary>
    internal HostOfService? Host { get; set; }

    /// <summary>
    /// Stops the service, and waits until your program has released all its locks. Call it last, after your work has finished: new
    /// and waiting acquires throw an <see cref="ObjectDisposedException"/>, also those of running work. Leaders are cancelled, and
    /// keep their lock only until their function returns. Any other held lock stays held and renewed, even if you then dispose of
    /// the service. You may also call this after a host has disposed of it.
    /// </summary>
    /// <param name="timeout">How long to wait for the locks. It may be <see cref="Timeout.InfiniteTimeSpan"/>.</param>
    /// <exception cref="LockException">
    /// TimedOut: the message names the locks that are still held, and none is taken away. Also if too few servers confirm the releases.
    /// </exception>
    public async Task ShutdownAsync(TimeSpan timeout)
    {
        nint started;
        try
        {
            started = ql_shutdown(service, Time(timeout));
        }
        catch (ObjectDisposedException)
        {
            return; // The service is freed only after its last lock.
        }
        await Ticket.CheckAsync(Ticket.WaitAsync(started)).ConfigureAwait(false);
    }

    /// <summary>
    /// Ends all open calls with an <see cref="ObjectDisposedException"/>. A lock that you still have stays held, renewed and
    /// usable until you release it or the process exits. This call names such locks in a warning, and does not wait for them.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (BeginClose() is { } closing) EndClose(await Ticket.WaitAsync(closing).ConfigureAwait(false));
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose()
    {
        if (BeginClose() is { } closing) EndClose(Ticket.Wait(closing));
    }

    /// <summary>
    /// Like <see cref="DisposeAsync"/>, but it releases the locks of all handles and functions at once, even if your code still uses
    /// them. Call it only when that work has stopped for good, as at the end of a test.
    /// </summary>
    public async ValueTask CloseNowAsync()
    {
        if (BeginClose(ql_close_now) is { } closing) EndClose(await Ticket.WaitAsync(closing).ConfigureAwait(false));
    }

    internal void Warn(string message) => Report(new LockEvent(LockEventKind.Warning, LockEventLevel.Warning, null, message));

    /// <summary>Runs the program's callbacks, whose exceptions have no caller to go to.</summary>
    internal Task CancelAsync(CancellationTokenSource source, string name) =>
        Canceller.CancelAsync(source, failure => Warn($"{name}: a callback of the cancellation token failed: {failure}"));

    private static void ReleaseAtExit()
    {
        // Unloading comes before ProcessExit, so ours is the last handler. The program's own may still finish work under a lock.
        AssemblyLoadContext.Default.Unloading += _ => AppDomain.CurrentDomain.ProcessExit += (_, _) => ql_close_all_soon();
        // An unhandled exception raises neither event, but it may have left a block during an outage.
        AppDomain.CurrentDomain.UnhandledException += (_, _) => ql_await_background_releases();
    }

    private nint? BeginClose() => BeginClose(Host?.IsClosing() == true ? ql_close_for_host : ql_close);

    private nint? BeginClose(Func<ServicePointer, nint> close)
    {
        disposed = true;
        try
        {
            return close(service);
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    private void EndClose(Ticket closed)
    {
        using (closed)
        {
            if (closed.Code is not (LockError.Ok or LockError.Closed)) Warn(closed.Message);
        }
    }

    /// <summary>The service's only managed thread. It runs none of the program's code.</summary>
    private void Serve(nint ended)
    {
        var events = settings.OnEvent is null ? Task.CompletedTask : Task.Run(ForwardEventsAsync);
        var passwords = settings.PasswordProvider is null ? Task.CompletedTask : Task.Run(SupplyPasswordsAsync);
        Ticket.Pump(service);
        ql_ticket_free(ended);
        disposed = true;
        Task.WhenAll(events, passwords).ContinueWith(_ => service.Dispose(), TaskScheduler.Default);
    }

    private async Task ForwardEventsAsync()
    {
        while (await Ticket.AnswerAsync(Ticket.WaitAsync(ql_await_event(service)), LockError.Closed).ConfigureAwait(false))
        {
            while (ql_next_event(service, out var its) == 1) Report(new LockEvent(its.kind, its.level, Known(Decode(its.name)), Decode(its.message)));
        }
    }

    private void Report(LockEvent what)
    {
        try
        {
            if (settings.OnEvent is { } handler) handler(what);
            else Console.Error.WriteLine($"quorumlock: {what.Message}");
        }
        catch (Exception failure)
        {
            Console.Error.WriteLine($"quorumlock: {what.Message} (OnEvent threw {failure.GetType().Name})");
        }
    }

    private async Task SupplyPasswordsAsync()
    {
        while (await Ticket.AnswerAsync(Ticket.WaitAsync(ql_await_password_request(service)), LockError.Closed).ConfigureAwait(false))
        {
            while (ql_next_password_request(service) is var request && request != 0) _ = Task.Run(() => SupplyPasswordAsync(request));
        }
    }

    private async Task SupplyPasswordAsync(nint request)
    {
        try
        {
            ql_supply_password(request, Text(await settings.PasswordProvider!(Decode(ql_password_node(request))).ConfigureAwait(false)));
        }
        catch (Exception failure)
        {
            ql_fail_password(request, failure.GetType().Name); // Its message may contain a secret.
        }
    }
}

/// <summary>What the service needs to know about its host. A released QuorumLock.Hosting must keep working with it.</summary>
/// <param name="IsClosing">Whether the host is disposing of its services, so that the user has closed nothing.</param>
/// <param name="IgnoresFailures">Whether the host keeps running after a background service has failed.</param>
internal sealed record HostOfService(Func<bool> IsClosing, bool IgnoresFailures);
