using Bayou.Grains.Channels;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;

namespace Bayou.Grains.Replicas;

/// <summary>
/// Brings everything that was written since the last checkpoint into one, so that the next start reads next to nothing. One run at
/// a time; each group is captured on its own worker, where its messages stand where its state does.
/// </summary>
internal sealed class CheckpointRun(
    ISiloStore store, Func<GroupId, ReplicaWorker> workerOf, Func<GroupId, Replica?> find, UnclaimedGroups unclaimed, ChannelRegistry channels) : IDisposable
{
    private readonly SemaphoreSlim _underWay = new(1, 1);

    public async Task ExecuteAsync()
    {
        await _underWay.WaitAsync();
        try
        {
            // The metadata that says so was applied before they were let go, and so this checkpoint will hold it.
            var letGo = channels.LetGo;
            var checkpoint = store.BeginCheckpoint();
            foreach (var group in checkpoint.DirtyGroups)
            {
                // Look the replica up on its worker, where it changes hands: another thread could find it with neither owner, and leave it out of the
                // checkpoint.
                while (await workerOf(group).RunAsync(() => Find(checkpoint, group)) is { } replica
                    && !await replica.QueryAsync(() => TryCaptureInto(checkpoint, replica)))
                {
                    // It was given up meanwhile, and a new replica may have taken its place.
                }
            }

            checkpoint.Complete();
            await channels.DeleteAsync(letGo);
        }
        finally
        {
            _underWay.Release();
        }
    }

    public void Dispose() => _underWay.Dispose();

    /// <summary>Finds the replica of a group; without one, the checkpoint gets what the store recovered of it.</summary>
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
