using System.Text;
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

        var verdict = session.Authenticate(connect);
        return verdict == ProtocolError.None ? session.Mesh.OnConnect(Route, connect) : verdict;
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
            Route.Subscriptions.Set(session.Accounts.GetForRoute(account).Router, subject, queueGroup, weight, known);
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
        var isKnown = RelayedMessages.TryEnter(Route, command.Account, session.Accounts);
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

        var message = RelayedMessages.Read(Route, command, session.Accounts, out var way);
        var source = new PeerSource(Route, command.QueueGroups, command.Origin, way);
        if (ReplyWays.HasWay(command.Subject) && Route.Dispatcher.Router.HasClusters)
        {
            Route.Dispatcher.DispatchAnswer(message, Route, way);
        }
        else if (command.QueueGroups.SequenceEqual(AckRelay.Group) && !Route.IsForeign)
        {
            Route.Dispatcher.DispatchRelayedAck(message);
        }
        else if (command.Headers.IsEmpty || !RelayedMessages.TryTrace(Route, message, source, session.Services))
        {
            Route.Dispatcher.Dispatch(message, source);
        }

        return ProtocolError.None;
    }

    public ProtocolError OnError(ReadOnlySpan<byte> text)
    {
        session.OnError(Encoding.UTF8.GetString(text));
        return ProtocolError.ErrorFromRoute;
    }
}
