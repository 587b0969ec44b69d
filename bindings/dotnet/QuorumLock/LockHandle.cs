using static QuorumLock.Arguments;
using static QuorumLock.Native;

namespace QuorumLock;

/// <summary>A lock that you hold. Write <c>await using</c>, which releases it at the end of the block.</summary>
public sealed class LockHandle : ILockHandle
{
    private readonly LockService service;
    private readonly LockPointer pointer;
    private readonly Lazy<CancellationToken> lost;
    private readonly CancellationToken cancellation; // That of the acquire.
    private volatile LockPart[] parts;
    private UnusedGrant? unused;
    private volatile bool hasReported;
    private int released;
    private int disposed;

    internal LockHandle(LockService service, LockPointer pointer, bool isLate = false, CancellationToken cancellation = default)
    {
        (this.service, this.pointer, this.cancellation) = (service, pointer, cancellation);
        parts = ReadParts();
        lost = new(Watch);
        string name = Name;
        pointer.Forgotten = () => service.Warn($"{name}: the handle was not disposed of, so the lock expires with its TTL; write `await using`, and end a wait with its own time or token");
        unused = isLate ? new UnusedGrant(pointer) : null;
    }

    /// <summary>One for each name or permit, in the order of the names. The other properties are those of the first.</summary>
    public IReadOnlyList<LockPart> Parts => Used(parts);

    /// <summary>The name of the lock.</summary>
    public string Name => Parts[0].Name;

    /// <summary>Every new holder gets a larger number than the one before. 0: there is none, as on Dapr.</summary>
    public long FencingToken => Parts[0].FencingToken;

    /// <summary>The owner token, with which another process can extend or release the lock.</summary>
    public string Token => Parts[0].Token;

    /// <summary>The slot of a semaphore, counted from 0. Null for an ordinary lock.</summary>
    public int? Slot => Parts[0].Slot;

    /// <summary>Whether you may act as the holder. It reads the clock, so ask before each step that needs the lock.</summary>
    public bool IsHeld => UnlessDisposed(ql_held) == 1;

    /// <summary>How long <see cref="IsHeld"/> stays true unless the lock is extended.</summary>
    public TimeSpan Remaining => TimeSpan.FromMilliseconds(UnlessDisposed(ql_remaining));

    /// <summary>How many servers are known to have the lock.</summary>
    public int Votes => UnlessDisposed(ql_votes);

    /// <summary>Cancelled when the lock is lost, even if all servers hang or the thread pool is starved. Your own release does not cancel it, unless you first read it after disposing.</summary>
    public CancellationToken LostToken => lost.Value;

    private LockPointer Pointer => pointer.IsClosed ? throw new ObjectDisposedException(nameof(LockHandle)) : Used(pointer);

    /// <summary>Keeps the lock for <paramref name="ttl"/> from now. Never shortens it.</summary>
    /// <exception cref="LockException">The lock is lost, or too few servers replied.</exception>
    public async Task ExtendAsync(TimeSpan ttl) => await Ticket.CheckAsync(Span.Extend.WaitAsync(Name, ql_extend(Pointer, Time(ttl)))).ConfigureAwait(false);

    /// <summary>Turns a writer's lock into a reader's, and lets no other writer in between. Finish your writes first.</summary>
    /// <exception cref="LockException">The lock is lost. After NoQuorum you are still the writer.</exception>
    public async Task DowngradeAsync()
    {
        await Ticket.CheckAsync(Ticket.WaitAsync(ql_downgrade(Pointer))).ConfigureAwait(false);
        lock (pointer) parts = ReadParts();
    }

    /// <summary>Releases the lock. Returns false if it was gone before.</summary>
    /// <exception cref="LockException">Too few servers replied. They keep the lock until it expires.</exception>
    public async Task<bool> ReleaseAsync() =>
        UnlessDisposed(ql_release) is var started && started != 0 && await Ticket.AnswerAsync(Release().WaitAsync(Name, started), LockError.NotHeld).ConfigureAwait(false);

    /// <summary>
    /// Gives the lock up now, and lets the servers keep it for <paramref name="delay"/>, even if the process exits. Returns
    /// false if it was gone before.
    /// </summary>
    public async Task<bool> ReleaseAfterAsync(TimeSpan delay) =>
        await Ticket.AnswerAsync(Release().WaitAsync(Name, ql_release_after(Pointer, Time(delay))), LockError.NotHeld).ConfigureAwait(false);

    /// <summary>Releases the lock, and throws unless it was held until now. Call it as the last step of your work.</summary>
    /// <exception cref="LockException">The lock was lost, so another client may have held it at the same time.</exception>
    public Task CompleteAsync() => EndBlockAsync(CancellationToken.None);

