using Microsoft.Extensions.Hosting;

namespace QuorumLock;

/// <summary>A background service that runs on one instance of your program at a time: the leader of an election.</summary>
public abstract class LeaderService : BackgroundService
{
    private readonly LockService locks;
    private readonly string name;
    private readonly TimeSpan? ttl;

    /// <summary>The instance takes part from the start of its host.</summary>
    /// <param name="locks">The registered service.</param>
    /// <param name="name">The name of the election.</param>
    /// <param name="ttl">A leader that dies is replaced after this time. Default: 10 s.</param>
    protected LeaderService(LockService locks, string name, TimeSpan? ttl = null)
    {
        this.locks = locks ?? throw new ArgumentNullException(nameof(locks));
        this.name = name ?? throw new ArgumentNullException(nameof(name));
        this.ttl = ttl;
    }

    /// <summary>
    /// The leader's work. It is called for each term. If it returns early, this instance still leads. If it throws, another
    /// instance leads, and the host stops as after any failed background service, with the exit code 1. If the host ignores
    /// such failures, this instance rejoins the election after a pause.
    /// </summary>
    /// <param name="term">Has the fencing token.</param>
    /// <param name="cancellationToken">Cancelled when the term is lost, or the host stops.</param>
    protected abstract Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken);

    /// <inheritdoc/>
    protected sealed override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        bool hostStops = locks.Host?.IgnoresFailures != true;
        try
        {
            var endsOn = hostStops ? Election.EndsOn.FailedWork : Election.EndsOn.NoFailure;
            await new Election(locks, name, LeadAsync, ttl, endsOn, stoppingToken).Ended.ConfigureAwait(false);
        }
        catch when (hostStops && Environment.ExitCode == 0)
        {
            Environment.ExitCode = 1; // The host would exit with 0, and its supervisor would not start it again.
            throw;
        }
    }
}
