using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Wire = Bayou.Replication.Peers.Wire;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Decides whether an empty server may take the place of a member that is down. Its directory may be empty by mistake, so only an operator gives up what the
/// running servers may lack. Half of a group's voters have each committed entry among them. Only the group's replicas know who votes, so every live member is
/// asked, and all must agree. Runs on the metadata's worker.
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

        // An earlier release would not answer.
        var witnesses = known.Silos.Keys
            .Where(silo => silo != known.Own && services.Liveness.IsAlive(silo) && !(services.Level.KnownBy(silo) < FormatLevels.Replacements))
            .Order().ToList();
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
        else if (metadata.Replica.AppliedIndex >= word.Applied && metadata.Machine.Silos.Present.Contains(member))
        {
            send(peer, new Wire.Formation { Replaced = word.Replaced, Objection = FindObjection(member) ?? string.Empty });
        }
    }

    private static string Describe(IEnumerable<string> channels) => channels.ToList() switch
    {
        [var only] => new ChannelName(only).Described,
        var many => $"{new ChannelName(many[0]).Described} and of {many.Count - 1} more",
    };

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

        var byIsOnly = (from channel in metadata.Machine.Channels
                        where channel.Value.On(member) is not null
                        let voters = FindTooFew(channel.Value, member)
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
    private IReadOnlyList<ulong>? FindTooFew(ChannelPlacement placement, SiloNumber member)
    {
        ulong[] holders = [.. placement.Replicas, .. placement.Leaving];

        // A stream with memory storage is not expected to outlive its servers. With one or two it goes on or begins empty; with more it could be stuck.
        if (holders.Length <= 2 && placement.Stream?.IsInMemory() == true)
        {
            return null;
        }

        var (own, replica) = (services.Peers.Current.Own, findReplica(placement.Group));
        List<IReadOnlyList<ulong>> sets = [holders];
        if (placement.On(own) is not null)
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
