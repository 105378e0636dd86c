using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Transports;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Uplinks;

/// <summary>One uplink connection, from login until it ends.</summary>
internal sealed partial class UplinkSession : IServerCommandHandler
{
    /// <summary>Short, because all clients depend on this connection and a dead one must be noticed soon.</summary>
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PongTimeout = TimeSpan.FromSeconds(20);

    private readonly UplinkConnection _connection;
    private readonly Uplink _uplink;
    private readonly PeerServices _services;
    private readonly ConnectionReader _reader;
    private readonly Action<UplinkInfo> _onInfo;

    /// <summary>Creates the session. <paramref name="onInfo"/> gets each later INFO of the remote server.</summary>
    public UplinkSession(
        UplinkConnection connection, IConnectionTransport transport, Uplink uplink, PeerServices services, Action<UplinkInfo> onInfo)
    {
        _onInfo = onInfo;
        _connection = connection;
        _uplink = uplink;
        _services = services;

        // The pending limit bounds the payload, since no server lets its clients send more than that.
        var parser = new ServerParser(this, (int)Math.Min(services.Options.MaxPendingBytes, int.MaxValue));
        _reader = new ConnectionReader(connection, transport, parser, services);
    }

    /// <summary>Serves the clients at the other end until the connection ends.</summary>
    public async Task RunAsync()
    {
        var writing = _connection.RunWriterAsync();
        _services.Ledger.Track(_connection);
        _uplink.Join(_connection);
        LogConnected(_services.Logger, _connection);
        using var ended = new CancellationTokenSource();
        var watching = WatchAsync(ended.Token);
        await _reader.RunAsync();

        _uplink.Leave();
        LogLost(_services.Logger, _connection, ClosedReasons.Text(_connection.ClosedReason ?? ClosedReason.ClientClosed));
        await ended.CancelAsync();
        await watching;
        _connection.RoundTrips.End();
        await _connection.EndAsync(writing, _services.Options.WriteDeadline, _services.Time);
        _services.Ledger.Forget(_connection);
    }

    void IServerCommandHandler.OnInfo(ReadOnlySpan<byte> json)
    {
        var info = UplinkInfo.Read(json);
        _connection.MaxPayloadBytes = info.MaxPayloadBytes;
        _onInfo(info);
    }

    void IServerCommandHandler.OnPing() => _connection.Dispatcher.Append(_connection, ServerWriter.Pong);

    void IServerCommandHandler.OnPong() => _connection.RoundTrips.OnPong();

    ProtocolError IServerCommandHandler.OnMessage(int sid, in PublishCommand message)
    {
        var subscription = _uplink.Find(sid);
        var isTaken = subscription is null ? false : _uplink.Takes(subscription);
        if (isTaken is null)
        {
            _reader.Suspend(_uplink.ConfirmTurnAsync());
            return ProtocolError.Undecided;
        }

        _reader.CountMessage(message.Headers.Length + message.Payload.Length);
        if (isTaken == false)
        {
            return ProtocolError.None;
        }

        var received = new PublishedMessage
        {
            Publisher = _connection,
            Subject = message.Subject,
            ReplyTo = message.ReplyTo,
            Headers = message.Headers,
            Payload = message.Payload,
            HeaderSizeDigits = message.HeaderSizeDigits,
            TotalSizeDigits = message.TotalSizeDigits,
        };
        _connection.Dispatcher.Receive(received, subscription!);
        return ProtocolError.None;
    }

    void IServerCommandHandler.OnError(ReadOnlySpan<byte> text) => LogRefused(_services.Logger, _connection, Encoding.UTF8.GetString(text));

    private async Task WatchAsync(CancellationToken ended)
    {
        using var timer = new PeriodicTimer(PingInterval, _services.Time);
        try
        {
            while (await timer.WaitForNextTickAsync(ended))
            {
                await _connection.SettleAsync().WaitAsync(PongTimeout, _services.Time, ended);
            }
        }
        catch (TimeoutException)
        {
            _connection.Close(ClosedReason.StaleConnection);
        }
        catch (OperationCanceledException)
        {
            // The connection has ended for another reason.
        }
    }

    [LoggerMessage(1402, LogLevel.Information, "{Uplink} - Connected to the NATS server as a client")]
    private static partial void LogConnected(ILogger logger, UplinkConnection uplink);

    [LoggerMessage(1403, LogLevel.Warning, "{Uplink} - Connection to the NATS server ended: {Reason}")]
    private static partial void LogLost(ILogger logger, UplinkConnection uplink, string reason);

    [LoggerMessage(1404, LogLevel.Error, "{Uplink} - Error from the NATS server: {Text}")]
    private static partial void LogRefused(ILogger logger, UplinkConnection uplink, string text);
}
