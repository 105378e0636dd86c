using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>The steps for messages to and from other clusters. None is inlined, so that other messages pay nothing for them.</summary>
internal sealed partial class MessageDispatcher
{
    /// <summary>Buffer for a reply subject with its routing prefix.</summary>
    private byte[] _way = [];

    /// <summary>Queues a message for one connection or route, whatever interest it has.</summary>
    public PublishOutcome SendTo(Peer peer, in PublishedMessage message, scoped ReadOnlySpan<byte> queueGroups)
    {
        Span<byte> digits = stackalloc byte[MaxSizeDigits];
        var tally = new Tally();
        if (Trace is null)
        {
            Relay(peer, message, queueGroups, PlainSizeDigits(message, digits), ref tally);
        }
        else
        {
            RelayTraced(peer, origin: default, message, queueGroups, ref tally);
        }

        return new PublishOutcome(tally.ReceiverCount, tally.MostPending);
    }

    /// <summary>Forwards a reply with a routing prefix to the server that it names, or delivers it if that is this one.</summary>
    public void DispatchAnswer(in PublishedMessage message, Peer sender, ReadOnlySpan<byte> wayOfReply)
    {
        var ways = _router.Ways!;
        var plain = message.Subject[ReplyWays.PrefixBytes..];
        if (sender is LeafPeer)
        {
            if (ways.FindConnection(message.Subject) is { } connection && !connection.Fence.KeptIn.Match(plain))
            {
                SendTo(connection, message, queueGroups: default);
            }

            return;
        }

        if (!ways.LeadsHere(message.Subject))
        {
            return;
        }

        if (sender is ClusterPeer && ways.FindRoute(message.Subject) is { } route)
        {
            SendTo(route, wayOfReply.IsEmpty ? message : message with { ReplyTo = wayOfReply }, queueGroups: default);
            return;
        }

        Dispatch<AnswerSource, Untraced>(message.As(plain), new AnswerSource(isOfService: plain.StartsWith("_R_."u8)));
    }

    /// <summary>Gives a message to one part of this server, whatever it has subscribed to.</summary>
    public void Deliver(IInternalSubscriber subscriber, in PublishedMessage message)
    {
        subscriber.OnMessage(message);
        RememberTouched(subscriber);
    }

    /// <summary>The member of a queue group in the nearest cluster that the message can reach; null for none.</summary>
    private static PeerSubscription? FindNearest<TSource>(PeerSubscription[] remotes, TSource source)
        where TSource : struct, IMessageSource, allows ref struct
    {
        var (nearest, shortest) = ((PeerSubscription?)null, TimeSpan.MaxValue);
        foreach (var remote in remotes)
        {
            if (remote.Peer is ClusterPeer { IsClosed: false } connection && connection.Distance <= shortest && source.Reaches(connection))
            {
                (nearest, shortest) = (remote, connection.Distance);
            }
        }

        return nearest;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void RelayToCluster(
        ClusterPeer connection, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        if (connection.Admits(message))
        {
            var encoder = new RouteEncoder(_account, queueGroups, plainSizeDigits, withHeaders: !message.Headers.IsEmpty && connection.TakesHeaders);
            var result = message.ReplyTo.IsEmpty || !NeedsWay(message.ReplyTo)
                ? connection.Outbound.Append(message, ref encoder)
                : AppendWithWay(connection, message, ref encoder);
            if (result == AppendResult.Refused)
            {
                return;
            }

            connection.Trace?.OnRelayed(_account, message, queueGroups, plainSizeDigits, encoder.WithHeaders);
            Settle(connection, result);
        }

        tally.Add(connection, message);
    }

    private bool NeedsWay(ReadOnlySpan<byte> replyTo) => _router.Ways!.IsYoung(_router.LastSubscribed) && _router.Ways.IsYoung(Match(replyTo).Since);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private AppendResult AppendWithWay(ClusterPeer connection, in PublishedMessage message, scoped ref RouteEncoder encoder)
    {
        var length = ReplyWays.PrefixBytes + message.ReplyTo.Length;
        if (_way.Length < length)
        {
            _way = new byte[2 * length];
            _router.Ways!.Prefix.CopyTo(_way, 0);
        }

        message.ReplyTo.CopyTo(_way.AsSpan(ReplyWays.PrefixBytes));
        return connection.Outbound.Append(message with { ReplyTo = _way.AsSpan(0, length) }, ref encoder);
    }

    /// <summary>Forwards a request with the routing prefix of its reply subject, which the next server remembers for its own responders.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void RelayWithWay<TTracing>(
        Peer peer, ReadOnlySpan<byte> way, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
        where TTracing : struct, ITracing =>
        Relay<TTracing>(peer, origin: default, message with { ReplyTo = way }, queueGroups, plainSizeDigits, ref tally);
}
