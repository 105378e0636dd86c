using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.WebSockets;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Transports.WebSockets;

/// <summary>
/// Upgrades a connection that begins with an HTTP request to a client connection over WebSocket. Kestrel could do this too, but all clients should run through
/// the same code afterwards, and the request is only a few lines.
/// </summary>
internal sealed partial class WebSocketUpgrade(CurrentSettings settings, TimeProvider time, ILogger<WebSocketUpgrade> logger)
{
    /// <summary>The same limit as Kestrel's, since there may be many cookies.</summary>
    private const int MaxRequestBytes = 32 << 10;

    public ConnectionDelegate Before(ConnectionDelegate serve) => connection => UpgradeAsync(connection, serve);

    private async Task UpgradeAsync(ConnectionContext connection, ConnectionDelegate serve)
    {
        var options = settings.Options.WebSocket;
        var transport = new KestrelTransport(connection);
        var isEncrypted = connection.Features.Get<ITlsHandshakeFeature>() is not null;
        var (request, refusal) = await ReadAsync(transport.Input, options.HandshakeTimeout);
        var isMqtt = request is not null && settings.Options.Mqtt.Port is not null && UpgradeRules.AsksForMqtt(request);
        var isLeaf = request is not null && !isMqtt && settings.Options.Leaves.Port is not null && UpgradeRules.AsksForLeaves(request);
        refusal ??= UpgradeRules.Refuse(request!, options, isEncrypted, isMqtt || isLeaf);
        if (refusal is not null)
        {
            LogRefused($"{connection.RemoteEndPoint}", refusal.Reason);
            await TryAnswerAsync(transport, RefusalOf(refusal.Status));
            return;
        }

        var isCompressed = UpgradeRules.IsCompressed(request!, options);
        if (!await TryAnswerAsync(transport, Encoding.UTF8.GetBytes(UpgradeRules.Accept(request!, isCompressed, options.Headers, isMqtt))))
        {
            return;
        }

        var cookies = new ConnectOptions
        {
            User = request!.Cookie(options.UserCookie),
            Password = request.Cookie(options.PasswordCookie),
            AuthToken = request.Cookie(options.TokenCookie),
            Jwt = request.Cookie(options.JwtCookie),
        };
        var webSocket = new WebSocketTransport(transport, Open(transport, isCompressed), cookies, time)
        {
            ForwardedFor = IPAddress.TryParse(request.Header("X-Forwarded-For").Split(',')[0], out var client) ? client : null,
            IsOfLeaf = isLeaf,
            RefusesText = isMqtt,
        };
        connection.Features.Set(webSocket);
        connection.Features.Set(isMqtt ? MqttConnectionMark.Instance : null);
        await serve(connection);
    }

    /// <summary>Opens the WebSocket without keep-alives, since NATS has its own pings. Compression keeps no context between messages.</summary>
    private static WebSocket Open(KestrelTransport transport, bool isCompressed) => WebSocket.CreateFromStream(
        new TransportStream(transport),
        new WebSocketCreationOptions
        {
            IsServer = true,
            KeepAliveInterval = Timeout.InfiniteTimeSpan,
            DangerousDeflateOptions = isCompressed ? new() { ClientContextTakeover = false, ServerContextTakeover = false } : null,
        });

    private async Task<(UpgradeRequest? Request, UpgradeRefusal? Refusal)> ReadAsync(PipeReader input, TimeSpan timeout)
    {
        using var over = new CancellationTokenSource(TimerRange.Fit(timeout), time);
        try
        {
            while (true)
            {
                var result = await input.ReadAsync(over.Token);
                if (TryReadHead(result.Buffer, out var head, out var end))
                {
                    input.AdvanceTo(end);
                    return UpgradeRequest.TryParse(head) is { } request
                        ? (request, null)
                        : (null, new(StatusCodes.Status400BadRequest, "it is no request of HTTP/1.1"));
                }

                input.AdvanceTo(result.Buffer.Start, result.Buffer.End);
                if (result.IsCompleted || result.Buffer.Length > MaxRequestBytes)
                {
                    return (null, new(StatusCodes.Status431RequestHeaderFieldsTooLarge, result.IsCompleted ? "the client hung up" : "the request is too long"));
                }
            }
        }
        catch (OperationCanceledException)
        {
            return (null, new(StatusCodes.Status408RequestTimeout, "the request did not come in time"));
        }
        catch (IOException)
        {
            return (null, new(StatusCodes.Status400BadRequest, "the connection has broken"));
        }
    }

    private static bool TryReadHead(ReadOnlySequence<byte> buffer, out string head, out SequencePosition end)
    {
        var reader = new SequenceReader<byte>(buffer);
        var isWhole = reader.TryReadTo(out ReadOnlySequence<byte> bytes, "\r\n\r\n"u8);
        head = isWhole ? Encoding.Latin1.GetString(bytes) : "";
        end = reader.Position;
        return isWhole;
    }

    private static byte[] RefusalOf(int status)
    {
        var text = ReasonPhrases.GetReasonPhrase(status);
        return Encoding.Latin1.GetBytes(
            $"HTTP/1.1 {status} {text}\r\nSec-WebSocket-Version: 13\r\nConnection: close\r\nContent-Type: text/plain\r\n"
                + $"Content-Length: {text.Length + 1}\r\n\r\n{text}\n");
    }

    /// <summary>False if the client has gone without waiting for the answer.</summary>
    private static async Task<bool> TryAnswerAsync(KestrelTransport transport, byte[] answer)
    {
        try
        {
            await transport.WriteAsync(answer);
            return true;
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException or ObjectDisposedException)
        {
            return false;
        }
    }

    [LoggerMessage(1322, LogLevel.Error, "{Connection} - websocket handshake error: {Reason}")]
    private partial void LogRefused(string connection, string reason);
}