    /// <summary>Gives the lock up without releasing it. It expires with its TTL, unless its owner token releases it.</summary>
    public void Detach()
    {
        if (ql_try_detach(Pointer, out var error) != LockError.Ok) throw LockException.Of(error, new Parameters("ttl"));
        released = 1;
    }

    /// <summary>
    /// Detaches the lock, and returns a text for <see cref="LockService.AdoptAsync"/> in another process. Nobody renews the lock
    /// until then. Treat the text as a secret.
    /// </summary>
    public string HandOver()
    {
        lock (pointer)
        {
            nint text = ql_try_hand_over(Pointer, out var error);
            if (text == 0) throw LockException.Of(error, new Parameters("ttl"));
            released = 1;
            return Decode(text);
        }
    }

    /// <summary>
    /// Releases the lock. It never throws, which would hide the exception of your work. A loss goes to the log, unless
    /// <see cref="CompleteAsync"/> has reported it. It does not wait for a reconnect, and the acquire's cancellation token ends its wait for
    /// stalled servers. The release then continues in the background.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (BeginDispose() is var started && started != 0) EndDispose(await Release().WaitAsync(Name, started, cancellation).ConfigureAwait(false));
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose()
    {
        if (BeginDispose() is var started && started != 0) EndDispose(Release().Wait(Name, started, cancellation));
    }

    internal async Task RunAsync(Func<LockHandle, Task> work)
    {
        await using (this.ConfigureAwait(false))
        {
            if (ql_begin_block(Pointer) != LockError.Ok) throw new ObjectDisposedException(nameof(LockService));
            await work(this).ConfigureAwait(false);
            if (disposed == 0) await EndBlockAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task EndBlockAsync(CancellationToken cancellationToken)
    {
        hasReported = true;
        await Ticket.CheckAsync(Release().WaitAsync(Name, ql_end_block(Pointer), cancellationToken)).ConfigureAwait(false);
    }

    private T Used<T>(T part)
    {
        if (unused is not null) Interlocked.Exchange(ref unused, null)?.Dispose();
        return part;
    }

    /// <summary>A lock is released once, so disposing of it afterwards gets no span.</summary>
    private Span Release() => Interlocked.Exchange(ref released, 1) == 0 ? Span.Release : Span.None;

    private nint BeginDispose() => Interlocked.Exchange(ref disposed, 1) == 0 ? UnlessDisposed(ql_end_block) : 0;

    private void EndDispose(Ticket ended)
    {
        lock (pointer) pointer.Dispose(); // Not while another thread reads a text that belongs to the lock.
        using (ended)
        {
            if (ended.Code == LockError.Lost && !hasReported) service.Warn(ended.Message);
        }
    }

    /// <summary>Another thread may dispose of the handle at any time.</summary>
    private T UnlessDisposed<T>(Func<LockPointer, T> call) where T : struct
    {
        try
        {
            return pointer.IsClosed ? default : call(Used(pointer));
        }
        catch (ObjectDisposedException)
        {
            return default;
        }
    }

    private LockPart[] ReadParts()
    {
        var found = new List<LockPart>(1);
        for (nuint i = 0; ql_resource_at(pointer, i) is var name && name != 0; i++)
        {
            found.Add(new LockPart(Decode(name), Decode(ql_token_at(pointer, i)), (long)ql_fence_at(pointer, i), Known(ql_slot_at(pointer, i))));
        }
        return found.ToArray();
    }

    private CancellationToken Watch()
    {
        nint started = UnlessDisposed(ql_lost);
        if (started == 0) return new CancellationToken(canceled: true);
        var source = new CancellationTokenSource();
        // While this waits, the handle is not garbage: a program may keep only the token.
        bool waits = Ticket.Defer(started, done =>
        {
            if (IsLoss(done)) _ = service.CancelAsync(source, Name);
        });
        if (!waits && IsLoss(Ticket.Wait(started))) source.Cancel();
        return source.Token;
    }

    private static bool IsLoss(Ticket watch)
    {
        using (watch) return watch.Code != LockError.Ok;
    }
}

/// <summary>One of the locks of a handle.</summary>
/// <param name="Name">For a slot, the name of the slot's own lock, such as "{crawler}:3".</param>
/// <param name="Token">The owner token.</param>
/// <param name="FencingToken">0: there is none.</param>
/// <param name="Slot">Null for an ordinary lock.</param>
public sealed record LockPart(string Name, string Token, long FencingToken, int? Slot);
