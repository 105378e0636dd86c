namespace Bayou.Records.Jobs;

/// <summary>
/// Background work that a <see cref="JobSupervisor"/> keeps going. A job is made for each listing, and dropped if one with its key and version already runs.
/// So its constructor opens nothing.
/// </summary>
/// <param name="key">The name of the job.</param>
/// <param name="version">All that the job depends on. If a listing has another value, the job is ended and a new one begins.</param>
/// <param name="peer">See <see cref="Peer"/>.</param>
public abstract class Job(JobKey key, object version, string? peer)
{
    public JobKey Key => key;

    public object Version => version;

    /// <summary>The origin, cluster or hub at the other end, as operators know it; null if the key says enough.</summary>
    public string? Peer => peer;

    /// <summary>Makes one try. True if this version has nothing left to do; after false or an exception there is another try.</summary>
    /// <param name="status">Takes the news of a long try. The supervisor reports how a try has ended.</param>
    /// <param name="end">Cancelled when the job is no longer wanted.</param>
    public abstract Task<bool> TryAsync(JobStatus status, CancellationToken end);

    /// <summary>Called before the first try. The job may call <paramref name="end"/> from any thread until the result is disposed of.</summary>
    public virtual IDisposable? Begin(Action end) => null;

    /// <summary>Waits before the next try. A job may wait for longer than the usual time, or stop waiting at an event.</summary>
    public virtual Task PauseAsync(TimeSpan usual, TimeProvider time, CancellationToken end) => Task.Delay(usual, time, end);

    /// <summary>Called after the last try. The next job of the stream waits for it.</summary>
    public virtual Task CloseAsync() => Task.CompletedTask;

    /// <summary>Says how much a failed try means.</summary>
    public virtual JobFailure Judge(Exception exception) => exception switch
    {
        OperationCanceledException => JobFailure.Passing,
        IOException or InvalidDataException or UnauthorizedAccessException => JobFailure.Obstacle,
        _ => JobFailure.Bug,
    };

    /// <summary>Called when the job's reason in <see cref="StandingJobs"/> changes or goes, so that the figures of its stream can have it too.</summary>
    public virtual void Show(string? reason)
    {
    }

    /// <summary>Writes the log line of a job that stands.</summary>
    public abstract void LogStanding(string reason);

    /// <summary>Writes the log line of a job that proceeds again, if its kind has one.</summary>
    public virtual void LogResumed()
    {
    }
}

/// <summary>The meaning of a failed try. Each is followed by another try.</summary>
public enum JobFailure
{
    /// <summary>Usually over within moments, like a change of leader. Shown only if it lasts.</summary>
    Passing,

    /// <summary>Something is missing, full or out of reach. Shown at once.</summary>
    Obstacle,

    /// <summary>A fault of the program. Shown at once, and the log gets its stack.</summary>
    Bug,
}
