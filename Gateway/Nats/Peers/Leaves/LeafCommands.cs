using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>Handlers for the operations of the server at the other end of a leaf connection.</summary>
internal readonly struct LeafCommands(LeafSession session) : IRouteCommandHandler
{
    private LeafConnection Leaf => session.Leaf;

    public bool IsConnectRequired => false;

    public bool EndsInterestByOrigin => false;

    public void OnControlLine(ReadOnlySpan<byte> verb, ReadOnlySpan<byte> arguments)
    {
        // Only the tracing handler looks at control lines.
    }

    /// <summary>A connection has one login, and with it one account.</summary>
    public ProtocolError OnConnect(ReadOnlySpan<byte> json) => ProtocolError.AuthorizationViolation;

    public ProtocolError OnInfo(ReadOnlySpan<byte> json)
    {
        try
        {
            session.TakeInfo(LeafInfo.Read(json));
            return ProtocolError.None;
        }
        catch (IOException)
        {
            return ProtocolError.BadArguments;
        }
    }

    public ProtocolError OnPing()
    {
        Leaf.AnswerPing();
        return ProtocolError.None;
    }

    public ProtocolError OnPong()
    {
        Leaf.RoundTrips.OnPong();
        return ProtocolError.None;
    }

    public ProtocolError OnInterest(
        ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight)
    {
        session.Reader.NoteChange();
        if (subject.StartsWith(session.MarkStart))
        {
            var name = GoQuote.Quote(Leaf.Router.Account);
            return session.IsOfOpenConnection(subject)
                ? session.Reject($"{LeafHandshake.LoopError} for leafnode account={name}. Delaying attempt to reconnect for 30s")
                : ProtocolError.None;
        }

        // A nats-server subscribes to the whole API only if it believes that both sides share one JetStream.
        if (subject.SequenceEqual("$JS.API.>"u8) && session.Services.Options is { JetStream.IsEnabled: true } options && Leaf.Terms.IsOfSameJetStream(options))
        {
            return session.End(LeafHandshake.ExtensionRefusal);
        }

        if (Leaf.IsClosed || !IsWanted(subject, queueGroup))
        {
            return ProtocolError.None;
        }

        if (Leaf.Subscriptions.Count >= session.MaxSubscriptions && !Leaf.Subscriptions.Contains(Leaf.Router.Account, subject, queueGroup))
        {
            session.RefuseInterest();
            return ProtocolError.None;
        }

        if (queueGroup.IsEmpty && !Leaf.SuperClusterReplies.IsEmpty)
        {
            Leaf.SuperClusterReplies.OnAnnounced(subject);
        }

        Leaf.Subscriptions.Set(Leaf.Router, subject, queueGroup, queueGroup.IsEmpty ? 0 : Math.Max(weight, 1));
        return ProtocolError.None;
    }

    public ProtocolError OnInterestEnded(ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup)
    {
        session.Reader.NoteChange();
        Leaf.Subscriptions.Remove(Leaf.Router.Account, subject, queueGroup);
        return ProtocolError.None;
    }

    public ProtocolError OnMessage(in RouteMessageCommand command)
    {
        var leaf = Leaf;
        if (!session.Reader.Admits(command.Headers.Length + command.Payload.Length))
        {
            return ProtocolError.Undecided;
        }

        session.Reader.CountMessage(command.Headers.Length + command.Payload.Length);
        if (command.Headers.Length + command.Payload.Length > session.AdmittedBytes
            && !(leaf.KeepsMqtt(session.Services.Options) && command.Subject.StartsWith(SubjectRules.MqttAtHubPrefix)))
        {
            leaf.CountDrop();
            return ProtocolError.None;
        }

        // Another server strips the _GR_ prefix from a reply, so the permissions apply to the subject behind it.
        var isAnswer = ReplyWays.HasWay(command.Subject);
        var subject = isAnswer ? command.Subject[ReplyWays.PrefixBytes..] : command.Subject;
        if (leaf.Subjects.IsKeptOut(subject) || IsTooLong(command.Subject.Length + command.ReplyTo.Length + command.QueueGroups.Length)
            || (isAnswer && !leaf.Router.HasClusters))
        {
            return ProtocolError.None;
        }

        if (!leaf.Subjects.MayReceive(subject))
        {
            // The server that dialed was told its permissions. The other one may know nothing of what is denied here.
            // A nats-server does not apply its allow list to these two kinds of subjects.
            return leaf.Login is null || isAnswer || subject.StartsWith("$MQTT."u8) || subject.StartsWith("$JS.ACK."u8)
                ? ProtocolError.None
                : session.Reject($"Permissions Violation for Publish to {GoQuote.Quote(command.Subject)}");
        }

        var replyTo = ReplyWays.HasWay(command.ReplyTo)
            ? leaf.SuperClusterReplies.Take(command.ReplyTo, Moment.ReadMonotonic(session.Services.Time))
            : command.ReplyTo;
        var message = new PublishedMessage
        {
            Publisher = leaf,
            Subject = command.Subject,
            StoredSubject = RouteMessageCommand.TakeStoredSubject(replyTo, out replyTo),
            ReplyTo = replyTo,
            Headers = command.Headers,
            Payload = command.Payload,
            HeaderSizeDigits = command.HeaderSizeDigits,
            TotalSizeDigits = command.TotalSizeDigits,
        };

        if (SubjectRules.IsCallout(message.ReplyTo))
        {
            return ProtocolError.None;
        }

        // JetStream takes another account in this header for a reason to allow less, so there it stays.
        if (leaf.Login is not null && RequestInfo.MayBeIn(message.Headers) && !subject.StartsWith("$JS."u8) && leaf.Account != session.Services.Accounts.System)
        {
            message = message.WithHeaders(RequestInfo.Bind(message.Headers, leaf.Account.Name));
        }

        if (DeniedSubjects.NeedsMark(message))
        {
            message = DeniedSubjects.Mark(message);
        }

        var source = new PeerSource(leaf, command.QueueGroups, leaf.Origin);
        if (isAnswer)
        {
            leaf.Dispatcher.DispatchAnswer(message, leaf, wayOfReply: default);
        }
        else if (command.Headers.IsEmpty || !TryTrace(message, source))
        {
            leaf.Dispatcher.Dispatch(message, source);
        }

        return ProtocolError.None;
    }

    public ProtocolError OnError(ReadOnlySpan<byte> text)
    {
        session.OnError(text);
        return ProtocolError.None;
    }

    /// <summary>Whether the names in a control line are too long to be passed on to other servers.</summary>
    private static bool IsTooLong(int bytes) => bytes > LeafSession.MaxControlLineBytes;

    /// <summary>A region tells a leaf of the streams that the leaf itself has announced in another region. Their messages would be stored twice.</summary>
    private bool IsOwnService(ReadOnlySpan<byte> queueGroup) => Leaf.ServiceGroup is { } own && queueGroup.SequenceEqual(own);

    private bool IsWanted(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup) =>
        !IsTooLong(subject.Length + queueGroup.Length) && !IsOwnService(queueGroup)
        && SubjectRules.IsValid(subject) && PeerSubscriptions.IsShallow(subject) && !ReplyWays.IsWay(subject)
        && (LoopMarks.IsMark(subject) || Leaf.Subjects.TakesInterest(subject, queueGroup));

    /// <summary>Dispatches a message that the other server traces; false for any other. The event goes only where that server may publish.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryTrace(in PublishedMessage message, PeerSource source)
    {
        if (message.Headers.IndexOf("\r\nNats-Trace-Hop:"u8) < 0 || !message.StoredSubject.IsEmpty
            || PathTracing.Begin(Leaf, Leaf.Account, message.Headers, session.Services.Time) is not { } trace)
        {
            return false;
        }

        if (trace.Destination is { } destination && destination != Leaf.Account.Options?.Trace?.Destination
            && Encoding.UTF8.GetBytes(destination) is var subject && (Leaf.Subjects.IsKeptOut(subject) || !Leaf.Subjects.MayReceive(subject)))
        {
            // The message is dropped, as that of a client would be: other servers of the cluster would trust its destination.
            return true;
        }

        trace.Hop = PathTracing.FindHop(message.Headers);
        trace.OnArrived(Leaf, message.Subject, error: null);
        Leaf.Dispatcher.DispatchTraced(message, trace, source);
        session.Services.Traces.Report(trace, message, Leaf.Dispatcher);
        return true;
    }
}
