using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Clients;

/// <summary>Handlers for the operations of one client.</summary>
internal readonly struct ClientCommands(ClientSession session) : IClientCommandHandler
{
    private ClientConnection Connection => session.Connection;

    public bool IsConnectRequired => !session.IsAuthenticated;

    public bool TryAdmitGuest()
    {
        session.Reader.NoteChange();
        return session.TakesGuests && session.Authenticate(Connection.Options, out _) == ProtocolError.None && session.IsAuthenticated;
    }

    public void OnControlLine(ReadOnlySpan<byte> verb, ReadOnlySpan<byte> arguments)
    {
        // Only the tracing handler looks at control lines.
    }

    public ProtocolError OnConnect(ReadOnlySpan<byte> json)
    {
        var options = Connection.Options;
        if (!ConnectReader.TryRead(json, ref options))
        {
            return ProtocolError.BadArguments;
        }

        options = (Connection.Cookies is { } cookies ? options.Or(cookies) : options) with { Headers = options.Headers && session.TakesHeaders };
        session.Reader.NoteChange();
        var refusal = session.Authenticate(options, out var pending);
        if (pending is not null)
        {
            session.Reader.Suspend(pending);
        }

        if (refusal != ProtocolError.None)
        {
            return refusal;
        }

        if (options.Protocol is not (0 or 1))
        {
            return ProtocolError.InvalidClientProtocol;
        }

        if (options is { NoResponders: true, Headers: false })
        {
            return ProtocolError.NoRespondersRequiresHeaders;
        }

        AcknowledgeIfVerbose();
        return ProtocolError.None;
    }

    /// <summary>INFO from a client has no meaning: a JSON object is ignored, anything else is an error.</summary>
    public ProtocolError OnInfo(ReadOnlySpan<byte> json)
    {
        var ignored = new ConnectOptions();
        return ConnectReader.TryRead(json, ref ignored) ? ProtocolError.None : ProtocolError.BadArguments;
    }

    public ProtocolError OnPing()
    {
        Send(ServerWriter.Pong);
        if (!Connection.TakesInfo && Connection.Options.Protocol > 0)
        {
            session.BeginUpdates();
        }

        return ProtocolError.None;
    }

    public ProtocolError OnPong()
    {
        session.OnPong();
        return ProtocolError.None;
    }

    public ProtocolError OnSubscribe(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, ReadOnlySpan<byte> sid)
    {
        session.Reader.NoteChange();
        lock (session.RightsGate)
        {
            return Subscribe(subject, queueGroup, sid);
        }
    }

    public ProtocolError OnUnsubscribe(ReadOnlySpan<byte> sid, int maxDeliveries)
    {
        session.Reader.NoteChange();
        if (Connection.Subscriptions.Find(sid) is { } subscription && Connection.Outbound.EndSubscription(subscription, maxDeliveries))
        {
            Connection.Subscriptions.Remove(subscription);
        }

        AcknowledgeIfVerbose();
        return ProtocolError.None;
    }

    public ProtocolError OnPublish(in PublishCommand command)
    {
        var options = Connection.Options;
        if (!command.HeaderSizeDigits.IsEmpty && !options.Headers)
        {
            return ProtocolError.BadArguments;
        }

        if (!command.Headers.IsEmpty && session.Dialects?.Prepare(Connection, command.Subject, command.Headers) is { } preparation)
        {
            session.Reader.Suspend(preparation);
            return ProtocolError.Undecided;
        }

        if (!session.Reader.Admits(command.Headers.Length + command.Payload.Length))
        {
            return ProtocolError.Undecided;
        }

        session.Reader.CountMessage(command.Headers.Length + command.Payload.Length);
        if (options.Pedantic && !SubjectRules.IsValidLiteral(command.Subject))
        {
            Send(ProtocolErrors.Line(ProtocolError.InvalidPublishSubject));
        }

        if (RefusePublish(command))
        {
            ReportRefusal(command);
            return ProtocolError.None;
        }

        AcknowledgeIfVerbose();
        var outcome = command.Headers.IsEmpty ? DispatchPlain(command) : DispatchWithHeaders(command);
        if (outcome.ReceiverCount == 0 && options.NoResponders && !command.ReplyTo.IsEmpty)
        {
            session.SendNoResponders(command.Subject, command.ReplyTo);
        }

        return session.Reader.Watch(outcome.MostPending);
    }

    /// <summary>The message is made where it is passed. Returned by <see cref="MessageOf"/> it is copied, which takes a tenth of a small publish.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private PublishOutcome DispatchPlain(in PublishCommand command) => Connection.Dispatcher.Dispatch(new PublishedMessage
    {
        Publisher = Connection,
        Subject = command.Subject,
        ReplyTo = command.ReplyTo,
        Payload = command.Payload,
        HeaderSizeDigits = command.HeaderSizeDigits,
        TotalSizeDigits = command.TotalSizeDigits,
    });

    private PublishedMessage MessageOf(in PublishCommand command) => new()
    {
        Publisher = Connection,
        Subject = command.Subject,
        ReplyTo = command.ReplyTo,
        Headers = command.Headers,
        Payload = command.Payload,
        HeaderSizeDigits = command.HeaderSizeDigits,
        TotalSizeDigits = command.TotalSizeDigits,
    };

    /// <summary>Dispatches a message whose headers may ask for a span or a trace. Not inlined, so that plain publishes need not clear its locals.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private PublishOutcome DispatchWithHeaders(in PublishCommand command)
    {
        var message = MessageOf(command);
        var trace = PathTracing.Begin(Connection, Connection.Account, message.Headers, session.Services.Time);
        if (trace is not null && !MayReport(trace))
        {
            session.RefusePublish(Encoding.UTF8.GetBytes(trace.Destination!));
            return new PublishOutcome(ReceiverCount: 1, MostPending: null);
        }

        trace?.OnArrived(Connection, message.Subject, error: null);
        var span = MessageTracing.Start(message.Subject, message.Headers);
        var outcome = trace is null
            ? session.Dialects?.TryDispatch(Connection, message) ?? Connection.Dispatcher.Dispatch(message)
            : Connection.Dispatcher.DispatchTraced(message, trace, default(LocalSource));
        MessageTracing.End(span, outcome.ReceiverCount);
        if (trace is not null)
        {
            session.Services.Traces.Report(trace, message, Connection.Dispatcher);
        }

        return outcome;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void ReportRefusal(in PublishCommand command)
    {
        var message = MessageOf(command);
        if (PathTracing.Begin(Connection, Connection.Account, message.Headers, session.Services.Time) is { } trace && MayReport(trace))
        {
            trace.OnArrived(Connection, message.Subject, $"Permissions Violation for Publish to {GoQuote.Quote(message.Subject)}");
            session.Services.Traces.Report(trace, message, Connection.Dispatcher);
        }
    }

    /// <summary>Whether the client may have events published at a trace's destination: it is the account's own, or the client could publish there.</summary>
    private bool MayReport(MessageTrace trace) => trace.Destination is null || trace.Destination == Connection.Account.Options?.Trace?.Destination
        || (Encoding.UTF8.GetBytes(trace.Destination) is var subject && !SubjectRules.IsReservedForServers(subject)
            && (Connection.Permissions is not { } permissions
                || (permissions.AllowPublish(subject) && Connection.Account.Router.Tree.GrantsDestinations(permissions, subject))));

    private ProtocolError Subscribe(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, ReadOnlySpan<byte> sid)
    {
        var refusal = session.CheckSubscribe(subject, queueGroup, sid);
        if (refusal != ProtocolError.None)
        {
            if (refusal == ProtocolError.SubscriptionViolation)
            {
                session.RefuseSubscribe(subject, queueGroup, sid);
            }
            else
            {
                Send(refusal == ProtocolError.TooManyTokens ? ProtocolErrors.TooManyTokensLine(subject) : ProtocolErrors.Line(refusal));
            }

            return ProtocolError.None;
        }

        var subscription = new ClientSubscription(
            Connection, subject.ToArray(), queueGroup.IsEmpty ? null : queueGroup.ToArray(), sid.ToArray());
        Connection.Subscriptions.TryAdd(subscription);
        AcknowledgeIfVerbose();
        return ProtocolError.None;
    }

    /// <summary>Refuses the message, and returns true, if the client may not publish to its subject or may not name its reply subject.</summary>
    private bool RefusePublish(in PublishCommand command)
    {
        var isForbidden = SubjectRules.IsReservedForServers(command.Subject)
            || (Connection.Permissions is { } permissions && !permissions.AllowPublish(command.Subject)
                && !Connection.Account.Router.Tree.IsMapped(command.Subject));
        if (!isForbidden && !SubjectRules.IsReservedReply(command.ReplyTo) && (Connection.Permissions is null || MayNameReply(command)))
        {
            return false;
        }

        if (isForbidden)
        {
            session.RefusePublish(command.Subject);
        }
        else
        {
            session.RefuseReply(command.ReplyTo);
        }

        return true;
    }

    /// <summary>
    /// The server answers with all rights, so a restricted user must not aim it at a subject that the server serves, and to which the user may not publish:
    /// the answer could replace a key's value, or be obeyed. The usual inboxes pass without a lookup. A client that answers does so with its own rights. But
    /// one that may answer whatever it receives could send the request to itself, and so gain the right to such a subject.
    /// </summary>
    private bool MayNameReply(in PublishCommand command)
    {
        if (command.ReplyTo.IsEmpty || command.ReplyTo.StartsWith("_INBOX"u8) || command.ReplyTo.StartsWith("_STAN.acks."u8)
            || Connection.Permissions is not { } permissions)
        {
            return true;
        }

        // Mappings apply to the answer of an imported service, and not to the server's own.
        var isServed = LeadsToServer(command.ReplyTo) || (Connection.Account.Router.Tree.HasMappings && IsServed(Connection, command.ReplyTo));
        return !isServed || !(permissions.MayAnswer || LeadsToServer(command.Subject))
            || (permissions.Grants(command.ReplyTo) && Connection.Account.Router.Tree.GrantsDestinations(permissions, command.ReplyTo));
    }

    private bool LeadsToServer(ReadOnlySpan<byte> subject) =>
        Connection.Account.Router.Tree.IsMapped(subject) ? IsMappedToServer(Connection, subject) : IsServed(Connection, subject);

    private static bool IsMappedToServer(ClientConnection connection, ReadOnlySpan<byte> subject) =>
        connection.Account.Router.Tree.MayLeadTo(subject, mapped => IsServed(connection, mapped));

    /// <summary>The answer of an imported service enters this account with all rights too, as does the answer to an answer.</summary>
    private static bool IsServed(ClientConnection connection, ReadOnlySpan<byte> subject) =>
        subject.StartsWith("$JS."u8) || subject.StartsWith("$SYS."u8) || subject.StartsWith("_R_."u8) || connection.Account.HasImported(subject)
        || Array.Exists(connection.Dispatcher.MatchAsWritten(subject).Internals, static own => own.Subscriber is { IsSilent: false });

    private void AcknowledgeIfVerbose()
    {
        if (Connection.Options.Verbose)
        {
            Send(ServerWriter.Ok);
        }
    }

    /// <summary>Not inlined, since its lock would cost each publish, and few publishes send a line.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Send(ReadOnlySpan<byte> line) => Connection.Dispatcher.Append(Connection, line);
}
