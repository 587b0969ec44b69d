using System.Runtime.InteropServices;
using static QuorumLock.Arguments;
using static QuorumLock.Native;

namespace QuorumLock;

// An acquire returns a ValueTask, because a Task is disposable: `using var x = AcquireAsync()` would compile without `await`.
public sealed partial class LockService
{
    private static readonly LockOptions Defaults = new();
    private static readonly Parameters Several = new("names");

    /// <summary>Acquires a lock, and renews it until you dispose of the handle.
    /// By default it waits forever, unless the servers have never accepted this client.</summary>
    /// <param name="name">1 to 4,096 bytes. Locks are not re-entrant.</param>
    /// <param name="options">They also make it a reader's lock or a semaphore.</param>
    /// <param name="cancellationToken">Cancels the acquire. It has no effect on a lock that you hold.</param>
    /// <exception cref="LockException">Another client still had the lock at the end of the wait, or too few servers replied.</exception>
    public async ValueTask<LockHandle> AcquireAsync(string name, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        (await AcquireAsync(name, options, tries: false, Parameters.Usual, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Acquires a lock within the time <paramref name="wait"/>, and renews it until you dispose of the handle.</summary>
    /// <exception cref="LockException">Another client still had the lock at the end of the wait, or too few servers replied.</exception>
    public ValueTask<LockHandle> AcquireAsync(string name, TimeSpan wait, CancellationToken cancellationToken = default) =>
        AcquireAsync(name, new LockOptions { Wait = wait }, cancellationToken);

    /// <summary>Acquires a lock, or returns null if another client has it. By default it does not wait.</summary>
    /// <exception cref="LockException">Too few servers replied.</exception>
    public ValueTask<LockHandle?> TryAcquireAsync(string name, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        AcquireAsync(name, options, tries: true, Parameters.Usual, cancellationToken);

    /// <summary>Acquires a lock, or returns null if another client still has it after the time <paramref name="wait"/>.</summary>
    /// <exception cref="LockException">Too few servers replied.</exception>
    public ValueTask<LockHandle?> TryAcquireAsync(string name, TimeSpan wait, CancellationToken cancellationToken = default) =>
        TryAcquireAsync(name, new LockOptions { Wait = wait }, cancellationToken);

    /// <summary>Acquires 1 to 100 locks, all or none, as one handle. Their order does not matter.
    /// By default it waits forever, unless the servers have never accepted this client.</summary>
    public async ValueTask<LockHandle> AcquireAllAsync(IEnumerable<string> names, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        (await AcquireAllAsync(names, options, tries: false, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Acquires 1 to 100 locks, or returns null if another client has one of them. By default it does not wait.</summary>
    public async ValueTask<LockHandle?> TryAcquireAllAsync(IEnumerable<string> names, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        await AcquireAllAsync(names, options, tries: true, cancellationToken).ConfigureAwait(false);

    /// <summary>Takes over the lock that <see cref="LockHandle.HandOver"/> described in another process.</summary>
    /// <exception cref="LockException">The lock has expired (Lost), or another receiver has it (Contended).</exception>
    public async ValueTask<LockHandle> AdoptAsync(string handover, LockOptions? options = null, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        nint ticket = ql_adopt(Pointer, Text(handover), (options ?? Defaults).ToNative());
        return (await TakeAsync(null, ticket, tries: false, new Parameters(nameof(handover)), cancellationToken).ConfigureAwait(false))!;
    }

    /// <summary>Acquires a lock, calls <paramref name="work"/>, and releases the lock.
    /// By default it waits forever, unless the servers have never accepted this client.</summary>
    /// <exception cref="LockException">The lock was not acquired, or it was lost before the work ended.</exception>
    public async Task<T> RunAsync<T>(string name, Func<LockHandle, Task<T>> work, LockOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        T result = default!;
        async Task KeepResultAsync(LockHandle held) => result = await work(held).ConfigureAwait(false);
        await RunAsync(name, KeepResultAsync, options, cancellationToken).ConfigureAwait(false);
        return result;
    }

    /// <inheritdoc cref="RunAsync{T}"/>
    public async Task RunAsync(string name, Func<LockHandle, Task> work, LockOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        var held = await AcquireAsync(name, options, cancellationToken).ConfigureAwait(false);
        await held.RunAsync(work).ConfigureAwait(false);
    }

    /// <summary>Extends a lock by its owner token, for example one that another process acquired.</summary>
    public async Task ExtendAsync(string name, string token, TimeSpan ttl) =>
        await Ticket.CheckAsync(Span.Extend.WaitAsync(name, ql_extend_token(Pointer, Text(name), Text(token), Time(ttl)))).ConfigureAwait(false);

    /// <summary>Releases a lock by its owner token. Returns false if that token does not hold it.</summary>
    public async Task<bool> ReleaseAsync(string name, string token) =>
        await Ticket.AnswerAsync(Span.Release.WaitAsync(name, ql_release_token(Pointer, Text(name), Text(token))), LockError.NotHeld).ConfigureAwait(false);

    /// <summary>
    /// Takes a lock away from the holder with this owner token, who notices at its next extension. <paramref name="by"/> says
    /// in the log who did it. Returns false if that token does not hold the lock.
    /// </summary>
    public async Task<bool> BreakLockAsync(string name, string token, string by) =>
        await Ticket.AnswerAsync(Ticket.WaitAsync(ql_break_lock(Pointer, Text(name), Text(token), Text(by))), LockError.NotHeld).ConfigureAwait(false);

    internal async ValueTask<LockHandle?> AcquireAsync(string name, LockOptions? options, bool tries, Parameters parameters, CancellationToken cancellationToken)
    {
        nint ticket = ql_acquire(Pointer, Text(name, parameters.Name), Prepare(options, tries, cancellationToken));
        return await TakeAsync(name, ticket, tries, parameters, cancellationToken).ConfigureAwait(false);
    }

    private static ql_acquire_options Prepare(LockOptions? options, bool tries, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var native = (options ?? Defaults).ToNative();
        if (!tries && options?.Wait is null) native.wait = Time(Timeout.InfiniteTimeSpan);
        return native;
    }

    private ValueTask<LockHandle?> AcquireAllAsync(IEnumerable<string> names, LockOptions? options, bool tries, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(names);
        string[] all = names.Select(each => Text(each, nameof(names))).ToArray();
        nint[] texts = Array.ConvertAll(all, each => (nint)Marshal.StringToCoTaskMemUTF8(each));
        try
        {
            nint ticket = ql_acquire_all(Pointer, in MemoryMarshal.GetArrayDataReference(texts), (nuint)texts.Length, Prepare(options, tries, cancellationToken));
            return TakeAsync(all.FirstOrDefault(), ticket, tries, Several, cancellationToken);
        }
        finally
        {
            foreach (nint text in texts) Marshal.FreeCoTaskMem(text);
        }
    }

    private async ValueTask<LockHandle?> TakeAsync(string? name, nint started, bool tries, Parameters parameters, CancellationToken cancellationToken)
    {
        long began = Environment.TickCount64;
        using var ticket = await Span.Acquire.WaitAsync(name, started, cancellationToken).ConfigureAwait(false);
        return ticket.TakeLock(tries, parameters) is { } taken ? new LockHandle(this, taken, Environment.TickCount64 - began >= UnusedGrant.LateInMilliseconds, cancellationToken) : null;
    }
}
