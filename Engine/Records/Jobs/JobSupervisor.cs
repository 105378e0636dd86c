using Bayou.Records.Retries;

namespace Bayou.Records.Jobs;

/// <summary>
/// Runs the jobs that a list asks for. It begins new ones, ends those that have left the list or have another version in it, and repeats failed tries. A job
/// begins only when no earlier job of its stream is still ending, since two at a time would repeat messages or change their order.
/// </summary>
/// <param name="standing">Gets the reasons of the jobs that stand.</param>
/// <param name="time">The clock for all pauses.</param>
/// <param name="jitter">Keeps jobs that have failed together from retrying in step; null for exact pauses.</param>
public sealed class JobSupervisor(StandingJobs standing, TimeProvider time, Random? jitter)
{
    /// <summary>A long list is read less often, so that it takes at most a fifth of one processor.</summary>
    private const int SpacingFactor = 4;

    /// <summary>The list is read this often without a signal too, because some changes give none.</summary>
    private static readonly TimeSpan ListInterval = TimeSpan.FromSeconds(1);

    /// <summary>The shortest time between two listings, since many streams may change at once.</summary>
    private static readonly TimeSpan ListSpacing = TimeSpan.FromMilliseconds(20);

    private readonly Dictionary<JobKey, Running> _running = [];
    private TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Asks for the list of jobs to be read again soon. Any thread, also while the list is being read.</summary>
    public void Wake() => Volatile.Read(ref _woken).TrySetResult();

    /// <summary>Runs jobs until <paramref name="stopping"/> is cancelled, and returns when all have ended. One run at a time.</summary>
    /// <param name="list">Lists the jobs that are wanted now.</param>
    /// <param name="nextChange">Gives a task that completes when the list may have changed; null if only <see cref="Wake"/> tells.</param>
    /// <param name="stopping">Ends all jobs.</param>
    public async Task RunAsync(Func<IEnumerable<Job>> list, Func<Task>? nextChange, CancellationToken stopping)
    {
        try
        {
            while (!stopping.IsCancellationRequested)
            {
                // The signals are taken before the listing, so that a change during the listing is not missed.
                var woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                Interlocked.Exchange(ref _woken, woken);
                var changed = nextChange?.Invoke() ?? woken.Task;
                var begun = time.GetTimestamp();
                Follow(list());
                var spacing = Task.Delay(ListSpacing + (SpacingFactor * time.GetElapsedTime(begun)), time, stopping);
                await Task.WhenAny(woken.Task, changed, Task.Delay(ListInterval, time, stopping));
                await Task.WhenAny(spacing);
            }
        }
        finally
        {
            Follow([]);
            await Task.WhenAll(_running.Values.Select(static running => running.Work));
            _running.Clear();
        }
    }

    private void Follow(IEnumerable<Job> list)
    {
        var wanted = list.DistinctBy(static job => job.Key).ToDictionary(static job => job.Key);
        var ending = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (key, running) in _running)
        {
            if (!running.Job.Version.Equals(wanted.GetValueOrDefault(key)?.Version))
            {
                running.End();
            }

            if (running.IsEnded && running.HasClosed)
            {
                _running.Remove(key);
            }
            else if (running.IsEnded)
            {
                ending.Add(key.Stream);
            }
        }

        foreach (var job in wanted.Values.Where(job => !_running.ContainsKey(job.Key) && !ending.Contains(job.Key.Stream)))
        {
            var running = _running[job.Key] = new Running(job, new CancellationTokenSource());
            running.Work = KeepAsync(running);
        }
    }

    private async Task KeepAsync(Running running)
    {
        var (job, end, pauses) = (running.Job, running.Source.Token, CallTimes.Of(time).JobPauses(jitter));
        var status = new JobStatus(job, standing, time, pauses);
        using (await BeginAsync(running, status, pauses))
        {
            while (!end.IsCancellationRequested && await TryAsync(job, status, pauses, end) is { } pause)
            {
                await PauseAsync(job, status, pause, end);
            }
        }

        try
        {
            await job.CloseAsync();
        }
        catch (Exception exception)
        {
            status.Fail(exception);
        }

        status.Withdraw();
        running.HasClosed = true;
        Wake();
    }

    /// <summary>Tries to begin a job until that works or the job is ended.</summary>
    private async Task<IDisposable?> BeginAsync(Running running, JobStatus status, Backoff pauses)
    {
        while (!running.IsEnded)
        {
            try
            {
                return running.Job.Begin(running.End);
            }
            catch (Exception exception)
            {
                status.Fail(exception);
            }

            // Unlike a plain await, this does not throw when the job is ended meanwhile.
            await Task.WhenAny(Task.Delay(pauses.Next(), time, running.Source.Token));
        }

        return null;
    }

    /// <summary>Lets a job pause in its own way. If that fails, it gets the usual pause, or it would spin.</summary>
    private async Task PauseAsync(Job job, JobStatus status, TimeSpan usual, CancellationToken end)
    {
        try
        {
            await job.PauseAsync(usual, time, end);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The job was ended during its pause.
        }
        catch (Exception exception)
        {
            status.Fail(exception);
            await Task.WhenAny(Task.Delay(usual, time, end));
        }
    }

    /// <summary>Makes one try, and returns the pause before the next; null if there is none.</summary>
    private async Task<TimeSpan?> TryAsync(Job job, JobStatus status, Backoff pauses, CancellationToken end)
    {
        try
        {
            var isDone = await job.TryAsync(status, end);
            if (!end.IsCancellationRequested)
            {
                status.Proceed();
            }

            return isDone ? null : CallTimes.Of(time).JobPause;
        }
        catch (Exception exception)
        {
            // A cancelled try may throw anything, and that is not worth reporting.
            if (!end.IsCancellationRequested || job.Judge(exception) == JobFailure.Bug)
            {
                status.Fail(exception);
            }

            return pauses.Next();
        }
    }

    /// <summary>A job that has begun. One that is done stays until it is ended, so that its version does not begin again.</summary>
    private sealed record Running(Job Job, CancellationTokenSource Source)
    {
        private volatile bool _hasClosed;

        public Task Work { get; set; } = Task.CompletedTask;

        public bool IsEnded => Source.IsCancellationRequested;

        public bool HasClosed
        {
            get => _hasClosed;
            set => _hasClosed = value;
        }

        /// <summary>Any thread. The job's own code runs later, since the caller may be the worker of a replica.</summary>
        public void End() => _ = Source.CancelAsync();
    }
}
