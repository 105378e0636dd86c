using System.Collections.Concurrent;
using Bayou.Replication;
using Bayou.Replication.Repair;
using Bayou.Storage;
using Bayou.Unit.Grains.Replicas;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static Bayou.Unit.Grains.Administration.SilentServerTests;

namespace Bayou.Unit.Replication;

public sealed class SegmentRepairTests : IReplicaScheduler
{
    private readonly ConcurrentQueue<Func<Task>> _jobs = new();

    [Fact]
    public async Task FailedVerification_IsRepeatedOnlyAfterAPause()
    {
        await using var cluster = await MemoryCluster.StartAsync(size: 2);
        await cluster.CreateAsync("S");
        var server = cluster.Servers.First();
        var (replica, services, time, reads) = (server["S"].Replica, server.Host.Services, new FakeTimeProvider(), 0);
        var store = Proxy.Of<ISiloStore>((_, _) => ++reads == 1 ? throw new IOException("The disk fails a read.") : services.Store.Files!);
        var repair = new SegmentRepair(replica, services with { Store = store, Time = time, Scheduler = this });

        Assert.Equal((1, false), await VerifyAsync(ticks: 0));
        Assert.Equal((1, false), await VerifyAsync(ticks: 599));
        Assert.Equal((2, true), await VerifyAsync(ticks: 2));

        async Task<(int Reads, bool IsVerified)> VerifyAsync(int ticks)
        {
            time.Advance(ticks * services.Options.Tick);
            repair.Verify();
            while (_jobs.TryDequeue(out var job))
            {
                await Record.ExceptionAsync(job);
            }

            return (reads, await replica.QueryAsync(() => repair.IsVerified));
        }
    }

    void IReplicaScheduler.RunLong(Func<Task> job) => _jobs.Enqueue(job);

    void IReplicaScheduler.Schedule(IThreadPoolWorkItem worker) => throw new NotSupportedException();

    void IReplicaScheduler.StartJournal(ISiloStore store) => throw new NotSupportedException();
}
