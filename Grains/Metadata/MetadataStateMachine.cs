using System.Buffers.Binary;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.Metadata;

/// <summary>State that the entries of the metadata group lead to: the silos, the channels and where they are, and the rows of grain state. Pure.</summary>
public sealed class MetadataStateMachine
{
    /// <summary>The row that holds Orleans' membership table.</summary>
    internal const string MembershipKey = "orleans/membership";

    /// <summary>Begins the key of a row with the creation of a channel that is to replace a lost one. The lost group's number follows.</summary>
    internal const string RecreationPrefix = "recreation/";

    /// <summary>Begins the key of a row with a <see cref="Home"/>. The name of a silo that has yet to join follows.</summary>
    internal const string HomePrefix = "home/";

    /// <summary>The row with the last <see cref="Admission"/>, until that is finished.</summary>
    internal const string AdmissionRow = "admission";

    /// <summary>More voters would make the metadata slower without making it safer in practice.</summary>
    private const int MaxVoters = 5;

    private readonly SiloRegistry _silos = new();
    private readonly ChannelDirectory _channels;
    private readonly SortedDictionary<string, MetadataRow> _rows = new(StringComparer.Ordinal);
    private long _backedUpAt;
    private readonly SortedSet<string> _recreations = new(StringComparer.Ordinal);
    private List<ulong> _voters = [];
    private ulong _nextVersion = 1;

    public MetadataStateMachine() => _channels = new ChannelDirectory(_silos.Suits, IsExcluded);

    public IReadOnlyDictionary<string, ChannelPlacement> Channels => _channels.Channels;

    public IReadOnlyDictionary<string, MetadataRow> Rows => _rows;

    /// <summary>The row that says when the last good backup began.</summary>
    internal const string BackupRow = "backup";

    /// <summary>Null if no backup has been reported. Any thread.</summary>
    internal DateTimeOffset? BackedUpAt => Volatile.Read(ref _backedUpAt) is > 0 and var time ? DateTimeOffset.FromUnixTimeMilliseconds(time) : null;

    internal static byte[] BackupValue(DateTimeOffset takenAt)
    {
        var value = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(value, takenAt.ToUnixTimeMilliseconds());
        return value;
    }

    /// <summary>Raised by every change of silos, channels or replicas, so that a reader can tell whether to look again.</summary>
    public ulong PlacementVersion { get; private set; }

    /// <summary>The streaming cluster's id, as it was when the cluster was founded.</summary>
    internal string StreamingId { get; private set; } = string.Empty;

    /// <summary>The format level in force.</summary>
    internal int Level { get; private set; } = 1;

    internal SiloRegistry Silos => _silos;

    /// <summary>The rows with the lists of other clusters. Any thread.</summary>
    internal DirectoryRows Directory { get; } = new();

    /// <summary>The rows with the consumers of mirrors and sources. Any thread.</summary>
    internal ConsumerRows Consumers { get; } = new();

    /// <summary>The keys of the rows with <see cref="RecreationPrefix"/>.</summary>
    internal IReadOnlyCollection<string> Recreations => _recreations;

    /// <summary>Replicas of the metadata group that are to vote.</summary>
    internal IReadOnlyList<ulong> Voters => _voters;

    /// <summary>Replicas of the metadata group that are to learn without a vote.</summary>
    internal IEnumerable<ulong> Learners =>
        _silos.Present.Where(silo => !HasVote(silo)).Select(silo => new ReplicaId(silo).Value);

    /// <summary>Leaving silos that hold nothing any more: no replica of a channel, and no vote.</summary>
    internal IEnumerable<SiloNumber> Vacated => _silos.Leaving.Where(silo => !HasVote(silo) && !_channels.IsUsed(silo));

    public ChannelPlacement? Find(GroupId group) => _channels.Find(group);

    /// <inheritdoc cref="ChannelDirectory.NewestGroup"/>
    internal GroupId NewestGroup => _channels.NewestGroup;

