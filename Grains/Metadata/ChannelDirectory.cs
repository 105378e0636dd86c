using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Which channels exist and where their replicas are to be. Pure. Invariants: channel names differ by more than letter case; a
/// group is given to one channel only and never again; no silo has two replicas of a group.
/// </summary>
/// <param name="suits">Whether a silo has the tags that a stream asks for.</param>
/// <param name="isExcluded">Whether a silo gets no further replicas.</param>
internal sealed partial class ChannelDirectory(Func<SiloNumber, IEnumerable<string>?, bool> suits, Func<SiloNumber, bool> isExcluded)
{
    private readonly SortedDictionary<string, ChannelPlacement> _channels = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _namesByFoldedName = new(new FoldedNames());
    private readonly Dictionary<GroupId, string> _namesByGroup = [];
    private readonly SiloLoads _loads = new();
    private readonly HashSet<(GroupId Group, ReplicaId Replica)> _returned = [];

    /// <summary>The subjects of channels that are streams.</summary>
    private readonly StreamSubjects _subjects = new();

    /// <summary>Number of channels per account that are not streams.</summary>
    private readonly Dictionary<string, int> _counts = new(StringComparer.Ordinal);

    /// <summary>Names of the channels that have changed since <see cref="TakeChanges"/>; null if any may have.</summary>
    private SortedSet<string>? _changes;
    private ulong _nextGroup = GroupId.Metadata.Value + 1;

    public IReadOnlyDictionary<string, ChannelPlacement> Channels => _channels;

    /// <summary>The zones as the command that is being applied names them.</summary>
    public Zones Zones { get; set; } = Zones.None;

    /// <summary>A channel by its group; null if there is none.</summary>
    public ChannelPlacement? Find(GroupId group) => _namesByGroup.TryGetValue(group, out var name) ? _channels[name] : null;

    /// <summary>The most recently assigned group. Groups are numbered in the order in which their channels are created.</summary>
    public GroupId NewestGroup => new(_nextGroup - 1);

    /// <summary>The channels that match a pattern and whose groups came after <paramref name="group"/>, oldest first.</summary>
    public IEnumerable<KeyValuePair<GroupId, string>> Match(string pattern, GroupId group) =>
        After(group).Where(channel => ChannelKey.Matches(pattern, channel.Value));

    /// <summary>The channels that were created, changed or deleted since the last call, sorted by name; null if any may have been.</summary>
    public IReadOnlyCollection<string>? TakeChanges()
    {
        var changes = _changes;
        _changes = new(StringComparer.Ordinal);
        return changes;
    }

    /// <summary>The refusal that the creation of a stream would meet for its name, its subjects or its account's limit; null for none.</summary>
    public MetadataResult? Check(CreateChannel command) => AnswerWithoutCreating(command) is { StreamOutcome: not StreamOutcome.Done } refusal
        ? refusal
        : CheckAccountLimit(command, Math.Max(1, command.Replicas));

    public MetadataResult Create(CreateChannel command, IEnumerable<SiloNumber> silos)
    {
        if (AnswerWithoutCreating(command) is { } answer)
        {
            return answer;
        }

        var wanted = Math.Max(1, command.Replicas);
        var zones = Zones.For(command.Stream?.Tags);
        var replicas = _loads.Choose(Suitable(silos, command.Stream?.Tags), wanted, command.Absent, zones);
        if (command.Stream is not null && !zones.AreApart(replicas))
        {
            return MetadataResult.Refused(StreamOutcome.NoZones, string.Empty);
        }

        if (CheckAccountLimit(command, replicas.Length) is { } refusal)
        {
            return refusal;
        }

        var placement = new ChannelPlacement(new GroupId(_nextGroup++), replicas, replicas, wanted)
        {
            Stream = command.Stream is { } settings ? StreamCodec.ToSettings(settings, command.Name, wanted) : null,
        };
        Put(command.Name, placement);
        return MetadataResult.Of(placement.Group);
    }

    /// <summary>
    /// Whether an update would undo a step of a move between clusters, or is such a step and comes too late. A client's update names no version.
    /// </summary>
    public bool IsOutdated(StreamRecord update) =>
        _channels.GetValueOrDefault(StreamChannels.ChannelOf(update.Name))?.Stream is { } present && update.Version != present.Version
        && (present.Move is not null || update.Move is not null || update is { Generation: > 0, Version: > 0 });

