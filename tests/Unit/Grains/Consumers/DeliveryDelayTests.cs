using Bayou.Grains.Consumers;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Age of messages with a delivery delay: three batches, of one, three and five seconds.</summary>
public sealed class DeliveryDelayTests : IDisposable
{
    private const long Second = 1_000_000_000;

    private readonly MemoryDisk _disk = new();
    private readonly SiloStore _store;
    private readonly ChannelLog _log;

    public DeliveryDelayTests()
    {
        _store = Open(_disk);
        _log = _store.OpenLog(Orders);
        _log.Append(Batch(1, count: 4, timestamp: 1 * Second), 1);
        _log.Append(Batch(5, count: 2, timestamp: 3 * Second), 2);
        _log.Append(Batch(7, count: 1, timestamp: 5 * Second), 3);
    }

    public void Dispose()
    {
        _store.Dispose();
        _disk.Dispose();
    }

    [Fact]
    public void Reach_GrowsWithTime_AndSaysWhenItGrowsNext()
    {
        using var delay = Begin(after: 0);
        Assert.Equal(0ul, delay.Reach(7, 10 * Second));
        AssertSoon(TimeSpan.FromSeconds(1), delay.UntilNext);
        Assert.Equal(4ul, delay.Reach(7, 11 * Second));
        AssertSoon(TimeSpan.FromSeconds(2), delay.UntilNext);
        Assert.Equal(7ul, delay.Reach(7, 20 * Second));
        Assert.Null(delay.UntilNext);

        _log.Append(Batch(8, timestamp: 20 * Second), 4);
        Assert.Equal(7ul, delay.Reach(8, 21 * Second));
        AssertSoon(TimeSpan.FromSeconds(9), delay.UntilNext);
    }

    [Fact]
    public void Reach_GoesNoFurtherThanItIsAsked_AndWaitsForNothingBehindThat()
    {
        using var delay = Begin(after: 2);
        Assert.Equal(3ul, delay.Reach(3, 11 * Second));
        Assert.Null(delay.UntilNext);
        Assert.Equal(4ul, delay.Reach(4, 11 * Second));
        Assert.Null(delay.UntilNext);
        Assert.Equal(4ul, delay.Reach(5, 11 * Second));
        Assert.NotNull(delay.UntilNext);
    }

    [Fact]
    public void TrimmedMessages_ArePassed()
    {
        using var delay = Begin(after: 0);
        _log.TrimTo(7);
        Assert.Equal(7ul, delay.Reach(7, 15 * Second));
    }

    /// <summary>Never too soon, and not a tick later than that.</summary>
    private static void AssertSoon(TimeSpan expected, TimeSpan? actual) => Assert.Equal(expected + TimeSpan.FromTicks(1), actual);

    private DeliveryDelay Begin(ulong after) => new(_log.OpenReader(), TimeSpan.FromSeconds(10), after);
}
