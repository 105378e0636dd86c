using System.IO.Pipelines;
using System.Net;
using System.Net.WebSockets;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Transports.WebSockets;

/// <summary>A client's connection over a WebSocket. Frame boundaries mean nothing: an operation may span frames, and a frame may hold several.</summary>
internal sealed class WebSocketTransport(IConnectionTransport connection, WebSocket socket, ConnectOptions cookies, TimeProvider time) : IConnectionTransport
{
    private const int SmallestRead = 4 << 10;
    private const int LargestRead = 64 << 10;

    /// <summary>Smaller messages are not worth compressing.</summary>
    private const int SmallestCompressed = 64;

    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Decouples readers from the WebSocket: cancelling a WebSocket read would abort it, and the server may still have a last message to send.
    /// </summary>
    private readonly Pipe _received = new(new PipeOptions(
        readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, minimumSegmentSize: SmallestRead, useSynchronizationContext: false));

    public IPEndPoint? RemoteEndPoint => connection.RemoteEndPoint;

    public PipeReader Input => _received.Reader;

    public ArrivedInput? Arrived => IsOfLeaf ? null : connection.Arrived;

    /// <summary>Credentials in cookies, for a client that sends none itself.</summary>
    public ConnectOptions Cookies => cookies;

    /// <summary>The client's address as a proxy reports it (<c>X-Forwarded-For</c>); null for none.</summary>
    public IPAddress? ForwardedFor { get; init; }

    /// <summary>Whether the other side has asked for the path of leaf nodes.</summary>
    public bool IsOfLeaf { get; init; }

    /// <summary>Whether a frame of text ends the connection, as MQTT has it.</summary>
    public bool RefusesText { get; init; }

    public ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        var flags = bytes.Length < SmallestCompressed ? WebSocketMessageFlags.EndOfMessage | WebSocketMessageFlags.DisableCompression
            : WebSocketMessageFlags.EndOfMessage;
        var sending = socket.SendAsync(bytes, WebSocketMessageType.Binary, flags, CancellationToken.None);
        return sending.IsCompletedSuccessfully ? sending : FinishAsync(sending);
    }

    public void CancelRead() => Input.CancelPendingRead();

    public void Abort() => connection.Abort();

    /// <summary>Reads from the WebSocket until the client, or <see cref="EndAsync"/>, closes it.</summary>
    public async Task ReceiveAsync()
    {
        var output = _received.Writer;
        Exception? failure = null;
        try
        {
            for (var size = SmallestRead; ;)
            {
                var memory = output.GetMemory(size);
                var received = await socket.ReceiveAsync(memory, CancellationToken.None);
                if (received.MessageType == WebSocketMessageType.Close || (RefusesText && received.MessageType == WebSocketMessageType.Text))
                {
                    break;
                }

                output.Advance(received.Count);
                size = received.Count < memory.Length ? SmallestRead : LargestRead;
                if ((await output.FlushAsync()).IsCompleted)
                {
                    break;
                }
            }
        }
        catch (Exception e) when (IsEnd(e))
        {
            Arrived?.NoteFailure(ClosedReason.ReadError);
            failure = Arrived is null ? new IOException(e.Message, e) : null;
        }

        await output.CompleteAsync(failure);
    }

    public async ValueTask EndOutputAsync(ClosedReason reason)
    {
        try
        {
            using var timeout = new CancellationTokenSource(DrainTimeout, time);
            await socket.CloseOutputAsync(StatusOf(reason), ClosedReasons.Text(reason), timeout.Token);
        }
        catch (Exception e) when (IsEnd(e))
        {
            // The client is gone or no longer reads, so the close frame cannot be sent.
        }
    }

    /// <summary>Stops receiving and disposes of the WebSocket, but leaves the underlying connection open.</summary>
    public async Task EndAsync(Task receiving)
    {
        await Input.CompleteAsync();
        connection.CancelRead();
        await receiving;
        socket.Dispose();
    }

    private static async ValueTask FinishAsync(ValueTask sending)
    {
        try
        {
            await sending;
        }
        catch (Exception e) when (e is WebSocketException or InvalidOperationException)
        {
            throw new IOException(e.Message, e);
        }
    }

    private static bool IsEnd(Exception exception) =>
        exception is WebSocketException or IOException or OperationCanceledException or InvalidOperationException;

    /// <summary>The WebSocket close status for a reason, as nats-server maps it.</summary>
    private static WebSocketCloseStatus StatusOf(ClosedReason reason) => reason switch
    {
        ClosedReason.ClientClosed => WebSocketCloseStatus.NormalClosure,
        ClosedReason.ReadError or ClosedReason.WriteError or ClosedReason.StaleConnection or ClosedReason.ServerShutdown =>
            WebSocketCloseStatus.EndpointUnavailable,
        ClosedReason.InternalError => WebSocketCloseStatus.InternalServerError,
        _ => WebSocketCloseStatus.PolicyViolation,
    };
}
