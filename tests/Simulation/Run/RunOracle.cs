using Bayou.Records;
using Bayou.Simulation.Engine;

namespace Bayou.Simulation.Run;

/// <summary>
/// Check of all replicas of a run at every step, for the promises in figure 3 of the Raft paper: one leader in a term, which has all that was committed in
/// earlier terms; one entry for an index and a term, in whatever log; and one entry at an index, on whatever replica and at whatever time it is applied. The
/// oracle knows only what the programs report.
/// </summary>
public sealed class RunOracle(RunStatistics statistics, Trace trace)
{
    private readonly Dictionary<(GroupId Group, ulong Term), string> _leaders = [];
    private readonly Dictionary<GroupId, string> _lastLeader = [];
    private readonly Dictionary<(GroupId Group, ulong Index), (ulong Term, uint Hash, string Silo)> _applied = [];
    private readonly Dictionary<(GroupId Group, ulong Index, ulong Term), uint> _appended = [];
    private readonly Dictionary<(string Silo, GroupId Group), ulong> _appliedTo = [];
    private readonly SortedDictionary<string, Func<GroupId, bool>> _leases = new(StringComparer.Ordinal);

    /// <summary>For each term the newest entry that was applied while no later term had a leader: it was committed in that term, or before.</summary>
    private readonly Dictionary<GroupId, SortedDictionary<ulong, ulong>> _committedBy = [];
    private readonly Dictionary<GroupId, ulong> _latestTerm = [];

    /// <summary>Leaders that have not applied an entry since their election.</summary>
    private readonly Dictionary<GroupId, string> _untried = [];
    private readonly Dictionary<GroupId, ulong> _firsts = [];
    private readonly Dictionary<(string Silo, GroupId Group), ulong> _reigns = [];

    /// <summary>Called when much is under way at once in a group, so that a fault would hit it in the middle.</summary>
    public Action Moment { get; set; } = static () => { };

    /// <summary>Called with the silo that has just won an election, before any other has heard of it.</summary>
    public Action<string, GroupId> Elected { get; set; } = static (_, _) => { };

    /// <summary>Called with the latest leader of a group when it applies its first entry since the election.</summary>
    public Action<string, GroupId> FirstApplied { get; set; } = static (_, _) => { };

    /// <summary>Called with a complaint when two replicas hold the lease of one group.</summary>
    public Action<string> LeasesOverlap { get; set; } = static complaint => throw new SimulationFailureException(complaint);

    /// <summary>Notes that a replica has won an election; <paramref name="lastIndex"/> is the end of its log.</summary>
    public void OnElected(string silo, GroupId group, ulong term, ulong lastIndex)
    {
        trace.Write(silo, $"is elected in group {group.Value}, term {term}, with entries up to {lastIndex}");
        _latestTerm[group] = Math.Max(term, _latestTerm.GetValueOrDefault(group));
        foreach (var (earlier, index) in _committedBy.GetValueOrDefault(group) ?? [])
        {
            if (earlier < term && index > lastIndex)
            {
                throw new SimulationFailureException(
                    $"Leader completeness: {silo} leads group {group} in term {term} with entries up to {lastIndex}, and {index} was committed by term "
                        + $"{earlier}.");
            }
        }

        if (!_leaders.TryAdd((group, term), silo) && _leaders[(group, term)] != silo)
        {
            throw new SimulationFailureException($"Election safety: {_leaders[(group, term)]} and {silo} both lead group {group} in term {term}.");
        }

        statistics.Count(Happening.LeaderElected);
        _untried[group] = silo;
        Elected(silo, group);
        Moment();
    }

    /// <summary>Sets the function that asks the process on a silo whether it holds the lease of a group; null once it has ended.</summary>
    public void SetLease(string silo, Func<GroupId, bool>? holds)
    {
        _leases.Remove(silo);
        if (holds is not null)
        {
            _leases[silo] = holds;
        }
    }

    /// <summary>Notes that a replica leads its group, and has applied everything from before.</summary>
    public void OnLeading(string silo, GroupId group, ulong term)
    {
        trace.Write(silo, $"leads group {group.Value} in term {term}");
        if (_lastLeader.TryGetValue(group, out var before) && before != silo)
        {
            statistics.Count(Happening.LeaderChanged);
        }

        _lastLeader[group] = silo;
        _reigns[(silo, group)] = term;
        CheckLeases(group);
        Moment();
    }

    /// <summary>Latest term in which a silo has led a group.</summary>
    public ulong ReignOf(string silo, GroupId group) => _reigns[(silo, group)];

    /// <summary>Notes that a membership took effect; <paramref name="isJoint"/> for one between two others.</summary>
    public void OnMembership(string silo, GroupId group, bool isJoint)
    {
        trace.Write(silo, $"group {group.Value} has {(isJoint ? "old and new" : "new")} members");
        if (isJoint)
        {
            statistics.Count(Happening.JointMembership);
        }

        Moment();
    }

