using System.Buffers.Text;
using Bayou.Gateway.Protocol;
using Bayou.Records;

namespace Bayou.Gateway.Routing;

/// <summary>Publishes on behalf of the server itself. Not thread-safe: one per thread of control.</summary>
public sealed class InternalPublisher
{
    private const int MaxSizeDigits = 10;
    private const int MaxStackBytes = 512;
    private readonly MessageDispatcher _dispatcher;
    private readonly Uplink? _uplink;

    /// <param name="dispatcher">Delivers to the clients of this server.</param>
    /// <param name="uplink">The uplink to the clients; null if this server has clients of its own.</param>
    internal InternalPublisher(MessageDispatcher dispatcher, Uplink? uplink)
    {
        _dispatcher = dispatcher;
        _uplink = uplink;
    }

    /// <summary>Whether there is room for a message that could also be sent later.</summary>
    public bool HasRoom => _uplink is null || _uplink.Connection is { HasRoom: true };

    /// <summary>
    /// Whether a message to this subject would reach a subscriber. Always true if this server is a client of a NATS system, whose subscriptions it cannot see.
    /// </summary>
    public bool Reaches(ReadOnlySpan<byte> subject) => _uplink is not null || _dispatcher.Match(subject).FanOut > 0;

    /// <summary>
    /// Whether there is a subscription to exactly this subject, in the queue group if one is given; always true with an uplink. Wildcards do not
    /// count, since a client's request inbox, or <c>&gt;</c>, matches everything.
    /// </summary>
    public bool HasSubscriber(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup = default) =>
        _uplink is not null || _dispatcher.Match(subject).HasSubscriber(queueGroup);

    /// <summary>Whether a subscriber may be waiting on this subject, not counting those that listen to everything. Always true with an uplink.</summary>
    public bool IsAwaited(ReadOnlySpan<byte> subject) => _uplink is not null || _dispatcher.Match(subject).IsAwaited;

    /// <summary>
    /// Whether a client listens on an inbox. Pushed messages need a subscription to exactly their subject, in their queue group unless that is empty. Answers
    /// to a request have a null group: their client may have one wildcard subscription for all its inboxes.
    /// </summary>
    public bool IsListenedTo(ReadOnlySpan<byte> inbox, byte[]? pushGroup) => pushGroup is null ? IsAwaited(inbox) : HasSubscriber(inbox, pushGroup);

    /// <summary>
    /// Whether an inbox has listeners at this server, and none of them may name <paramref name="below"/> in a request to <paramref name="subject"/>. A
    /// subscription by wildcard counts only where there is no exact one, so that a client that watches all traffic changes nothing.
    /// </summary>
    public bool IsDeniedToListeners(ReadOnlySpan<byte> inbox, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> below)
    {
        var (match, hasListener) = (_dispatcher.Match(inbox), false);
        var groups = match.QueueGroups;
        var hasExact = match.HasSubscriber(queueGroup: default) || Array.Exists(groups, static group => group.HasSubscriber);
        for (var place = 0; place <= groups.Length; place++)
        {
            foreach (var subscription in place < groups.Length ? groups[place].Members : match.Plain)
            {
                if (!hasExact || inbox.SequenceEqual(subscription.Subject))
                {
                    if (subscription.Connection.Permissions?.AllowRequest(subject, below) != false)
                    {
                        return false;
                    }

                    hasListener = true;
                }
            }
        }

        return hasListener;
    }

    /// <summary>The size beyond which no hub or leaf that wants a subject takes a message.</summary>
    public int FindPayloadLimit(ReadOnlySpan<byte> subject) =>
        _dispatcher.Match(subject).Peers.Max(static peer => (peer as PacedPeer)?.MaxPayloadBytes) ?? int.MaxValue;

