using Bayou.Gateway.Routing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

/// <summary>Over time no more is read than the limit says, however it comes.</summary>
public sealed class PublishPaceTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void OneSecondsWorth_ComesAtOnce_AndTheRestIsPaidFor()
    {
        var pace = new PublishPace(_time);
        Assert.Equal(TimeSpan.Zero, pace.Take(100, perSecond: 100));
        Assert.Equal(TimeSpan.FromSeconds(1), pace.Take(100, perSecond: 100));
        Assert.Equal(TimeSpan.FromSeconds(1.5), pace.Take(50, perSecond: 100));
        _time.Advance(TimeSpan.FromSeconds(2.5));
        Assert.Equal(TimeSpan.Zero, pace.Take(99, perSecond: 100));
    }

    [Fact]
    public void Pause_IsNeverSoLongThatTheClientSeemsDead()
    {
        var pace = new PublishPace(_time);
        Assert.Equal(TimeSpan.FromMinutes(1), pace.Take(long.MaxValue / 2, perSecond: 1_000_000_000));
        Assert.Equal(TimeSpan.FromMinutes(1), pace.Take(1_000_000, perSecond: 1));
    }
}
