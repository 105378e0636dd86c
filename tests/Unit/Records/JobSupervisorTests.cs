using System.Collections.Concurrent;
using System.Threading.Channels;
using Bayou.Records.Jobs;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Records;

/// <summary>The supervisor on virtual time, with jobs whose tries the tests dictate one by one.</summary>
public sealed class JobSupervisorTests : IAsyncDisposable
{
    private static readonly JobKey First = new(JobKind.Source, "S");
    private static readonly JobKey Second = First with { Place = 1 };
    private static readonly JobKey Other = new(JobKind.Source, "T");

    private readonly FakeTimeProvider _time = new();
    private readonly StandingJobs _standing = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly JobSupervisor _supervisor;
    private volatile TestJob[] _wanted = [];
    private Task _running = Task.CompletedTask;
    private int _listingCount;

    public JobSupervisorTests() => _supervisor = new JobSupervisor(_standing, _time, jitter: null);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task JobWithTheSameVersion_DoesNotBeginAgain_EvenAfterItIsDone()
    {
        var (job, same, later) = (Start(new TestJob(First, 1)), new TestJob(First, 1), new TestJob(First, 2));
        await WantAsync(same);
        job.Tries.Writer.TryWrite(static _ => true);
        await job.Closing.Task.WaitAsync(Cancellation);
        await WantAsync(same);
        Assert.False(same.HasBegun);

        // The first job may still be closing.
        await WantAsync(later);
        await UntilAsync(() => later.HasBegun);
    }

    [Fact]
    public async Task NewVersion_WaitsForAllEndingJobsOfItsStream_AndForNoOthers()
    {
        var slow = Start(new TestJob(First, 1) { Closed = new() });
        TestJob[] next = [new(First, 2), new(Second, 2), new(Other, 2)];
        await WantAsync(next);
        await slow.Closing.Task.WaitAsync(Cancellation);
        await WantAsync(next);
        Assert.Equal([false, false, true], next.Select(static job => job.HasBegun));

        slow.Closed!.SetResult();
        await UntilAsync(() => Array.TrueForAll(next, static job => job.HasBegun));
    }

    [Fact]
    public async Task JobThatEndsItself_BeginsAgainIfItIsStillWanted()
    {
        var (job, again) = (Start(new TestJob(First, 1)), new TestJob(First, 1));
        _wanted = [again];
        job.End!();
        await UntilAsync(() => again.HasBegun);
        Assert.True(job.Closing.Task.IsCompleted);
        Assert.Empty(job.Log);
    }

    [Fact]
    public async Task List_IsReadAfterASecondWithoutASignal()
    {
        Start();
        var job = new TestJob(First, 1);
        _wanted = [job];
        _time.Advance(TimeSpan.FromSeconds(1));
        await job.Begun.Task.WaitAsync(Cancellation);
        Assert.Equal(2, Volatile.Read(ref _listingCount));
    }

    [Fact]
    public async Task Change_HasTheListReadAfterTheShortestPause()
    {
        var (changed, job) = (new TaskCompletionSource(), new TestJob(First, 1));
        _running = _supervisor.RunAsync(List, () => changed.Task, _stopping.Token);
        _wanted = [job];
        changed.SetResult();
        Assert.False(job.HasBegun);

        _time.Advance(TimeSpan.FromMilliseconds(20));
        await job.Begun.Task.WaitAsync(Cancellation);
    }

    [Fact]
    public async Task Failures_AreRetriedAfterGrowingPauses_UntilTheJobProceeds()
    {
        var job = Start(new TestJob(First, 1));
        List<TimeSpan> pauses = [await job.FailAsync("a"), await job.FailAsync("a"), await job.FailAsync("a")];
        pauses.Add(await job.TryAsync(static _ => false));
        pauses.Add(await job.FailAsync("a"));
        Assert.Equal([0.5, 1, 1, 1, 0.5], pauses.Select(static pause => pause.TotalSeconds));
    }

    [Fact]
    public async Task Reason_IsShownFromTheFirstFailure_LoggedOnce_AndGoesWithProgress()
    {
        var (job, begun) = (Start(new TestJob(First, 1)), _time.GetUtcNow());
        await job.FailAsync("no origin");
        _time.Advance(TimeSpan.FromHours(1));
        await job.FailAsync("no origin");
        await job.FailAsync("no room");
        Assert.Equal([new StandingJob(First, "origin", "no room", begun)], _standing.List());

        await job.TryAsync(static _ => false);
        Assert.Empty(_standing.List());
        Assert.Equal(["no origin", "no room", "resumed"], job.Log);
    }

    [Fact]
    public async Task ReasonThatComesAndGoes_IsAlwaysShown_ButLoggedOnceAMinute()
    {
        var job = Start(new TestJob(First, 1));
        for (var seconds = 0; seconds <= 60; seconds += 20)
        {
            await job.FailAsync("no room");
            Assert.Equal("no room", _standing.FindReason(First));
            await job.TryAsync(static _ => false);
            _time.Advance(TimeSpan.FromSeconds(20));
        }

        Assert.Equal(["no room", "resumed", "no room", "resumed"], job.Log);
    }

    [Fact]
    public async Task PassingFailure_IsShownOnlyIfItLasts()
    {
        var job = Start(new TestJob(First, 1));
        await job.TryAsync(Lose);
        _time.Advance(TimeSpan.FromSeconds(9));
        await job.TryAsync(static _ => false);
        await job.TryAsync(Lose);
        _time.Advance(TimeSpan.FromSeconds(9));
        await job.TryAsync(Lose);
        Assert.Empty(_standing.List());

        _time.Advance(TimeSpan.FromSeconds(1));
        await job.TryAsync(Lose);
        Assert.Equal("no leader", _standing.FindReason(First));

        static bool Lose(JobStatus status) => throw new OperationCanceledException("no leader");
    }