    /// <summary>Changes a stream's settings, and possibly its number of replicas.</summary>
    public MetadataResult Update(UpdateStream command, IEnumerable<SiloNumber> silos)
    {
        var stream = command.Stream;
        var channel = stream.Channel.Length > 0 ? stream.Channel : StreamChannels.ChannelOf(stream.Name);
        if (!_channels.TryGetValue(channel, out var placement) || (command.Group != 0 && command.Group != placement.Group.Value))
        {
            return MetadataResult.Refused(StreamOutcome.NotFound, stream.Name);
        }

        // Another loader has opened the stream, or this one has and repeats its call. Clients may have changed it since.
        if (command.ByLoader && placement.Stream?.Allows(StreamUse.Load) == false)
        {
            var closes = StreamCodec.ToSettings(stream, channel, placement.Wanted).Allows(StreamUse.Load);
            return closes ? MetadataResult.Refused(StreamOutcome.Changed, stream.Name) : MetadataResult.Of(placement.Group);
        }

        if (WhoHas(stream) is { } other)
        {
            return MetadataResult.Refused(StreamOutcome.SubjectsTaken, other);
        }

        var (before, zones) = (placement, Zones.For(stream.Tags));
        placement = command.Replicas > 0 ? Resize(placement, command, Suitable(silos, stream.Tags, placement), zones) : placement;

        // Replicas that shared a zone before are no reason to refuse.
        if (placement.Replicas.Except(before.Replicas).Any(added => zones.CountNeighbours(new ReplicaId(added).Silo, placement.Replicas) > 0))
        {
            return MetadataResult.Refused(StreamOutcome.NoZones, string.Empty);
        }

        Put(channel, placement with { Stream = StreamCodec.ToSettings(stream, channel, placement.Wanted) });
        return MetadataResult.Of(placement.Group);
    }

    /// <summary>Deletes a channel, and frees its name.</summary>
    public void Delete(GroupId group)
    {
        if (_namesByGroup.Remove(group, out var name) && _channels.Remove(name, out var placement))
        {
            Forget(name, placement);
            _namesByFoldedName.Remove(name);
            _changes?.Add(name);
        }
    }

    /// <summary>Whether a deleted channel had this group.</summary>
    public bool IsDeleted(GroupId group) => group != GroupId.Metadata && group.Value < _nextGroup && !_namesByGroup.ContainsKey(group);

    /// <summary>Reassigns every replica of a lost silo to the silo that replaces it.</summary>
    public void Replace(SiloNumber lost, SiloNumber successor) => Change(placement => placement with
    {
        Replicas = [.. placement.Replicas.Select(replica => new ReplicaId(replica).Silo == lost ? new ReplicaId(successor).Value : replica)],
    });

    /// <summary>Gives a new silo a replica of each channel that has too few, because there were not enough silos.</summary>
    public void Extend(SiloNumber silo) => Change(placement =>
        placement.Replicas.Count < placement.Wanted && MayGet(silo, placement) ? placement.Add(silo) : placement);

    /// <summary>Leaves each channel the one replica that <paramref name="held"/> names, as if it had never had others; deletes those that have none.</summary>
    public void KeepOnly(Func<ChannelPlacement, ReplicaId?> held)
    {
        foreach (var (name, placement) in _channels.ToList())
        {
            if (held(placement) is { } replica)
            {
                Put(name, placement with { Replicas = [replica.Value], Founders = [replica.Value], Leaving = [] });
            }
            else
            {
                Delete(placement.Group);
            }
        }
    }

    /// <summary>Records that a group has removed its leaving replicas.</summary>
    public void Settle(GroupId group, IEnumerable<ulong> replicas)
    {
        if (Find(group) is { } placement)
        {
            Put(_namesByGroup[group], replicas.Aggregate(placement, (settled, replica) => settled.Settle(replica)));
        }
    }

    /// <summary>Whether any channel has a replica on the silo, including a leaving one.</summary>
    public bool IsUsed(SiloNumber silo) => _channels.Values.Any(placement => placement.On(silo) is not null);

    /// <summary>Gives a replica that has to start over its new id, and returns that; null if the replica does not belong to the group.</summary>
    public ReplicaId? Renew(GroupId group, ReplicaId replica)
    {
        if (Find(group) is not { } placement || !placement.Replicas.Contains(replica.Value))
        {
            return null;
        }

        var next = replica.Next();
        Put(_namesByGroup[group], placement with
        {
            Replicas = [.. placement.Replicas.Select(id => id == replica.Value ? next.Value : id)],
        });
        return next;
    }

