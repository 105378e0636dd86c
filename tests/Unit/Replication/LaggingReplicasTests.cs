using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Storage;
using Xunit;

namespace Bayou.Unit.Replication;

public sealed class LaggingReplicasTests
{
    private const long Second = TimeSpan.TicksPerSecond;

    private static readonly SiloNumber Other = new(2);

    private readonly PeerLiveness _liveness = new(TimeSpan.FromMilliseconds(500));
    private readonly LaggingReplicas _lagging;
    private readonly ReplicaWorker[] _workers;

    public LaggingReplicasTests()
    {
        var silos = ((SiloNumber[])[new(1), Other]).Select(static silo => KeyValuePair.Create(silo, new PeerIdentity($"{silo}", Guid.NewGuid())));
        var own = new PeerDirectory.ClusterSnapshot("a", Guid.Empty, new SiloStart(1, 0)) { Own = new SiloNumber(1) };
        var peers = new PeerDirectory(own.With(silos, Other));
        _lagging = new LaggingReplicas(peers, _liveness, new ReplicationOptions());
        _workers = [new(0, new AtOnce(), new OutgoingFrames(peers, _liveness, network: null!), static exception => throw exception)];
    }

    [Fact]
    public void Silo_AsksOnceItsReplicasAreOpen_AndUntilItIsAnswered()
    {
        Assert.False(Send().AsksLogEnds);
        Assert.False(_lagging.HasHeardAll(60 * Second));
        _lagging.Begin(60 * Second);
        Receive(new() { AsksLogEnds = false }, 60 * Second);
        Assert.True(Send().AsksLogEnds);
        Assert.False(_lagging.HasHeardAll(60 * Second));

        Receive(new() { AsksLogEnds = false, LogEnds = new() }, 60 * Second);
        Assert.False(Send().AsksLogEnds);
        Assert.True(_lagging.HasHeardAll(60 * Second));
    }

    [Fact]
    public void Silo_AnswersOnceItsReplicasAreOpen_AndNotAtEachRepetition()
    {
        Assert.False(IsAnswered(0));
        _lagging.Begin(0);
        Assert.True(IsAnswered(0));
        Assert.False(IsAnswered(Second / 10));
        Assert.True(IsAnswered(Second));

        bool IsAnswered(long now)
        {
            Receive(new() { AsksLogEnds = true }, now);
            return Send().LogEnds is not null;
        }
    }

    [Fact]
    public void SiloOfAnEarlierRelease_IsNotWaitedFor()
    {
        _lagging.Begin(0);
        Receive(new(), 0);
        Assert.True(_lagging.HasHeardAll(0));
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 10)]
    public void SiloThatDoesNotAnswer_IsWaitedFor_LongerIfItIsUp(bool isUp, int seconds)
    {
        _lagging.Begin(Second);
        var end = (1 + seconds) * Second;
        if (isUp)
        {
            _liveness.OnHeard(Other, new SiloStart(1, 0), SiloStart.None, end);
        }

        Assert.False(_lagging.HasHeardAll(end));
        Assert.True(_lagging.HasHeardAll(end + 1));
    }

    private Heartbeat Send() => _lagging.AddTo(Other, new Heartbeat());

    private void Receive(Heartbeat heartbeat, long now) => _lagging.OnHeartbeat(Other, heartbeat, _workers, now);

    private sealed class AtOnce : IReplicaScheduler
    {
        public void Schedule(IThreadPoolWorkItem worker) => worker.Execute();

        public void StartJournal(ISiloStore store) => throw new NotSupportedException();

        public void RunLong(Func<Task> job) => throw new NotSupportedException();
    }
}
