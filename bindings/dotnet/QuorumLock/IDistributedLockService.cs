using System.Diagnostics.CodeAnalysis;

namespace QuorumLock;

/// <summary>
/// Locks by name. No call waits for another holder, and locks are not re-entrant. <c>false</c> is an answer, never an
/// outage: that throws a <see cref="LockException"/>. <see cref="LockService"/> can also wait, and has fencing tokens.
/// </summary>
public interface IDistributedLockService
{
    /// <summary>Acquires a lock until you release it or it expires, even if the program exits. The lock is not renewed.</summary>
    /// <param name="resourceId">The name of the lock: 1 to 4,096 bytes.</param>
    /// <param name="expiryInSeconds">The TTL: 1 second to 24 hours.</param>
    /// <param name="cancellationToken">Cancels the acquire. It has no effect on a lock that you hold.</param>
    /// <returns><c>false</c> if another caller has the lock.</returns>
    /// <exception cref="LockException">Too few servers replied.</exception>
    Task<bool> TryAcquireLockAsync(string resourceId, int expiryInSeconds = 60, CancellationToken cancellationToken = default);

    /// <summary>Releases a lock of <see cref="TryAcquireLockAsync"/>. It never frees the lock of the next holder.</summary>
    /// <param name="resourceId">The name of the lock.</param>
    /// <param name="cancellationToken">Ignored, so that a cancelled request still releases its lock.</param>
    /// <returns><c>false</c> if you did not hold the lock, for example because it had expired.</returns>
    /// <exception cref="LockException">Too few servers replied. They keep the lock until it expires.</exception>
    Task<bool> ReleaseLockAsync(string resourceId, CancellationToken cancellationToken = default);

    /// <summary>Extends a lock of <see cref="TryAcquireLockAsync"/>: the one that <see cref="ReleaseLockAsync"/> would release.</summary>
    /// <param name="resourceId">The name of the lock.</param>
    /// <param name="expiryInSeconds">The new TTL, counted from now: 1 second to 24 hours. It never shortens the lock.</param>
    /// <param name="cancellationToken">Checked before the extension is sent. It has no effect on the lock.</param>
    /// <returns><c>false</c> if you do not hold the lock, for example because it has expired. Stop your work.</returns>
    /// <exception cref="LockException">Too few servers replied, or the store is Dapr. The lock keeps its former expiry.</exception>
    /// <exception cref="NotSupportedException">Your own implementation of this interface lacks the method.</exception>
    Task<bool> ExtendLockAsync(string resourceId, int expiryInSeconds = 60, CancellationToken cancellationToken = default) =>
        Task.FromException<bool>(new NotSupportedException($"{GetType().Name} cannot extend a lock: implement {nameof(ExtendLockAsync)} in it"));

    /// <summary>Acquires a lock, calls a function, and releases the lock. It is renewed meanwhile, except on Dapr.</summary>
    /// <typeparam name="T">What the function returns.</typeparam>
    /// <param name="resourceId">The name of the lock: 1 to 4,096 bytes.</param>
    /// <param name="function">The work. Its exceptions pass through.</param>
    /// <param name="expiryInSeconds">The TTL: how long a crash keeps others out.</param>
    /// <param name="cancellationToken">Cancels the acquire, but not the function.</param>
    /// <returns>The function's result, or the default if another caller has the lock.</returns>
    /// <exception cref="LockException">Too few servers replied, or the lock was lost before the function returned.</exception>
    [SuppressMessage("Naming", "CA1716", Justification = "Callers name the parameter.")]
    Task<T?> ExecuteWithLockAsync<T>(string resourceId, Func<Task<T>> function, int expiryInSeconds = 60, CancellationToken cancellationToken = default);

    /// <summary>Acquires a lock, calls an action, and releases the lock. It is renewed meanwhile, except on Dapr.</summary>
    /// <param name="resourceId">The name of the lock: 1 to 4,096 bytes.</param>
    /// <param name="action">The work. Its exceptions pass through.</param>
    /// <param name="expiryInSeconds">The TTL: how long a crash keeps others out.</param>
    /// <param name="cancellationToken">Cancels the acquire, but not the action.</param>
    /// <returns><c>false</c> if another caller has the lock, so the action did not run.</returns>
    /// <exception cref="LockException">Too few servers replied, or the lock was lost before the action returned.</exception>
    Task<bool> ExecuteWithLockAsync(string resourceId, Func<Task> action, int expiryInSeconds = 60, CancellationToken cancellationToken = default);
}
