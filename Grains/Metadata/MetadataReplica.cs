using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata.Log;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.Metadata;

/// <summary>The metadata group on this silo: silos, channels and where they are, and the rows of grain state.</summary>
public sealed partial class MetadataReplica : IReplicatedStateMachine
{
    internal const int MovesAtOnce = 256;

    /// <summary>Ticks between two checks for leaving silos that hold nothing any more.</summary>
    private const int ForgetTicks = 10;

    private readonly CommandRouter _router;
    private readonly Action<MetadataStateMachine> _onPlacement;
    private readonly ReplicaServices _services;
    private readonly Replica _replica;
    private readonly MetadataStateMachine _machine;
    private readonly Dictionary<SiloNumber, Task> _noting = [];
    private (ulong Version, bool HasVote) _seen;
    private int _ticks;
    private volatile bool _isLearner;
    private volatile ulong[] _drained = [];

    /// <summary>
    /// Begins with <paramref name="initial"/>, which is empty on a newly admitted silo that has yet to learn the metadata. <paramref name="onPlacement"/> is
    /// called on the worker after silos, channels, replicas or this silo's vote have changed.
    /// </summary>
    internal MetadataReplica(
        ReplicaId id, MetadataStateMachine initial, ConfState founders, (ulong Index, ulong Term) start, ReplicaWorker worker, ReplicaServices services,
        CommandRouter router, Action<MetadataStateMachine> onPlacement, RecoveredGroup? recovered)
    {
        _machine = initial;
        _router = router;
        _services = services;
        _onPlacement = onPlacement;
        _replica = new Replica(GroupId.Metadata, id, founders, start, worker, services, this, messages: null, recovered)
        {
            WantedMembers = FindWantedMembers,
        };
    }

    /// <summary>Called on the group's worker when this silo begins to lead the metadata.</summary>
    internal Action? Led { get; init; }

    internal Replica Replica => _replica;

    /// <summary>Whether a silo is drained. Any thread.</summary>
    internal bool HasDrained => _drained.Length > 0;

    /// <summary>Whether this silo has its vote in the metadata, or is to have none. Any thread.</summary>
    internal bool IsCurrent => _isLearner || _replica.IsCurrent;

    /// <summary>Whether the group still counts this silo's vote, whatever the metadata want.</summary>
    internal bool HasVote => _replica.Membership is var members
        && (members.Voters.Contains(_replica.Id.Value) || members.VotersOutgoing.Contains(_replica.Id.Value));

    /// <summary>This silo leads the metadata group, as far as it knows. Any thread.</summary>
    public bool IsLeading => _replica.IsLeading;

    /// <inheritdoc cref="Replica.HoldsLease"/>
    public bool HoldsLease => _replica.HoldsLease;

    /// <inheritdoc cref="Replica.ConfirmLeadingAsync"/>
    public Task ConfirmLeadingAsync() => _replica.ConfirmLeadingAsync();

    /// <summary>If this silo leads the metadata, hands leadership to another silo that can take it. Any thread.</summary>
    public void HandOver() => _replica.Post(new WorkerAction(worker =>
    {
        if (_replica.IsLeading)
        {
            _replica.HandOver();
            worker.Touch(_replica);
        }
    }));

    /// <summary>The state as of everything applied so far. Only on the group's worker, or before the replica has begun.</summary>
    internal MetadataStateMachine Machine => _machine;

    /// <inheritdoc cref="MetadataStateMachine.Consumers"/>
    internal ConsumerRows Consumers => _machine.Consumers;

    /// <summary>Reads the metadata as of everything applied so far on this silo.</summary>
    public Task<T> QueryAsync<T>(Func<MetadataStateMachine, T> read) => _replica.QueryAsync(() => read(_machine));

    /// <summary>Reads a row, and sees everything that was written anywhere before this call. Null if there is no such row.</summary>
    public async Task<MetadataRow?> ReadRowAsync(string key)
    {
        await PassBarrierAsync();
        return await PeekRowAsync(key);
    }

    /// <summary>A row as of everything applied so far on this silo; null if there is none.</summary>
    public Task<MetadataRow?> PeekRowAsync(string key) => QueryAsync(machine => machine.Rows.TryGetValue(key, out var row) ? row : (MetadataRow?)null);

