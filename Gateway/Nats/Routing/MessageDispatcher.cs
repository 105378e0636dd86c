using System.Buffers.Text;
using System.Runtime.CompilerServices;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Delivers messages to all matching subscriptions. One per publisher, because it caches matches and tracks the connections that it must flush; not
/// thread-safe.
/// </summary>
internal sealed partial class MessageDispatcher(SubjectRouter router, ulong seed, bool isOfClient = false)
{
    private const int MaxSizeDigits = 10;

    private List<Connection> _flushOwed = [];
    private List<IInternalSubscriber> _internalsTouched = [];
    private SubjectTree _tree = router.Tree;
    private byte[] _account = router.Account;
    private SubjectRouter _router = router;
    private MatchCache _cache = new(isOfClient);
    private ulong _random = seed | 1;

    /// <summary>The users that this publisher names to other servers, and that it names itself if it is one.</summary>
    public PassedUsers Users => field ??= new();

    /// <summary>The match of a subject.</summary>
    public MatchResult Match(ReadOnlySpan<byte> subject) => _cache.Get(_tree, subject);

    /// <summary>The match that a message of the server has, to which no mapping applies.</summary>
    public MatchResult MatchAsWritten(ReadOnlySpan<byte> subject) => _tree.IsMapped(subject) ? _tree.Match(subject) : Match(subject);

    /// <summary>Queues a message of a client, or of this server, for every receiver. They get it when <see cref="Flush"/> is called, at the latest.</summary>
    public PublishOutcome Dispatch(in PublishedMessage message) => Dispatch<LocalSource, Untraced>(message, default);

    /// <summary>Queues a message that came from another server.</summary>
    /// <param name="message">The message.</param>
    /// <param name="source">The server, and the queue groups of which a member is to be chosen here.</param>
    public void Dispatch(in PublishedMessage message, PeerSource source) => Dispatch<PeerSource, Untraced>(message, source);

    /// <summary>Takes an ack from another server's <see cref="AckRelay"/>. Other subscriptions have got it by their interest.</summary>
    public void DispatchRelayedAck(in PublishedMessage message)
    {
        var tally = new Tally();
        foreach (var subscription in Match(message.Subject).Internals)
        {
            if (subscription.Subscriber is { TakesRelayedAcks: true })
            {
                Deliver(subscription, message, ref tally);
            }
        }
    }

    /// <summary>Appends a control line to a connection, to be flushed with the rest.</summary>
    public void Append(Connection connection, ReadOnlySpan<byte> line)
    {
        connection.Trace?.OnSent(line);
        Settle(connection, connection.Outbound.Append(line));
    }

    /// <summary>Flushes every connection that was appended to.</summary>
    public void Flush()
    {
        // By index: a flush may close a connection but never dispatches, so the list does not grow here.
        for (var i = 0; i < _flushOwed.Count; i++)
        {
            _flushOwed[i].Outbound.Flush();
        }

        _flushOwed.Clear();
    }

    /// <inheritdoc cref="InternalPublisher.FlushSoon"/>
    public void FlushSoon()
    {
        _flushOwed.ForEach(static connection => connection.Outbound.FlushSoon());
        _flushOwed.Clear();
    }

    /// <summary>Tells the internal subscribers that got messages since the last call that the read is over.</summary>
    public void CompleteRead(IPublisher publisher)
    {
        if (_internalsTouched.Count == 0)
        {
            return;
        }

        foreach (var subscriber in _internalsTouched)
        {
            subscriber.OnReadCompleted(publisher);
        }

        _internalsTouched.Clear();
    }

