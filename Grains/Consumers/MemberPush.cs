using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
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
    /// <summary>Messages that another silo is told to send at a time.</summary>
    private const int MaxRelayed = 512;

    /// <summary>How long messages go out from here after another silo could not send them; longer each time.</summary>
    private static readonly TimeSpan FirstStay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestStay = TimeSpan.FromMinutes(1);

    private readonly DeliverySender _sender = new(reader, isDeleted, writer);
    private readonly List<ulong> _sequences = [];
    private DeliveryPlan? _plan;
    private long _now;
    private ulong _lastSent;
    private long _staysUntil;
    private long _stay = FirstStay.Ticks;

    public PlannedMember Member { get; } = member;

    /// <summary>The silo from which messages go out to the member; none if it is this one.</summary>
    public SiloNumber Home { get; private set; }

    public bool IsUnderWay { get; set; }

    public IReadOnlyList<ulong> Sequences => _sequences;

    /// <summary>Sends what is planned for the member from here; null if there is nothing.</summary>
    public ValueTask<DeliveryOutcome?> SendAsync(DeliveryPlan plan, long now)
    {
        Begin(plan, now);
        return _sender.SendAsync(this);
    }

    /// <summary>Takes what is planned for the member into an order for its home; false if there is nothing.</summary>
    public bool TryFill(DeliveryPlan plan, long now, Relay order)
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

            RelayedMessages.Add(order, sequence, redeliveryCount);
            outgoing.Take();
        }

        return _sequences.Count > 0;
    }

    /// <summary>
    /// Acks of the member came from another silo that has the messages, too, or from none. Messages go out from there once what was sent last has arrived: two
    /// ways to a client keep no order between them.
    /// </summary>
    public void Follow(SiloNumber from, IReadOnlyList<SequenceRange> acks, long now)
    {
        if (from != Home && (from == SiloNumber.None || now >= _staysUntil) && acks.Any(range => range.First <= _lastSent && _lastSent <= range.Last))
        {
            Home = from;
        }
    }

    /// <summary>Home could send what it was told to.</summary>
    public void OnRelayed() => _stay = FirstStay.Ticks;

    /// <summary>Takes the messages back from a member that could not be sent them: messages go out from here again, for a while at least.</summary>
    public void ComeBack(long now)
    {
        Home = SiloNumber.None;
        _staysUntil = now + _stay;
        _stay = Math.Min(2 * _stay, LongestStay.Ticks);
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

    private void Begin(DeliveryPlan plan, long now)
    {
        (_plan, _now) = (plan, now);
        _sequences.Clear();
    }
}