    /// <summary>The rows whose keys have this prefix, as of everything applied so far on this silo.</summary>
    public Task<List<KeyValuePair<string, MetadataRow>>> ListRowsAsync(string prefix) =>
        QueryAsync(machine => machine.Rows.Where(row => row.Key.StartsWith(prefix, StringComparison.Ordinal)).ToList());

    /// <summary>Waits until everything that was written anywhere before this call is applied on this silo.</summary>
    public async Task PassBarrierAsync()
    {
        // Retry once, in case the leader changed during the call. Without a leader the second attempt throws.
        try
        {
            await _replica.PassBarrierAsync();
        }
        catch (ReplicaUnavailableException)
        {
            await _replica.PassBarrierAsync();
        }
    }

    /// <summary>The group of a channel as of now; null if there is none.</summary>
    public async Task<GroupId?> FindChannelAsync(string name)
    {
        await PassBarrierAsync();
        return await QueryAsync(machine => machine.Channels.TryGetValue(name, out var placement) ? placement.Group : (GroupId?)null);
    }

    /// <summary>Returns a channel's group, creating the channel if necessary, or the reason why it may not be created.</summary>
    public Task<MetadataResult> CreateChannelAsync(string name, int maxChannels, int replicas, StorageQuota? quota = null) => ProposeAsync(new MetadataCommand
    {
        CreateChannel = new CreateChannel
        {
            Name = name, MaxChannels = maxChannels, Replicas = replicas, MaxOfAccount = quota?.MaxChannels ?? 0, CountsAlike = quota is { IsOfTier: true },
            Absent = { Avoided(replicas, tags: null) },
        },
    });

    /// <summary>Creates a stream with its channel; where there is a channel of that name, it stays as it is. Needs level 2.</summary>
    internal async Task<MetadataResult> CreateStreamAsync(StreamSettings stream, StorageQuota? quota = null)
    {
        var command = CreationOf(stream, quota);
        command.Absent.Add(_services.Level.InForce >= FormatLevels.Resizing && FindWithoutRoom(stream) is [_, ..] full
            ? await QueryAsync(machine => Avoided(machine, stream, full))
            : Avoided(stream.Replicas, stream.Tags));
        return await ProposeAsync(new MetadataCommand { CreateChannel = command });
    }

    /// <summary>The silos whose limits leave no room for a new stream; none on a single server, which has no choice. Any thread.</summary>
    internal List<ulong> FindWithoutRoom(StreamSettings stream) => _services.Peers.Current is { Silos.Count: > 1 } peers
        ? [.. from silo in peers.Silos.Keys
              where !_services.Room.Takes(silo, peers.Own, stream.IsInMemory(), Math.Max(1, stream.MaxBytes))
              select silo.Value]
        : [];

    /// <inheritdoc cref="IStreamsGrain.HasRoomAsync"/>
    internal Task<bool> HasRoomAsync(StreamSettings stream) => QueryAsync(machine =>
    {
        // A silo that is down may never have told its limit.
        var peers = _services.Peers.Current;
        List<ulong> down = [.. from silo in peers.Silos.Keys where silo != peers.Own && !_services.Liveness.IsAlive(silo) select silo.Value];
        List<ulong> barred = [.. down.Union(FindWithoutRoom(stream))];
        if (machine.Channels.GetValueOrDefault(StreamChannels.ChannelOf(stream)) is { } placement)
        {
            return stream.Replicas <= placement.Replicas.Count && !placement.Replicas.Any(replica => barred.Contains(new ReplicaId(replica).Silo.Value));
        }

        barred.AddRange(Avoided(stream.Replicas, stream.Tags));

        // Without that level no silo can be avoided, and it cannot be raised while one is down. Tags that no silo has told yet are checked at the creation.
        return (down.Count == 0 || _services.Level.InForce >= FormatLevels.Resizing)
            && SufficeWithout(machine, machine.Silos.AreTagged ? stream : stream with { Tags = null }, barred);
    });

    /// <inheritdoc cref="ChannelDirectory.Check"/>
    internal Task<MetadataResult?> CheckNewStreamAsync(StreamSettings stream, StorageQuota? quota) =>
        QueryAsync(machine => machine.Check(CreationOf(stream, quota)));

