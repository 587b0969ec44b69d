namespace QuorumLock;

/// <summary>The locks of <see cref="LockService"/>, for code whose tests replace it with a mock.</summary>
public interface ILockService
{
    /// <summary>Acquires a lock, and renews it until you dispose of the handle.
    /// By default it waits forever, unless the servers have never accepted this client.</summary>
    /// <param name="name">1 to 4,096 bytes. Locks are not re-entrant.</param>
    /// <param name="options">They also make it a reader's lock or a semaphore.</param>
    /// <param name="cancellationToken">Cancels the acquire. It has no effect on a lock that you hold.</param>
    /// <exception cref="LockException">Another client still had the lock at the end of the wait, or too few servers replied.</exception>
    ValueTask<ILockHandle> AcquireAsync(string name, LockOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires a lock within the time <paramref name="wait"/>, and renews it until you dispose of the handle.</summary>
    /// <exception cref="LockException">Another client still had the lock at the end of the wait, or too few servers replied.</exception>
    ValueTask<ILockHandle> AcquireAsync(string name, TimeSpan wait, CancellationToken cancellationToken = default) =>
        AcquireAsync(name, new LockOptions { Wait = wait }, cancellationToken);

    /// <summary>Acquires a lock, or returns null if another client has it. By default it does not wait.</summary>
    /// <exception cref="LockException">Too few servers replied.</exception>
    ValueTask<ILockHandle?> TryAcquireAsync(string name, LockOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires a lock, or returns null if another client still has it after the time <paramref name="wait"/>.</summary>
    /// <exception cref="LockException">Too few servers replied.</exception>
    ValueTask<ILockHandle?> TryAcquireAsync(string name, TimeSpan wait, CancellationToken cancellationToken = default) =>
        TryAcquireAsync(name, new LockOptions { Wait = wait }, cancellationToken);

    /// <summary>Acquires 1 to 100 locks, all or none, as one handle.
    /// By default it waits forever, unless the servers have never accepted this client.</summary>
    ValueTask<ILockHandle> AcquireAllAsync(IEnumerable<string> names, LockOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires 1 to 100 locks, or returns null if another client has one of them. By default it does not wait.</summary>
    ValueTask<ILockHandle?> TryAcquireAllAsync(IEnumerable<string> names, LockOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires a lock, calls <paramref name="work"/>, and releases the lock.
    /// By default it waits forever, unless the servers have never accepted this client.</summary>
    /// <exception cref="LockException">The lock was not acquired, or it was lost before the work ended.</exception>
    Task<T> RunAsync<T>(string name, Func<ILockHandle, Task<T>> work, LockOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RunAsync{T}"/>
    Task RunAsync(string name, Func<ILockHandle, Task> work, LockOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Runs a job once per period on all machines together. A run that throws does not count.</summary>
    /// <exception cref="LockException">The job could not start, its lock was lost, or its run could not be recorded.</exception>
    Task<JobRun> RunOnceAsync(string name, TimeSpan period, Func<ILockHandle, Task> job, JobOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Asks the servers who holds a lock. With <paramref name="slots"/>, asks how many slots of a semaphore are in use.</summary>
    Task<Inspection> InspectAsync(string name, int? slots = null);

    /// <summary>Extends a lock by its owner token, for example one that another process acquired.</summary>
    Task ExtendAsync(string name, string token, TimeSpan ttl);

    /// <summary>Releases a lock by its owner token. Returns false if that token does not hold it.</summary>
    Task<bool> ReleaseAsync(string name, string token);
}

public sealed partial class LockService : ILockService
{
    async ValueTask<ILockHandle> ILockService.AcquireAsync(string name, LockOptions? options, CancellationToken cancellationToken) =>
        await AcquireAsync(name, options, cancellationToken).ConfigureAwait(false);

    async ValueTask<ILockHandle?> ILockService.TryAcquireAsync(string name, LockOptions? options, CancellationToken cancellationToken) =>
        await TryAcquireAsync(name, options, cancellationToken).ConfigureAwait(false);

    async ValueTask<ILockHandle> ILockService.AcquireAllAsync(IEnumerable<string> names, LockOptions? options, CancellationToken cancellationToken) =>
        await AcquireAllAsync(names, options, cancellationToken).ConfigureAwait(false);

    async ValueTask<ILockHandle?> ILockService.TryAcquireAllAsync(IEnumerable<string> names, LockOptions? options, CancellationToken cancellationToken) =>
        await TryAcquireAllAsync(names, options, cancellationToken).ConfigureAwait(false);

    Task<T> ILockService.RunAsync<T>(string name, Func<ILockHandle, Task<T>> work, LockOptions? options, CancellationToken cancellationToken) =>
        RunAsync<T>(name, work, options, cancellationToken);

    Task ILockService.RunAsync(string name, Func<ILockHandle, Task> work, LockOptions? options, CancellationToken cancellationToken) =>
        RunAsync(name, work, options, cancellationToken);

    Task<JobRun> ILockService.RunOnceAsync(string name, TimeSpan period, Func<ILockHandle, Task> job, JobOptions? options, CancellationToken cancellationToken) =>
        RunOnceAsync(name, period, job, options, cancellationToken);
}
