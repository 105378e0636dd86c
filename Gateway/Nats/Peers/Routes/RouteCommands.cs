using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>Handlers for the operations of another server.</summary>
internal readonly struct RouteCommands(RouteSession session) : IRouteCommandHandler
{
    private RouteConnection Route => session.Route;

    public bool IsConnectRequired => !session.IsAuthenticated;

    public bool EndsInterestByOrigin => Route.TakesInterestByOrigin;

    public void OnControlLine(ReadOnlySpan<byte> verb, ReadOnlySpan<byte> arguments)
    {
        // Only the tracing handler looks at control lines.
    }

    public ProtocolError OnConnect(ReadOnlySpan<byte> json)
    {
        var error = RouteConnect.TryRead(json, out var connect);
        if (error != ProtocolError.None)
        {
            return error;
        }

        return session.TryAuthenticate(connect) ? session.Mesh.OnConnect(Route, connect) : ProtocolError.AuthorizationViolation;
    }

    public ProtocolError OnInfo(ReadOnlySpan<byte> json)
    {
        var error = RouteInfo.TryRead(json, out var info);
        if (error != ProtocolError.None)
        {
            return error;
        }

        session.Place?.Leave();
        var verdict = session.Mesh.OnInfo(Route, info);
        if (verdict == ProtocolError.Undecided)
        {
            session.Reader.Suspend(session.Mesh.ChallengeAsync(Route.Rival!));
        }

        return verdict;
    }

    public ProtocolError OnPing()
    {
        Route.Dispatcher.Append(Route, ServerWriter.Pong);
        return ProtocolError.None;
    }

    public ProtocolError OnPong()
    {
        session.OnPong();
        return ProtocolError.None;
    }

    public ProtocolError OnInterest(
        ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight)
    {
        session.Reader.NoteChange();
        if (Route.IsInUse && SubjectRules.IsValid(subject) && Route.Rules?.Subscribe.Allow(subject, queueGroup) is not false)
        {
            // An older server announces a subject once, under the origin of its first subscriber, which is right only for a subject that has no other.
            var known = Route.TakesInterestByOrigin || LoopMarks.IsMark(subject) ? origin : default;
            Route.Subscriptions.Set(session.Accounts.GetOrAdd(account).Router, subject, queueGroup, weight, known);
        }

        return ProtocolError.None;
    }

    public ProtocolError OnInterestEnded(ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup)
    {
        session.Reader.NoteChange();
        Route.Subscriptions.Remove(account, subject, queueGroup, origin);
        return ProtocolError.None;
    }

    public ProtocolError OnMessage(in RouteMessageCommand command)
    {
        var isKnown = TryEnter(command.Account);
        if (isKnown && session.Mesh.MustConfirmTurn(Route, command.Subject, out var confirming))
        {
            session.Reader.Suspend(confirming);
            return ProtocolError.Undecided;
        }

        session.Reader.CountMessage(command.Headers.Length + command.Payload.Length);
        if (!Route.IsInUse || !isKnown || Route.Rules?.Publish.Allow(command.Subject) is false)
        {
            return ProtocolError.None;
        }

        var stored = RouteMessageCommand.TakeStoredSubject(command.ReplyTo, out var replyTo);
        if (RemoteLatencies.AreWanted(replyTo))
        {
            session.Accounts.Latencies.Note(command.Account, replyTo);
        }

        var message = new PublishedMessage
        {
            Publisher = Route,
            Subject = command.Subject,
            StoredSubject = stored,
            ReplyTo = replyTo,
            Headers = command.Headers,
            Payload = command.Payload,
            HeaderSizeDigits = command.HeaderSizeDigits,
            TotalSizeDigits = command.TotalSizeDigits,
        };
        if (command.Headers.IsEmpty || !TryTrace(message, command))
        {
            Route.Dispatcher.Dispatch(message, new PeerSource(Route, command.QueueGroups, command.Origin));
        }

        return ProtocolError.None;
    }

    public ProtocolError OnError(ReadOnlySpan<byte> text)
    {
        session.OnError(Encoding.UTF8.GetString(text));
        return ProtocolError.ErrorFromRoute;
    }

    /// <summary>
    /// Dispatches a message that its first server traces, and has checked the destination for; false for any other. A stream's message may have such headers
    /// from the time when it was published.
    /// </summary>
    private bool TryTrace(in PublishedMessage message, in RouteMessageCommand command)
    {
        if (message.Headers.IndexOf("\r\nNats-Trace-Hop:"u8) < 0 || !message.StoredSubject.IsEmpty || !Route.TakesTraces
            || session.Accounts.Find(command.Account) is not { } account
            || PathTracing.Begin(Route, account, message.Headers, session.Services.Time) is not { } trace)
        {
            return false;
        }

        trace.Hop = PathTracing.FindHop(message.Headers);
        trace.OnArrived(Route, message.Subject, error: null);
        Route.Dispatcher.DispatchTraced(message, trace, new PeerSource(Route, command.QueueGroups, command.Origin));
        session.Services.Traces.Report(trace, message, Route.Dispatcher);
        return true;
    }

    /// <summary>Switches the dispatcher to the message's account; false if this server lacks it. Usually the account is that of the last message.</summary>
    private bool TryEnter(ReadOnlySpan<byte> account)
    {
        if (account.SequenceEqual(Route.Dispatcher.Account))
        {
            return true;
        }

        if (session.Accounts.Find(account) is not { } found)
        {
            return false;
        }

        Route.Dispatcher.Enter(found.Router);
        return true;
    }
}
