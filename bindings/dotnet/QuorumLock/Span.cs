using System.Diagnostics;
using static QuorumLock.Native;

namespace QuorumLock;

/// <summary>Reports a kind of operation to the <see cref="ActivitySource"/>, with the names that the library's own tracing uses.</summary>
internal sealed class Span
{
    public static readonly Span Acquire = new("DistributedLock.Acquire");
    public static readonly Span Extend = new("DistributedLock.Extend");
    public static readonly Span Release = new("DistributedLock.Release");
    public static readonly Span None = new("");
    private static readonly ActivitySource Source = new("QuorumLock", typeof(Span).Assembly.GetName().Version?.ToString(3));
    private readonly string operation;

    private Span(string operation) => this.operation = operation;

    /// <summary><see cref="Ticket.WaitAsync"/> in a span below the caller's.</summary>
    public ValueTask<Ticket> WaitAsync(string? name, nint started, CancellationToken cancellationToken = default) =>
        Source.HasListeners() ? TraceAsync(name, started, cancellationToken) : Ticket.WaitAsync(started, cancellationToken);

    /// <summary><see cref="Ticket.Wait"/> in a span below the caller's.</summary>
    public Ticket Wait(string name, nint started, CancellationToken cancellationToken = default) => End(Begin(name, started), Ticket.Wait(started, cancellationToken));

    private async ValueTask<Ticket> TraceAsync(string? name, nint started, CancellationToken cancellationToken) =>
        End(Begin(name, started), await Ticket.WaitAsync(started, cancellationToken).ConfigureAwait(false));

    // If a listener throws, the ticket must be freed, or its lock would be renewed forever.
    private Activity? Begin(string? name, nint started)
    {
        try
        {
            return this == None ? null : Source.StartActivity(operation)?.SetTag("lock.resource_id", name);
        }
        catch
        {
            ql_ticket_free(started);
            throw;
        }
    }

    private Ticket End(Activity? activity, Ticket done)
    {
        if (activity is null) return done;
        if (this == Acquire) activity.SetTag("lock.acquired", done.Code == LockError.Ok && ql_run_of(done.Pointer) == 0); // A job that has run needs no lock.
        if (done.Code is not (LockError.Ok or LockError.Contended))
        {
            activity.SetTag("error.type", Arguments.Decode(ql_code_name(done.Code))).SetStatus(ActivityStatusCode.Error, done.Message);
        }
        try
        {
            activity.Dispose();
            return done;
        }
        catch
        {
            done.Dispose();
            throw;
        }
    }
}
