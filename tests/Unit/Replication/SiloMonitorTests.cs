using Bayou.Replication;
using Bayou.Replication.Balance;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Replication;

public sealed class SiloMonitorTests
{
    [Fact]
    public async Task WorkerThatIsBehind_TicksOnce_ForAllThatItMissed()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (replica, services) = (fixture.Channel.Replica, fixture.Host.Services);
        var counted = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Post(new WorkerAction(worker =>
        {
            // A leader asks for its members once or twice in each tick.
            var (wanted, looks) = (replica.WantedMembers, 0);
            replica.WantedMembers = () => ++looks > 0 ? wanted() : null;
            replica.Wake();
            var balance = new LeaderBalancer(services, [worker], static _ => { });
            var monitor = new SiloMonitor(services, [.. Enumerable.Repeat(worker, worker.Number + 1)], balance, static _ => { });
            for (var i = 0; i < 40; i++)
            {
                monitor.Tick();
            }

            worker.Post(new WorkerAction(_ => counted.SetResult(looks)));
        }));
        Assert.InRange(await counted.Task, 1, 10);
    }
}
