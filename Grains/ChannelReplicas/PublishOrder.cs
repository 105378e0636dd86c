using Bayou.Grains.Channels;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// As the leader: restores the order in which one gateway sent its batches to a channel, and recognises repeated batches. Calls may overtake each other, and a
/// gateway that got no answer repeats its call here or at another leader. Each batch has a number, and says how many batches were under way ahead of it.
/// Invariants: a waiting batch has a number above <see cref="_last"/> + 1; a number is proposed once.
/// </summary>
internal sealed class PublishOrder(ChannelStateMachine machine, ulong producerId)
{
    /// <summary>Most batches that may wait: more than any gateway has under way at a time.</summary>
    private const int MaxWaiting = 64;

    private readonly SortedDictionary<ulong, PublishProposal> _waiting = [];
    private readonly Dictionary<ulong, PublishProposal> _proposed = [];
    private ulong _last = machine.FindProducer(producerId)?.LastNumber ?? 0;

    /// <summary>
    /// Adds to <paramref name="due"/> the batch, unless an earlier one is missing, and the batches that waited for it. True if the batch repeats one that is
    /// stored or under way.
    /// </summary>
    public bool Take(PublishProposal batch, List<Proposal> due)
    {
        var number = batch.Header.BatchNumber;
        if (number <= _last)
        {
            return Repeat(number, batch);
        }

        if (batch.Header.Ahead > 0 && number > _last + 1)
        {
            Keep(number, batch);
            return false;
        }

        Release(number, batch, due);
        while (_waiting.Remove(_last + 1, out var next))
        {
            Release(_last + 1, next, due);
        }

        FailOvertaken();
        return false;
    }

    /// <summary>Forgets a proposed batch once it is applied or refused.</summary>
    public void OnDecided(ulong number) => _proposed.Remove(number);

    /// <summary>Fails the waiting batches when this replica stops leading, so that they are sent to the next leader.</summary>
    public void Abandon()
    {
        foreach (var batch in _waiting.Values)
        {
            batch.Fail(ProposalQueue.NotLeader(leader: null));
        }

        _waiting.Clear();
    }

    private void Release(ulong number, PublishProposal batch, List<Proposal> due)
    {
        _last = number;
        _proposed.Add(number, batch);
        due.Add(batch);
    }

    private bool Repeat(ulong number, PublishProposal batch)
    {
        if (_proposed.TryGetValue(number, out var underWay))
        {
            underWay.Attach(batch);
            return true;
        }

        if (machine.FindProducer(producerId) is { } stored && stored.TryFind(number, out var firstSequence, out var verdicts))
        {
            batch.Complete(new StoredBatch(firstSequence, verdicts));
            return true;
        }

        Overtaken(number, batch);
        return false;
    }

    /// <summary>Fails waiting batches that a later batch has overtaken: their predecessor never came, and their gateway has moved on.</summary>
    private void FailOvertaken()
    {
        while (_waiting.Count > 0 && _waiting.Keys.First() is var oldest && oldest <= _last)
        {
            _waiting.Remove(oldest, out var abandoned);
            Overtaken(oldest, abandoned!);
        }
    }

    private void Keep(ulong number, PublishProposal batch)
    {
        if (_waiting.Remove(number, out var earlier))
        {
            // The gateway has given up the earlier call, or both are under way, so both calls get the same answer.
            batch.Attach(earlier);
        }
        else if (_waiting.Count >= MaxWaiting)
        {
            batch.Fail(OutOfOrder($"Batch {number} arrived long before what precedes it."));
            return;
        }

        _waiting.Add(number, batch);
    }

    private static void Overtaken(ulong number, PublishProposal batch) =>
        batch.Fail(OutOfOrder($"Batch {number} arrived after a later one, and is not stored."));

    private static ReplicaUnavailableException OutOfOrder(string message) => new(message) { Reason = ReplicaUnavailability.OutOfOrder };
}
