using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Consumers;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class SubscriptionLinkTests
{
    /// <summary>A leader asks again after a quarter of its link timeout. If the order were forgotten by then, its messages would be sent twice.</summary>
    [Fact]
    public async Task RelayOrder_IsRememberedUnderALongLinkTimeout()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (own, scheduler) = (fixture.Host.Services, new CountingScheduler());
        var time = new CallTimes { LinkTimeout = TimeSpan.FromMinutes(1) }.AttachTo(fixture.Time);
        var services = new ReplicaServices(own.Store, time, own.Random, own.Peers, own.Liveness, scheduler, own.Options, own.Observer);
        var worker = new ReplicaWorker(0, scheduler, new OutgoingFrames(own.Peers, own.Liveness, null!), static fault => Assert.Fail($"{fault}"), false);
        var link = new SubscriptionLink(services, fixture.Host.Registry, _ => worker);

        for (var request = 1ul; request <= 5; request++)
        {
            Order(request);
            fixture.Time.Advance(TimeSpan.FromSeconds(3));
        }

        Order(1);
        Assert.Equal(5, scheduler.JobCount);

        void Order(ulong request) => link.OnWord(new SiloNumber(2), new SubscriptionWord { Request = request, Relay = new Relay() });
    }

    /// <summary>The other silo may only be cut off. Its first delivery, which has no flag, must not follow the leader's repeat.</summary>
    [Fact]
    public async Task RelayOrderToASiloWhoseLinkIsDown_IsGivenUpOnlyWhenItIsNoLongerValid()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (own, scheduler, other) = (fixture.Host.Services, new CountingScheduler(), new SiloNumber(2));
        var liveness = new PeerLiveness(own.Options.SuspectAfter);
        var services = new ReplicaServices(own.Store, fixture.Time, own.Random, own.Peers, liveness, scheduler, own.Options, own.Observer);
        var worker = new ReplicaWorker(0, scheduler, new OutgoingFrames(own.Peers, liveness, null!), static fault => Assert.Fail($"{fault}"), false);
        var link = new SubscriptionLink(services, fixture.Host.Registry, _ => worker);
        liveness.OnHeard(other, new SiloStart(1UL << 32), SiloStart.None, services.Now);
        var relayed = link.RelayAsync(other, new Relay());

        Assert.True(liveness.OnLinkDown(other));
        link.Tick();
        Assert.False(relayed.IsCompleted);

        fixture.Time.Advance(liveness.Grace);
        link.Tick();
        Assert.True(relayed.IsCompleted);
        Assert.True((await relayed).IsLost);
    }

    /// <summary>Carries an order out at once. Its worker never runs, so no answer is sent.</summary>
    private sealed class CountingScheduler : IReplicaScheduler
    {
        public int JobCount { get; private set; }

        public void Schedule(IThreadPoolWorkItem worker)
        {
        }

        public void StartJournal(ISiloStore store) => throw new NotSupportedException();

        public void RunLong(Func<Task> job)
        {
            JobCount++;
            Assert.True(job().IsCompletedSuccessfully);
        }
    }
}