    private static CreateChannel CreationOf(StreamSettings stream, StorageQuota? quota) => new()
    {
        Name = StreamChannels.ChannelOf(stream),
        Replicas = stream.Replicas,
        Stream = StreamCodec.ToRecord(stream),
        MaxOfAccount = quota?.MaxChannels ?? 0,
        CountsAlike = quota is { IsOfTier: true },
    };

    /// <summary>Changes a stream's settings, but not its number of replicas.</summary>
    internal Task<MetadataResult> UpdateStreamAsync(StreamSettings stream) =>
        ProposeAsync(new MetadataCommand { UpdateStream = new UpdateStream { Stream = StreamCodec.ToRecord(stream) } });

    /// <summary>
    /// Changes a stream's settings, including its number of replicas. Needs <see cref="FormatLevels.Resizing"/>. The leading silo keeps its replica.
    /// A group other than 0 needs <see cref="FormatLevels.UpdatesByGroup"/>, and spares any other stream of that name.
    /// </summary>
    internal Task<MetadataResult> ResizeStreamAsync(StreamSettings stream, SiloNumber leader, ulong group = 0, bool byLoader = false) =>
        ProposeAsync(new MetadataCommand
        {
            UpdateStream = new UpdateStream
            {
                Stream = StreamCodec.ToRecord(stream),
                Replicas = stream.Replicas,
                Leader = leader.Value,
                Group = group,
                ByLoader = byLoader,
                Absent = { Avoided() },
            },
        });

    /// <summary>Gives a silo's replica to another silo, a drained one only if no other can take it. Needs <see cref="FormatLevels.Placement"/>.</summary>
    internal async Task<MetadataResult> MoveReplicaAsync(GroupId group, SiloNumber silo, IReadOnlyList<string> tags)
    {
        var drained = _drained;
        var result = await MoveAsync(Absent().Union(drained));
        return drained.Length > 0 && result.StreamOutcome is StreamOutcome.NoServers or StreamOutcome.NoZones ? await MoveAsync(Absent()) : result;

        Task<MetadataResult> MoveAsync(IEnumerable<ulong> barred) =>
            ProposeAsync(new MetadataCommand { MoveReplica = new() { Group = group.Value, Silo = silo.Value, Absent = { barred }, Tags = { tags } } });
    }

    /// <summary>Proposes the moves of <see cref="MetadataStateMachine.PlanMoves"/>. One that is refused leaves its replica to the removal.</summary>
    internal async Task MoveAsync(IEnumerable<MoveReplica> moves)
    {
        foreach (var some in moves.Chunk(MovesAtOnce))
        {
            await Task.WhenAll(some.Select(move => ProposeAsync(new MetadataCommand { MoveReplica = move }, namesZones: false)));
        }
    }

    /// <summary>Takes back the moves of a group to these silos. Needs <see cref="FormatLevels.Zones"/>.</summary>
    internal Task<MetadataResult> CancelMoveAsync(GroupId group, IEnumerable<SiloNumber> silos) =>
        ProposeAsync(new MetadataCommand { CancelMove = new() { Group = group.Value, Silos = { silos.Select(static silo => silo.Value) } } });

    /// <summary>Names the zones in a command, once all silos know what to do with them.</summary>
    internal MetadataCommand WithZones(MetadataCommand command)
    {
        command.ZoneTag = _services.Level.InForce >= FormatLevels.Zones ? _services.Options.ZoneTag : "";
        return command;
    }

    /// <summary>Removes a channel from the metadata. A loader spares a stream that is open, and needs <see cref="FormatLevels.UpdatesByGroup"/>.</summary>
    internal Task<MetadataResult> DeleteChannelAsync(GroupId group, bool byLoader = false) =>
        ProposeAsync(new MetadataCommand { DeleteChannel = new DeleteChannel { Group = group.Value, ByLoader = byLoader } });

    /// <summary>Writes a row if it has <paramref name="expectedVersion"/>; 0 for a row that is not there.</summary>
    public Task<MetadataResult> PutRowAsync(string key, ulong expectedVersion, ReadOnlyMemory<byte> value) =>
        ProposeAsync(new MetadataCommand
        {
            PutRow = new PutRow { Key = key, ExpectedVersion = expectedVersion, Value = ByteString.CopyFrom(value.Span) },
        });

