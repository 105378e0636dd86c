using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records.Retries;
using Bayou.Replication.Peers;
using Bayou.Storage;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Sends what is planned for a member, one delivery after the other. Planned sequences without a message, or with one that <c>isDeleted</c>, are skipped and
/// reported to <c>onPassed</c>, since the client will never acknowledge them.
/// </summary>
internal sealed class MemberPush(PlannedMember member, IBatchReader reader, Func<ulong, bool> isDeleted, IDeliveryWriter writer, Action<ulong> onPassed)
    : IOutgoing, IDisposable
{
    /// <summary>Most messages in one relay order to another silo.</summary>
    private const int MaxRelayed = 512;

    private readonly DeliverySender _sender = new(reader, isDeleted, writer);
    private readonly List<ulong> _sequences = [];
    private SubscriptionPlan? _plan;
    private long _now;
    private ulong _lastSent;
    private long _staysUntil;
    private int _failedRelayCount;

    public PlannedMember Member { get; } = member;

    /// <summary>The silo that sends the messages to the member; none if it is this one.</summary>
    public SiloNumber Home { get; private set; }

    public bool IsUnderWay { get; set; }

    public IReadOnlyList<ulong> Sequences => _sequences;

    /// <summary>Sends the member's planned messages from this silo; null if there are none.</summary>
    public ValueTask<DeliveryOutcome?> SendAsync(SubscriptionPlan plan, long now)
    {
        Begin(plan, now);
        return _sender.SendAsync(this);
    }

    /// <summary>Moves the member's planned messages into a relay order for its home silo; false if there are none.</summary>
    public bool TryFill(SubscriptionPlan plan, long now, Relay order)
    {
        Begin(plan, now);
        var outgoing = (IOutgoing)this;
        while (_sequences.Count < MaxRelayed && outgoing.TryPeek(out var sequence, out var redeliveryCount))
        {
            if (isDeleted(sequence))
            {
                outgoing.Drop();
                continue;
            }

            RelayOrderMessages.Add(order, sequence, redeliveryCount);
            outgoing.Take();
        }

        return _sequences.Count > 0;
    }

    /// <summary>
    /// Makes the silo that the member's acks came from its home: another silo with a replica, or none for this one. The switch waits for the ack of the last
    /// message sent, because two routes to a client keep no order between them.
    /// </summary>
    public void Follow(SiloNumber from, IReadOnlyList<SequenceRange> acks, long now)
    {
        if (from != Home && (from == SiloNumber.None || now >= _staysUntil) && acks.Any(range => range.First <= _lastSent && _lastSent <= range.Last))
        {
            Home = from;
        }
    }

    /// <summary>Resets the backoff after the home silo has sent a whole order.</summary>
    public void OnRelayed() => _failedRelayCount = 0;

    /// <summary>Sends from this silo again after a relay failed, for a time that doubles with each failure.</summary>
    public void ComeBack(long now, CallTimes times)
    {
        Home = SiloNumber.None;
        _staysUntil = now + Backoff.After(_failedRelayCount++, times.JobPause, times.JobPause * 60).Ticks;
    }

    public void Dispose() => _sender.Dispose();

    bool IOutgoing.TryPeek(out ulong sequence, out uint redeliveryCount) => _plan!.TryPeek(Member, out sequence, out redeliveryCount);

    void IOutgoing.Take()
    {
        var sequence = _plan!.Take(Member, _now);
        _sequences.Add(sequence);
        _lastSent = Math.Max(_lastSent, sequence);
    }

    void IOutgoing.Drop() => onPassed(_plan!.Drop(Member));

    private void Begin(SubscriptionPlan plan, long now)
    {
        (_plan, _now) = (plan, now);
        _sequences.Clear();
    }
}
