using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Routing;

/// <summary>The steps that a traced message takes in place of the usual ones. Other messages pay nothing for them.</summary>
internal sealed partial class MessageDispatcher
{
    /// <summary>The trace of the message that is being dispatched; null for none.</summary>
    public MessageTrace? Trace { get; private set; }

    /// <summary>Dispatches a message, and notes each step in its trace.</summary>
    public PublishOutcome DispatchTraced<TSource>(in PublishedMessage message, MessageTrace trace, TSource source)
        where TSource : struct, IMessageSource, allows ref struct
    {
        Trace = trace;
        try
        {
            return Dispatch<TSource, Traced>(message, source);
        }
        finally
        {
            Trace = null;
        }
    }

    /// <summary>Publishes a trace's event in the account that the dispatcher is in.</summary>
    public void Report(string destination, byte[] report) => Dispatch(new PublishedMessage
    {
        Subject = Encoding.UTF8.GetBytes(destination), Payload = report, TotalSizeDigits = PublishedMessage.DigitsOf(report.Length),
    });

    private bool DeliverTraced(ClientSubscription subscription, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        var (trace, own) = (Trace!, subscription.Original ?? subscription);
        var shown = message;
        if (subscription.Import is { } import)
        {
            if (message.IsImported || !import.TryBring(message.Subject, out var subject))
            {
                return false;
            }

            shown = message.As(subject) with { IsImported = true };
        }

        var receiver = own.Connection;
        var error = ReferenceEquals(receiver, message.Publisher) && !receiver.Options.Echo ? "Not delivered because of no echo"
            : receiver.Permissions?.AllowDelivery(shown, own.PermittedGroup, own.Subject) is false ? "Not delivered because subscription denies this subject"
            : (trace.IsProbe ? own.IsActive : DeliverShown(own, shown, plainSizeDigits, ref tally)) ? null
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

    /// <summary>Notes what a stream would do with the message. False if the subscription must not get it, because it is a probe.</summary>
    private bool TraceInternal(InternalSubscription subscription, in PublishedMessage message, ref Tally tally)
    {
        if (subscription.Subscriber?.Trace(message) is { } store)
        {
            Trace!.OnStored(store);
        }

        if (!Trace!.IsProbe || subscription.Forwarder is { TakesProbes: true })
        {
            return true;
        }

        tally.ReceiverCount += subscription.Subscriber is null ? 0 : 1;
        return false;
    }

    /// <summary>
    /// Numbers the copy for another server, which then sends an event of its own. It cannot in another account, where it would publish the event. A probe
    /// goes only to a server that knows not to deliver it.
    /// </summary>
    private void RelayTraced(Peer peer, ReadOnlySpan<byte> origin, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ref Tally tally)
    {
        var trace = Trace!;
        var hop = peer.TakesTraces && trace.Router == _router ? trace.NextHop() : null;
        if (hop is null && trace.IsProbe)
        {
            trace.OnRelayed(peer, hop, "Not delivered because remote does not support message tracing");
            return;
        }

        var headers = hop is null ? message.Headers : HeaderBlock.Rewrite(message.Headers, HeaderBlock.Line("Nats-Trace-Hop", hop), "Nats-Trace-Hop:");
        var copy = message.WithHeaders(headers);
        Relay<Untraced>(peer, origin, copy, queueGroups, PublishedMessage.DigitsOf(message.Payload.Length), ref tally);
        trace.OnRelayed(peer, hop, error: null);
    }

    /// <summary>Tells the compiler whether a copy of the dispatch loop is for traced messages.</summary>
    private interface ITracing
    {
        static abstract bool IsOn { get; }
    }

    private readonly struct Traced : ITracing
    {
        public static bool IsOn => true;
    }

    private readonly struct Untraced : ITracing
    {
        public static bool IsOn => false;
    }
}