    /// <inheritdoc cref="ChannelDirectory.Match"/>
    internal IEnumerable<KeyValuePair<GroupId, string>> Match(string pattern, GroupId group = default) => _channels.Match(pattern, group);

    /// <inheritdoc cref="ChannelDirectory.TakeChanges"/>
    internal IReadOnlyCollection<string>? TakeChanges() => _channels.TakeChanges();

    /// <summary>Whether a deleted channel had this group, which is never used again.</summary>
    internal bool IsDeleted(GroupId group) => _channels.IsDeleted(group);

    /// <summary>The state that a cluster begins with: its founders, numbered in the order given.</summary>
    internal static MetadataStateMachine Found(IEnumerable<PeerIdentity> founders, string streamingId)
    {
        var machine = new MetadataStateMachine { StreamingId = streamingId };
        foreach (var founder in founders)
        {
            machine.Register(founder, SiloNumber.None, knownLevel: 1, tags: []);
        }

        machine._silos.NoteFounders();
        return machine;
    }

    /// <summary>Applies one command, and returns its result.</summary>
    internal MetadataResult Apply(MetadataCommand command)
    {
        _channels.Zones = ZonesBy(command.ZoneTag);
        switch (command.CommandCase)
        {
            case MetadataCommand.CommandOneofCase.CreateChannel:
                PlacementVersion++;
                return _channels.Create(WithVersion(command.CreateChannel), _silos.Active);
            case MetadataCommand.CommandOneofCase.DeleteChannel
                when command.DeleteChannel.ByLoader && _channels.Find(new GroupId(command.DeleteChannel.Group))?.Stream?.Allows(StreamUse.Load) == false:
                return MetadataResult.Refused(StreamOutcome.Changed, string.Empty);
            case MetadataCommand.CommandOneofCase.DeleteChannel:
                PlacementVersion++;
                _channels.Delete(new GroupId(command.DeleteChannel.Group));
                return MetadataResult.Of(new GroupId(command.DeleteChannel.Group));
            case MetadataCommand.CommandOneofCase.PutRow:
                return Put(command.PutRow);
            case MetadataCommand.CommandOneofCase.RemoveRow:
                return Remove(command.RemoveRow);
            case MetadataCommand.CommandOneofCase.RegisterSilo:
                PlacementVersion++;
                return Register(
                    new PeerIdentity(command.RegisterSilo.Name, new Guid(command.RegisterSilo.Silo.Span)), new SiloNumber(command.RegisterSilo.Replaced),
                    Math.Max(1, (int)command.RegisterSilo.KnownLevel), [.. command.RegisterSilo.Tags]);
            case MetadataCommand.CommandOneofCase.RenewReplica:
                PlacementVersion++;
                return Renew(new GroupId(command.RenewReplica.Group), new ReplicaId(command.RenewReplica.Replica));
            case MetadataCommand.CommandOneofCase.SettleGroup:
                PlacementVersion++;
                _channels.Settle(new GroupId(command.SettleGroup.Group), command.SettleGroup.Replicas);
                return MetadataResult.Of(new GroupId(command.SettleGroup.Group));
            case MetadataCommand.CommandOneofCase.RemoveSilo:
                return ChangeSilo(command.RemoveSilo.Silo, Remove);
            case MetadataCommand.CommandOneofCase.AdmitSilo:
                return ChangeSilo(command.AdmitSilo.Silo, Admit);
            case MetadataCommand.CommandOneofCase.DrainSilo:
                return ChangeSilo(command.DrainSilo.Silo, Drain);
            case MetadataCommand.CommandOneofCase.RenameSilo:
                return ChangeSilo(command.RenameSilo.Silo, (silo, entry) => Rename(silo, entry, command.RenameSilo.Name));
            case MetadataCommand.CommandOneofCase.TagSilo:
                return ChangeSilo(command.TagSilo.Silo, (silo, _) => Tag(silo, [.. command.TagSilo.Tags]));
            case MetadataCommand.CommandOneofCase.MoveReplica:
                PlacementVersion++;
                return _channels.Move(command.MoveReplica, _silos.Active);
            case MetadataCommand.CommandOneofCase.CancelMove:
                PlacementVersion++;
                return _channels.CancelMove(command.CancelMove, _silos.Active);
            case MetadataCommand.CommandOneofCase.Balance:
                PlacementVersion++;
                return Balance([.. _silos.Active.Where(silo => !command.Balance.Absent.Contains(silo.Value))]);
            case MetadataCommand.CommandOneofCase.ForgetSilo:
                return ChangeSilo(command.ForgetSilo.Silo, Forget);
            case MetadataCommand.CommandOneofCase.NoteStart:
                return NoteStart(new SiloNumber(command.NoteStart.Silo), new SiloStart(command.NoteStart.Start));
            case MetadataCommand.CommandOneofCase.RaiseLevel:
                PlacementVersion++;
                Level = Math.Max(Level, (int)command.RaiseLevel.Level);
                return MetadataResult.Of(SiloNumber.None);
            case MetadataCommand.CommandOneofCase.UpdateStream when _channels.IsOutdated(command.UpdateStream.Stream):
                return MetadataResult.Refused(StreamOutcome.Changed, command.UpdateStream.Stream.Name);
            case MetadataCommand.CommandOneofCase.UpdateStream:
                PlacementVersion++;
                command.UpdateStream.Stream.Version = _nextVersion++;
                return _channels.Update(command.UpdateStream, _silos.Active);
            default:
                throw new InvalidOperationException($"The metadata log holds a command unknown here: {command.CommandCase}.");
        }
    }

