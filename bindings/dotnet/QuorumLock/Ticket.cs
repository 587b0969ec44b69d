using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using static QuorumLock.Native;

namespace QuorumLock;

/// <summary>An operation that is done, with its result.</summary>
internal readonly struct Ticket : IDisposable
{
    private readonly CancellationToken cancellationToken;

    private Ticket(nint pointer, CancellationToken cancellationToken) => (Pointer, this.cancellationToken) = (pointer, cancellationToken);

    public nint Pointer { get; }

    public LockError Code => ql_result(Pointer);

    public string Message => Arguments.Decode(ql_message(Pointer));

    /// <summary>
    /// Waits for an operation that this thread has just started. A cancellation does not end the wait: the library decides
    /// whether it came before the grant, so the caller either gets the lock or there is none.
    /// </summary>
    public static async ValueTask<Ticket> WaitAsync(nint pointer, CancellationToken cancellationToken = default)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var tag = GCHandle.Alloc(done);
        if (ql_submit(Started(pointer), GCHandle.ToIntPtr(tag)) == 0)
        {
            using (cancellationToken.UnsafeRegister(static its => ql_cancel((nint)its!), pointer)) await done.Task.ConfigureAwait(false);
        }
        tag.Free();
        return new Ticket(pointer, cancellationToken);
    }

    /// <summary>Blocks, and needs no other thread of the runtime.</summary>
    public static Ticket Wait(nint pointer, CancellationToken cancellationToken = default)
    {
        using (cancellationToken.UnsafeRegister(static its => ql_cancel((nint)its!), pointer)) _ = ql_wait(Started(pointer), -1);
        return new Ticket(pointer, cancellationToken);
    }

    /// <summary>
    /// Lets the service's own thread call <paramref name="then"/> when the operation is done, so that needs no thread of the
    /// pool. It must not block or run the program's code. Returns false instead if the operation is done already.
    /// </summary>
    public static bool Defer(nint pointer, Action<Ticket> then)
    {
        GCHandle tag = default;
        tag = GCHandle.Alloc(() =>
        {
            tag.Free();
            then(new Ticket(pointer, CancellationToken.None));
        });
        if (ql_submit(Started(pointer), GCHandle.ToIntPtr(tag)) == 0) return true;
        tag.Free();
        return false;
    }

    /// <summary>Completes the waits of a service until it is closed and its work has ended.</summary>
    public static void Pump(ServicePointer service)
    {
        while (ql_next_wait(service, -1, out nint tag) == LockError.Ok) Complete(tag);
    }

    /// <summary>Throws unless the operation succeeds.</summary>
    public static async Task CheckAsync(ValueTask<Ticket> done)
    {
        using var ticket = await done.ConfigureAwait(false);
        ticket.Check();
    }

    /// <summary>Returns false for the result <paramref name="no"/>, and throws for other errors.</summary>
    public static async Task<bool> AnswerAsync(ValueTask<Ticket> done, LockError no, Parameters? parameters = null)
    {
        using var ticket = await done.ConfigureAwait(false);
        if (ticket.Code != no) ticket.Check(parameters);
        return ticket.Code != no;
    }

    /// <summary>Throws unless the operation has succeeded.</summary>
    public nint Check(Parameters? parameters = null)
    {
        nint pointer = Pointer;
        return Code == LockError.Ok ? pointer : throw Failure(pointer, parameters ?? Parameters.Usual);
    }

    /// <summary>The lock of an acquire. With <paramref name="tries"/>, null if another client has it.</summary>
    public LockPointer? TakeLock(bool tries, Parameters? parameters = null)
    {
        var taken = ql_take_lock(Pointer);
        if (!taken.IsInvalid) return taken;
        taken.Dispose();
        return tries && Code == LockError.Contended ? null : throw Failure(Pointer, parameters ?? Parameters.Usual);
    }

    public Exception Failure() => Failure(Pointer, Parameters.Usual);

    public void Dispose() => ql_ticket_free(Pointer);

    // Apart from Pump(), whose frame would keep the last result alive, and with it a lock that nobody receives.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Complete(nint tag)
    {
        object? waiter = GCHandle.FromIntPtr(tag).Target;
        if (waiter is TaskCompletionSource done) done.SetResult();
        else ((Action)waiter!)();
    }

    private static nint Started(nint pointer) => pointer != 0 ? pointer : throw new InsufficientMemoryException();

    private Exception Failure(nint pointer, Parameters parameters) => new LockException(Code, Message)
    {
        Nodes = Arguments.All<ql_report>(i => ql_report_at(pointer, i)).Select(its => new NodeReport(its.node, its.vote, its.cause)).ToArray(),
        HolderRemaining = Arguments.Known(ql_holder_remaining(pointer)),
    }.Translate(parameters, Arguments.Decode(ql_argument_of(pointer)), cancellationToken);
}