    /// <summary>Whether this id is known to follow one that its group had let go of. A snapshot does not tell.</summary>
    public bool HasReturned(GroupId group, ReplicaId replica) => _returned.Contains((group, replica));

    public void Save(MetadataState state)
    {
        state.NextGroup = _nextGroup;
        foreach (var (name, placement) in _channels)
        {
            var record = new ChannelRecord { Name = name, Group = placement.Group.Value, WantedReplicas = placement.Wanted };
            record.Replicas.Add(placement.Replicas);
            record.Founders.Add(placement.Founders);
            record.Leaving.Add(placement.Leaving);
            record.Former.Add(placement.Former);
            record.Stream = placement.Stream is { } stream ? StreamCodec.ToRecord(stream) : null;
            state.Channels.Add(record);
        }
    }

    public void Restore(MetadataState state)
    {
        _changes = null;
        _channels.Clear();
        _namesByFoldedName.Clear();
        _namesByGroup.Clear();
        _loads.Clear();
        _subjects.Clear();
        _counts.Clear();
        _nextGroup = state.NextGroup;
        foreach (var channel in state.Channels)
        {
            Put(channel.Name, new ChannelPlacement(
                new GroupId(channel.Group), [.. channel.Replicas], [.. channel.Founders], channel.WantedReplicas)
            {
                Leaving = [.. channel.Leaving],
                Former = [.. channel.Former],
                Stream = channel.Stream is { } stream ? StreamCodec.ToSettings(stream, channel.Name, channel.WantedReplicas) : null,
            });
        }
    }

    /// <summary>The group of a channel that exists already, or a refusal for the name or the subjects; null if a new channel can have them.</summary>
    private MetadataResult? AnswerWithoutCreating(CreateChannel command)
    {
        if (_channels.TryGetValue(command.Name, out var existing))
        {
            if (command.Stream is { } added && existing.Stream?.Name != added.Name)
            {
                return MetadataResult.Refused(StreamOutcome.SubjectsTaken, existing.Stream?.Name ?? StreamChannels.Of(command.Name));
            }

            return MetadataResult.Of(existing.Group);
        }

        if (_namesByFoldedName.TryGetValue(command.Name, out var other))
        {
            return command.Stream is null
                ? MetadataResult.Refused(Refusals.CaseClash(command.Name, other))
                : MetadataResult.Refused(StreamOutcome.CaseClash, _channels[other].Stream?.Name ?? StreamChannels.Of(other));
        }

        if (command.MaxChannels > 0 && _counts.GetValueOrDefault(ChannelKey.Parse(command.Name).Account) >= command.MaxChannels)
        {
            return MetadataResult.Refused(Refusals.TooManyChannels);
        }

        if (command.Stream is { } stream && WhoHas(stream) is { } owner)
        {
            return MetadataResult.Refused(StreamOutcome.SubjectsTaken, owner);
        }

        return null;
    }

    private MetadataResult? CheckAccountLimit(CreateChannel command, int replicas)
    {
        if (command.MaxOfAccount <= 0 || CountOfAccount(command, replicas) < command.MaxOfAccount)
        {
            return null;
        }

        return command.Stream is null ? MetadataResult.Refused(Refusals.TooManyChannels) : MetadataResult.Refused(StreamOutcome.TooMany, string.Empty);
    }

    /// <summary>
    /// Channels created after a group, oldest first. Looks up each later group number if there are few of them, and otherwise scans the existing channels.
    /// </summary>
    private IEnumerable<KeyValuePair<GroupId, string>> After(GroupId group)
    {
        if (_nextGroup - group.Value > (ulong)_namesByGroup.Count)
        {
            return _namesByGroup.Where(channel => channel.Key > group).OrderBy(static channel => channel.Key);
        }

        return Enumerable.Range(1, (int)(_nextGroup - 1 - group.Value))
            .Select(distance => new GroupId(group.Value + (ulong)distance))
            .Where(_namesByGroup.ContainsKey)
            .Select(next => KeyValuePair.Create(next, _namesByGroup[next]));
    }