    /// <inheritdoc cref="ChannelDirectory.Check"/>
    internal MetadataResult? Check(CreateChannel command) => _channels.Check(command);

    /// <summary>The zones that the silos' tags with this prefix name.</summary>
    internal Zones ZonesBy(string prefix) => prefix.Length == 0 ? Zones.None : new Zones(prefix, silo => _silos.All.GetValueOrDefault(silo).Tags);

    /// <summary>Makes a silo the only one, bypassing the log: see <c>SurvivorStore</c>. Channels without a replica on that silo are deleted.</summary>
    internal void KeepOnly(SiloNumber survivor, Func<ChannelPlacement, ReplicaId?> held)
    {
        _silos.KeepOnly(survivor);
        _channels.KeepOnly(held);
        _voters = [new ReplicaId(survivor).Value];
        _rows.Remove(MembershipKey);
    }

    /// <summary>Applies the moves and then a command to a copy, and returns the copy; this state stays unchanged.</summary>
    internal MetadataStateMachine Preview(MetadataCommand command, out MetadataResult result, IEnumerable<MoveReplica>? moves = null)
    {
        var copy = Copy();
        foreach (var move in moves ?? [])
        {
            copy.Apply(new MetadataCommand { MoveReplica = move });
        }

        result = copy.Apply(command);
        return copy;
    }

    /// <summary>
    /// The moves that take a silo's replicas to the silos of the lowest rank, as far as the zones allow; none if all have rank 0. The command of a removal
    /// cannot name silos to avoid, and no format level can be raised while one is down. So these go before it, each with one possible target and no zones.
    /// </summary>
    internal List<MoveReplica> PlanMoves(SiloNumber silo, string zoneTag, Func<SiloNumber, int> rankOf)
    {
        var others = _silos.Active.Where(other => other != silo).ToList();
        if (Level < FormatLevels.Placement || others.TrueForAll(other => rankOf(other) == 0))
        {
            return [];
        }

        var copy = Copy();
        copy._channels.Zones = ZonesBy(zoneTag);
        copy._channels.Vacate(silo, others, rankOf);
        return
        [
            .. from placement in Channels.Values
               from added in copy.Find(placement.Group)!.Replicas.Except(placement.Replicas)
               let barred = others.Where(other => other != new ReplicaId(added).Silo).Select(static other => other.Value)
               select new MoveReplica { Group = placement.Group.Value, Silo = silo.Value, Absent = { barred } },
        ];
    }

