using System.Diagnostics.CodeAnalysis;
using Bayou.Raft;

namespace Bayou.Replication;

/// <summary>
/// The proposals of one replica: those that wait for a leader, and those in its log that are not applied yet. Every one of them
/// is completed or failed once, but for the state machine's own, which have no proposer to answer.
/// </summary>
internal sealed class ProposalQueue
{
    private readonly Queue<Proposal> _own = new();
    private readonly Queue<Proposal> _waiting = new();
    private readonly Queue<(ulong Index, ulong Term, Proposal Proposal)> _proposed = new();

    public bool HasWaiting => _own.Count > 0 || _waiting.Count > 0;

    public bool IsEmpty => !HasWaiting && _proposed.Count == 0;

    /// <summary>Whether all proposals under way <see cref="Proposal.MayStayInDoubt"/>.</summary>
    public bool MayStayInDoubt => _proposed.All(static next => next.Proposal.MayStayInDoubt);

    public void Add(Proposal proposal) => _waiting.Enqueue(proposal);

    /// <summary>Adds a command that the leader's state machine already counts on. It precedes all that are yet to be prepared, and never expires.</summary>
    public void AddOwn(Proposal proposal) => _own.Enqueue(proposal);

    /// <summary>Leadership is lost. A later term begins from what is applied, and must not meet the commands of this one.</summary>
    public void DropOwn() => _own.Clear();

    public bool TryTake([NotNullWhen(true)] out Proposal? proposal) => _own.TryDequeue(out proposal) || _waiting.TryDequeue(out proposal);

    /// <summary>A proposal is in the log; its first command is the entry at <paramref name="index"/>.</summary>
    public void OnProposed(ulong index, ulong term, Proposal proposal) => _proposed.Enqueue((index, term, proposal));

    /// <summary>An entry was applied: answers its proposer.</summary>
    public void OnApplied(in Entry entry, object? result)
    {
        if (!_proposed.TryPeek(out var next) || next.Index > entry.Index)
        {
            return;
        }

        if (next.Index == entry.Index && next.Term == entry.Term)
        {
            next.Proposal.Complete(result);
        }
        else
        {
            next.Proposal.Fail(new ReplicaUnavailableException("Another leader's entry stands where the proposal should."));
        }

        // Only now: a proposal whose completion throws is failed with the others.
        _proposed.Dequeue();
    }

    /// <summary>Leadership is lost: fails the proposals under way, since this replica can no longer tell their outcome.</summary>
    public void FailProposed(string? leader)
    {
        while (_proposed.TryDequeue(out var next))
        {
            next.Proposal.Fail(new ReplicaUnavailableException("Leadership was lost while the proposal was under way.") { Leader = leader });
        }
    }

    /// <summary>The store is unreachable: fails the proposals under way so that proposers need not wait for it. Their outcome shows when it is back.</summary>
    public void ReleaseProposers()
    {
        foreach (var (_, _, proposal) in _proposed)
        {
            proposal.Fail(NoStore());
        }
    }

    /// <summary>Another silo leads: refuses the waiting proposals and names that leader.</summary>
    public void RefuseWaiting(string? leader)
    {
        while (_waiting.TryDequeue(out var proposal))
        {
            proposal.Fail(NotLeader(leader));
        }
    }

    /// <summary>Fails the waiting proposals whose deadline has passed.</summary>
    public void Expire(long now)
    {
        while (_waiting.TryPeek(out var oldest) && oldest.Deadline <= now)
        {
            _waiting.Dequeue();
            oldest.Fail(NoQuorum());
        }
    }

    public static ReplicaUnavailableException NoQuorum() =>
        new("The group has no leader.") { Reason = ReplicaUnavailability.NoQuorum };

    /// <summary>Failure of a store that may be back in a moment.</summary>
    public static ReplicaUnavailableException NoStore() =>
        new("The store is out of reach.") { Reason = ReplicaUnavailability.Unknown };

    public static ReplicaUnavailableException NotLeader(string? leader) =>
        new("Another server leads the group.") { Reason = ReplicaUnavailability.NotLeader, Leader = leader };
}
