using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>Logs each operation of another server before it is carried out.</summary>
internal struct TracingRouteCommands<THandler>(THandler commands, ProtocolTrace trace) : IRouteCommandHandler
    where THandler : struct, IRouteCommandHandler
{
    private bool _isLineTraced;

    public readonly bool IsConnectRequired => commands.IsConnectRequired;

    public readonly bool EndsInterestByOrigin => commands.EndsInterestByOrigin;

    /// <summary>Logs the line only once, although an operation is offered repeatedly while its payload or verdict is pending.</summary>
    public void OnControlLine(ReadOnlySpan<byte> verb, ReadOnlySpan<byte> arguments)
    {
        if (!_isLineTraced)
        {
            trace.OnReceived(verb, arguments);
        }

        _isLineTraced = true;
    }

    public ProtocolError OnConnect(ReadOnlySpan<byte> json)
    {
        var verdict = commands.OnConnect(json);
        _isLineTraced = verdict == ProtocolError.Undecided;
        return verdict;
    }

    public ProtocolError OnInfo(ReadOnlySpan<byte> json)
    {
        var verdict = commands.OnInfo(json);
        _isLineTraced = verdict == ProtocolError.Undecided;
        return verdict;
    }

    public readonly ProtocolError OnPing()
    {
        trace.OnReceived("PING"u8, default);
        return commands.OnPing();
    }

    public readonly ProtocolError OnPong()
    {
        trace.OnReceived("PONG"u8, default);
        return commands.OnPong();
    }

    public ProtocolError OnInterest(
        ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight)
    {
        _isLineTraced = false;
        return commands.OnInterest(origin, account, subject, queueGroup, weight);
    }

    public ProtocolError OnInterestEnded(ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup)
    {
        _isLineTraced = false;
        return commands.OnInterestEnded(origin, account, subject, queueGroup);
    }

    public ProtocolError OnMessage(in RouteMessageCommand command)
    {
        _isLineTraced = false;
        trace.OnPayload(command.Headers, command.Payload);
        return commands.OnMessage(command);
    }

    public ProtocolError OnError(ReadOnlySpan<byte> text)
    {
        _isLineTraced = false;
        return commands.OnError(text);
    }
}
