using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Writes a message in the format of one receiver, for <see cref="OutboundQueue"/>. Structs implement this, so that the queue's method is compiled once for
/// each and calls nothing through the interface.
/// </summary>
internal interface IMessageEncoder
{
    /// <summary>Whether the header block goes with the message.</summary>
    bool WithHeaders { get; }

    /// <summary>The bytes that <see cref="Write"/> will write. Called before the queue is locked.</summary>
    int Measure(scoped in PublishedMessage message);

    /// <summary>Counts the message for its receiver; false if that takes no more. Called under the queue's lock.</summary>
    bool TryTake();

    /// <summary>Writes the message, and returns the number of bytes. Called under the queue's lock.</summary>
    int Write(scoped Span<byte> destination, scoped in PublishedMessage message);
}

/// <summary><c>MSG</c> and <c>HMSG</c> for one subscription of a NATS client.</summary>
internal ref struct SubscriptionEncoder(ClientSubscription subscription, ReadOnlySpan<byte> plainSizeDigits, bool withHeaders) : IMessageEncoder
{
    private readonly ReadOnlySpan<byte> _plainSizeDigits = plainSizeDigits;

    public readonly bool WithHeaders => withHeaders;

    /// <summary>Whether this was the last message that the subscription takes.</summary>
    public bool HasEnded { get; private set; }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly int Measure(scoped in PublishedMessage message) => ServerWriter.MeasureMessage(message, subscription.Sid, _plainSizeDigits, withHeaders);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryTake()
    {
        if (!subscription.IsActive)
        {
            return false;
        }

        if (++subscription.DeliveredCount == subscription.MaxDeliveries)
        {
            subscription.IsActive = false;
            HasEnded = true;
        }

        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly int Write(scoped Span<byte> destination, scoped in PublishedMessage message) =>
        ServerWriter.WriteMessage(destination, message, subscription.Sid, _plainSizeDigits, withHeaders);
}

/// <summary><c>RMSG</c> and <c>HMSG</c> for another server of the cluster, which picks one member of each of the <paramref name="queueGroups"/>.</summary>
internal readonly ref struct RouteEncoder(byte[] account, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, bool withHeaders)
    : IMessageEncoder
{
    private readonly ReadOnlySpan<byte> _queueGroups = queueGroups;
    private readonly ReadOnlySpan<byte> _plainSizeDigits = plainSizeDigits;

    public bool WithHeaders => withHeaders;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Measure(scoped in PublishedMessage message) => RouteWriter.MeasureMessage(account, message, _queueGroups, _plainSizeDigits, withHeaders);

    public bool TryTake() => true;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Write(scoped Span<byte> destination, scoped in PublishedMessage message) =>
        RouteWriter.WriteMessage(destination, account, message, _queueGroups, _plainSizeDigits, withHeaders);
}

/// <summary><c>LMSG</c> and <c>HMSG</c> for a leaf connection; with an <paramref name="origin"/>, <c>LMSG</c> for a route.</summary>
internal readonly ref struct LeafEncoder(
    ReadOnlySpan<byte> origin, byte[] account, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, bool withHeaders) : IMessageEncoder
{
    private readonly ReadOnlySpan<byte> _origin = origin;
    private readonly ReadOnlySpan<byte> _queueGroups = queueGroups;
    private readonly ReadOnlySpan<byte> _plainSizeDigits = plainSizeDigits;

    public bool WithHeaders => withHeaders;

    public int Measure(scoped in PublishedMessage message) =>
        LeafWriter.MeasureMessage(_origin, account, message, _queueGroups, _plainSizeDigits, withHeaders);

    public bool TryTake() => true;

    public int Write(scoped Span<byte> destination, scoped in PublishedMessage message) =>
        LeafWriter.WriteMessage(destination, _origin, account, message, _queueGroups, _plainSizeDigits, withHeaders);
}

/// <summary><c>PUB</c> for the server of which this server is a client.</summary>
internal readonly struct UplinkEncoder : IMessageEncoder
{
    public bool WithHeaders => false;

    public int Measure(scoped in PublishedMessage message) => ClientWriter.MeasureMessage(message);

    public bool TryTake() => true;

    public int Write(scoped Span<byte> destination, scoped in PublishedMessage message) => ClientWriter.WriteMessage(destination, message);
}
