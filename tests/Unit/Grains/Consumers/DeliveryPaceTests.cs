using Bayou.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class DeliveryPaceTests
{
    private const long Second = TimeSpan.TicksPerSecond;

    [Fact]
    public void AfterABurst_EachMessageWaitsForItsShare()
    {
        var pace = Limited();
        Assert.Equal(0, pace.DueAt(stored: null, 50));
        pace.OnSent(stored: null, 50, now: 0);
        Assert.Equal(Second / 5, pace.DueAt(stored: null, 20));
        pace.OnSent(stored: null, 20, Second / 5);
        Assert.Equal(Second / 2, pace.DueAt(stored: null, 30));
    }

    [Fact]
    public void APause_GivesRoomForOneBurst()
    {
        var pace = Limited();
        pace.OnSent(stored: null, 50, now: 0);
        pace.OnSent(stored: null, 50, now: 10 * Second);
        Assert.Equal((10 * Second) + (Second / 2), pace.DueAt(stored: null, 50));
    }

    [Fact]
    public void AMessageLargerThanABurst_WaitsForAllOfIt_AndTheNextOneLonger()
    {
        var pace = Limited();
        Assert.Equal(0, pace.DueAt(stored: null, 100));
        pace.OnSent(stored: null, 100, now: 0);
        Assert.Equal(Second, pace.DueAt(stored: null, 50));
    }

    [Fact]
    public void AsItWasPublished_EachMessageKeepsItsDistance()
    {
        var pace = new DeliveryPace(isOriginal: true, bytesPerSecond: 0, burstBytes: 0, now: 0);
        Assert.Equal(0, pace.DueAt(stored: 5_000_000_000, 10));
        pace.OnSent(stored: 5_000_000_000, 10, now: Second);
        Assert.Equal(4 * Second, pace.DueAt(stored: 8_000_000_000, 10));
        Assert.Equal(0, pace.DueAt(stored: null, 10));
    }

    private static DeliveryPace Limited() => new(isOriginal: false, bytesPerSecond: 100, burstBytes: 50, now: 0);
}
