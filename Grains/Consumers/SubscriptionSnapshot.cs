using System.Collections.ObjectModel;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Consumers;

/// <summary>State of a subscription in its channel's log at one moment, copied so that it may be read on any thread.</summary>
internal sealed record SubscriptionSnapshot(
    string DurableName, string QueueGroup, ClientId Client, ulong LastSent, ulong ReservedTo, IReadOnlyList<SequenceRange> Pending,
    IReadOnlyDictionary<ulong, uint> Failed, IReadOnlyList<MemberState> Members)
{
    /// <summary>Deliveries of a consumer so far.</summary>
    public ulong Deliveries { get; init; }

    /// <inheritdoc cref="SubscriptionState.Waits"/>
    public IReadOnlyDictionary<ulong, RedeliveryWait> Waits { get; init; } = ReadOnlyDictionary<ulong, RedeliveryWait>.Empty;

    /// <inheritdoc cref="SubscriptionState.Activity"/>
    public ConsumerActivity? Activity { get; init; }

    /// <inheritdoc cref="SubscriptionState.Resent"/>
    public IReadOnlyList<ResentLetter> Resent { get; init; } = [];

    public bool IsQueueGroup => QueueGroup.Length > 0;

    /// <summary>How many messages beyond <see cref="LastSent"/> the members can hold unacknowledged: all members together, or the single active one.</summary>
    public ulong InHand(bool isSingleActive)
    {
        var limits = Members.Select(static member => (long)member.MaxInFlight).DefaultIfEmpty();
        var pending = Pending.Sum(static range => (long)(range.Last - range.First) + 1);
        return (ulong)Math.Max(0, (isSingleActive ? limits.Max() : limits.Sum()) - pending);
    }

    /// <summary>Passes the pending messages to an order, except for some, which are returned one by one.</summary>
    public List<SequenceRange> InheritInto(KeyOrder order, IEnumerable<ulong> except)
    {
        var (exceptions, kept) = (new Queue<ulong>(except.Order()), new List<SequenceRange>());
        foreach (var range in Pending)
        {
            var first = range.First;
            while (exceptions.TryPeek(out var sequence) && sequence <= range.Last)
            {
                if (exceptions.Dequeue() >= first)
                {
                    order.Inherit(new SequenceRange(first, sequence - 1));
                    kept.Add(new SequenceRange(sequence, sequence));
                    first = sequence + 1;
                }
            }

            order.Inherit(range with { First = first });
        }

        return kept;
    }

    public static SubscriptionSnapshot? Of(SubscriptionState? state) => state is null
        ? null
        : new(
            state.DurableName, state.QueueGroup, state.Client, state.LastSent, state.ReservedTo, [.. state.Pending.Ranges],
            new Dictionary<ulong, uint>(state.Failed), [.. state.Members])
        {
            Deliveries = state.Deliveries,
            Waits = state.Waits is { } waits ? new Dictionary<ulong, RedeliveryWait>(waits) : ReadOnlyDictionary<ulong, RedeliveryWait>.Empty,
            Activity = state.Activity,
            Resent = [.. state.Resent],
        };
}