    /// <summary>Whether this is the reply subject of a request that this server has brought from another account, where its client has gone since.</summary>
    public bool IsAbandoned(ReadOnlySpan<byte> subject)
    {
        foreach (var subscription in _dispatcher.Match(subject).Internals)
        {
            if (subscription.Forwarder?.IsAbandoned(subject) == true)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Queues a message for every receiver. Call <see cref="Flush"/> when there is nothing more to publish at the moment; until then receivers may not get it,
    /// even if other publishers send to them.
    /// </summary>
    public PublishOutcome Publish(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> payload)
    {
        Span<byte> digits = stackalloc byte[MaxSizeDigits];
        Utf8Formatter.TryFormat(payload.Length, digits, out var count);
        return Send(new PublishedMessage { Subject = subject, ReplyTo = replyTo, Payload = payload, TotalSizeDigits = digits[..count] });
    }

    /// <summary>Queues a message that may have headers or a stored subject. Call <c>Flush</c> afterwards.</summary>
    public PublishOutcome Publish(in PublishedMessage unmeasured)
    {
        Span<byte> digits = stackalloc byte[2 * MaxSizeDigits];
        return Send(Measure(unmeasured, digits));
    }

    /// <summary>
    /// Queues a message for one other Bayou cluster, where it reaches no subscription but the receiver of that address, which is one word. It has no receiver
    /// if the connection is full or closed. Call <see cref="Flush"/> afterwards.
    /// </summary>
    public PublishOutcome SendTo(ClusterPeer connection, in PublishedMessage message, ReadOnlySpan<byte> address)
    {
        Span<byte> digits = stackalloc byte[2 * MaxSizeDigits];
        var length = ClusterPeer.AddressPrefix.Length + address.Length;
        var group = length <= MaxStackBytes ? stackalloc byte[length] : new byte[length];
        ClusterPeer.AddressPrefix.CopyTo(group);
        address.CopyTo(group[^address.Length..]);
        return FitsLine(message) && connection.Admits(message) ? _dispatcher.SendTo(connection, Measure(message, digits), group) : default;
    }

    /// <summary>Whether a part of this server, such as a stream or an imported service, would get a message to this subject.</summary>
    internal bool ReachesServer(ReadOnlySpan<byte> subject) => _dispatcher.Match(subject).Internals.Length > 0;

    /// <summary>The parts of this server that subscribe to a subject, each once.</summary>
    internal IInternalSubscriber[] FindSubscribers(ReadOnlySpan<byte> subject) =>
        [.. _dispatcher.Match(subject).Internals.Select(static one => one.Subscriber).OfType<IInternalSubscriber>().Distinct()];

    /// <summary>Whether a message to this subject would go to another server.</summary>
    internal bool IsRelayed(ReadOnlySpan<byte> subject) => _dispatcher.Match(subject).IsRelayed;

    /// <summary>Flushes every connection that got a message, once each.</summary>
    public void Flush() => _dispatcher.Flush();

    /// <summary>Leaves the flush to the thread pool, so that the messages that follow at once share its write.</summary>
    public void FlushSoon() => _dispatcher.FlushSoon();

    private static PublishedMessage Measure(scoped in PublishedMessage unmeasured, Span<byte> digits)
    {
        Utf8Formatter.TryFormat(unmeasured.Headers.Length + unmeasured.Payload.Length, digits, out var totalCount);
        Utf8Formatter.TryFormat(unmeasured.Headers.Length, digits[totalCount..], out var headerCount);
        return unmeasured.WithSizes(digits.Slice(totalCount, headerCount), digits[..totalCount]);
    }

    /// <summary>
    /// No parser has seen these subjects, and parts of them come from users. Another server would obey what follows a line end, in any account. So such a
    /// message is dropped.
    /// </summary>
    private static bool FitsLine(in PublishedMessage message) =>
        !NewRecord.BreaksLine(message.Subject) && !NewRecord.BreaksLine(message.ReplyTo) && !NewRecord.BreaksLine(message.StoredSubject);

    private PublishOutcome Send(in PublishedMessage message) => !FitsLine(message) ? default
        : _uplink is null ? _dispatcher.Dispatch(message)
        : _dispatcher.Send(message, _uplink.Connection);
}