    /// <summary>Removes a row if it has <paramref name="expectedVersion"/>.</summary>
    public Task<MetadataResult> RemoveRowAsync(string key, ulong expectedVersion) =>
        ProposeAsync(new MetadataCommand { RemoveRow = new RemoveRow { Key = key, ExpectedVersion = expectedVersion } });

    /// <summary>
    /// Admits a silo in place of <paramref name="replaced"/>, and returns its number. The number is none if another silo has taken that place, or if the silo
    /// does not know the format level in force by then. Tags need <see cref="FormatLevels.ExcludedServers"/>.
    /// </summary>
    internal Task<MetadataResult> RegisterSiloAsync(PeerIdentity silo, SiloNumber replaced, uint knownLevel, IEnumerable<string>? tags = null) =>
        ProposeAsync(new MetadataCommand
        {
            RegisterSilo = new RegisterSilo
            {
                Name = silo.Name,
                Silo = ByteString.CopyFrom(silo.Silo.ToByteArray()),
                Replaced = replaced.Value,
                KnownLevel = knownLevel,
                Tags = { tags ?? [] },
            },
        });

    /// <summary>Makes a replica start over under a new id.</summary>
    internal Task<MetadataResult> RenewReplicaAsync(GroupId group, ReplicaId replica) => ProposeAsync(new MetadataCommand
    {
        RenewReplica = new RenewReplica { Group = group.Value, Replica = replica.Value },
    });

    /// <summary>Removes, admits, drains or tags a silo. If that is refused, the result says why.</summary>
    internal Task<MetadataResult> ChangeSiloAsync(MetadataCommand change) => ProposeAsync(change);

    /// <summary>Records that a group has removed its leaving replicas.</summary>
    internal Task<MetadataResult> SettleGroupAsync(GroupId group, IReadOnlyList<ulong> replicas) => ProposeAsync(new MetadataCommand
    {
        SettleGroup = new SettleGroup { Group = group.Value, Replicas = { replicas } },
    });

    /// <summary>Waits until the group has a leader that has applied everything from before the call.</summary>
    internal Task ReadyAsync() => PutRowAsync(string.Empty, ulong.MaxValue, ReadOnlyMemory<byte>.Empty);

    /// <summary>
    /// The silo starts recorded in the log after the checkpoint. A leader heard each of them, whether or not its entry was committed, so a starting silo can
    /// rely on them before it knows what is committed.
    /// </summary>
    internal static IEnumerable<(SiloNumber Silo, SiloStart Start)> StartsIn(RecoveredGroup recovered)
    {
        foreach (var entry in recovered.Entries)
        {
            if (CommandIn((EntryKind)entry.Kind, entry.Data)?.NoteStart is { } noted)
            {
                yield return (new SiloNumber(noted.Silo), new SiloStart(noted.Start));
            }
        }
    }

    /// <summary>Whether the stored metadata show that there has never been a second silo. False if none are stored, as just after joining.</summary>
    public static bool HasAlwaysBeenAlone(RecoveredGroup? recovered)
    {
        if (recovered is null or { State.IsEmpty: true, Entries.Count: 0 })
        {
            return false;
        }

        var machine = new MetadataStateMachine();
        if (!recovered.State.IsEmpty)
        {
            machine.Restore(new ReplicaPosition().Restore(recovered.State, recovered.AppliedIndex, recovered.AppliedTerm, out _).Span);
        }

        return machine.Silos.All.Count <= 1 && recovered.Entries.All(static entry => CommandIn((EntryKind)entry.Kind, entry.Data)?.RegisterSilo is null);
    }

    /// <summary>The command in an entry of the log; null for an entry of consensus itself.</summary>
    internal static MetadataCommand? CommandIn(EntryKind kind, ReadOnlyMemory<byte> data) =>
        kind == EntryKind.Normal && !data.IsEmpty && !LogDigest.IsMark(data.Span) ? MetadataCommand.Parser.ParseFrom(data.Span) : null;

    /// <summary>Whether there is a channel, or may be one as soon as the log is applied. On the group's worker.</summary>
    internal bool MayHaveChannels() =>
        _machine.Channels.Count > 0 || _replica.Unapplied().ToArray().Any(static entry => CommandIn(entry.Kind, entry.Data)?.CreateChannel is not null);

