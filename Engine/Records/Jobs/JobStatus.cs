using Bayou.Records.Retries;

namespace Bayou.Records.Jobs;

/// <summary>Keeps the entry of one job in <see cref="StandingJobs"/>, and keeps repeats out of the log. One caller at a time.</summary>
public sealed class JobStatus
{
    /// <summary>A passing failure is shown once it has lasted for this long, which is more than any failover should take.</summary>
    private static readonly TimeSpan PassingTime = TimeSpan.FromSeconds(10);

    /// <summary>A job that keeps stalling and recovering logs the same reason at most once in this time.</summary>
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly Job _job;
    private readonly StandingJobs _standing;
    private readonly TimeProvider _time;
    private readonly Backoff _pauses;
    private StandingJob? _shown;
    private long? _failingSince;
    private (string Reason, long Time)? _logged;

    /// <summary>Whether the job has not proceeded since its last line in the log.</summary>
    private bool _standsInLog;

    internal JobStatus(Job job, StandingJobs standing, TimeProvider time, Backoff pauses) => (_job, _standing, _time, _pauses) = (job, standing, time, pauses);

    /// <summary>Shows and logs why the job makes no progress.</summary>
    public void Stand(string reason) => Stand(reason, reason);

    /// <summary>Shows a reason without logging it, for a state that is normal for some users, such as a full stream.</summary>
    public void StandQuietly(string reason)
    {
        if (_shown?.Reason != reason)
        {
            _shown = new StandingJob(_job.Key, _job.Peer, reason, _shown?.Since ?? _time.GetUtcNow());
            _job.Show(reason);
            _standing.Put(_shown);
        }
    }

    /// <summary>Notes that nothing holds the job up.</summary>
    public void Proceed()
    {
        Withdraw();
        _failingSince = null;
        _pauses.Reset();
        if (_standsInLog)
        {
            _standsInLog = false;
            _job.LogResumed();
        }
    }

    internal void Fail(Exception exception)
    {
        _failingSince ??= _time.GetTimestamp();
        var failure = _job.Judge(exception);
        if (failure != JobFailure.Passing || _time.GetElapsedTime(_failingSince.Value) >= PassingTime)
        {
            // Clients see the reason, so only the log gets a stack.
            Stand(exception.Message, failure == JobFailure.Bug ? exception.ToString() : exception.Message);
        }
    }

    internal void Withdraw()
    {
        if (_shown is not null)
        {
            _shown = null;
            _job.Show(reason: null);
            _standing.Remove(_job.Key);
        }
    }

    private void Stand(string reason, string details)
    {
        StandQuietly(reason);
        if (_logged is not { } last || last.Reason != reason || (!_standsInLog && _time.GetElapsedTime(last.Time) >= LogInterval))
        {
            (_logged, _standsInLog) = ((reason, _time.GetTimestamp()), true);
            _job.LogStanding(details);
        }
    }
}
