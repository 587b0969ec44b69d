using static QuorumLock.Arguments;
using static QuorumLock.Native;

namespace QuorumLock;

/// <summary>
/// Locks by name. A lock belongs to the object that acquired it, and only that object releases it. Concurrent callers may
/// share one object.
/// </summary>
public sealed class DistributedLockService : IDistributedLockService
{
    private static readonly Parameters Names = new("resourceId", "expiryInSeconds");
    private static long lastNumber;
    private readonly long number = Interlocked.Increment(ref lastNumber);
    private readonly LockService service;
    private readonly Lazy<TablePointer> table;

    /// <summary>Uses the connections of <paramref name="service"/>.</summary>
    public DistributedLockService(LockService service)
    {
        this.service = service ?? throw new ArgumentNullException(nameof(service));
        table = new(() => ql_table_new(service.Pointer) is { IsInvalid: false } made ? made : throw new InsufficientMemoryException());
    }

    /// <inheritdoc/>
    public Task<bool> TryAcquireLockAsync(string resourceId, int expiryInSeconds = 60, CancellationToken cancellationToken = default)
    {
        // Not async: such a method cannot change its caller's context.
        if (resourceId is null) return Task.FromException<bool>(new ArgumentNullException(nameof(resourceId)));
        return TryAcquireAsync(new Attempt(new(number, resourceId)), resourceId, expiryInSeconds, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<bool> ReleaseLockAsync(string resourceId, CancellationToken cancellationToken = default)
    {
        nuint length = Length(resourceId);
        ulong owner = Attempt.FindOwner(new(number, resourceId), Holds, releases: true);
        nint started = ql_table_release(table.Value, resourceId, length, owner);
        return await Ticket.AnswerAsync(Span.Release.WaitAsync(resourceId, started, CancellationToken.None), LockError.NotHeld, Names).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async Task<bool> ExtendLockAsync(string resourceId, int expiryInSeconds = 60, CancellationToken cancellationToken = default)
    {
        nuint length = Length(resourceId);
        cancellationToken.ThrowIfCancellationRequested();
        ulong owner = Attempt.FindOwner(new(number, resourceId), Holds, releases: false);
        nint started = ql_table_extend(table.Value, resourceId, length, owner, Time(TimeSpan.FromSeconds(expiryInSeconds)));
        using var ticket = await Span.Extend.WaitAsync(resourceId, started, CancellationToken.None).ConfigureAwait(false);
        GC.KeepAlive(this); // The table's finalizer would abandon the lock.
        if (ticket.Code is LockError.NotHeld or LockError.Lost or LockError.Expired) return false;
        ticket.Check(Names);
        return true;
    }

    /// <inheritdoc/>
    public async Task<T?> ExecuteWithLockAsync<T>(string resourceId, Func<Task<T>> function, int expiryInSeconds = 60, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(function);
        T? result = default;
        async Task KeepResultAsync() => result = await function().ConfigureAwait(false);
        await ExecuteWithLockAsync(resourceId, KeepResultAsync, expiryInSeconds, cancellationToken).ConfigureAwait(false);
        return result;
    }

    /// <inheritdoc/>
    public async Task<bool> ExecuteWithLockAsync(string resourceId, Func<Task> action, int expiryInSeconds = 60, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(action);
        var options = new LockOptions { Ttl = TimeSpan.FromSeconds(expiryInSeconds) };
        if (await service.AcquireAsync(resourceId, options, tries: true, Names, cancellationToken).ConfigureAwait(false) is not { } held) return false;
        await held.RunAsync(_ => action()).ConfigureAwait(false);
        return true;
    }

    private bool Holds(string resourceId, ulong owner)
    {
        using var its = ql_table_lock(table.Value, resourceId, Length(resourceId), owner);
        return !its.IsInvalid && ql_held(its) == 1;
    }

    private async Task<bool> TryAcquireAsync(Attempt attempt, string resourceId, int expiryInSeconds, CancellationToken cancellationToken)
    {
        bool won = false;
        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            var options = new LockOptions { Ttl = TimeSpan.FromSeconds(expiryInSeconds), Renew = false }.ToNative();
            nint started = ql_table_acquire(table.Value, resourceId, Length(resourceId), attempt.Owner, options);
            using var ticket = await Span.Acquire.WaitAsync(resourceId, started, cancellationToken).ConfigureAwait(false);
            using var taken = ticket.TakeLock(tries: true, Names);
            if (taken is null) return false;
            ql_keep_until_expiry(taken);
            return won = true;
        }
        finally
        {
            attempt.End(won);
            GC.KeepAlive(this);
        }
    }
}
