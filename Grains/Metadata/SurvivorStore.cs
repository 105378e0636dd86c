using Bayou.Grains.Channels;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Makes the store of a stopped server a cluster of its own, after the majority of its cluster was lost for good. All that the store has counts, committed or
/// not. Not for a store that was started.
/// </summary>
public sealed class SurvivorStore
{
    private readonly ISiloStore _store;
    private readonly Dictionary<GroupId, RecoveredGroup> _groups;
    private readonly MetadataStateMachine _metadata = new();
    private readonly ReplicaPosition _position = new();
    private readonly SiloNumber _own;

    /// <summary>Reads the store, and changes nothing.</summary>
    /// <exception cref="IOException">The store is not that of a server of a cluster.</exception>
    public SurvivorStore(ISiloStore store)
    {
        _store = store;
        _groups = store.Groups.ToDictionary(static group => group.Group);
        if (_groups.GetValueOrDefault(GroupId.Metadata) is not { State.IsEmpty: false, AppliedIndex: > 0 } recovered)
        {
            throw new IOException("The data directory does not have the metadata of a cluster.");
        }

        _metadata.Restore(_position.Restore(recovered.State, recovered.AppliedIndex, recovered.AppliedTerm, out _).Span);
        foreach (var entry in recovered.Entries)
        {
            (_position.AppliedIndex, _position.AppliedTerm) = (entry.Index, entry.Term);
            if (MetadataReplica.CommandIn((EntryKind)entry.Kind, entry.Data) is { } command)
            {
                _metadata.Apply(command);
            }
        }

        _own = _metadata.Silos.Find(store.Identity.Silo);
        if (!_metadata.Silos.Present.Contains(_own))
        {
            throw new IOException("This server was removed from its cluster, or was never taken in.");
        }

        Lost = [.. _metadata.Silos.Present.Where(silo => silo != _own).Select(silo => _metadata.Silos.All[silo].Identity.Name)];
        Channels = [.. _metadata.Channels.Select(channel => Describe(channel.Key, channel.Value))];
    }

    /// <summary>The names of the other servers.</summary>
    public IReadOnlyList<string> Lost { get; }

    public IReadOnlyList<SurvivingChannel> Channels { get; }

    /// <summary>Writes it. If this is interrupted, the server must not be started before it was done again.</summary>
    public void Write()
    {
        _metadata.KeepOnly(_own, HeldOf);
        foreach (var group in _groups.Keys)
        {
            _store.Append(new JournalWrite { Group = group });
        }

        var checkpoint = _store.BeginCheckpoint();
        var unclaimed = new UnclaimedGroups(_store);
        foreach (var group in checkpoint.DirtyGroups.Where(static group => group != GroupId.Metadata))
        {
            if (_metadata.Find(group) is { } placement && _groups.TryGetValue(group, out var recovered))
            {
                checkpoint.Add(Isolate(recovered, new ReplicaId(placement.Replicas[0])));
            }
            else
            {
                // The next start deletes it.
                unclaimed.CaptureInto(checkpoint, group);
            }
        }

        var own = new ReplicaId(_own);
        _position.Membership = ConfState.OfVoters([own.Value]);
        checkpoint.Add(new GroupCheckpoint
        {
            Group = GroupId.Metadata,
            HardState = _groups[GroupId.Metadata].HardState with { Commit = _position.AppliedIndex },
            AppliedIndex = _position.AppliedIndex,
            AppliedTerm = _position.AppliedTerm,
            State = _position.Encode(own, _metadata.Save()),
        });
        checkpoint.Complete();
    }

    /// <summary>The replica of a channel that the store has; null if it has none.</summary>
    private ReplicaId? HeldOf(ChannelPlacement placement) => ChannelRegistry.IdOf(_groups.GetValueOrDefault(placement.Group));

    private SurvivingChannel Describe(string name, ChannelPlacement placement) => new(
        name,
        placement.Stream?.Name,
        IsHere: HeldOf(placement) is not null,
        HadOthers: placement.Replicas.Concat(placement.Leaving).Any(replica => new ReplicaId(replica).Silo != _own),
        IsDamaged: _groups.GetValueOrDefault(placement.Group)?.Fault is not null);

    /// <summary>Gives a channel's replica the only vote. Changes of members that its log still has would bring the others back, so they are emptied.</summary>
    private GroupCheckpoint Isolate(RecoveredGroup recovered, ReplicaId own)
    {
        var position = new ReplicaPosition();
        var machine = position.Restore(recovered.State, recovered.AppliedIndex, recovered.AppliedTerm, out _);
        position.Membership = ConfState.OfVoters([own.Value]);
        var again = new JournalWrite { Group = recovered.Group };
        again.Entries.AddRange(recovered.Entries.Select(static entry =>
            (EntryKind)entry.Kind == EntryKind.Normal ? entry : entry with { Kind = (byte)EntryKind.Normal, Data = default }));
        _store.Append(again);
        return new GroupCheckpoint
        {
            Group = recovered.Group,
            HardState = recovered.HardState,
            AppliedIndex = recovered.AppliedIndex,
            AppliedTerm = recovered.AppliedTerm,
            State = position.Encode(own, machine),
        };
    }
}

/// <summary>A channel of a cluster, as one server has it.</summary>
/// <param name="Channel">Its name in the cluster.</param>
/// <param name="Stream">The name of its stream; null for a channel of NATS Streaming.</param>
/// <param name="IsHere">Whether the server has a replica.</param>
/// <param name="HadOthers">Whether other servers had replicas, which may have acknowledged messages without this one.</param>
/// <param name="IsDamaged">Whether the disk has lost the end of the replica's log.</param>
public sealed record SurvivingChannel(string Channel, string? Stream, bool IsHere, bool HadOthers, bool IsDamaged);
