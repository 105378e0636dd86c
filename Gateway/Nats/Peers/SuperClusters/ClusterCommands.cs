using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>Handlers for the operations of a server of another cluster.</summary>
internal readonly struct ClusterCommands(ClusterSession session) : IRouteCommandHandler
{
    private ClusterConnection Line => session.Line;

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
        Line.AnswerPing();
        return ProtocolError.None;
    }

    public ProtocolError OnPong()
    {
        Line.RoundTrips.OnPong();
        return ProtocolError.None;
    }

    public ProtocolError OnInterest(
        ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight)
    {
        if (!Line.IsOutbound)
        {
            return ProtocolError.BadArguments;
        }

        session.Reader.NoteChange();
        if (SubjectRules.IsValid(subject) && PeerSubscriptions.IsShallow(subject) && !Line.Fence.KeptIn.Cover(subject)
            && !queueGroup.StartsWith(ClusterPeer.AddressPrefix))
        {
            Line.Subscriptions.Set(session.Peers.Accounts.GetOrAdd(account).Router, subject, queueGroup, weight: queueGroup.IsEmpty ? 0 : 1);
        }

        return ProtocolError.None;
    }

    public ProtocolError OnInterestEnded(ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup)
    {
        session.Reader.NoteChange();
        Line.Subscriptions.Remove(account, subject, queueGroup);
        return Line.IsOutbound ? ProtocolError.None : ProtocolError.BadArguments;
    }

    public ProtocolError OnMessage(in RouteMessageCommand command)
    {
        var line = Line;
        if (!command.Origin.IsEmpty || line.IsOutbound || (command.QueueGroups.StartsWith(ClusterPeer.AddressPrefix) && line.Terms.IsBayou))
        {
            return TakeFromBayou(command);
        }

        session.Reader.CountMessage(command.Headers.Length + command.Payload.Length);
        var isAnswer = ReplyWays.HasWay(command.Subject);
        var subject = isAnswer ? command.Subject[ReplyWays.PrefixBytes..] : command.Subject;
        if ((line.Fence.MayKeepOut(subject[0]) && line.Fence.KeptOut.Match(subject))
            || !RelayedMessages.TryEnter(line, command.Account, session.Peers.Accounts))
        {
            return ProtocolError.None;
        }

        var message = RelayedMessages.Read(line, command, session.Peers.Accounts, out var way);
        var source = new PeerSource(line, command.QueueGroups, origin: default, way);
        if (isAnswer)
        {
            line.Dispatcher.DispatchAnswer(message, line, way);
        }
        else if (command.Headers.IsEmpty || !RelayedMessages.TryTrace(line, message, source, session.Peers))
        {
            line.Dispatcher.Dispatch(message, source);
        }

        return ProtocolError.None;
    }

    public ProtocolError OnError(ReadOnlySpan<byte> text)
    {
        session.OnError(text);
        return ProtocolError.ErrorFromRoute;
    }

    /// <summary>Takes a call or an addressed message. No server sends other messages to the one that has dialed.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private ProtocolError TakeFromBayou(in RouteMessageCommand command)
    {
        if (Line.Terms.IsBayou && !command.Origin.IsEmpty)
        {
            session.Mesh.Calls.OnMessage(Line, command);
            return ProtocolError.None;
        }

        if (Line.IsOutbound || !command.Origin.IsEmpty)
        {
            return ProtocolError.BadArguments;
        }

        session.Reader.CountMessage(command.Headers.Length + command.Payload.Length);
        if (session.Mesh.Receiver is { } receiver)
        {
            var account = session.Peers.Accounts.GetOrAdd(command.Account);
            Line.Dispatcher.Enter(account.Router);
            var message = RelayedMessages.Read(Line, command, session.Peers.Accounts, out _);
            if (receiver.Find(account, command.QueueGroups[ClusterPeer.AddressPrefix.Length..], message) is { } subscriber)
            {
                Line.Dispatcher.Deliver(subscriber, message);
            }
        }

        return ProtocolError.None;
    }
}
