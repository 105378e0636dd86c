using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Proposals that wait while a new leader reads its stream. Requests that need the subjects wait for all of it; most publishes wait only for the ids of the
/// duplicate window. On the worker.
/// </summary>
internal sealed class WaitingProposals(ChannelReplica channel)
{
    /// <summary>Most proposals that wait for the stream to be read; further ones are refused, and their senders retry.</summary>
    private const int MaxWaiting = 4096;

    private readonly List<Proposal> _waiting = [];
    private bool _hasPublish;

    /// <summary>As the leader: keeps a proposal back until enough of the stream is read, or refuses it for a move. False if it may be proposed now.</summary>
    public bool Defers(Proposal proposal)
    {
        if (channel.Hold.RefusesWhileStill(proposal))
        {
            return true;
        }

        if (!channel.TailReader.IsReading && !(channel.Gaps.AwaitsGap && proposal is PublishProposal))
        {
            return false;
        }

        // No publish overtakes one that waits.
        if (proposal is PublishProposal publish && !_hasPublish && !channel.Gaps.AwaitsGap)
        {
            if (channel.Tail?.TakesEarly(publish.Header) == true)
            {
                return false;
            }

            _hasPublish = true;
        }

        if (_waiting.Count >= MaxWaiting)
        {
            proposal.Fail(new ReplicaUnavailableException("The stream is being read.") { Reason = ReplicaUnavailability.Unknown });
        }
        else
        {
            _waiting.Add(proposal);
        }

        return true;
    }

    public void AdmitAll(ReplicaWorker worker)
    {
        var waiting = _waiting.ToArray();
        _waiting.Clear();
        _hasPublish = false;
        foreach (var proposal in waiting)
        {
            channel.Replica.Admit(proposal);
        }

        worker.Touch(channel.Replica);
    }

    public void AbandonAll()
    {
        foreach (var proposal in _waiting)
        {
            proposal.Fail(ProposalQueue.NotLeader(leader: null));
        }

        _waiting.Clear();
        _hasPublish = false;
    }
}
