using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>Handlers for the operations of a server of another cluster.</summary>
internal readonly struct ClusterCommands(ClusterSession session) : IRouteCommandHandler
{
    private ClusterConnection Connection => session.Connection;

    public bool IsConnectRequired => false;

    public bool EndsInterestByOrigin => false;

    public void OnControlLine(ReadOnlySpan<byte> verb, ReadOnlySpan<byte> arguments)
    {
        // Only the tracing handler looks at control lines.
    }

    /// <summary>A connection has one login, and with it one cluster.</summary>
    public ProtocolError OnConnect(ReadOnlySpan<byte> json) => ProtocolError.AuthorizationViolation;

    public ProtocolError OnInfo(ReadOnlySpan<byte> json)
    {
        try
        {
            session.OnInfo(ClusterInfo.Read(json));
            return ProtocolError.None;
        }
        catch (IOException)
        {
            return ProtocolError.BadArguments;
        }
    }

    public ProtocolError OnPing()
    {
        Connection.AnswerPing();
        return ProtocolError.None;
    }

    public ProtocolError OnPong()
    {
        Connection.RoundTrips.OnPong();
        return ProtocolError.None;
    }

    public ProtocolError OnInterest(
        ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight)
    {
        if (!Connection.IsOutbound)
        {
            return ProtocolError.BadArguments;
        }

        session.Reader.NoteChange();
        if (SubjectRules.IsValid(subject) && PeerSubscriptions.IsShallow(subject) && !Connection.Fence.KeptIn.Cover(subject)
            && !queueGroup.StartsWith(ClusterPeer.AddressPrefix))
        {
            Connection.Subscriptions.Set(session.Peers.Accounts.GetOrAdd(account).Router, subject, queueGroup, weight: queueGroup.IsEmpty ? 0 : 1);
        }

        return ProtocolError.None;
    }

    public ProtocolError OnInterestEnded(ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup)
    {
        session.Reader.NoteChange();
        Connection.Subscriptions.Remove(account, subject, queueGroup);
        return Connection.IsOutbound ? ProtocolError.None : ProtocolError.BadArguments;
    }

    public ProtocolError OnMessage(in RouteMessageCommand command)
    {
        var connection = Connection;
        if (!command.Origin.IsEmpty || connection.IsOutbound || (command.QueueGroups.StartsWith(ClusterPeer.AddressPrefix) && connection.Terms.IsBayou))
        {
            return TakeFromBayou(command);
        }

        session.Reader.CountMessage(command.Headers.Length + command.Payload.Length);
        var isAnswer = ReplyWays.HasWay(command.Subject);
        var subject = isAnswer ? command.Subject[ReplyWays.PrefixBytes..] : command.Subject;
        if ((connection.Fence.MayKeepOut(subject[0]) && connection.Fence.KeptOut.Match(subject))
            || !RelayedMessages.TryEnter(connection, command.Account, session.Peers.Accounts))
        {
            return ProtocolError.None;
        }

        var message = RelayedMessages.Read(connection, command, session.Peers.Accounts, out var way);
        var source = new PeerSource(connection, command.QueueGroups, origin: default, way);
        if (isAnswer)
        {
            connection.Dispatcher.DispatchAnswer(message, connection, way);
        }
        else if (command.Headers.IsEmpty || !RelayedMessages.TryTrace(connection, message, source, session.Peers))
        {
            connection.Dispatcher.Dispatch(message, source);
        }

        return ProtocolError.None;
    }

    public ProtocolError OnError(ReadOnlySpan<byte> text)
    {
        session.OnError(text);
        return ProtocolError.ErrorFromRoute;
    }

    /// <summary>Handles a call or an addressed message, the only messages that an accepting server sends to the one that dialed.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private ProtocolError TakeFromBayou(in RouteMessageCommand command)
    {
        if (Connection.Terms.IsBayou && !command.Origin.IsEmpty)
        {
            session.Mesh.Calls.OnMessage(Connection, command);
            return ProtocolError.None;
        }

        if (Connection.IsOutbound || !command.Origin.IsEmpty)
        {
            return ProtocolError.BadArguments;
        }

        session.Reader.CountMessage(command.Headers.Length + command.Payload.Length);
        if (session.Mesh.Receiver is { } receiver)
        {
            var account = session.Peers.Accounts.GetOrAdd(command.Account);
            Connection.Dispatcher.Enter(account.Router);
            var message = RelayedMessages.Read(Connection, command, session.Peers.Accounts, out _);
            if (receiver.Find(account, command.QueueGroups[ClusterPeer.AddressPrefix.Length..], message) is { } subscriber)
            {
                Connection.Dispatcher.Deliver(subscriber, message);
            }
        }

        return ProtocolError.None;
    }
}
