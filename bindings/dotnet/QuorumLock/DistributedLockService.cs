using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using static QuorumLock.Arguments;
using static QuorumLock.Native;

namespace QuorumLock;

/// <summary>
/// Locks by name. A lock belongs to the object that acquired it, and only that object releases it. Concurrent callers may
/// share one object.
/// </summary>
public sealed class DistributedLockService : IDistributedLockService
{
    private const int RememberedNames = 1000;
    private static readonly Parameters Names = new("resourceId", "expiryInSeconds");
    // A release has only a name, so the caller's execution context remembers which attempt is its own.
    private static readonly AsyncLocal<ImmutableDictionary<(ulong Table, string Name), Attempt>?> Attempts = new();
    private static ulong lastNumber;
    private readonly ulong number = Interlocked.Increment(ref lastNumber);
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
        var known = Attempts.Value ?? ImmutableDictionary<(ulong, string), Attempt>.Empty;
        if (known.Count >= 2 * RememberedNames) known = known.OrderByDescending(each => each.Value.Owner).Take(RememberedNames).ToImmutableDictionary();
        var attempt = new Attempt(known.GetValueOrDefault((number, resourceId)));
        Attempts.Value = known.SetItem((number, resourceId), attempt);
        return TryAcquireAsync(attempt, resourceId, expiryInSeconds, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<bool> ReleaseLockAsync(string resourceId, CancellationToken cancellationToken = default)
    {
        nuint length = Length(resourceId);
        ulong? owner = Attempts.Value?.GetValueOrDefault((number, resourceId)) is { } attempt ? attempt.TakeOwner() : QL_ANY_OWNER;
        // No lock has the owner 0, but the library still checks the name.
        nint started = ql_table_release(table.Value, resourceId, length, owner ?? 0);
        return await Ticket.AnswerAsync(Span.Release.WaitAsync(resourceId, started, CancellationToken.None), LockError.NotHeld, Names).ConfigureAwait(false);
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
            won = taken is not null;
            return won;
        }
        finally
        {
            attempt.End(won);
            GC.KeepAlive(this);
        }
    }

    /// <summary>One call of TryAcquireLockAsync, as the code that runs after it sees it.</summary>
    private sealed class Attempt
    {
        private const int Won = 1, Over = 2; // Until then, the state is 0.
        // Counts the locks of the same name that a helper method won afterwards, whose attempts its caller cannot see.
        private readonly StrongBox<int> wonBelow = new();
        private readonly StrongBox<int>? wonBelowEarlier;
        private Attempt? earlier;
        private int state;

        public Attempt(Attempt? last)
        {
            wonBelowEarlier = last?.wonBelow;
            earlier = last;
            while (earlier?.state == Over) earlier = earlier.earlier;
        }

        public ulong Owner { get; } = Interlocked.Increment(ref lastNumber);

        public void End(bool won)
        {
            if (won) earlier = null; // Its lock has expired.
            if (won && wonBelowEarlier is not null) Interlocked.Increment(ref wonBelowEarlier.Value);
            Volatile.Write(ref state, won ? Won : Over);
        }

        /// <summary>Whose lock a release means. Null: this caller has none, so it must not free another's.</summary>
        public ulong? TakeOwner()
        {
            for (var each = this; each is not null; each = each.earlier)
            {
                if (Interlocked.CompareExchange(ref each.state, Over, Won) != Won) continue;
                if (each.wonBelowEarlier is not null) Interlocked.Decrement(ref each.wonBelowEarlier.Value);
                return each.Owner;
            }
            return Interlocked.Exchange(ref wonBelow.Value, 0) > 0 ? QL_ANY_OWNER : null;
        }
    }
}
