using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Metadata;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;

namespace Bayou.Grains.Importing;

/// <summary>
/// Turns the store of a stopped server into a cluster of its own, after the majority of its cluster was lost for good. Every entry in the store counts,
/// committed or not. Not for a store that was started.
/// </summary>
public sealed class SurvivorStore
{
    private readonly SiloStore _store;
    private readonly Dictionary<GroupId, RecoveredGroup> _groups;
    private readonly MetadataStateMachine _metadata = new();
    private readonly ReplicaPosition _position = new();
    private readonly SiloNumber _own;

    /// <summary>Groups with damage in the middle of their messages. No other server can repair it, and a stream with such damage cannot be led.</summary>
    private readonly HashSet<GroupId> _unreadable;

    /// <summary>Reads the whole store, and changes nothing.</summary>
    /// <exception cref="IOException">The store is not that of a server of a cluster, or does not know which channels it has.</exception>
    public SurvivorStore(SiloStore store)
    {
        _store = store;
        _groups = store.Groups.ToDictionary(static group => group.Group);
        if (_groups.GetValueOrDefault(GroupId.Metadata) is not { State.IsEmpty: false, AppliedIndex: > 0 } recovered)
        {
            throw new IOException("The data directory does not have the metadata of a cluster.");
        }

        if (recovered.Fault is not null || store.MayLackGroups)
        {
            throw new IOException("The journal is damaged, so that it is not known what the store holds. Use a copy of the data directory, or a backup.");
        }

        _unreadable = [.. _groups.Keys.Where(group => store.Verify(group).FaultCount > 0 || store.OpenLog(group).Faults.Count > 0)];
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

    /// <summary>Rewrites the store. If this is interrupted, it must be repeated before the server is started.</summary>
    public void Write()
    {
        _metadata.KeepOnly(_own, HeldOf);
        foreach (var group in _unreadable)
        {
            _store.Quarantine(group);
            _groups.Remove(group);
        }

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
                // The next start deletes this group.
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

    /// <summary>The replica of a channel that the store has; null if it has none that can be used.</summary>
    private ReplicaId? HeldOf(ChannelPlacement placement)
    {
        if (!_groups.TryGetValue(placement.Group, out var recovered) || _unreadable.Contains(placement.Group))
        {
            return null;
        }

        // Before its first checkpoint a replica has no state, and its log holds everything. A replica that was added later may not have received anything yet.
        return (ChannelRegistry.IdOf(recovered) ?? placement.On(_own)) is { } own
            && (recovered.AppliedIndex > 0 || recovered.Entries.Count > 0 || placement.Founders.Contains(own.Value)) ? own : null;
    }

    private SurvivingChannel Describe(string name, ChannelPlacement placement) => new(
        placement.Stream?.Name ?? name,
        _unreadable.Contains(placement.Group) ? Survival.Unreadable
        : HeldOf(placement) is null ? Survival.Elsewhere
        : _groups[placement.Group].Fault is not null ? Survival.CutShort
        : placement.Replicas.Concat(placement.Leaving).Any(replica => new ReplicaId(replica).Silo != _own) ? Survival.MayLackNewest
        : Survival.Whole);

    /// <summary>
    /// Makes a channel's replica the only voter. Membership changes still in its log would bring the other replicas back, so those entries are emptied.
    /// </summary>
    private GroupCheckpoint Isolate(RecoveredGroup recovered, ReplicaId own)
    {
        var position = new ReplicaPosition();
        var machine = recovered.State.IsEmpty ? default : position.Restore(recovered.State, recovered.AppliedIndex, recovered.AppliedTerm, out _);
        position.Membership = ConfState.OfVoters([own.Value]);
        var again = new JournalWrite { Group = recovered.Group };
        again.Entries.AddRange(recovered.Entries.Select(static entry =>
            (EntryKind)entry.Kind == EntryKind.Normal ? entry : entry with { Kind = (byte)EntryKind.Normal, Data = default }));
        _store.Append(again);

        // The stored term may be lost. The fault that says so ends here, and the terms in a log must never fall.
        var lastTerm = recovered.Entries is [.., var last] ? last.Term : recovered.AppliedTerm;
        return new GroupCheckpoint
        {
            Group = recovered.Group,
            HardState = lastTerm > recovered.HardState.Term ? recovered.HardState with { Term = lastTerm, Vote = 0 } : recovered.HardState,
            AppliedIndex = recovered.AppliedIndex,
            AppliedTerm = recovered.AppliedTerm,

            // Without a state the replica begins with the founders of its placement.
            State = recovered.State.IsEmpty ? default(ReadOnlyMemory<byte>) : position.Encode(own, machine),
        };
    }
}

/// <summary>A channel of a cluster, or its stream, as one server has it.</summary>
public sealed record SurvivingChannel(string Name, Survival Survival);

/// <summary>How much of a channel a server can keep by itself.</summary>
public enum Survival
{
    /// <summary>No other server had a replica.</summary>
    Whole,

    /// <summary>Other servers had replicas, which may have acknowledged messages without this one.</summary>
    MayLackNewest,

    /// <summary>The disk has lost the end of the replica's log.</summary>
    CutShort,

    /// <summary>A file with the channel's messages is damaged.</summary>
    Unreadable,

    /// <summary>The server has no replica.</summary>
    Elsewhere,
}
