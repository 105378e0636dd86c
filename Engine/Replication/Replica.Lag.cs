using Bayou.Replication.Peers;

namespace Bayou.Replication;

/// <summary>A replica that lacks entries which another one had after this silo's start; see <see cref="LaggingReplicas"/>.</summary>
internal sealed partial class Replica
{
    private (ulong Term, ulong Index) _goal;
    private volatile bool _isBehind;

    /// <summary>Whether the replica still lacks those entries. Any thread.</summary>
    public bool IsBehind => _isBehind;

    /// <summary>The last entry of the log.</summary>
    public (ulong Term, ulong Index) End => Node is { } node ? (node.LastTerm, node.LastIndex)
        : _asleep is { } asleep ? (asleep.Term, asleep.LastIndex)
        : _unapplied is [.., var last] ? (last.Term, last.Index)
        : (_position.AppliedTerm, _position.AppliedIndex);

    /// <summary>
    /// Has the group elect a leader, if it has none and another replica's log ends later than this one. Logs compare as in an election, so any leader brings
    /// this one as far: it has that entry, or writes one of a later term.
    /// </summary>
    public void CatchUpWith((ulong Term, ulong Index) end)
    {
        if (end.CompareTo(End) > 0 && end.CompareTo(_goal) > 0)
        {
            (_goal, _isBehind) = (end, true);
            if (!IsAwake)
            {
                _worker.AttendLater(this);
            }
        }
    }

    /// <summary>Wakes the voters that have joined while this replica was away. Those that it asks for votes may all have left.</summary>
    private void CallNewVoters()
    {
        if (_isBehind && Leader is null && _callTicks++ % TicksBetweenCalls == 0 && WantedMembers() is { } wanted)
        {
            Call(wanted.Voters.Except([.. Membership.Voters, Id.Value]).Select(static voter => new ReplicaId(voter)));
        }
    }

    private void NoticeCatchingUp()
    {
        if (_isBehind && End.CompareTo(_goal) >= 0)
        {
            _isBehind = false;
        }
    }
}
