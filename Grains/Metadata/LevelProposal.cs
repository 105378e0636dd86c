using Bayou.Grains.Metadata.Log;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Has a level of formats come into force. It only follows an entry that is applied here: else it could come behind a silo that was taken in, and has not said
/// yet that it knows the level. One that comes too early is dropped, and the leader tries again with its next tick.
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
        // Applied, it is known to every silo.
    }

    public override void Fail(ReplicaUnavailableException reason)
    {
        // The next leader has heard the same levels from the silos, or will, and makes the proposal itself.
    }
}
