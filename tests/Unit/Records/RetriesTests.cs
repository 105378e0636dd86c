using Bayou.Records.Retries;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Records;

/// <summary>Pauses, awaited replies and the times of calls.</summary>
public sealed class RetriesTests
{
    [Fact]
    public void Pauses_GrowToTheLimitAndBeginAgain()
    {
        var backoff = new Backoff(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1), new Random(1));
        double[] nominal = [100, 200, 400, 800, 1000, 1000];
        foreach (var longest in nominal)
        {
            Assert.InRange(backoff.Next().TotalMilliseconds, longest / 2, longest);
        }

        backoff.Reset();
        Assert.InRange(backoff.Next().TotalMilliseconds, 50, 100);
    }

    [Fact]
    public void PausesWithoutJitter_DoubleExactly()
    {
        var backoff = new Backoff(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5));
        Assert.False(backoff.HasPaused);
        Assert.Equal([1.0, 2, 4, 5, 5], Enumerable.Range(0, 5).Select(_ => backoff.Next().TotalSeconds));
        Assert.True(backoff.HasPaused);
    }

    [Fact]
    public Task RequestThatFailsAfterItsSenderHasGivenUp_IsNoLostFailure() => LostFailures.AssertNoneAsync(static failure =>
    {
        var replies = new AwaitedReplies<int, int>();
        using var awaited = replies.Expect(1);
        replies.Fail(1, failure);
        return Task.CompletedTask;
    });

    [Fact]
    public async Task Reply_FindsItsRequestOnce()
    {
        var replies = new AwaitedReplies<int, string>();
        using var first = replies.Expect(1);
        using var second = replies.Expect(2);
        Assert.Equal([true, false, false], [replies.Answer(2, "yes"), replies.Answer(2, "again"), replies.Answer(3, "unasked")]);
        Assert.Equal("yes", await second.Reply);
        Assert.False(first.Reply.IsCompleted);
        replies.Fail(1, new IOException());
        await Assert.ThrowsAsync<IOException>(() => first.Reply);
    }

    [Fact]
    public async Task RepliesThatAreNotFinal_LeaveTheRequestWaiting()
    {
        var replies = new AwaitedReplies<int, string>();
        using var request = replies.Expect(1, isFinal: static reply => reply.Length > 0);
        Assert.Equal([false, true], [replies.Answer(1, ""), replies.Answer(1, "found")]);
        Assert.Equal("found", await request.Reply);
    }

    [Fact]
    public void RequestThatHasEnded_LeavesNothingBehind()
    {
        var replies = new AwaitedReplies<int, string>();
        var request = replies.Expect(1);
        request.Dispose();
        Assert.Empty(replies.Keys);
        Assert.False(replies.Answer(1, "late"));
        Assert.True(request.Reply.IsCanceled);
    }

    [Fact]
    public void TimeAfterFailures_DoublesAndNeverOverflows()
    {
        int[] failureCounts = [0, 1, 2, 3, 64, int.MaxValue];
        Assert.Equal([1.0, 2, 4, 5, 5, 5], failureCounts.Select(static count => Backoff.After(count, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5)))
            .Select(static time => time.TotalSeconds));
    }

    [Fact]
    public async Task Watch_OutlastsFailuresAndReportsEachLongOutageOnce()
    {
        var (clock, rounds, reported) = (new FakeTimeProvider(), 0, new List<string>());
        var time = new CallTimes { FirstPause = TimeSpan.Zero }.AttachTo(clock);
        await WatchLoop.RunAsync(
            () =>
            {
                clock.Advance(TimeSpan.FromSeconds(20));
                return ++rounds is 5 or 8 ? Task.FromResult(rounds == 8) : throw new IOException($"round {rounds}");
            },
            exception => reported.Add(exception.Message),
            time,
            TestContext.Current.CancellationToken);
        Assert.Equal(["round 2", "round 7"], reported);
    }

    [Fact]
    public void Deadline_GoesOnWithTheTimeThatIsLeft()
    {
        var (here, there) = (new FakeTimeProvider(), new FakeTimeProvider(DateTimeOffset.UnixEpoch));
        Assert.Null(RequestDeadline.Continue(RequestDeadline.Left, there));
        using var begun = RequestDeadline.Begin(TimeSpan.FromSeconds(10), here);
        here.Advance(TimeSpan.FromSeconds(7));
        using var continued = RequestDeadline.Continue(RequestDeadline.Left, there);
        there.Advance(TimeSpan.FromSeconds(2));
        Assert.False(RequestDeadline.Passed.IsCancellationRequested);
        there.Advance(TimeSpan.FromSeconds(2));
        Assert.True(RequestDeadline.Passed.IsCancellationRequested);
        Assert.Equal(TimeSpan.Zero, RequestDeadline.Left);
    }

    [Fact]
    public void Clock_CarriesTimesThatDifferFromTheDefaults()
    {
        var (time, times) = (new FakeTimeProvider(), new CallTimes { RetryTime = TimeSpan.FromSeconds(1) });
        Assert.Same(time, new CallTimes().AttachTo(time));
        Assert.Equal(times, CallTimes.Of(times.AttachTo(time)));
    }
}
