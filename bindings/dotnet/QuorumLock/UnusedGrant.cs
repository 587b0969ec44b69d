using System.Runtime;
using System.Runtime.CompilerServices;

namespace QuorumLock;

/// <summary>
/// Watches a lock that was granted late and has not been used. Its caller may have stopped waiting, as with WaitAsync() or
/// WhenAny(). Only the garbage collector knows, and an idle process may not run it for days. So this asks for a collection
/// in the background, after one TTL and then less and less often.
/// </summary>
internal sealed class UnusedGrant : IDisposable
{
    /// <summary>Hardly any caller gives up sooner, and an acquire that is faster must stay cheap.</summary>
    public const int LateInMilliseconds = 100;
    private const long LongestPause = 3_600_000;
    private readonly WeakReference<LockPointer> grant;
    private readonly Timer timer;
    private long pause;
    private int collections;

    public UnusedGrant(LockPointer pointer)
    {
        grant = new(pointer);
        timer = new(_ => Look());
        Wait(Math.Max(1000, Native.ql_remaining(pointer)));
    }

    public void Dispose() => timer.Dispose();

    private void Wait(long milliseconds)
    {
        (pause, collections) = (Math.Min(milliseconds, LongestPause), GC.CollectionCount(GC.MaxGeneration));
        timer.Change(pause, Timeout.Infinite);
    }

    private void Look()
    {
        try
        {
            if (!IsHeld()) return;
            bool mayCollect = GCSettings.LatencyMode is not (GCLatencyMode.NoGCRegion or GCLatencyMode.LowLatency);
            if (mayCollect && GC.CollectionCount(GC.MaxGeneration) == collections) GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
            Wait(2 * pause);
        }
        catch (ObjectDisposedException) // The program has just used the lock.
        {
        }
    }

    // Apart from Look(), whose frame must not keep the lock alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool IsHeld() => grant.TryGetTarget(out var pointer) && Native.ql_held(pointer) == 1;
}
