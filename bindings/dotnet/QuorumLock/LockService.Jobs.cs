using System.Runtime.InteropServices;
using static QuorumLock.Arguments;
using static QuorumLock.Native;

namespace QuorumLock;

public sealed partial class LockService
{
    /// <summary>
    /// Runs a job once per period on all machines together. While another machine runs it, this call waits, to take over if
    /// that run fails. A run that throws does not count.
    /// </summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="period">1 second to 366 days. With a run key, it is how long keys are remembered.</param>
    /// <param name="job">Gets the job's lock, for its fencing token and its loss. Don't release that lock.</param>
    /// <param name="options">For example a run key.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the job.</param>
    /// <exception cref="LockException">The job could not start, its lock was lost, or its run could not be recorded.</exception>
    public async Task<JobRun> RunOnceAsync(string name, TimeSpan period, Func<LockHandle, Task> job, JobOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        cancellationToken.ThrowIfCancellationRequested();
        using var turn = await Span.Acquire.WaitAsync(name, ql_once(Pointer, Text(name), Time(period), (options ?? new()).ToNative()), cancellationToken).ConfigureAwait(false);
        if (ql_must_run(turn.Pointer) == 0) return RunOf(turn, ran: false);
        using var itsLock = ql_job_lock(turn.Pointer);
        try
        {
            await job(new LockHandle(this, itsLock)).ConfigureAwait(false);
        }
        catch
        {
            (await Span.Release.WaitAsync(name, ql_end_job(turn.Pointer, 0), CancellationToken.None).ConfigureAwait(false)).Dispose();
            throw;
        }
        using var ended = await Span.Release.WaitAsync(name, ql_end_job(turn.Pointer, 1), CancellationToken.None).ConfigureAwait(false);
        return RunOf(ended, ran: true);
    }

    /// <summary>Reads the last runs of a job, and whether it is overdue.</summary>
    public async Task<JobHistory> GetJobHistoryAsync(string name)
    {
        using var ticket = await Ticket.WaitAsync(ql_job_history(Pointer, Text(name))).ConfigureAwait(false);
        var its = Marshal.PtrToStructure<ql_history>(ql_history_of(ticket.Check()));
        var runs = All<ql_run_record>(i => ql_record_at(ticket.Pointer, i)).Select(RecordOf).ToArray();
        return new JobHistory(runs, RecordAt(its.last_success), RecordAt(its.last_failure), its.overdue == 1, its.failing == 1);
    }

    private static JobRun RunOf(Ticket ticket, bool ran)
    {
        var its = Marshal.PtrToStructure<ql_run>(ql_run_of(ticket.Check()));
        return new JobRun(ran, its.by, DateTimeOffset.FromUnixTimeMilliseconds(its.started), TimeSpan.FromMilliseconds(its.counts_for));
    }

    private static RunRecord? RecordAt(nint record) => record == 0 ? null : RecordOf(Marshal.PtrToStructure<ql_run_record>(record));

    private static RunRecord RecordOf(ql_run_record its) =>
        new(its.by, Known(its.run_key), its.outcome, Known(its.exit_code), DateTimeOffset.FromUnixTimeMilliseconds(its.started), Known(its.duration));
}
