namespace QuorumLock;

/// <summary>A lock from <see cref="ILockService"/>. Write <c>await using</c>. <see cref="LockHandle"/> describes the members in full.</summary>
public interface ILockHandle : IAsyncDisposable, IDisposable
{
    /// <summary>The name of the lock.</summary>
    string Name { get; }

    /// <summary>The owner token, with which another process can extend or release the lock.</summary>
    string Token { get; }

    /// <summary>Every new holder gets a larger number than the one before. 0: there is none, as on Dapr.</summary>
    long FencingToken { get; }

    /// <summary>The slot of a semaphore, counted from 0. Null for an ordinary lock.</summary>
    int? Slot { get; }

    /// <summary>One for each name or permit. The other properties are those of the first.</summary>
    IReadOnlyList<LockPart> Parts { get; }

    /// <summary>Whether you may act as the holder.</summary>
    bool IsHeld { get; }

    /// <summary>How long <see cref="IsHeld"/> stays true unless the lock is extended.</summary>
    TimeSpan Remaining { get; }

    /// <summary>Cancelled when the lock is lost.</summary>
    CancellationToken LostToken { get; }

    /// <summary>Keeps the lock for <paramref name="ttl"/> from now. Never shortens it.</summary>
    Task ExtendAsync(TimeSpan ttl);

    /// <summary>Turns a writer's lock into a reader's.</summary>
    Task DowngradeAsync();

    /// <summary>Releases the lock. Returns false if it was gone before.</summary>
    Task<bool> ReleaseAsync();

    /// <summary>Gives the lock up now, and lets the servers keep it for <paramref name="delay"/>.</summary>
    Task<bool> ReleaseAfterAsync(TimeSpan delay);

    /// <summary>Releases the lock, and throws unless it was held until now.</summary>
    Task CompleteAsync();

    /// <summary>Gives the lock up without releasing it. It expires with its TTL, unless its owner token releases it.</summary>
    void Detach();
}
