using Bayou.Import.Wire;

namespace Bayou.Import.Subscriptions;

/// <summary>The subscriptions of one channel by the server's id for them, updated record by record.</summary>
internal sealed class SubscriptionRecords
{
    private readonly SortedDictionary<ulong, StoredSubscription> _subscriptions = [];

    public IEnumerable<StoredSubscription> All => _subscriptions.Values;

    public StoredSubscription? Find(Func<StoredSubscription, bool> predicate) => _subscriptions.Values.FirstOrDefault(predicate);

    public StoredSubscription Create(SubState state) => _subscriptions[state.Id] = new StoredSubscription(state);

    /// <summary>Replaces a subscription's state and keeps its pending messages.</summary>
    public void Update(SubState state)
    {
        if (_subscriptions.TryGetValue(state.Id, out var known))
        {
            known.State = state;
        }
        else
        {
            Create(state);
        }
    }

    public void Remove(ulong id) => _subscriptions.Remove(id);

    public void Send(ulong id, ulong sequence)
    {
        if (_subscriptions.TryGetValue(id, out var subscription))
        {
            subscription.State.LastSent = Math.Max(subscription.State.LastSent, sequence);
            subscription.Pending.Add(sequence);
        }
    }

    public void Acknowledge(ulong id, ulong sequence)
    {
        if (_subscriptions.TryGetValue(id, out var subscription))
        {
            subscription.Pending.Remove(sequence);
        }
    }
}

/// <summary>A subscription as the server stores it; each member of a queue group is a separate one.</summary>
internal sealed class StoredSubscription(SubState state)
{
    public SubState State { get; set; } = state;

    /// <summary>Sequences that were sent and not acknowledged.</summary>
    public SortedSet<ulong> Pending { get; } = [];

    public bool IsQueueMember => State.QueueGroup.Length > 0;

    /// <summary>Also true for a durable name outside a queue group, because old servers did not set the flag for plain durables.</summary>
    public bool IsDurable => State.IsDurable || (!IsQueueMember && State.DurableName.Length > 0);

    public SourceMember ToMember() => new(State.ClientId, State.Inbox, State.AckInbox, State.MaxInFlight, State.AckWaitSeconds);
}