    /// <summary>Whether a silo gets no further replicas, because of its tags.</summary>
    internal bool IsExcluded(SiloNumber silo) => Level >= FormatLevels.ExcludedServers && SiloRegistry.Excludes(_silos.All[silo].Tags);

    /// <summary>Whether a stream asks for more replicas than it has, and excluded silos leave too few for them.</summary>
    internal bool AreTooManyExcluded(StreamSettings stream)
    {
        var placement = Channels.GetValueOrDefault(StreamChannels.ChannelOf(stream));
        return stream.Replicas > (placement?.Wanted ?? 0) && LacksSilos(stream)
            && _silos.Active.Any(silo => _silos.Suits(silo, stream.Tags) && IsBarred(silo, placement));
    }

    /// <summary>Whether fewer silos have a stream's tags and may hold it than it wants replicas.</summary>
    internal bool LacksSilos(StreamSettings stream)
    {
        var placement = Channels.GetValueOrDefault(StreamChannels.ChannelOf(stream));
        return _silos.Active.Count(silo => _silos.Suits(silo, stream.Tags) && !IsBarred(silo, placement)) < stream.Replicas;
    }

    /// <summary>Whether a stream exists, and has these tags and this number of replicas already.</summary>
    internal bool IsPlacedAs(StreamSettings stream) =>
        Channels.GetValueOrDefault(StreamChannels.ChannelOf(stream)) is { Stream: { } known } placement && placement.Wanted == stream.Replicas
        && (known.Tags ?? []).SequenceEqual(stream.Tags ?? []);

    /// <inheritdoc cref="ChannelDirectory.HasReturned"/>
    internal bool HasReturned(GroupId group, ReplicaId replica) => _channels.HasReturned(group, replica);

    /// <summary>The silos and the channels as they are now, for a reader on another thread; of the rows only <see cref="AdmissionRow"/>.</summary>
    internal MetadataStateMachine Copy()
    {
        var copy = new MetadataStateMachine();
        copy.Restore(Save(withRows: false));
        if (_rows.TryGetValue(AdmissionRow, out var admission))
        {
            copy.Keep(AdmissionRow, admission);
        }

        return copy;
    }

    internal void Restore(ReadOnlySpan<byte> bytes)
    {
        var state = MetadataState.Parser.ParseFrom(bytes);
        _channels.Restore(state);
        _silos.Restore(state);
        _voters = [.. state.Voters];
        _nextVersion = state.NextVersion;
        StreamingId = state.StreamingId;
        Level = Math.Max(1, (int)state.Level);
        _rows.Clear();
        _recreations.Clear();
        Consumers.Clear();
        foreach (var row in state.Rows)
        {
            Keep(row.Key, new MetadataRow(row.Version, row.Value.Memory));
        }

        Directory.Keep(_rows);

        PlacementVersion++;
    }

    internal byte[] Save() => Save(withRows: true);

    private bool IsBarred(SiloNumber silo, ChannelPlacement? placement) => IsExcluded(silo) && placement?.IsKeptOn(silo) != true;

    private byte[] Save(bool withRows)
    {
        var state = new MetadataState { NextVersion = _nextVersion, StreamingId = StreamingId, Level = Level > 1 ? (uint)Level : 0 };
        _channels.Save(state);
        _silos.Save(state);
        state.Voters.Add(_voters);
        foreach (var (key, row) in withRows ? _rows : [])
        {
            state.Rows.Add(new RowRecord { Key = key, Version = row.Version, Value = UnsafeByteOperations.UnsafeWrap(row.Value) });
        }

        return state.ToByteArray();
    }

    private CreateChannel WithVersion(CreateChannel command)
    {
        if (command.Stream is { } stream)
        {
            stream.Version = _nextVersion++;
        }

        return command;
    }