    /// <summary>Notes that a replica has an entry in its durable log.</summary>
    public void OnAppended(string silo, GroupId group, ulong index, ulong term, ReadOnlySpan<byte> data)
    {
        var hash = Checksum.Crc32C(data);
        if (!_appended.TryAdd((group, index, term), hash) && _appended[(group, index, term)] != hash)
        {
            throw new SimulationFailureException(
                $"Log matching: {silo} has another entry {index} of term {term} of group {group} in its log than somebody else.");
        }
    }

    /// <summary>Notes that a replica applies an entry.</summary>
    public void OnApplied(string silo, GroupId group, ulong index, ulong term, ReadOnlySpan<byte> data)
    {
        CheckLeases(group);
        var hash = Checksum.Crc32C(data);
        trace.Write(silo, $"applies {index} of term {term} in group {group.Value}");

        // A silo that left a group and joins it again has a new replica, which starts at the first entry.
        if (index > 1 && _appliedTo.TryGetValue((silo, group), out var before) && index != before + 1)
        {
            throw new SimulationFailureException($"{silo} applies entry {index} of group {group} after {before}.");
        }

        _appliedTo[(silo, group)] = index;
        var committed = _committedBy.TryGetValue(group, out var known) ? known : _committedBy[group] = [];
        var latest = _latestTerm.GetValueOrDefault(group);
        committed[latest] = Math.Max(index, committed.GetValueOrDefault(latest));
        if (!_applied.TryAdd((group, index), (term, hash, silo)) && _applied[(group, index)] is var other && (other.Term, other.Hash) != (term, hash))
        {
            throw new SimulationFailureException(
                $"State machine safety: at index {index} of group {group}, {silo} applies an entry of term {term}, and {other.Silo} has applied another one "
                    + $"of term {other.Term}.");
        }

        if (_untried.GetValueOrDefault(group) == silo)
        {
            _untried.Remove(group);
            FirstApplied(silo, group);
        }
    }

    /// <summary>Notes that an entry which a replica applies drops the messages of a channel below a sequence.</summary>
    public void OnTrimmed(GroupId group, ulong firstSequence) => _firsts[group] = Math.Max(firstSequence, FirstSequenceOf(group));

    /// <summary>Oldest message of a channel that no replica has dropped.</summary>
    public ulong FirstSequenceOf(GroupId group) => _firsts.GetValueOrDefault(group, 1UL);

    /// <summary>Notes that a replica is at an index without having applied the entries before it: after a restart, or by a snapshot.</summary>
    public void OnPositioned(string silo, GroupId group, ulong index)
    {
        trace.Write(silo, $"stands at {index} in group {group.Value}");
        _appliedTo[(silo, group)] = index;
    }

    /// <summary>Notes a new process, whose replicas then report their positions.</summary>
    public void OnStarted(string silo)
    {
        foreach (var key in _appliedTo.Keys.Where(key => key.Silo == silo).ToArray())
        {
            _appliedTo.Remove(key);
        }
    }

    /// <summary>Notes that a replica starts without data.</summary>
    public void OnBegun(string silo, GroupId group)
    {
        trace.Write(silo, $"begins anew in group {group.Value}");
        _appliedTo.Remove((silo, group));
    }

    /// <summary>
    /// Notes that a replica may have acknowledged entries which exist nowhere any more. With damage to a minority none of them can have been committed.
    /// </summary>
    public void OnLost(string silo, GroupId group, ulong lastHeldIndex, ulong lastKnownIndex)
    {
        trace.Write(silo, $"has lost entries after {lastHeldIndex}, up to {lastKnownIndex}, of group {group.Value}");
        if (lastKnownIndex > lastHeldIndex && _applied.TryGetValue((group, lastHeldIndex + 1), out var known))
        {
            throw new SimulationFailureException($"{silo} has lost entries after {lastHeldIndex} of group {group}, and {known.Silo} has applied one.");
        }
    }

    /// <summary>Adds a line to the trace.</summary>
    public void Note(string silo, GroupId group, string what) => trace.Write(silo, $"group {group.Value}: {what}");

    /// <summary>Notes that a silo which had lost its data has everything again.</summary>
    public void OnReadmitted(string silo)
    {
        trace.Write(silo, $"has everything again");
        statistics.Count(Happening.SiloReadmitted);
    }

    /// <summary>Counts an event.</summary>
    public void On(Happening happening) => statistics.Count(happening);

    private void CheckLeases(GroupId group)
    {
        string? holder = null;
        foreach (var (silo, holds) in _leases)
        {
            if (!holds(group))
            {
                continue;
            }

            if (holder is not null)
            {
                LeasesOverlap($"Both {holder} and {silo} are sure to lead group {group.Value}.");
            }

            holder = silo;
        }
    }
}
