using System.Runtime.CompilerServices;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;
using Bayou.Replication;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains;

/// <summary>Calls that are made again while leadership moves.</summary>
public sealed class LeaderCallsTests
{
    [Fact]
    public async Task CallThatWasGivenUp_MayFailWithoutAnybodyHearingOfIt()
    {
        var failure = new TimeoutException("Nobody should hear of this.");
        var heard = false;
        void Hear(object? sender, UnobservedTaskExceptionEventArgs e) => heard |= e.Exception.InnerExceptions.Contains(failure);
        TaskScheduler.UnobservedTaskException += Hear;
        try
        {
            await GiveUpAsync(failure);

            // Off the stack of the call, which would keep it alive.
            await Task.Yield();
            GC.Collect();
            GC.WaitForPendingFinalizers();
            Assert.False(heard);
        }
        finally
        {
            TaskScheduler.UnobservedTaskException -= Hear;
        }
    }

    [Fact]
    public async Task FailureThatPasses_IsFollowedByAnotherTry()
    {
        var tries = 0;
        Assert.Equal(3,
            await LeaderCalls.RetryAsync(TimeProvider.System, () => ++tries < 3
                ? throw new LeaderMovedException()
                : Task.FromResult(tries), TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task CallToASilentServer_IsRepeatedWhenTheServerIsDeclaredDead()
    {
        var (time, silent, tries) = (new FakeTimeProvider(), new TaskCompletionSource<int>(), 0);
        var call = LeaderCalls.RetryAsync(
            WithoutPauses(time), () => ++tries == 1 ? silent.Task : Task.FromResult(tries), TestContext.Current.CancellationToken);
        time.Advance(CallTimes.Default.RetryTime + TimeSpan.FromSeconds(1));
        silent.SetException(new SiloUnavailableException());
        Assert.Equal(2, await call);
    }

    /// <summary>
    /// A machine without power refuses no connection, so Orleans rejects a call only when it gives up connecting. Or it passes the call on when that server
    /// is declared dead, perhaps to one that does not lead.
    /// </summary>
    [Theory]
    [InlineData(typeof(OrleansMessageRejectionException), 1, true), InlineData(typeof(OrleansMessageRejectionException), 2, false)]
    [InlineData(typeof(LeaderMovedException), 1, true), InlineData(typeof(LeaderMovedException), 2, false)]
    public async Task CallThatHasWaitedForASilentServerInVain_GetsItsTimeAgainOnce(Type failure, int silentTries, bool isAnswered)
    {
        var (time, tries) = (new FakeTimeProvider(), 0);
        var call = LeaderCalls.RetryAsync(WithoutPauses(time), TryAsync, TestContext.Current.CancellationToken);
        Assert.Equal(isAnswered, await Record.ExceptionAsync(() => call) is null);

        Task<int> TryAsync()
        {
            if (++tries > silentTries)
            {
                return Task.FromResult(tries);
            }

            time.Advance(CallTimes.Default.RetryTime);
            return Task.FromException<int>((Exception)RuntimeHelpers.GetUninitializedObject(failure));
        }
    }

    [Fact]
    public async Task CallThatMustNotRunTwice_IsRepeatedOnlyWhileItIsNotDone()
    {
        var (time, tries) = (new FakeTimeProvider(), 0);
        var call = LeaderCalls.AtMostOnceAsync(WithoutPauses(time), () => Task.FromException<int>(
            ++tries < 3 ? new ReplicaUnavailableException { Reason = ReplicaUnavailability.NotLeader } : new SiloUnavailableException()));
        await Assert.ThrowsAsync<SiloUnavailableException>(() => call);
        Assert.Equal(3, tries);
    }

    [Fact]
    public async Task CallsOfOneRequest_ShareItsDeadline()
    {
        var (time, slow) = (new FakeTimeProvider(), new TaskCompletionSource<int>());
        using var deadline = RequestDeadline.Begin(TimeSpan.FromSeconds(10), time);
        var first = LeaderCalls.RetryAsync(time, () => slow.Task, CancellationToken.None);
        time.Advance(TimeSpan.FromSeconds(9));
        slow.SetResult(1);
        await first;
        var second = LeaderCalls.RetryAsync(time, static () => new TaskCompletionSource<int>().Task, CancellationToken.None);
        Assert.False(second.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<TimeoutException>(() => second);
    }

    [Fact]
    public async Task ChangeWhoseRequestHasNoTimeLeft_IsNotSent()
    {
        var (time, calls) = (new FakeTimeProvider(), 0);
        using var deadline = RequestDeadline.Begin(TimeSpan.FromSeconds(1), time);
        time.Advance(TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<TimeoutException>(() => LeaderCalls.AtMostOnceAsync(time, () => Task.FromResult(++calls)));
        Assert.Equal(0, calls);
    }

    [Fact]
    public async Task WorkThatOutlivesItsRequest_HasNoDeadline()
    {
        var (time, slow) = (new FakeTimeProvider(), new TaskCompletionSource<int>());
        Task<int> work;
        using (RequestDeadline.Begin(TimeSpan.FromSeconds(1), time))
        {
            work = LeaderCalls.RetryAsync(time, () => slow.Task, CancellationToken.None);
        }

        time.Advance(TimeSpan.FromSeconds(2));
        slow.SetResult(1);
        Assert.Equal(1, await work);
    }

    [Fact]
    public void Failures_HaveOneOutcomeEach() => Assert.Equal(
        [CallOutcome.NotDone, CallOutcome.Unknown, CallOutcome.Unknown, CallOutcome.Unknown, CallOutcome.Refused, CallOutcome.Refused, null],
        Array.ConvertAll<Exception, CallOutcome?>(
            [
                new GatewayTooBusyException(), new TimeoutException(), new LeaderMovedException(), new ReplicaUnavailableException(),
                new LeaderMovedException { IsStopped = true }, new ReplicaUnavailableException { Reason = ReplicaUnavailability.NoQuorum },
                new InvalidOperationException(),
            ],
            CallFailures.OutcomeOf));

    /// <summary>The text is that of Orleans 10.4.2, in a gateway whose only silo was stopping.</summary>
    [Fact]
    public void CallOfAGrainThatNoSiloHasNamed_IsNotDone() => Assert.Equal(
        CallOutcome.NotDone, CallFailures.OutcomeOf(new ArgumentException("Could not find an implementation for interface Bayou.IEncryptionGrain")));

    /// <summary>The text is that of Orleans 10.4.2, seconds after a gateway process was killed.</summary>
    [Fact]
    public void CallToAGatewayThatASiloHasForgotten_IsNotDone() => Assert.Equal(
        CallOutcome.NotDone,
        CallFailures.OutcomeOf(new InvalidOperationException("Unable to find an IGrainContextActivatorProvider for grain type sys.client")));

    [Fact]
    public void CallThatExpiresBeforeItsGrainIsPlaced_IsNotDone_UnlikeOtherCancellations()
    {
        var expired = new OperationCanceledException("Message expired before placement could complete for grain channel/*S.");
        Assert.Equal((CallOutcome.NotDone, null), (CallFailures.OutcomeOf(expired), CallFailures.OutcomeOf(new OperationCanceledException())));
    }

    private static TimeProvider WithoutPauses(TimeProvider time) => new CallTimes { FirstPause = TimeSpan.Zero }.AttachTo(time);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static async Task GiveUpAsync(Exception failure)
    {
        var asked = new TaskCompletionSource<int>();
        using var givenUp = new CancellationTokenSource();
        var waiting = LeaderCalls.RetryAsync(TimeProvider.System, () => asked.Task, givenUp.Token);
        await givenUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        asked.SetException(failure);
    }
}
