using Bayou.Grains.ChannelReplicas;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;

namespace Bayou.Grains.Replicas;

/// <summary>
/// Takes a checkpoint of everything written since the last one, so that the next start reads next to nothing. One run at a time. Each group is captured on its
/// own worker, where its messages and its state are consistent.
/// </summary>
internal sealed class CheckpointRun(
    ISiloStore store, IReplicaScheduler scheduler, Func<GroupId, ReplicaWorker> workerOf, Func<GroupId, Replica?> find, UnclaimedGroups unclaimed,
    ChannelRegistry channels) : IDisposable
{
    private readonly SemaphoreSlim _underWay = new(1, 1);

    public async Task ExecuteAsync()
    {
        await _underWay.WaitAsync();
        try
        {
            // The metadata that removed these replicas was applied before they were let go, so this checkpoint will hold it.
            var letGo = channels.LetGo;
            var checkpoint = await scheduler.RunBlockingAsync(store.BeginCheckpoint);
            foreach (var group in checkpoint.DirtyGroups)
            {
                // Look the replica up on its worker, where it changes hands: another thread could find it with neither owner, and leave it out of the
                // checkpoint.
                while (await workerOf(group).RunAsync(() => Find(checkpoint, group)) is { } replica
                    && !await replica.QueryAsync(() => TryCaptureInto(checkpoint, replica)))
                {
                    // The replica was given up meanwhile, and a new one may have taken its place.
                }
            }

            await scheduler.RunBlockingAsync(() =>
            {
                checkpoint.Complete();
                return true;
            });
            await channels.DeleteAsync(letGo);
        }
        finally
        {
            _underWay.Release();
        }
    }

    public void Dispose() => _underWay.Dispose();

    /// <summary>Finds a group's replica; if there is none, adds the group's recovered state to the checkpoint.</summary>
    private Replica? Find(ICheckpoint checkpoint, GroupId group)
    {
        var replica = find(group) ?? channels.FindLetGo(group);
        if (replica is null)
        {
            unclaimed.CaptureInto(checkpoint, group);
        }

        return replica;
    }

    private static bool TryCaptureInto(ICheckpoint checkpoint, Replica replica)
    {
        if (!replica.IsGivenUp)
        {
            checkpoint.Add(replica.Capture());
        }

        return !replica.IsGivenUp;
    }
}