    /// <summary>
    /// Changes a channel's number of replicas without moving any. Which replicas are added or removed depends on which silos are up, which one leads, their
    /// zones, and how many replicas each has.
    /// </summary>
    private ChannelPlacement Resize(ChannelPlacement placement, UpdateStream command, IEnumerable<SiloNumber> silos, Zones zones)
    {
        var preferred = silos.OrderBy(silo => command.Absent.Contains(silo.Value))
            .ThenByDescending(silo => silo.Value == command.Leader)
            .ThenBy(silo => _loads.Of(silo).Replicas)
            .ThenBy(static silo => silo)
            .ToLookup(placement.IsKeptOn);
        var chosen = zones.Spread(preferred[false], command.Replicas, taken: zones.Spread(preferred[true], command.Replicas));
        var left = placement.Replicas.Select(static replica => new ReplicaId(replica).Silo).Except(chosen)
            .Aggregate(placement with { Wanted = command.Replicas }, static (rest, silo) => rest.Leave(silo));
        return chosen.Where(silo => !placement.IsKeptOn(silo)).Aggregate(left, static (rest, silo) => rest.Add(silo));
    }

    private bool MayGet(SiloNumber silo, ChannelPlacement placement) => !placement.IsKeptOn(silo) && suits(silo, placement.Stream?.Tags) && !isExcluded(silo);

    /// <summary>
    /// The silos with a stream's tags, without the excluded ones that have no replica of it yet. Either rule gives way if it leaves no silo, as in a restored
    /// store, since a stream needs a replica.
    /// </summary>
    private List<SiloNumber> Suitable(IEnumerable<SiloNumber> silos, IEnumerable<string>? tags, ChannelPlacement? placement = null)
    {
        return Prefer(Prefer([.. silos], silo => suits(silo, tags)), silo => !isExcluded(silo) || placement?.IsKeptOn(silo) == true);

        static List<SiloNumber> Prefer(List<SiloNumber> all, Predicate<SiloNumber> isBetter) => all.FindAll(isBetter) is { Count: > 0 } some ? some : all;
    }

    private void Put(string name, ChannelPlacement placement)
    {
        if (_channels.TryGetValue(name, out var before))
        {
            Forget(name, before);
            foreach (var next in before.Former.Select(static former => new ReplicaId(former).Next()).Where(next => placement.Replicas.Contains(next.Value)))
            {
                _returned.Add((placement.Group, next));
            }
        }

        _channels[name] = placement;
        _changes?.Add(name);
        _loads.Add(placement);
        _namesByFoldedName[name] = name;
        _namesByGroup[placement.Group] = name;
        if (placement.Stream is { } stream)
        {
            _subjects.Add(stream.Subjects, stream.Name);
        }
        else
        {
            Count(name, 1);
        }
    }

    /// <summary>Removes a placement from the loads, subjects and counts.</summary>
    private void Forget(string name, ChannelPlacement placement)
    {
        _loads.Remove(placement);
        if (placement.Stream is { } stream)
        {
            _subjects.Remove(stream.Subjects, stream.Name);
        }
        else
        {
            Count(name, -1);
        }
    }

    /// <summary>Channels and streams of the account to which a new one is to belong.</summary>
    private int CountOfAccount(CreateChannel command, int replicas)
    {
        var account = ChannelKey.Parse(command.Name).Account;
        return _channels.Count(channel =>
            ChannelKey.Parse(channel.Key).Account == account && (!command.CountsAlike || channel.Value.Replicas.Count == replicas));
    }

    private void Count(string name, int change)
    {
        var account = ChannelKey.Parse(name).Account;
        _counts[account] = _counts.GetValueOrDefault(account) + change;
    }

    /// <summary>Another stream whose subjects overlap this stream's; null if there is none.</summary>
    private string? WhoHas(StreamRecord stream) => _subjects.FindOthers(stream.Subjects, stream.Name).FirstOrDefault();

    private void Change(Func<ChannelPlacement, ChannelPlacement> change)
    {
        foreach (var (name, placement) in _channels.ToList())
        {
            Put(name, change(placement));
        }
    }

    /// <summary>Treats names as equal if they differ only in letter case and have exactly the same account.</summary>
    private sealed class FoldedNames : IEqualityComparer<string>
    {
        public bool Equals(string? x, string? y) =>
            StringComparer.OrdinalIgnoreCase.Equals(x, y) && ChannelKey.Parse(x!).Account == ChannelKey.Parse(y!).Account;

        public int GetHashCode(string obj) => StringComparer.OrdinalIgnoreCase.GetHashCode(obj);
    }
}
