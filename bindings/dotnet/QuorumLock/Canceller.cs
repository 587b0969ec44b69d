using System.Collections.Concurrent;

namespace QuorumLock;

/// <summary>
/// Cancels tokens without the thread pool, which may be starved. That runs the program's callbacks, so a callback that
/// blocks keeps its thread, and another thread continues. No thread stays while there is nothing to cancel.
/// </summary>
internal static class Canceller
{
    private const int PatienceInMilliseconds = 5;
    private static readonly ConcurrentQueue<Action> Queue = new();
    private static int isSupervised;

    /// <summary>The task completes when the callbacks have returned. Their exceptions go to <paramref name="report"/>.</summary>
    public static Task CancelAsync(CancellationTokenSource source, Action<Exception?> report)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Queue.Enqueue(() =>
        {
            try
            {
                source.Cancel();
            }
            catch (AggregateException failure)
            {
                report(failure.InnerException);
            }
            done.SetResult();
        });
        if (Interlocked.Exchange(ref isSupervised, 1) == 0) Start(Supervise);
        return done.Task;
    }

    private static void Supervise()
    {
        do
        {
            for (; !Queue.IsEmpty; Thread.Sleep(PatienceInMilliseconds)) Start(Drain);
            Interlocked.Exchange(ref isSupervised, 0);
        }
        while (!Queue.IsEmpty && Interlocked.Exchange(ref isSupervised, 1) == 0);
    }

    private static void Drain()
    {
        while (Queue.TryDequeue(out var cancel)) cancel();
    }

    private static void Start(ThreadStart run)
    {
        try
        {
            new Thread(run) { IsBackground = true, Name = "QuorumLock loss" }.UnsafeStart();
        }
        catch (OutOfMemoryException) // The process may have no more threads.
        {
            ThreadPool.UnsafeQueueUserWorkItem(_ => run(), null);
        }
    }
}
