using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Raft.Membership;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Wire = Bayou.Replication.Peers.Wire;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Decides whether an empty server may take the place of a member that is down. Its directory may be empty by mistake, so only an operator gives up what the
/// running servers may lack. Half of a group's voters have each committed entry among them. Only the group's replicas know who votes, so every live member is
/// asked, and all must agree. A new replica may know only voters of long ago, and learns no better while its group has no leader. So it gives up its objection
/// if a voter that has applied as much vouches for the group. Runs on the metadata's worker.
/// </summary>
/// <param name="metadata">The metadata on this silo.</param>
/// <param name="services">The services of this silo.</param>
/// <param name="findReplica">Finds this silo's replica of a channel.</param>
/// <param name="send">Sends a word to a member.</param>
internal sealed class ReplacementCheck(
    MetadataReplica metadata, ReplicaServices services, Func<GroupId, Replica?> findReplica, Action<string, Wire.Formation> send)
{
    /// <summary>Ticks between two questions about one member.</summary>
    private const int QuestionTicks = 5;

    /// <summary>Ticks for which an answer holds.</summary>
    private const int AnswerTicks = 15;

    private readonly Dictionary<SiloNumber, Inquiry> _inquiries = [];
    private readonly Dictionary<SiloNumber, long> _doubtedAt = [];
    private readonly Dictionary<(SiloNumber Member, GroupId Group), long> _vouchedAt = [];
    private long _tick;

    public void Tick()
    {
        _tick++;
        foreach (var (member, inquiry) in _inquiries)
        {
            if (_tick - inquiry.AskedAt > AnswerTicks)
            {
                _inquiries.Remove(member);
            }
        }

        Expire(_doubtedAt, QuestionTicks);
        Expire(_vouchedAt, AnswerTicks);
    }

    /// <summary>Why the member may not be replaced yet, after the word "Waiting"; null if it may. Asks the other members.</summary>
    public string? FindObstacle(SiloNumber member)
    {
        if (FindObjection(member) is { } objection)
        {
            return objection;
        }

        // A silo that has only just started would find no witness, and propose the replacement as soon as it hears a leader.
        var known = services.Peers.Current;
        if (!metadata.Replica.ReachesMajority)
        {
            return $"for a majority of the cluster, which {known.OwnName} does not hear. Start the other servers, or this one with the directory that "
                + $"{known.NameOf(member)} had before. If those are lost for good, \"bayou recover\" makes {known.OwnName} a cluster of its own";
        }

        var witnesses = FindWitnesses();
        var inquiry = _inquiries[member] = _inquiries.GetValueOrDefault(member) ?? new Inquiry { AskedAt = _tick - QuestionTicks };
        if (_tick - inquiry.AskedAt >= QuestionTicks)
        {
            inquiry.AskedAt = _tick;
            witnesses.ForEach(silo => send(known.NameOf(silo)!, new Wire.Formation { Replaced = member.Value, Applied = metadata.Replica.AppliedIndex }));
        }

        return witnesses
            .Select(silo => inquiry.Answers.TryGetValue(silo, out var answer) && _tick - answer.Tick <= AnswerTicks ? answer.Objection
                : $"for {known.NameOf(silo)} to say whether the cluster can do without the former directory of {known.NameOf(member)}")
            .FirstOrDefault(static obstacle => obstacle.Length > 0);
    }

    /// <summary>Takes the question or the answer of another member.</summary>
    public void OnWord(string peer, SiloNumber from, Wire.Formation word)
    {
        var member = new SiloNumber(word.Replaced);
        if (word.HasObjection)
        {
            _inquiries.GetValueOrDefault(member)?.Answers[from] = (word.Objection, _tick);
        }
        else if (word.Vouched.Count > 0)
        {
            foreach (var group in word.Vouched)
            {
                _vouchedAt[(member, new GroupId(group))] = _tick;
            }
        }
        else if (metadata.Replica.AppliedIndex >= word.Applied && metadata.Machine.Silos.Present.Contains(member))
        {
            if (word.Doubts.Count > 0)
            {
                _ = VouchAsync(peer, member, word.Doubts);
            }
            else
            {
                send(peer, new Wire.Formation { Replaced = word.Replaced, Objection = FindObjection(member) ?? string.Empty });
            }
        }
    }

    private static string Describe(IEnumerable<string> channels) => channels.ToList() switch
    {
        [var only] => new ChannelName(only).Described,
        var many => $"{new ChannelName(many[0]).Described} and of {many.Count - 1} more",
    };

    /// <summary>Whether a replica votes, and its log holds no change of voters that the others may have committed. On the replica's worker.</summary>
    private static bool KnowsVoters(Replica replica) => replica is { IsDamaged: false, Membership: var members }
        && members.Voters.Concat(members.VotersOutgoing).Contains(replica.Id.Value)
        && replica.Unapplied().ToArray().Where(static entry => entry.IsConfChange)
            .SelectMany(static entry => ConfChange.Decode(entry.Data).Steps).All(static step => step.Kind == ConfChangeKind.AddLearner);

    private void Expire<TKey>(Dictionary<TKey, long> ticks, int age)
        where TKey : notnull
    {
        foreach (var (key, tick) in ticks)
        {
            if (_tick - tick >= age)
            {
                ticks.Remove(key);
            }
        }
    }

    /// <summary>The other live members, without those of an earlier release, which would not answer.</summary>
    private List<SiloNumber> FindWitnesses() =>
    [
        .. from silo in services.Peers.Current.Silos.Keys
           where silo != services.Peers.Current.Own && services.Liveness.IsAlive(silo) && !(services.Level.KnownBy(silo) < FormatLevels.Replacements)
           orderby silo
           select silo,
    ];

    /// <summary>Asks the others to vouch for the groups in which this silo has no vote. It asks again before their answers run out.</summary>
    private void Doubt(SiloNumber member, IEnumerable<GroupId> groups)
    {
        var doubts = groups.Select(findReplica).OfType<Replica>().Where(static replica => replica.IsVoteless)
            .ToDictionary(static replica => replica.Group.Value, static replica => replica.AppliedIndex);
        if (doubts.Count > 0 && _doubtedAt.TryAdd(member, _tick))
        {
            FindWitnesses().ForEach(silo => send(
                services.Peers.Current.NameOf(silo)!,
                new Wire.Formation { Replaced = member.Value, Applied = metadata.Replica.AppliedIndex, Doubts = { doubts } }));
        }
    }

    private async Task VouchAsync(string peer, SiloNumber member, IDictionary<ulong, ulong> doubts)
    {
        // One after the other: Task.WhenAll would go on in the thread pool, which the simulation does not control.
        var known = new List<GroupId>();
        foreach (var (group, applied) in doubts)
        {
            if (findReplica(new GroupId(group)) is { } replica && await replica.QueryAsync(() => replica.AppliedIndex >= applied && KnowsVoters(replica)))
            {
                known.Add(replica.Group);
            }
        }

        await metadata.QueryAsync(machine =>
        {
            var vouched = known.Where(group => machine.Find(group) is { } placement
                && placement.On(services.Peers.Current.Own) is not null && FindTooFew(placement, member) is null).ToList();
            if (vouched.Count > 0)
            {
                send(peer, new Wire.Formation { Replaced = member.Value, Vouched = { vouched.Select(static group => group.Value) } });
            }

            return vouched.Count;
        });
    }

    /// <summary>This silo's own reason against the replacement; null if it has none.</summary>
    private string? FindObjection(SiloNumber member)
    {
        var entry = metadata.Machine.Silos.All[member];
        var name = entry.Identity.Name;
        if (member == services.Peers.Current.Own || services.Liveness.IsAlive(member))
        {
            return $"for the other server that is called {name} to stop";
        }

        if (entry.IsLeaving)
        {
            return $"for the removal of the former server {name} to end";
        }

        var lacking = metadata.Machine.Channels
            .Where(channel => channel.Value.On(member) is not null && FindTooFew(channel.Value, member) is not null).ToList();
        Doubt(member, lacking.Select(static channel => channel.Value.Group));
        var byIsOnly = (from channel in lacking
                        let voters = FindTooFew(channel.Value, member, isVouchedFor: _vouchedAt.ContainsKey((member, channel.Value.Group)))
                        where voters is not null
                        select (channel.Key, IsOnly: voters.All(voter => new ReplicaId(voter).Silo == member)))
            .ToLookup(static channel => channel.IsOnly, static channel => channel.Key);
        var advice = $"If it is lost, give it up with \"bayou cluster remove {name}\" at another server";
        return byIsOnly.Contains(true)
            ? $"for an operator: this data directory is empty, and the one that {name} had before has the only copy of {Describe(byIsOnly[true])}. "
                + $"Start the server with that directory. {advice}"
            : byIsOnly.Contains(false)
            ? $"for other servers or an operator: this data directory is empty, and too few running servers have a copy of {Describe(byIsOnly[false])}. "
                + $"Start the others, or this one with the directory that {name} had before. {advice}"
            : null;
    }

    /// <summary>Finds replicas that may be a channel's voters, and of which fewer than half are left without the member; null for none.</summary>
    private IReadOnlyList<ulong>? FindTooFew(ChannelPlacement placement, SiloNumber member, bool isVouchedFor = false)
    {
        ulong[] holders = [.. placement.Replicas, .. placement.Leaving];

        // A stream with memory storage is not expected to outlive its servers. With one or two it goes on or begins empty; with more it could be stuck.
        if (holders.Length <= 2 && placement.Stream?.IsInMemory() == true)
        {
            return null;
        }

        var (own, replica) = (services.Peers.Current.Own, findReplica(placement.Group));
        List<IReadOnlyList<ulong>> sets = [holders];
        if (placement.On(own) is not null && !(isVouchedFor && replica is { IsVoteless: true }))
        {
            // The group may have dropped its leaving voters without their knowledge, once all the others vote.
            var voters = replica?.Membership.Voters ?? placement.Founders;
            sets.AddRange(voters, replica?.Membership.VotersOutgoing ?? [], placement.Replicas.All(voters.Contains) ? placement.Replicas : []);
        }

        return sets.Find(set => set.Count(IsLeft) * 2 < set.Count);

        bool IsLeft(ulong voter) => holders.Contains(voter) && new ReplicaId(voter).Silo is var silo && silo != member
            && (silo == own ? replica is { IsDamaged: false } : services.Liveness.IsAlive(silo));
    }

    private sealed class Inquiry
    {
        public long AskedAt { get; set; }

        public Dictionary<SiloNumber, (string Objection, long Tick)> Answers { get; } = [];
    }
}
