using System.Globalization;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.Routing;

/// <summary>The way of a traced message. It stands beside the usual way, so that other messages pay nothing for it.</summary>
internal sealed partial class MessageDispatcher
{
    /// <summary>The trace of the message that is being dispatched; null for none.</summary>
    public MessageTrace? Trace { get; private set; }

    /// <summary>
    /// As <see cref="Dispatch"/>, or as <see cref="DispatchRouted"/> for a message that came from a <paramref name="peer"/>, and notes each step in the trace.
    /// </summary>
    public PublishOutcome DispatchTraced(
        in PublishedMessage message, MessageTrace trace, Peer? peer = null, ReadOnlySpan<byte> queueGroups = default)
    {
        var (match, tally) = (_cache.Get(_tree, message.Subject), new Tally());
        Trace = trace;
        try
        {
            foreach (var subscription in match.Plain)
            {
                DeliverTraced(subscription, message, ref tally);
            }

            foreach (var group in match.QueueGroups)
            {
                if ((peer is null || HasWord(queueGroups, group.Name)) && !DeliverTraced(group, isLocal: peer is not null, message, ref tally)
                    && peer is null && group.Remotes.Length > 0)
                {
                    ChooseRemote(group);
                }
            }

            foreach (var subscription in match.Internals)
            {
                if (peer is null || subscription.Accepts(peer))
                {
                    DeliverTraced(subscription, message, ref tally);
                }
            }

            if (peer is null)
            {
                RelayTraced(match.Peers, message, ref tally);
            }
        }
        finally
        {
            Trace = null;
        }

        return new PublishOutcome(tally.ReceiverCount, tally.MostPending);
    }

    /// <summary>Publishes a trace's event in the account that the dispatcher is in.</summary>
    public void Report(string destination, byte[] report) => Dispatch(new PublishedMessage
    {
        Subject = Encoding.UTF8.GetBytes(destination), Payload = report, TotalSizeDigits = DigitsOf(report.Length),
    });

    private static byte[] DigitsOf(int size) => Encoding.ASCII.GetBytes(size.ToString(CultureInfo.InvariantCulture));

    private bool DeliverTraced(ClientSubscription subscription, in PublishedMessage message, ref Tally tally)
    {
        var (trace, own) = (Trace!, subscription.Original ?? subscription);
        var shown = message;
        if (subscription.Import is { } import)
        {
            if (message.IsImported || !import.TryBring(message.Subject, out var subject))
            {
                return false;
            }

            shown = message.As(subject);
        }

        var receiver = own.Connection;
        var error = ReferenceEquals(receiver, message.Publisher) && !receiver.Options.Echo ? "Not delivered because of no echo"
            : receiver.Permissions?.AllowDelivery(shown) is false ? "Not delivered because subscription denies this subject"
            : (trace.IsProbe ? own.IsActive : DeliverShown(own, shown, DigitsOf(message.Payload.Length), ref tally)) ? null
            : "Not delivered because subscription is closed";
        tally.ReceiverCount += trace.IsProbe && error is null ? 1 : 0;

        // The clients of another account are shown only if its import allows that.
        if (subscription.Import is { Options.AllowsTrace: true })
        {
            trace.OnExported(receiver.AccountName, shown.Subject);
        }

        if (subscription.Import is null or { Options.AllowsTrace: true })
        {
            trace.OnDelivered(own, error);
        }

        return error is null;
    }

    /// <summary>Delivers to a member here; false if none takes the message, or the lot falls on another server.</summary>
    private bool DeliverTraced(QueueGroupMatch group, bool isLocal, in PublishedMessage message, ref Tally tally)
    {
        var members = group.Members;
        var first = Choose(Math.Max(1, members.Length + (isLocal ? 0 : group.RemoteWeight)));
        for (var i = 0; first < members.Length && i < members.Length; i++)
        {
            if (DeliverTraced(members[(first + i) % members.Length], message, ref tally))
            {
                return true;
            }
        }

        return false;
    }

    private void DeliverTraced(InternalSubscription subscription, in PublishedMessage message, ref Tally tally)
    {
        if (subscription.Subscriber?.Trace(message) is { } store)
        {
            Trace!.OnStored(store);
        }

        if (!Trace!.IsProbe || subscription.Forwarder is { TakesProbes: true })
        {
            Deliver(subscription, message, ref tally);
        }
        else if (subscription.Subscriber is not null)
        {
            tally.ReceiverCount++;
        }
    }

    /// <summary>
    /// Numbers the copies for other servers, which then send events of their own. They cannot in another account, where they would publish the event. A probe
    /// goes only to servers that know not to deliver it.
    /// </summary>
    private void RelayTraced(Peer[] peers, in PublishedMessage message, ref Tally tally)
    {
        Array.ForEach(peers, peer => _targets.Add(peer.Target));
        var trace = Trace!;
        for (var i = 0; i < _targets.Count; i++)
        {
            var peer = _targets.Peer(i);
            var hop = peer.TakesTraces && trace.Router == _router ? (++trace.Hops).ToString(CultureInfo.InvariantCulture) : null;
            if (hop is null && trace.IsProbe)
            {
                trace.OnRelayed(peer, hop, "Not delivered because remote does not support message tracing");
                continue;
            }

            var headers = hop is null ? message.Headers : HeaderBlock.Rewrite(message.Headers, $"Nats-Trace-Hop: {hop}\r\n", "Nats-Trace-Hop:");
            var copy = (message with { Headers = headers }).WithSizes(DigitsOf(headers.Length), DigitsOf(headers.Length + message.Payload.Length));
            Relay(peer, copy, _targets.QueueGroups(i), DigitsOf(message.Payload.Length), ref tally);
            trace.OnRelayed(peer, hop, error: null);
        }

        _targets.Clear();
    }
}
