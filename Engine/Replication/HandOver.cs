using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Replication;

/// <summary>Hands over the groups that this silo leads, a batch at a time, and waits until other silos lead them.</summary>
internal sealed class HandOver(IReadOnlyList<ReplicaWorker> workers, ReplicaServices services)
{
    /// <summary>Time after which groups that were not handed over are left to elections.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>How long to wait for one transfer. A leader gives up a transfer after an election timeout, and a second try would not help.</summary>
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <summary>Groups of one worker that change hands at a time.</summary>
    private const int Batch = 250;

    public async Task ExecuteAsync()
    {
        var deadline = services.Now + Timeout.Ticks;
        while (await CountAsync() > 0 && services.Now < deadline)
        {
            await Task.Delay(Pause, services.Time);
        }
    }

    /// <summary>Transfers leadership of one group to a silo. True once the group is no longer led here; false if that takes too long.</summary>
    public async Task<bool> TransferAsync(ReplicaWorker worker, GroupId group, SiloNumber target)
    {
        await worker.RunAsync(() =>
        {
            if (worker.Find(group) is { IsLeading: true } replica)
            {
                replica.HandOverTo(target);
                worker.Touch(replica);
            }

            return true;
        });
        var deadline = services.Now + TransferTimeout.Ticks;

        // A leader whose successor fails has itself elected again.
        while (await worker.RunAsync(() => worker.Find(group) is { IsLeading: true } or { Node.Role: RaftRole.Candidate or RaftRole.Leader }))
        {
            if (services.Now >= deadline)
            {
                return false;
            }

            await Task.Delay(Pause, services.Time);
        }

        return true;
    }

    /// <summary>Asks the next groups' successors to take over; returns how many groups are still led here that another replica could lead.</summary>
    private async Task<int> CountAsync()
    {
        var counts = await Task.WhenAll(workers.Select(worker => worker.RunAsync(() => worker.HandOver(Batch))));
        return counts.Sum();
    }
}
