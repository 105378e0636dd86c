using Bayou.Grains.Interfaces;
using Bayou.Grains.Metadata.Log;
using Bayou.Links;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Formation;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Google.Protobuf;
using Wire = Bayou.Replication.Peers.Wire;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Exchanges the messages of an <see cref="IFormation"/> between silos until this silo belongs to a cluster, and from then on answers silos that ask. If routes
/// form the cluster, it also greets servers that are not members: they may be members under a new name, or belong to another cluster. Runs on the metadata's
/// worker.
/// </summary>
internal sealed class FormationDriver(
    IFormation formation, ClusterSettings cluster, ReplicaServices services, IncarnationHistory starts, IPeerNetwork network, IFormationOwner owner)
{
    /// <summary>Ticks until the first report that the silo is still waiting, and between later reports.</summary>
    private const int TimeoutTicks = 50;
    private const int ReminderTicks = 300;

    private const int GreetingTicks = 10;

    /// <summary>Minimum pause between dismissals: a removed silo keeps sending, and need not be told for every frame.</summary>
    private static readonly TimeSpan DismissalPause = TimeSpan.FromSeconds(1);

    private readonly FrameBuilder _frame = new();
    private readonly RivalClusters _rivals = new();
    private readonly TaskCompletionSource _gathered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _ticks;
    private MetadataReplica? _metadata;
    private ReplacementCheck? _replacements;
    private volatile bool _isChanging;
    private long _nextDismissal;

    /// <summary>
    /// Completes when the cluster may serve. A cluster formed by routes waits for most of its servers unless it has channels, so that two separate clusters do
    /// not both begin to store.
    /// </summary>
    public Task Gathered => _gathered.Task;

    /// <summary>
    /// Whether channels may exist that the metadata do not list. Yielding to another cluster wipes the store, so damaged metadata are not trusted.
    /// </summary>
    private bool MayHideChannels => _metadata!.Replica.IsDamaged || owner.MayHaveUnlistedChannels;

    /// <summary>Notes that this silo belongs to a cluster; from now on it tells other servers so.</summary>
    public void OnFormed(MetadataReplica metadata)
    {
        _metadata = metadata;
        _replacements = new ReplacementCheck(metadata, services, owner.FindReplica, SendAsMember);
        NoteGathering();
    }

    public void OnPeerFound(string peer)
    {
        formation.OnPeerFound(peer);
        if (_metadata is not null && cluster.Neighbours is not null)
        {
            Greet([peer]);
        }
    }

    /// <summary>Sends this silo's formation state to its peers, for as long as that can change anything.</summary>
    public void Tick()
    {
        if (++_ticks % ReminderTicks == TimeoutTicks && FindOutlook() is { } outlook)
        {
            owner.OnWaiting(outlook);
        }

        if (_metadata is null)
        {
            foreach (var peer in formation.Peers)
            {
                var word = formation.WordTo(peer);
                word.Level = (uint)services.Level.Known;
                word.Tags.Add(cluster.ReadTags());
                Send(peer, word);
            }

            Take(formation.Decide());
            return;
        }

        NoteGathering();
        _replacements!.Tick();
        if (cluster.Neighbours is { } neighbours)
        {
            Greet(_ticks % GreetingTicks == 0 ? neighbours().Peers : []);
            FaceRivals();
        }
    }

    public void OnWord(string peer, FrameHeader header, Wire.Formation word)
    {
        if (word.Asker.Span.SequenceEqual(services.Peers.Current.OwnSilo.ToByteArray()) && !starts.Remembers(new SiloStart(word.Start)))
        {
            // The data directory is an old copy from before this silo joined the cluster, and the silo has run as a member since.
            owner.OnOutdated();
        }
        else if (_metadata is null)
        {
            var step = formation.OnWord(peer, header.Silo, word);
            if (step is FormationStep.Contradicted)
            {
                // Answer, so that the peer can report the contradiction too.
                Send(peer, formation.WordTo(peer));
            }

            Take(step);
        }
        else if (word.Cluster.IsEmpty)
        {
            _rivals.Forget(peer);
            Answer(peer, new PeerIdentity(peer, header.Silo), word);
        }
        else if (new Guid(word.Cluster.Span) != services.Peers.Current.Cluster)
        {
            _rivals.OnWord(peer, word);
            GiveUpPlace(peer, header.Silo);
        }
        else if (word.Dismissed.Span.SequenceEqual(services.Peers.Current.OwnSilo.ToByteArray()))
        {
            owner.OnDismissed();
        }
        else if (word.Replaced != 0 && services.Peers.Current.Silos.GetValueOrDefault(header.From).Silo == header.Silo)
        {
            _replacements!.OnWord(peer, header.From, word);
        }
        else
        {
            _rivals.Forget(peer);
            NoteName(peer, header);
        }
    }

    /// <summary>Tells a silo that it was removed while it was down; otherwise it would keep waiting for peers that ignore it.</summary>
    public void OnFormer(string peer, FrameHeader header)
    {
        if (_metadata is null || services.Now < _nextDismissal
            || !_metadata.Machine.Silos.All.TryGetValue(header.From, out var entry) || !entry.IsGone || entry.Identity.Silo != header.Silo)
        {
            return;
        }

        _nextDismissal = services.Now + DismissalPause.Ticks;
        Send(peer, new Wire.Formation
        {
            Name = services.Peers.Current.OwnName,
            Cluster = ByteString.CopyFrom(services.Peers.Current.Cluster.ToByteArray()),
            Dismissed = ByteString.CopyFrom(header.Silo.ToByteArray()),
        });
    }

    private void Take(FormationStep step)
    {
        if (step != FormationStep.Wait)
        {
            owner.OnStep(step);
        }
    }

    /// <summary>Why this silo cannot serve yet; null if it can, or could once.</summary>
    private string? FindOutlook()
    {
        var known = services.Peers.Current;
        var hearsAll = known.Silos.Keys.All(silo => silo == known.Own || services.Liveness.IsAlive(silo));
        var reason = _metadata is null ? formation.Outlook
            : services.SettingsKnown.Task.IsCompleted ? null
            : !_metadata.Replica.ReachesMajority && !hearsAll ? $"for a majority of its cluster: {owner.DescribeAbsent()}"
            : !Gathered.IsCompleted ? $"for more servers to join the JetStream cluster: it has {CountJoined()}, and needs {cluster.Neighbours!().Needed}"
            : $"for the leader of its cluster to bring it up to date; {owner.DescribeAbsent()}";
        var failures = from peer in formation.Peers.Concat(known.Silos.Values.Select(static silo => silo.Name)).Distinct(StringComparer.Ordinal)
                       let failure = cluster.FailureOf(peer)
                       where failure is not null
                       select $"cannot reach {peer} at {failure}";
        return reason is null ? null : string.Join("; ", failures.Concat(cluster.Neighbours?.Invoke().Troubles ?? []).Prepend(reason));
    }

    /// <summary>Counts the silos that were heard as members. They have this cluster on their disks, and so cannot belong to another.</summary>
    private int CountJoined() => _metadata!.Machine.Silos.Present.Count(silo => _metadata.Machine.Silos.All[silo].Start != SiloStart.None
        && (_metadata.Replica.Membership.VoterOn(silo) is not null || _metadata.Machine.Learners.Contains(new ReplicaId(silo).Value)));

    private void NoteGathering()
    {
        if (!Gathered.IsCompleted
            && (cluster.Neighbours is not { } neighbours || _metadata!.Machine.Channels.Count > 0 || CountJoined() >= neighbours().Needed))
        {
            _gathered.SetResult();
        }
    }

    private void Greet(IEnumerable<string> peers)
    {
        // A silo that has only just joined greets live peers too: it may hear them while they send the metadata to its former name.
        var isNew = !_metadata!.Machine.Silos.Present.Any();
        foreach (var peer in peers.Where(peer => isNew || !services.Liveness.IsAlive(services.Peers.Current.NumberOf(peer))))
        {
            Send(peer, Describe());
        }
    }

    /// <summary>
    /// Handles a member that greets under a new name. While the member is still heard under its known name, the greeting comes from a copy of its data
    /// directory.
    /// </summary>
    private void NoteName(string peer, FrameHeader header)
    {
        var known = services.Peers.Current;
        if (known.IsNewcomer(header with { To = known.Own }))
        {
            services.Peers.Replace(known.WithNewcomer(peer, header));
        }
        else if (known.Silos.TryGetValue(header.From, out var member) && member.Silo == header.Silo && member.Name != peer && peer != known.OwnName
            && !services.Liveness.IsAlive(header.From))
        {
            services.Peers.Replace(known.WithName(member.Silo, peer));
            owner.OnRenamed(member.Name, peer);
        }
        else
        {
            OnFormer(peer, header);
        }
    }

    /// <summary>Removes a silo that asked to join this cluster but joined another one. New channels would wait for its replicas in vain.</summary>
    private void GiveUpPlace(string peer, Guid directory)
    {
        var silos = _metadata!.Machine.Silos;
        var silo = silos.Find(directory) is var known && known != SiloNumber.None ? known : silos.BearerOf(peer);
        if (!_isChanging && cluster.Neighbours is not null && silo != services.Peers.Current.Own && silos.Active.Contains(silo)
            && silos.All[silo].Start == SiloStart.None)
        {
            _isChanging = true;
            _ = ChangeAsync(_metadata.ChangeSiloAsync(new MetadataCommand { RemoveSilo = new RemoveSilo { Silo = silo.Value } }));
        }
    }

    private void FaceRivals()
    {
        var silos = _rivals.Exist ? _metadata!.Machine.Silos.Present.Count() : 0;

        // A silo that has only just joined has no metadata yet. It stays for as long as a live member can send them.
        var hasChannels = silos == 0 ? services.Peers.Current.Silos.Keys.Any(services.Liveness.IsAlive) : _metadata!.MayHaveChannels();
        var isInDoubt = _rivals.Exist && MayHideChannels;
        var own = new ClusterRank(hasChannels || isInDoubt, silos, services.Peers.Current.Cluster);
        if (_rivals.Tick(own) is { } better)
        {
            owner.OnOutranked(better);
        }
        else if ((_metadata!.Machine.Channels.Count > 0 || isInDoubt) && _rivals.TakeNews() is { } rival)
        {
            owner.OnRival(rival);
        }
    }

    private Wire.Formation Describe()
    {
        var machine = _metadata!.Machine;
        return new Wire.Formation
        {
            Name = services.Peers.Current.OwnName,
            Cluster = ByteString.CopyFrom(services.Peers.Current.Cluster.ToByteArray()),
            Level = (uint)machine.Level,
            HasChannels = machine.Channels.Count > 0 || MayHideChannels,
            Founders = { machine.Silos.Founders.Select(static founder => ClusterFormation.ToWire(founder, SiloNumber.None)) },
            Silos = { machine.Silos.Present.Select(silo => ClusterFormation.ToWire(machine.Silos.All[silo].Identity, silo)) },
        };
    }

    private void Answer(string peer, PeerIdentity asker, Wire.Formation word)
    {
        var silos = _metadata!.Machine.Silos;
        var answer = Describe();
        var known = silos.Find(asker.Silo);
        if (known != SiloNumber.None)
        {
            answer.Asker = ByteString.CopyFrom(asker.Silo.ToByteArray());
            answer.Start = services.Liveness.StartOf(known).Value;
        }
        else if (word.Joins)
        {
            answer.Refusal = TakeIn(asker, word.Level, word.Tags) ?? string.Empty;
        }

        Send(peer, answer);
    }

    /// <summary>Starts to admit a silo to the cluster; returns the reason if it is refused.</summary>
    private string? TakeIn(PeerIdentity asker, uint knownLevel, IReadOnlyList<string> tags)
    {
        var level = _metadata!.Machine.Level;
        if (Math.Max(1, knownLevel) < level)
        {
            return $"for an upgrade of this server: its cluster uses formats of level {level}, which it does not know";
        }

        var bearer = _metadata.Machine.Silos.BearerOf(asker.Name);
        if (bearer != SiloNumber.None && _replacements!.FindObstacle(bearer) is { } obstacle)
        {
            return obstacle;
        }

        // A new silo gets the replicas that streams lack at once, and keeps them. So a tag that forbids that must come with it, unless a release that ignores
        // the tag is still there.
        var known = services.Peers.Current;
        var isExcluded = bearer == SiloNumber.None && SiloRegistry.Excludes(tags)
            && Math.Min(knownLevel, services.Level.KnownByAll(known.Silos.Keys)) >= FormatLevels.ExcludedServers;
        if (isExcluded && level < FormatLevels.ExcludedServers
            && known.Silos.Keys.Order().FirstOrDefault(silo => silo != known.Own && !services.Liveness.IsAlive(silo)) is var away && away != SiloNumber.None)
        {
            return $"for {known.NameOf(away)}, without which the cluster cannot raise the format level that the tag !jetstream needs. Start it, give it up "
                + $"with \"bayou cluster remove {known.NameOf(away)}\" at another server, or take the tag off this one";
        }

        // A cluster of one first raises its format level and records its current name, while no other silo can be down and block that.
        var isOnly = cluster.Neighbours is not null && _metadata.Machine.Silos.Present.Count() == 1;
        if (!_isChanging && !(isOnly && level >= FormatLevels.Growth && _metadata.Renames(_metadata.Machine).Any()))
        {
            _isChanging = true;
            _ = ChangeAsync(isOnly && level < FormatLevels.Growth
                ? owner.RequireLevelAsync(FormatLevels.Growth)
                : RegisterAsync());
        }

        return null;

        // If the level cannot be had now, the silo asks again.
        async Task RegisterAsync()
        {
            if (!isExcluded || await owner.RequireLevelAsync(FormatLevels.ExcludedServers) is null)
            {
                await _metadata.RegisterSiloAsync(asker, bearer, level > 1 || isExcluded ? knownLevel : 0, isExcluded ? tags : null);
            }
        }
    }

    private async Task ChangeAsync(Task change)
    {
        try
        {
            await change;
        }
        catch (ReplicaUnavailableException)
        {
            // There is no leader now. The joining silo will ask again.
        }
        finally
        {
            _isChanging = false;
        }
    }

    /// <summary>Sends a word together with the description of the cluster, so that a peer that does not know the word takes it for a greeting.</summary>
    private void SendAsMember(string peer, Wire.Formation word)
    {
        word.MergeFrom(Describe());
        Send(peer, word);
    }

    private void Send(string peer, Wire.Formation word)
    {
        _frame.Clear();
        _frame.Add(FrameItem.Formation, word);
        network.Send(peer, PeerLane.Control, _frame.Complete(services.Peers.Current.HeaderTo(SiloNumber.None, default)));
    }
}

/// <summary>The silo for which a <see cref="FormationDriver"/> works. Called on the metadata's worker.</summary>
internal interface IFormationOwner
{
    /// <summary>Whether the store has, or may have lost, channels that the metadata do not list.</summary>
    bool MayHaveUnlistedChannels { get; }

    /// <summary>This silo's replica of a channel; null if it has none.</summary>
    Replica? FindReplica(GroupId group);

    void OnStep(FormationStep step);

    /// <summary>The silo has been waiting for some seconds; the text follows the word "Waiting".</summary>
    void OnWaiting(string outlook);

    /// <summary>The silo was removed from its cluster.</summary>
    void OnDismissed();

    /// <summary>The cluster has seen a newer state of the silo's data.</summary>
    void OnOutdated();

    void OnRenamed(string former, string name);

    /// <summary>The silo's cluster has no channels, and a peer's cluster outranks it.</summary>
    void OnOutranked(string peer);

    /// <summary>A peer belongs to another cluster, and both clusters have channels.</summary>
    void OnRival(string peer);

    Task<string?> RequireLevelAsync(int level);

    string DescribeAbsent();
}
