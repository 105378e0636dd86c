using Bayou.Grains.Metadata.Log;
using Bayou.Replication;

namespace Bayou.Grains.Metadata;

/// <summary>
/// A server whose configuration asks for no store keeps it in memory until there is something to lose. Every session and channel begins with a command of the
/// metadata, so moving the store to its disk before any such command means that nothing is acknowledged from memory.
/// </summary>
internal static class DeferredStore
{
    /// <summary>The log has the reason, whose paths are none of a client's business.</summary>
    public const string Refusal = "stan: the server cannot make its data directory";

    /// <summary>False only for the commands that each start sends again: its tags, and the write to no row by which it waits for a leader.</summary>
    public static bool NeedsDisk(MetadataCommand command) => command is not ({ TagSilo: not null } or { PutRow.Key: "" });

    /// <summary>Makes the data directory, unless it is there. False if that fails; the next call tries again.</summary>
    public static async ValueTask<bool> TryMaterializeAsync(this ReplicaServices services)
    {
        if (services.Store.Files is not { IsDeferred: true } files)
        {
            return true;
        }

        var done = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        services.Scheduler.RunLong(() =>
        {
            try
            {
                done.SetResult(files.TryMaterialize());
            }
            catch (Exception exception)
            {
                done.SetException(exception);
            }

            return Task.CompletedTask;
        });
        return await done.Task;
    }
}
