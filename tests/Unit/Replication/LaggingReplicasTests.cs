using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Xunit;

namespace Bayou.Unit.Replication;

public sealed class LaggingReplicasTests
{
    private const long Second = TimeSpan.TicksPerSecond;

    private static readonly SiloNumber Near = new(2);
    private static readonly SiloNumber Far = new(3);

    private readonly LaggingReplicas _lagging;

    public LaggingReplicasTests()
    {
        var silos = ((SiloNumber[])[new(1), Near, Far]).Select(static silo => KeyValuePair.Create(silo, new PeerIdentity($"{silo}", Guid.NewGuid())));
        var own = new PeerDirectory.ClusterSnapshot("a", Guid.Empty, new SiloStart(1, 0)) { Own = new SiloNumber(1) };
        _lagging = new LaggingReplicas(new PeerDirectory(own.With(silos, Far)), new ReplicationOptions());
    }

    /// <summary>Under load there is nearly always some group with more entries on their way than its leader keeps.</summary>
    [Fact]
    public void GroupThatHasCaughtUpOnce_DoesNotCountAgain()
    {
        _lagging.OnHeartbeat(Near, [7, 8], now: 1);
        _lagging.OnHeartbeat(Near, [8], now: 2);
        Assert.Equal([new GroupId(8)], _lagging.FindOwn(now: 2));
        _lagging.OnHeartbeat(Near, [7], now: 3);
        Assert.Empty(_lagging.FindOwn(now: 3));
    }

    /// <summary>A silo whose disk hangs sends no more heartbeats, but other frames keep it alive.</summary>
    [Fact]
    public void ReportThatIsNotRepeated_Ends()
    {
        _lagging.OnHeartbeat(Near, [7], now: Second);
        Assert.Single(_lagging.FindOwn(2 * Second));
        Assert.Empty(_lagging.FindOwn(4 * Second));
    }

    [Fact]
    public void WaitForTheOtherSilos_BeginsWithTheFirstOne()
    {
        Assert.True(_lagging.HasHeardAll(59 * Second));
        _lagging.OnHeartbeat(Near, [], now: 60 * Second);
        _lagging.OnHeartbeat(Near, [], now: 61 * Second);
        Assert.False(_lagging.HasHeardAll(61 * Second));
        Assert.True(_lagging.HasHeardAll(63 * Second));
        _lagging.OnHeartbeat(Far, [], now: 61 * Second);
        Assert.True(_lagging.HasHeardAll(61 * Second));
    }
}