    [Fact]
    public async Task Bug_IsRetried_AndOnlyTheLogGetsItsStack()
    {
        var job = Start(new TestJob(First, 1));
        await job.TryAsync(static _ => throw new FormatException("oops"));
        Assert.Equal("oops", _standing.FindReason(First));
        Assert.Contains(nameof(JobSupervisorTests), Assert.Single(job.Log), StringComparison.Ordinal);
        await job.TryAsync(static _ => false);
    }

    [Fact]
    public async Task BeginThatFails_IsShown_AndRetried()
    {
        var job = Start(new TestJob(First, 1) { BeginFailure = new IOException("not yet") });
        Assert.Equal("not yet", _standing.FindReason(First));

        job.BeginFailure = null;
        await UntilAsync(() => job.HasBegun);
        await job.TryAsync(static _ => false);
        Assert.Empty(_standing.List());
    }

    [Fact]
    public async Task PauseThatFails_IsShown_AndTheJobGoesOn()
    {
        var job = Start(new TestJob(First, 1) { PauseFailure = new IOException("no pause") });
        job.Tries.Writer.TryWrite(static _ => false);
        job.Tries.Writer.TryWrite(static _ => true);
        await UntilAsync(() => job.Closing.Task.IsCompleted);
        Assert.Equal(["no pause", "resumed"], job.Log);
    }

    [Fact]
    public async Task QuietReason_IsShownDuringTheTry_NeverLogged_AndGoesWithItsJob()
    {
        var job = Start(new TestJob(First, 1));
        job.Status!.StandQuietly("full");
        Assert.Equal("full", _standing.FindReason(First));

        await WantAsync();
        await UntilAsync(() => _standing.List().Count == 0);
        Assert.Empty(job.Log);
    }

    [Fact]
    public async Task Stop_WaitsForAllJobs_AndLogsAFailedClose()
    {
        var job = Start(new TestJob(First, 1) { Closed = new() });
        await _stopping.CancelAsync();
        await job.Closing.Task.WaitAsync(Cancellation);
        Assert.False(_running.IsCompleted);

        job.Closed!.SetException(new IOException("no answer"));
        await _running.WaitAsync(Cancellation);
        Assert.Equal(["no answer"], job.Log);
        Assert.Empty(_standing.List());
    }

    [Fact]
    public async Task ListThatFails_EndsTheJobsAndTheRun()
    {
        var job = new TestJob(First, 1);
        var running = _supervisor.RunAsync(() => job.HasBegun ? throw new FormatException() : [job], nextChange: null, _stopping.Token);
        _time.Advance(TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<FormatException>(() => running);
        Assert.True(job.Closing.Task.IsCompleted);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running;
        _stopping.Dispose();
    }

    private void Start() => _running = _supervisor.RunAsync(List, nextChange: null, _stopping.Token);

    /// <summary>The first listing, and the beginning of its jobs, need no other thread.</summary>
    private TestJob Start(TestJob job)
    {
        _wanted = [job];
        Start();
        return job;
    }

    private TestJob[] List()
    {
        Interlocked.Increment(ref _listingCount);
        return _wanted;
    }

    /// <summary>Returns when the supervisor has acted on the new list, which the beginning of the listing after that shows.</summary>
    private Task WantAsync(params TestJob[] jobs)
    {
        _wanted = jobs;
        var count = Volatile.Read(ref _listingCount);
        return UntilAsync(() => Volatile.Read(ref _listingCount) >= count + 2);
    }

    private async Task UntilAsync(Func<bool> isReached)
    {
        while (!isReached())
        {
            Cancellation.ThrowIfCancellationRequested();
            _time.Advance(TimeSpan.FromMilliseconds(1));
            await Task.Yield();
        }
    }

    private sealed class TestJob(JobKey key, int version) : Job(key, version, "origin")
    {
        private readonly Channel<TimeSpan> _pauses = Channel.CreateUnbounded<TimeSpan>();

        public Channel<Func<JobStatus, bool>> Tries { get; } = Channel.CreateUnbounded<Func<JobStatus, bool>>();

        public ConcurrentQueue<string> Log { get; } = [];

        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Closing { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Lets the job finish closing; null to do so at once.</summary>
        public TaskCompletionSource? Closed { get; init; }

        public Exception? BeginFailure { get; set; }

        public Exception? PauseFailure { get; init; }

        public bool HasBegun => Begun.Task.IsCompleted;

        public Action? End { get; private set; }

        public JobStatus? Status { get; private set; }

        /// <summary>Has the job make one try, and returns the pause that follows it.</summary>
        public async Task<TimeSpan> TryAsync(Func<JobStatus, bool> act)
        {
            Tries.Writer.TryWrite(act);
            return await _pauses.Reader.ReadAsync(Cancellation);
        }

        public Task<TimeSpan> FailAsync(string reason) => TryAsync(_ => throw new IOException(reason));

        public override IDisposable? Begin(Action end)
        {
            End = BeginFailure is null ? end : throw BeginFailure;
            Begun.SetResult();
            return null;
        }

        public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
        {
            Status = status;
            return (await Tries.Reader.ReadAsync(end))(status);
        }

        public override Task PauseAsync(TimeSpan usual, TimeProvider time, CancellationToken end) =>
            PauseFailure is null ? _pauses.Writer.WriteAsync(usual, end).AsTask() : throw PauseFailure;

        public override Task CloseAsync()
        {
            Closing.SetResult();
            return Closed?.Task ?? Task.CompletedTask;
        }

        public override void LogStanding(string reason) => Log.Enqueue(reason);

        public override void LogResumed() => Log.Enqueue("resumed");
    }
}