    /// <summary>Commands that rename silos to the names under which this silo hears them.</summary>
    internal IEnumerable<MetadataCommand> Renames(MetadataStateMachine machine) =>
        from silo in machine.Silos.Present.ToList()
        let name = _services.Peers.Current.NameOf(silo)
        where name is not null && name != machine.Silos.All[silo].Identity.Name && (silo == _services.Peers.Current.Own || _services.Liveness.IsAlive(silo))
        select new MetadataCommand { RenameSilo = new RenameSilo { Silo = silo.Value, Name = name } };

    /// <summary>On the leader: wakes the group after a silo was heard, if a start, a format level or a name has to be recorded.</summary>
    internal void OnHeard()
    {
        if (_replica.IsLeading && HasToNote)
        {
            _replica.Wake();
            ProposeLevel();
        }
    }

    internal static byte[] EncodeResult(object? result) => ((MetadataResult)result!).Encode();

    bool IReplicatedStateMachine.NeedsLeader => true;

    object? IReplicatedStateMachine.Apply(ulong index, ReadOnlyMemory<byte> command) =>
        _machine.Apply(MetadataCommand.Parser.ParseFrom(command.Span));

    void IReplicatedStateMachine.OnApplied()
    {
        if ((_machine.PlacementVersion, HasVote) != _seen)
        {
            _seen = (_machine.PlacementVersion, HasVote);
            _isLearner = _machine.Learners.Contains(_replica.Id.Value);
            _drained = [.. _machine.Silos.Present.Where(silo => _machine.Silos.All[silo].IsDrained).Select(static silo => silo.Value)];
            _onPlacement(_machine);
        }
    }

    void IReplicatedStateMachine.OnLeading(ulong term) => Led?.Invoke();

    void IReplicatedStateMachine.OnFollowing()
    {
    }

    void IReplicatedStateMachine.OnTick()
    {
        NoteStarts();
        ProposeLevel();
        if (_ticks++ % ForgetTicks != 0)
        {
            return;
        }

        ResumeRecreations();
        foreach (var rename in DueRenames)
        {
            _replica.ProposeUnlessAway(rename.ToByteArray());
        }

        foreach (var silo in _machine.Vacated.Where(IsGone).ToList())
        {
            _replica.ProposeUnlessAway(new MetadataCommand { ForgetSilo = new ForgetSilo { Silo = silo.Value } }.ToByteArray());
        }
    }

    TimeSpan? IReplicatedStateMachine.UntilDue() =>
        _machine.Silos.Leaving.Any() || _machine.Recreations.Count > 0 || HasToNote ? _services.Options.Tick * ForgetTicks : null;

    byte[] IReplicatedStateMachine.Save() => _machine.Save();

    void IReplicatedStateMachine.Restore(ReadOnlyMemory<byte> state) => _machine.Restore(state.Span);

    /// <summary>
    /// While a silo leaves, one that is down does not get its new vote. The removal would wait for it, and its own removal for the first one.
    /// </summary>
    private WantedMembers FindWantedMembers()
    {
        List<ulong> postponed = _machine.Silos.Leaving.Any() ? [.. _machine.Voters.Except(_replica.Membership.Voters).Where(IsDown)] : [];
        return new WantedMembers([.. _machine.Voters.Except(postponed)], [.. _machine.Learners, .. postponed]);

        bool IsDown(ulong voter) => voter != _replica.Id.Value && !_services.Liveness.IsAlive(new ReplicaId(voter).Silo);
    }

    /// <summary>Whether a leaving silo is dead and no longer a voter. A live one stops by itself once it holds nothing any more.</summary>
    private bool IsGone(SiloNumber silo) =>
        silo != _services.Peers.Current.Own && !_services.Liveness.IsAlive(silo) && _replica.Membership.VoterOn(silo) is null;

    /// <summary>
    /// The silos that are down, which are the last to get new replicas. The command carries them, so that all metadata replicas choose alike. Empty at older
    /// format levels.
    /// </summary>
    private IEnumerable<ulong> Absent() => _services.Level.InForce < FormatLevels.Resizing
        ? []
        : _services.Peers.Current.Silos.Keys
            .Where(silo => silo != _services.Peers.Current.Own && !_services.Liveness.IsAlive(silo))
            .Order().Select(static silo => silo.Value);

