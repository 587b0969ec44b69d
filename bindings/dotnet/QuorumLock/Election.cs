using System.Runtime.ExceptionServices;
using static QuorumLock.Arguments;
using static QuorumLock.Native;

namespace QuorumLock;

public sealed partial class LockService
{
    /// <summary>Takes part in an election until you resign. After a loss, this process is a candidate again.</summary>
    /// <param name="name">The name of the election.</param>
    /// <param name="lead">
    /// Runs on the thread pool in each term. Its token is cancelled when the term ends, and the next term waits until it has
    /// returned. If it returns early, this process still leads. If it throws, the term ends: see <see cref="Election.Completion"/>.
    /// </param>
    /// <param name="ttl">A leader that dies is replaced after this time. Default: 10 s.</param>
    /// <param name="cancellationToken">Resigns.</param>
    public Election Elect(string name, Func<LeaderTerm, CancellationToken, Task>? lead = null, TimeSpan? ttl = null, CancellationToken cancellationToken = default) =>
        new(this, name, lead, ttl, Election.EndsOn.NoFailure, cancellationToken);
}

/// <summary>A candidate in an election. At most one process leads at a time.</summary>
public sealed class Election : IAsyncDisposable
{
    private static readonly AsyncLocal<Election?> Leading = new();
    private readonly LockService service;
    private readonly ElectionPointer pointer;
    private readonly string name;
    private readonly Func<LeaderTerm, CancellationToken, Task>? lead;
    private readonly TaskCompletionSource resigned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Lazy<Task> cancelTerm = new(Task.CompletedTask);
    private readonly object gate = new(); // Guards the next three.
    private EndsOn endsOn;
    private Exception? failureSinceLastTerm;
    private Task? completion;

    internal Election(LockService service, string name, Func<LeaderTerm, CancellationToken, Task>? lead, TimeSpan? ttl, EndsOn endsOn, CancellationToken cancellationToken)
    {
        pointer = ql_elect(service.Pointer, name, Length(name), Time(ttl));
        if (pointer.IsInvalid) throw new InsufficientMemoryException();
        (this.service, this.name, this.lead, this.endsOn) = (service, name, lead, endsOn);
        Ended = FollowAsync(cancellationToken);
        if (Ended.IsFaulted) Ended.GetAwaiter().GetResult();
        Ended.ContinueWith(
            failed => service.Warn($"{name}: this process has left the election: {(failed.Exception ?? resigned.Task.Exception)?.InnerException?.Message}"),
            CancellationToken.None, TaskContinuationOptions.NotOnRanToCompletion, TaskScheduler.Default);
    }

    /// <summary>The failures that somebody waits to hear of. After the others, the candidate stands again.</summary>
    internal enum EndsOn
    {
        NoFailure,
        FailedWork,
        AnyFailure,
    }

    /// <summary>Whether this process leads. It reads the clock, so ask before each step that only the leader may take.</summary>
    public bool IsLeader => ql_leads(pointer) == 1;

    /// <summary>The fencing token of this process's term. 0: it does not lead.</summary>
    public long Term => (long)ql_term(pointer);

    /// <summary>
    /// Completes when this process no longer takes part. Once you have read it, the election ends with the exception of the
    /// leader's work, or if the servers refuse this client. Until then, the process logs a failure and rejoins the election.
    /// </summary>
    public Task Completion
    {
        get
        {
            lock (gate)
            {
                endsOn = EndsOn.AnyFailure;
                return completion ??= failureSinceLastTerm is null ? Ended : EndWithAsync(failureSinceLastTerm);
            }
        }
    }

    internal Task Ended { get; }

    /// <summary>Cancels the leader's work, waits until it has returned, and lets another process lead. It never throws.</summary>
    public Task ResignAsync()
    {
        BeginResigning();
        // The leader's work must not wait for itself.
        return Leading.Value == this ? Task.CompletedTask : Task.WhenAny(Ended);
    }

    /// <inheritdoc cref="ResignAsync"/>
    public ValueTask DisposeAsync() => new(ResignAsync());

