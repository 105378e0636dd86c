using Bayou.Links;
using Bayou.Replication;
using Bayou.Replication.Balance;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Storage;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Replication;

/// <summary>Work that a replica worker leaves to the thread which brings a task.</summary>
public sealed class ReplicaWorkerTests : IReplicaScheduler, IPeerNetwork
{
    private static readonly SiloNumber Other = new(2);

    private readonly ReplicaWorker _worker;
    private int _scheduledCount;
    private int _frameCount;

    public ReplicaWorkerTests()
    {
        var peers = new PeerDirectory(new PeerDirectory.ClusterSnapshot("a", Guid.Empty, new SiloStart(1, 0))
            .With([KeyValuePair.Create(Other, new PeerIdentity("b", Guid.Empty))], Other));
        _worker =
            new ReplicaWorker(0, this, new OutgoingFrames(peers, new PeerLiveness(TimeSpan.FromMilliseconds(500)), this),
                static exception => Assert.Fail($"{exception}"));
    }

    [Fact]
    public void Visitor_RunsWhatIsQueued()
    {
        var ran = 0;
        _worker.Enqueue(new WorkerAction(_ => ran++));
        _worker.Run();
        Assert.Equal((1, 0), (ran, _scheduledCount));
    }

    [Fact]
    public async Task ReplicaThatIsRemoved_IsNotKeptUntilItsNextExpiry()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var replica = fixture.Channel.Replica;
        var counts = new TaskCompletionSource<(int Before, int After)>(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Post(new WorkerAction(worker =>
        {
            var before = worker.WakeCount;
            worker.WakeLater(replica, long.MaxValue - 1);
            worker.WakeLater(replica, long.MaxValue - 2);
            worker.Remove(replica);
            counts.SetResult((before, worker.WakeCount));
        }));
        var (before, after) = await counts.Task;
        Assert.InRange(after, 0, before);
    }

    [Fact]
    public void Visitor_LeavesWhatMayBlock_AndAllThatComesAfterIt()
    {
        var order = new List<int>();
        _worker.Enqueue(new WorkerAction(_ => order.Add(1)));
        _worker.Enqueue(new WorkerAction(_ => order.Add(2), mayBlock: true));
        _worker.Enqueue(new WorkerAction(_ => order.Add(3)));
        _worker.Run();
        Assert.Equal([1], order);
        Assert.Equal(1, _scheduledCount);

        // Another thread cannot run it either, and it is not scheduled twice.
        _worker.Run();
        _worker.Schedule();
        Assert.Equal(1, _scheduledCount);

        ((IThreadPoolWorkItem)_worker).Execute();
        Assert.Equal([1, 2, 3], order);
    }

    [Fact]
    public async Task Visitor_LeavesATickThatComesMeanwhile()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var services = fixture.Host.Services;
        var monitor = new SiloMonitor(services, [_worker], new LeaderBalancer(services, [_worker], static _ => { }), static _ => { });
        _worker.Enqueue(new WorkerAction(_ => monitor.Tick()));
        _worker.Run();
        Assert.Equal(1, _scheduledCount);
    }

    [Fact]
    public void Visitor_GetsAway_HoweverMuchOthersBring()
    {
        var ran = 0;
        void RunAndBringMore(ReplicaWorker worker)
        {
            ran++;
            if (ran < 10_000)
            {
                worker.Enqueue(new WorkerAction(RunAndBringMore));
            }
        }

        _worker.Enqueue(new WorkerAction(RunAndBringMore));
        _worker.Run();
        Assert.InRange(ran, 1, 100);
        Assert.Equal(1, _scheduledCount);

        ((IThreadPoolWorkItem)_worker).Execute();
        Assert.Equal((10_000, 1), (ran, _scheduledCount));
    }

    [Fact]
    public void ItemForAnotherSilo_LeavesWithTheRoundThatSendsIt_OrElseStartsOne()
    {
        _worker.Enqueue(new WorkerAction(worker => worker.Send(Other, PeerLane.Append, FrameItem.Command, new Command())));
        _worker.Enqueue(new WorkerAction(worker => worker.Send(Other, PeerLane.Append, FrameItem.Command, new Command())));
        _worker.Run();
        Assert.Equal((1, 0), (_frameCount, _scheduledCount));

        _worker.Send(Other, PeerLane.Append, FrameItem.Command, new Command());
        Assert.Equal((1, 1), (_frameCount, _scheduledCount));
        ((IThreadPoolWorkItem)_worker).Execute();
        Assert.Equal(2, _frameCount);
    }

    [Theory, InlineData("query"), InlineData("action"), InlineData("action of no group")]
    public async Task Flood_IsOvertakenByOtherGroups_AndNotByWhatMayDependOnIt(string dependent)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (flooded, other, order) = (fixture.Channel.Replica, fixture.Host.Metadata.Replica, new List<int>());

        // Their own workers stand still, so that the replicas are this one's.
        var stopped = fixture.Host.Workers.Select(static worker =>
        {
            var isHeld = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            worker.StopAfterRound(isHeld.TrySetResult);
            return isHeld.Task;
        });
        await Task.WhenAll(stopped);
        foreach (var number in Enumerable.Range(2, 20))
        {
            _worker.Enqueue(new NotedProposal(flooded, isLong: number % 2 == 0, () => order.Add(number)));
        }

        _worker.Enqueue(new NotedProposal(other, isLong: false, () => order.Add(0)));
        _worker.Enqueue(new WorkerAction(_ => order.Add(1)) { Owner = other });
        _worker.Enqueue(dependent == "query" ? new ReplicaQuery<bool>(flooded, Last)
            : new WorkerAction(_ => Last()) { Owner = dependent == "action" ? flooded : null });
        _worker.Run();
        var visited = order.ToArray();
        for (; _scheduledCount > 0; _scheduledCount--)
        {
            ((IThreadPoolWorkItem)_worker).Execute();
        }

        fixture.Host.Workers.ToList().ForEach(static worker => worker.Continue());
        Assert.Equal([0, 1], visited);
        Assert.Equal(Enumerable.Range(0, 23), order);

        bool Last()
        {
            order.Add(22);
            return true;
        }
    }

    void IPeerNetwork.Send(string peer, PeerLane lane, ReadOnlyMemory<byte> frame) => _frameCount++;

    void IReplicaScheduler.Schedule(IThreadPoolWorkItem worker) => _scheduledCount++;

    void IReplicaScheduler.StartJournal(ISiloStore store) => throw new NotSupportedException();

    void IReplicaScheduler.RunLong(Func<Task> job) => throw new NotSupportedException();

    private sealed class NotedProposal(Replica replica, bool isLong, Action note) : Proposal(replica)
    {
        public override bool MayBlock => isLong;

        public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands) => throw new NotSupportedException();

        public override void Complete(object? result) => throw new NotSupportedException();

        public override void Fail(ReplicaUnavailableException reason) => throw new NotSupportedException();

        protected override void Run() => note();
    }
}