    private MetadataResult Register(PeerIdentity identity, SiloNumber expected, int knownLevel, string[] tags)
    {
        if (_silos.Find(identity.Silo) is var known && known != SiloNumber.None)
        {
            return MetadataResult.Of(known);
        }

        if (_silos.BearerOf(identity.Name) != expected || knownLevel < Level)
        {
            return MetadataResult.Of(SiloNumber.None);
        }

        var number = _silos.Add(identity, out var replaced);
        _silos.Change(number, entry => entry with { Tags = tags.Length > 0 ? tags : null });
        var replica = new ReplicaId(number).Value;
        if (replaced != SiloNumber.None)
        {
            _channels.Replace(replaced, number);
            _voters = [.. _voters.Select(voter => new ReplicaId(voter).Silo == replaced ? replica : voter)];
        }
        else
        {
            _channels.Extend(number);
            ElectVoters();
            if (_rows.Remove(HomePrefix + identity.Name, out var home))
            {
                _channels.Return(number, Home.Parser.ParseFrom(home.Value.Span).Groups);
            }
        }

        return MetadataResult.Of(number);
    }

    private MetadataResult NoteStart(SiloNumber silo, SiloStart start)
    {
        if (_silos.NoteStart(silo, start))
        {
            PlacementVersion++;
        }

        return MetadataResult.Of(silo);
    }

    private bool HasVote(SiloNumber silo) => _voters.Exists(voter => new ReplicaId(voter).Silo == silo);

    private MetadataResult ChangeSilo(ulong number, Func<SiloNumber, SiloRegistry.SiloEntry, MetadataResult> change)
    {
        PlacementVersion++;
        var silo = new SiloNumber(number);
        return _silos.All.TryGetValue(silo, out var entry)
            ? change(silo, entry)
            : MetadataResult.Refused($"There is no server {silo}.");
    }

    /// <summary>Starts to remove a silo. Only one at a time: the groups of a leaving silo must not rely on another leaving silo.</summary>
    private MetadataResult Remove(SiloNumber silo, SiloRegistry.SiloEntry entry)
    {
        if (entry.IsGone || entry.IsLeaving)
        {
            return MetadataResult.Of(silo);
        }

        if (_silos.Leaving.FirstOrDefault() is var other && other != SiloNumber.None)
        {
            return MetadataResult.Refused($"Server {_silos.All[other].Identity.Name} is being removed; only one at a time can be.");
        }

        if (_silos.Active.All(active => active == silo))
        {
            return MetadataResult.Refused($"Server {entry.Identity.Name} is the last one.");
        }

        _silos.Change(silo, known => known with { IsLeaving = true });
        _channels.Vacate(silo, _silos.Active, rankOf: static _ => 0);
        _voters.RemoveAll(voter => new ReplicaId(voter).Silo == silo);
        ElectVoters();
        return MetadataResult.Of(silo);
    }

    private MetadataResult Admit(SiloNumber silo, SiloRegistry.SiloEntry entry)
    {
        if (entry.IsGone)
        {
            return MetadataResult.Refused($"Server {silo} was removed, or replaced. Start the server with an empty data directory, and it joins anew.");
        }

        _silos.Change(silo, known => known with { IsLeaving = false, IsDrained = false });
        _channels.Fill(silo, _silos.Active);
        ElectVoters();
        return MetadataResult.Of(silo);
    }

    private MetadataResult Drain(SiloNumber silo, SiloRegistry.SiloEntry entry)
    {
        if (entry.IsGone)
        {
            return MetadataResult.Refused($"Server {silo} was removed, or replaced.");
        }

        _silos.Change(silo, known => known with { IsDrained = true });
        return MetadataResult.Of(silo);
    }

    private MetadataResult Rename(SiloNumber silo, SiloRegistry.SiloEntry entry, string name)
    {
        if (!entry.IsGone)
        {
            _silos.Rename(silo, name);
        }

        return MetadataResult.Of(silo);
    }