    private void BeginResigning()
    {
        resigned.TrySetResult();
        _ = cancelTerm.Value;
    }

    private async Task EndWithAsync(Exception failure)
    {
        await ResignAsync().ConfigureAwait(false);
        ExceptionDispatchInfo.Throw(failure);
    }

    private async Task FollowAsync(CancellationToken cancellationToken)
    {
        using var registration = cancellationToken.Register(BeginResigning);
        var work = Task.CompletedTask;
        try
        {
            while (!resigned.Task.IsCompleted && NextAsync() is var next && await Task.WhenAny(resigned.Task, next).ConfigureAwait(false) == next)
            {
                var (happened, term, failure) = await next.ConfigureAwait(false);
                if (failure is OperationCanceledException or ObjectDisposedException) break;
                if (failure is not null && !StandsAgain(failure, EndsOn.AnyFailure)) throw failure;
                if (happened == ql_election_event.Elected) work = BeginTerm(new LeaderTerm(this, (long)term));
                // The term's lock stays until the next call of the library.
                if (happened == ql_election_event.TermLost) await Task.WhenAll(cancelTerm.Value, work).ConfigureAwait(false);
            }
        }
        finally
        {
            await Task.WhenAll(cancelTerm.Value, work).ConfigureAwait(false);
            (await Ticket.WaitAsync(ql_resign(pointer), CancellationToken.None).ConfigureAwait(false)).Dispose();
        }
        if (resigned.Task.IsFaulted) await resigned.Task.ConfigureAwait(false);
    }

    /// <summary>Waits for an event. The end of a term cancels its token without the thread pool.</summary>
    private Task<(ql_election_event, ulong, Exception?)> NextAsync()
    {
        var next = new TaskCompletionSource<(ql_election_event, ulong, Exception?)>(TaskCreationOptions.RunContinuationsAsynchronously);
        void Take(Ticket done)
        {
            using (done)
            {
                ulong term = 0;
                var failure = done.Code == LockError.Ok ? null : done.Failure();
                var happened = failure is null ? ql_next_election_event(pointer, out term) : ql_election_event.NoEvent;
                if (failure is not null || happened == ql_election_event.TermLost) _ = cancelTerm.Value;
                next.SetResult((happened, term, failure));
            }
        }

        nint started = ql_await_election(pointer);
        if (!Ticket.Defer(started, Take)) Take(Ticket.Wait(started));
        return next.Task;
    }

    private bool StandsAgain(Exception failure, EndsOn kind)
    {
        lock (gate)
        {
            if (endsOn >= kind || ql_stand_again(pointer) == 0) return false;
            failureSinceLastTerm = failure;
        }
        service.Warn($"{name}: this process stands again after a pause, because of {failure}");
        return true;
    }

    private Task BeginTerm(LeaderTerm term)
    {
        lock (gate) failureSinceLastTerm = null;
        if (lead is null) return Task.CompletedTask;
        var ended = new CancellationTokenSource();
        cancelTerm = new(() => service.CancelAsync(ended, name));
        return Task.Run(() => LeadAsync(term, ended.Token));
    }

    private async Task LeadAsync(LeaderTerm term, CancellationToken ended)
    {
        Leading.Value = this;
        try
        {
            if (term.IsCurrent) await lead!(term, ended).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
        }
        catch (Exception failure)
        {
            bool isHandled = term.IsCurrent && !resigned.Task.IsCompleted && (StandsAgain(failure, EndsOn.FailedWork) || resigned.TrySetException(failure));
            if (!isHandled) service.Warn($"{name}: the leader's work failed at the end of its term: {failure}");
        }
    }
}

/// <summary>One term of a leader.</summary>
public sealed class LeaderTerm
{
    private readonly Election election;

    internal LeaderTerm(Election election, long fencingToken) => (this.election, FencingToken) = (election, fencingToken);

    /// <summary>Every new leader gets a larger number than the one before.</summary>
    public long FencingToken { get; }

    /// <summary>Whether the term still lasts. It reads the clock, so ask before each step that only the leader may take.</summary>
    public bool IsCurrent => election.IsLeader && election.Term == FencingToken;
}
