using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Chooses the pull request that gets the next message of a consumer with a <see cref="PullPriority"/>, and keeps the pin of its pinned client. The pin is in
/// no log: a new leader pins the first client that pulls. Used in the turns of the delivery.
/// </summary>
/// <param name="createPin">Makes a pin for a client of the named group.</param>
/// <param name="advise">Announces that a client has got or lost a pin.</param>
internal sealed class PriorityGroup(Func<string, ConsumerPin> createPin, Action<ConsumerEvent, ConsumerPin> advise)
{
    private long _pulledAt;

    public ConsumerPin? Pin { get; private set; }

    /// <summary>When the pinned client loses its pin unless it pulls again.</summary>
    public long PinEndsAt(ConsumerSettings settings) =>
        Pin is null ? DeliveryPump.Never : settings.Priority == PullPriority.PinnedClient ? _pulledAt + settings.PinTimeout.Ticks : 0;

    /// <summary>Notes a new request; false if it claims a pin while another client has one.</summary>
    public bool Admit(ConsumerReceiver request, long now)
    {
        _pulledAt = request.PinId is not null && request.PinId == Pin?.Id ? now : _pulledAt;
        return Pin is null || !HasLostPin(request);
    }

    public bool HasLostPin(ConsumerReceiver request) => request.PinId is not null && request.PinId != Pin?.Id;

    /// <summary>
    /// The request whose turn it is, or one that <see cref="HasLostPin"/> and must be told so; null if all go on waiting. <paramref name="pending"/> counts
    /// the undelivered messages including the next one.
    /// </summary>
    public ConsumerReceiver? Choose(PullPriority priority, LinkedList<ConsumerReceiver> free, long pending, long unacknowledged)
    {
        ConsumerReceiver? best = null;
        foreach (var request in free)
        {
            var rank = request.Order?.Rank;
            var isNext = priority switch
            {
                PullPriority.PinnedClient => Pin is null || request.PinId is not null,
                PullPriority.Overflow => rank is null or { MinPending: <= 0, MinAckPending: <= 0 }
                    || (rank.MinPending > 0 && pending >= rank.MinPending) || (rank.MinAckPending > 0 && unacknowledged >= rank.MinAckPending),
                _ => rank is null or { Priority: 0 },
            };
            if (isNext)
            {
                return request;
            }

            best = priority == PullPriority.Prioritized && (best is null || rank!.Priority < best.Order!.Rank!.Priority) ? request : best;
        }

        return best;
    }

    /// <summary>The pin under which a chosen request gets a message: the present one, or a new one that holds after <see cref="Confirm"/>.</summary>
    public ConsumerPin? Offer(ConsumerReceiver request) => Pin ?? (request.Order?.Rank is { } rank ? createPin(rank.Group) : null);

    /// <summary>Pins the client of a request that has got a message with the offered pin.</summary>
    public void Confirm(ConsumerReceiver request, ConsumerPin pin, long now)
    {
        if (Pin is null)
        {
            (Pin, request.PinId, _pulledAt) = (pin, pin.Id, now);
            advise(ConsumerEvent.Pinned, pin);
        }
    }

    public void Unpin(ConsumerEvent reason)
    {
        if (Pin is { } pin)
        {
            Pin = null;
            advise(reason, pin);
        }
    }
}