    private MetadataResult Tag(SiloNumber silo, string[] tags)
    {
        _silos.Change(silo, known => known with { Tags = tags });
        if (_silos.Active.Contains(silo))
        {
            _channels.Extend(silo);
        }

        return MetadataResult.Of(silo);
    }

    private MetadataResult Forget(SiloNumber silo, SiloRegistry.SiloEntry entry)
    {
        if (Vacated.Contains(silo))
        {
            _silos.Change(silo, known => known with { IsGone = true, IsLeaving = false });
        }

        return MetadataResult.Of(silo);
    }

    /// <summary>Gives free votes to silos that are not leaving, in order of their numbers and in as many zones as possible.</summary>
    private void ElectVoters()
    {
        var elected = _channels.Zones.Spread(_silos.Active.Where(silo => !HasVote(silo)), MaxVoters, _voters.Select(static voter => new ReplicaId(voter).Silo));
        _voters.AddRange(elected.Skip(_voters.Count).Select(static silo => new ReplicaId(silo).Value));
        DropRiskyVotes();
    }

    /// <summary>Fewer votes are safer where one zone would have half of them, as with four servers in three zones.</summary>
    private void DropRiskyVotes()
    {
        var (zones, fewer) = (_channels.Zones, _voters.ToList());
        while (fewer.Count > 3 && zones.FindFatal(fewer).FirstOrDefault() is { } fatal)
        {
            fewer.RemoveAt(fewer.FindLastIndex(voter => zones.Of(new ReplicaId(voter).Silo) == fatal));
        }

        _voters = zones.FindFatal(fewer).Any() ? _voters : fewer;
    }

    private MetadataResult Balance(SiloNumber[] silos)
    {
        _channels.Balance(silos);
        var votes = new ReplicaBalance(new(silos.ToDictionary(static silo => silo, static _ => 0)));
        while (votes.TakeMove(_voters, _channels.Zones, static _ => true, evensLoad: false) is { } move)
        {
            _voters = [.. _voters.Select(voter => new ReplicaId(voter).Silo == move.Source ? new ReplicaId(move.Target).Value : voter)];
        }

        DropRiskyVotes();
        return MetadataResult.Of(SiloNumber.None);
    }

    private MetadataResult Renew(GroupId group, ReplicaId replica)
    {
        _channels.Renew(group, replica);
        return MetadataResult.Of(group);
    }

    private MetadataResult Put(PutRow command)
    {
        if (CurrentVersion(command.Key) != command.ExpectedVersion)
        {
            return MetadataResult.Conflict(CurrentVersion(command.Key));
        }

        var version = _nextVersion++;
        Keep(command.Key, new MetadataRow(version, command.Value.Memory));
        if (DirectoryRows.IsOne(command.Key))
        {
            Directory.Keep([new(command.Key, _rows[command.Key])]);
        }

        return MetadataResult.Of(version);
    }

    private void Keep(string key, MetadataRow row)
    {
        _rows[key] = row;
        Consumers.Follow(key, row);
        if (key.StartsWith(RecreationPrefix, StringComparison.Ordinal))
        {
            _recreations.Add(key);
        }
        else if (key == BackupRow && row.Value.Length == sizeof(long))
        {
            Volatile.Write(ref _backedUpAt, BinaryPrimitives.ReadInt64LittleEndian(row.Value.Span));
        }
    }

    private MetadataResult Remove(RemoveRow command)
    {
        var current = CurrentVersion(command.Key);
        if (current != command.ExpectedVersion)
        {
            return MetadataResult.Conflict(current);
        }

        _rows.Remove(command.Key);
        _recreations.Remove(command.Key);
        Consumers.Follow(command.Key, row: null);
        return MetadataResult.Of(0);
    }

    private ulong CurrentVersion(string key) => _rows.TryGetValue(key, out var row) ? row.Version : 0;
}

/// <summary>One row of grain state. Versions only grow, so a row that was removed and written again never repeats one.</summary>
public readonly record struct MetadataRow(ulong Version, ReadOnlyMemory<byte> Value);
