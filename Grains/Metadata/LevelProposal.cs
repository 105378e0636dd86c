using Bayou.Grains.Metadata.Log;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Proposes to put a format level into force, but only when the whole log is applied here. Otherwise it could follow the admission of a silo that has not yet
/// reported that it knows the level. A proposal that comes too early is dropped, and the leader tries again on its next tick.
/// </summary>
internal sealed class LevelProposal(Replica replica, Func<int?> due) : Proposal(replica)
{
    public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        if (Replica.Node!.LastIndex != Replica.AppliedIndex || due() is not { } level)
        {
            return false;
        }

        commands.Add(new MetadataCommand { RaiseLevel = new RaiseLevel { Level = (uint)level } }.ToByteArray());
        return true;
    }

    public override void Complete(object? result)
    {
        // Nothing to do: every silo learns the level by applying the entry.
    }

    public override void Fail(ReplicaUnavailableException reason)
    {
        // The next leader has heard the same levels from the silos, or will, and makes the proposal itself.
    }
}
