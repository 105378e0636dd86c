using Bayou.Grains.Gateways;
using Bayou.Records.Retries;
using Microsoft.Extensions.Time.Testing;
using Orleans.Runtime;
using Xunit;

namespace Bayou.Unit.Grains.Gateways;

public sealed class LostCallFilterTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource _loss = new();
    private readonly TaskCompletionSource _answer = new();

    [Fact]
    public async Task Call_ThatHasWaitedLong_FailsWhenASiloIsLost()
    {
        var call = Call();
        _time.Advance(CallTimes.Default.LinkTimeout);
        Assert.False(call.IsCompleted);

        _loss.SetResult();

        await Assert.ThrowsAsync<SiloUnavailableException>(() => call);
    }

    [Fact]
    public async Task Call_ThatAnotherSiloAnswersSoon_IsSpared()
    {
        _loss.SetResult();
        var call = Call();

        _answer.SetResult();

        await call;
    }

    [Fact]
    public async Task Call_ThatStaysOpenAfterALoss_FailsAfterTheTimeOfALink()
    {
        _loss.SetResult();
        var call = Call();

        _time.Advance(CallTimes.Default.LinkTimeout);

        await Assert.ThrowsAsync<SiloUnavailableException>(() => call);
    }

    [Fact]
    public async Task Failure_OfTheCallItself_IsPassedOn()
    {
        var call = Call();

        _answer.SetException(new InvalidDataException());

        await Assert.ThrowsAsync<InvalidDataException>(() => call);
    }

    private Task Call() => new LostCallFilter(() => _loss.Task, _time).WatchAsync(() => _answer.Task);
}
