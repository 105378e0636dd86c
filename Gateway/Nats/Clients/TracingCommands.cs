using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Clients;

/// <summary>Logs each operation of a client before it is carried out.</summary>
internal struct TracingCommands(ClientCommands commands, ProtocolTrace trace) : IClientCommandHandler
{
    private bool _isLineTraced;

    public readonly bool IsConnectRequired => commands.IsConnectRequired;

    public readonly bool TryAdmitGuest() => commands.TryAdmitGuest();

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
        var error = commands.OnConnect(json);
        _isLineTraced = error == ProtocolError.Undecided;
        return error;
    }

    public ProtocolError OnInfo(ReadOnlySpan<byte> json)
    {
        _isLineTraced = false;
        return commands.OnInfo(json);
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

    public ProtocolError OnSubscribe(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, ReadOnlySpan<byte> sid)
    {
        _isLineTraced = false;
        return commands.OnSubscribe(subject, queueGroup, sid);
    }

    public ProtocolError OnUnsubscribe(ReadOnlySpan<byte> sid, int maxDeliveries)
    {
        _isLineTraced = false;
        return commands.OnUnsubscribe(sid, maxDeliveries);
    }

    public ProtocolError OnPublish(in PublishCommand command)
    {
        _isLineTraced = false;
        trace.OnPayload(command.Headers, command.Payload);
        return commands.OnPublish(command);
    }
}