    /// <summary>The dispatch loop of every message. The compiler specialises it for each source, with and without tracing, and drops unused branches.</summary>
    private PublishOutcome Dispatch<TSource, TTracing>(in PublishedMessage message, TSource source)
        where TSource : struct, IMessageSource, allows ref struct
        where TTracing : struct, ITracing
    {
        var match = _cache.Get(_tree, message.Subject);
        if (match.IsUnusual && (match.IsForAttachedServer
            ? ChannelRights.Refuse(message)
            : match.Way is not { } way || (source.Reaches(way) && ((ReplyWay)way.Forwarder!).Takes(message.Publisher))))
        {
            return match.Way is null || Trace is { IsProbe: true } ? default : match.Way.Forwarder!.Forward(message, this);
        }

        Span<byte> digits = stackalloc byte[MaxSizeDigits];
        var plainSizeDigits = PlainSizeDigits(message, digits);
        var tally = new Tally();
        foreach (var subscription in match.Plain)
        {
            Deliver<TTracing>(subscription, message, plainSizeDigits, ref tally);
        }

        QueueGroupMatch? winner = null;
        foreach (var group in match.QueueGroups)
        {
            if (!source.Reaches(group) || (group.Rivals is not null && GivesWay(group, winner, source)))
            {
                continue;
            }

            var isServed = group.Remotes.Length == 0 || !source.LeavesServer
                ? DeliverToOne<TTracing>(group.Members, message, plainSizeDigits, ref tally)
                : ((!source.ReachesRoutes || DrawsLocalMember(group)) && DeliverToOne<TTracing>(group.Members, message, plainSizeDigits, ref tally))
                    || TryChooseRemote(group, source, message.IsImported);
            if (isServed)
            {
                winner = group;
                _noting?.NoteServed(group);
            }
        }

        foreach (var subscription in match.Internals)
        {
            if (source.Reaches(subscription) && (!TTracing.IsOn || TraceInternal(subscription, message, ref tally)))
            {
                Deliver(subscription, message, ref tally);
            }
        }

        if (match.IsRelayed && source.LeavesServer)
        {
            Relay<TSource, TTracing>(match, source, message, plainSizeDigits, ref tally);
        }

        return new PublishOutcome(tally.ReceiverCount, tally.MostPending);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool Deliver<TTracing>(ClientSubscription subscription, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
        where TTracing : struct, ITracing =>
        TTracing.IsOn ? DeliverTraced(subscription, message, plainSizeDigits, ref tally) : Deliver(subscription, message, plainSizeDigits, ref tally);

    private static ReadOnlySpan<byte> PlainSizeDigits(in PublishedMessage message, Span<byte> digits)
    {
        if (message.Headers.IsEmpty)
        {
            return message.TotalSizeDigits;
        }

        Utf8Formatter.TryFormat(message.Payload.Length, digits, out var count);
        return digits[..count];
    }

    private bool Deliver(ClientSubscription subscription, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        if (subscription.IsSpecial)
        {
            return DeliverSpecially(subscription, message, plainSizeDigits, ref tally);
        }

        var receiver = subscription.Connection;
        if (ReferenceEquals(receiver, message.Publisher) && !receiver.Options.Echo)
        {
            return false;
        }

        if (receiver.Permissions is { } permissions && !permissions.AllowDelivery(message, subscription.PermittedGroup, subscription.Subject))
        {
            return false;
        }

        var encoder = new SubscriptionEncoder(subscription, plainSizeDigits, withHeaders: !message.Headers.IsEmpty && receiver.Options.Headers);
        var result = receiver.Outbound.Append(message, ref encoder);
        if (result == AppendResult.Refused)
        {
            return false;
        }

        if (encoder.HasEnded)
        {
            receiver.Subscriptions.Remove(subscription);
        }

        Settle(receiver, result);
        tally.Add(receiver);
        return true;
    }

    /// <summary>
    /// Delivers to a shadow subscription or a traced connection. A separate method, because its code would cost every ordinary delivery registers.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool DeliverSpecially(ClientSubscription subscription, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        if (subscription is not { Original: { } original, Import: { } import })
        {
            return DeliverShown(subscription, message, plainSizeDigits, ref tally);
        }

        return !message.IsImported && import.TryBring(message.Subject, out var subject)
            && DeliverShown(original, message.As(subject) with { IsImported = true }, plainSizeDigits, ref tally);
    }

    private bool DeliverShown(ClientSubscription subscription, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        var receiver = subscription.Connection;
        if ((ReferenceEquals(receiver, message.Publisher) && !receiver.Options.Echo)
            || receiver.Permissions?.AllowDelivery(message, subscription.PermittedGroup, subscription.Subject) is false)
        {
            return false;
        }

        var encoder = new SubscriptionEncoder(subscription, plainSizeDigits, withHeaders: !message.Headers.IsEmpty && receiver.Options.Headers);
        var result = receiver.Receiver is { } other ? other.Deliver(subscription, message) : receiver.Outbound.Append(message, ref encoder);
        if (result == AppendResult.Refused)
        {
            return false;
        }

        receiver.Trace?.OnDelivered(message, subscription.Sid, plainSizeDigits, encoder.WithHeaders);
        if (encoder.HasEnded)
        {
            receiver.Subscriptions.Remove(subscription);
        }

        Settle(receiver, result);
        tally.Add(receiver);
        return true;
    }

    private void Deliver(InternalSubscription subscription, in PublishedMessage message, ref Tally tally)
    {
        if (subscription.Subscriber is not { } subscriber)
        {
            tally.Add(subscription.Forwarder!.Forward(message, this));
            return;
        }

        tally.ReceiverCount++;
        subscriber.OnMessage(message);
        if (message.Publisher is not null)
        {
            RememberTouched(subscriber);
        }
    }

    /// <summary>Starts at a random member and walks on until one takes the message.</summary>
    private bool DeliverToOne<TTracing>(ClientSubscription[] members, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
        where TTracing : struct, ITracing
    {
        var index = members.Length < 2 ? 0 : (int)(NextRandom() % (uint)members.Length);
        for (var i = 0; i < members.Length; i++)
        {
            if (Deliver<TTracing>(members[index], message, plainSizeDigits, ref tally))
            {
                return true;
            }

            if (++index == members.Length)
            {
                index = 0;
            }
        }

        return false;
    }

    private void Settle(Connection connection, AppendResult result)
    {
        if (result == AppendResult.FlushOwed)
        {
            _flushOwed.Add(connection);
        }
        else if (result == AppendResult.Overflow)
        {
            connection.Close(ClosedReason.SlowConsumerPendingBytes);
        }
    }

    /// <summary>Tells a subscriber when this read ends, as if it had received a message.</summary>
    public void RememberTouched(IInternalSubscriber subscriber)
    {
        // Most messages of a read go to the same subscriber.
        if ((_internalsTouched is not [.., var last] || last != subscriber) && !_internalsTouched.Contains(subscriber))
        {
            _internalsTouched.Add(subscriber);
        }
    }

    private uint NextRandom()
    {
        _random ^= _random << 13;
        _random ^= _random >> 7;
        _random ^= _random << 17;
        return (uint)(_random >> 32);
    }

    private struct Tally
    {
        public int ReceiverCount;
        public Connection? MostPending;
        private long _mostPendingBytes;

        public void Add(Connection receiver)
        {
            ReceiverCount++;
            var pendingBytes = receiver.PendingBytes;
            if (pendingBytes <= _mostPendingBytes)
            {
                return;
            }

            _mostPendingBytes = pendingBytes;
            MostPending = receiver;
        }

        /// <summary>
        /// Adds a peer that may be slow. A consumer waits for it, since it has only this receiver. A client does not, or its other receivers would be delayed
        /// too.
        /// </summary>
        public void Add(PacedPeer receiver, in PublishedMessage message)
        {
            if (message.Publisher is not null && receiver.IsLeftBehind)
            {
                ReceiverCount++;
            }
            else
            {
                Add(receiver);
            }
        }

        /// <summary>Adds the outcome of forwarding the message.</summary>
        public void Add(PublishOutcome elsewhere)
        {
            var count = ReceiverCount + elsewhere.ReceiverCount;
            if (elsewhere.MostPending is { } receiver)
            {
                Add(receiver);
            }

            ReceiverCount = count;
        }
    }
}