    /// <summary>The absent silos, or the drained ones if none is absent. The list has one rank, and a drained silo is better than one that is down.</summary>
    private IEnumerable<ulong> Avoided() => Absent().ToList() is { Count: > 0 } absent ? absent
        : _services.Level.InForce >= FormatLevels.Resizing ? _drained.Order() : [];

    /// <summary>The same for a new channel, which avoids both kinds where the other silos are sure to suffice: no tag or zone narrows the choice.</summary>
    private IEnumerable<ulong> Avoided(int replicas, IEnumerable<string>? tags) =>
        _services.Level.InForce >= FormatLevels.Resizing && tags?.Any() != true && (replicas <= 1 || _services.Options.ZoneTag.Length == 0)
        && Absent().Union(_drained).Order().ToList() is var both && _services.Peers.Current.Silos.Count - both.Count >= Math.Max(1, replicas)
            ? both
            : Avoided();

    /// <summary>The same for a new stream for which some silos have no room. It avoids those too, if the others suffice for its tags and zones.</summary>
    private List<ulong> Avoided(MetadataStateMachine machine, StreamSettings stream, List<ulong> full)
    {
        List<ulong> usual = [.. Avoided(stream.Replicas, stream.Tags)], all = [.. usual.Union(full).Order()];
        return usual.Count == 0 || SufficeWithout(machine, stream, all) ? all : usual;
    }

    private bool SufficeWithout(MetadataStateMachine machine, StreamSettings stream, List<ulong> avoided)
    {
        var others = machine.Silos.Active
            .Where(silo => !avoided.Contains(silo.Value) && machine.Silos.Suits(silo, stream.Tags) && !machine.IsExcluded(silo)).ToList();
        return others.Count >= Math.Max(1, stream.Replicas) && machine.ZonesBy(_services.Options.ZoneTag).For(stream.Tags).Suffice(others, stream.Replicas);
    }

    private bool HasToNote => Unnoted().Any() || DueLevel is not null || DueRenames.Any();

    private IEnumerable<MetadataCommand> DueRenames => _machine.Level >= FormatLevels.Growth ? Renames(_machine) : [];

    /// <summary>The format level that can come into force because all stores of the cluster require it; null if it is already in force.</summary>
    private int? DueLevel => _services.Level.RequiredByAll(_machine.Silos.Present, _services.Peers.Current.Own) is var level && level > _machine.Level
        ? level
        : null;

    /// <summary>Silos, including this one, for which a newer start was heard than the metadata record.</summary>
    private IEnumerable<(SiloNumber Silo, SiloStart Start)> Unnoted() =>
        from silo in _machine.Silos.Present
        let start = silo == _services.Peers.Current.Own ? _services.Peers.Current.Start : _services.Liveness.StartOf(silo)
        where start.IsNewerThan(_machine.Silos.All[silo].Start)
        select (silo, start);

    private void ProposeLevel()
    {
        if (DueLevel is not null)
        {
            _replica.Admit(new LevelProposal(_replica, () => DueLevel));
        }
    }

    /// <summary>On the leader: records newly heard starts, with one proposal per silo at a time.</summary>
    private void NoteStarts()
    {
        foreach (var (silo, start) in Unnoted().ToList())
        {
            if (!_noting.TryGetValue(silo, out var noting) || noting.IsCompleted)
            {
                _noting[silo] = NoteAsync(silo, start);
            }
        }
    }

    private async Task NoteAsync(SiloNumber silo, SiloStart start)
    {
        try
        {
            await _replica.ProposeAsync(new MetadataCommand { NoteStart = new NoteStart { Silo = silo.Value, Start = start.Value } }.ToByteArray());
        }
        catch (ReplicaUnavailableException)
        {
            // This silo no longer leads. The new leader has heard of the start, or will.
        }
    }

    private async Task<MetadataResult> ProposeAsync(MetadataCommand command, bool namesZones = true)
    {
        if (DeferredStore.NeedsDisk(command) && !await _services.TryMaterializeAsync())
        {
            throw new ReplicaUnavailableException("The server cannot make its data directory.") { Reason = ReplicaUnavailability.DiskNearlyFull };
        }

        return MetadataResult.Decode(await _router.ProposeAsync(GroupId.Metadata, (namesZones ? WithZones(command) : command).ToByteArray(), EncodeResult));
    }
}
