using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Authentication;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Gateway.Transports.Tls;
using Bayou.Gateway.Transports.WebSockets;
using Bayou.Grains.Interfaces;
using Bayou.Records;
using Bayou.Records.Network;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>Opens the line to one server of a remote: TCP or a proxy's tunnel, TLS, a WebSocket, up to that server's greeting.</summary>
internal sealed class LeafConnector(LeafRemote remote, TimeSpan dialTimeout, INetwork network, ReceiveBufferPool pool, TimeProvider time)
{
    private const int KeyBytes = 16;

    /// <summary>Connects to a server. <paramref name="tlsName"/> is the name that its certificate must have.</summary>
    /// <exception cref="IOException">The server cannot be reached, or is no port for leaves; the message says why.</exception>
    public async Task<LeafLine> ConnectAsync(LeafUrl url, string tlsName, CancellationToken stopping)
    {
        ISocket? socket = null;
        try
        {
            var stream = await WithinAsync(
                remote.Proxy?.Timeout ?? dialTimeout,
                async token => await TunnelAsync(socket = await DialAsync(url.Server, token), url.Server, token),
                stopping);
            PacedTransport.LimitUnsent(socket);
            return await WithinAsync(
                remote.HandshakeTimeout + (remote.Tls?.Timeout ?? TimeSpan.Zero),
                token => url.IsWebSocket ? OpenWebSocketAsync(socket!, stream, url, tlsName, token) : OpenAsync(socket!, stream, url, tlsName, token),
                stopping);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or AuthenticationException or IOException or InvalidDataException)
        {
            socket?.Dispose();
            stopping.ThrowIfCancellationRequested();
            throw new IOException(
                e switch
                {
                    OperationCanceledException => "no answer in time",
                    AuthenticationException => $"TLS leafnode handshake error: {e.Message}",
                    EndOfStreamException => "the other side closed the connection",
                    _ => e.Message,
                },
                e);
        }
    }

    /// <summary>Reads a line byte by byte, so that the bytes after it stay in the stream for TLS or the next reader.</summary>
    private static async Task<string> ReadLineAsync(Stream stream, CancellationToken cancellation)
    {
        var (line, next) = (new List<byte>(), new byte[1]);
        while (line.Count < PeerHandshake.MaxLineBytes)
        {
            await stream.ReadExactlyAsync(next, cancellation);
            if (next[0] == (byte)'\n')
            {
                return Encoding.UTF8.GetString([.. line]).TrimEnd();
            }

            line.Add(next[0]);
        }

        throw new IOException("what answers is no NATS server");
    }

    /// <summary>Sends an HTTP request without a body, and returns the headers of the answer, which must have the given status.</summary>
    private static async Task<List<string>> AskAsync(Stream stream, string request, int status, string who, CancellationToken cancellation)
    {
        const int MaxHeaders = 256;
        await stream.WriteAsync(Encoding.UTF8.GetBytes(request + "\r\n"), cancellation);
        var first = await ReadLineAsync(stream, cancellation);
        if (first.Split(' ') is not [_, var code, ..] || !int.TryParse(code, out var given) || given != status)
        {
            throw new IOException($"{who} answers {GoQuote.Quote(Encoding.UTF8.GetBytes(first[..Math.Min(first.Length, 100)]))}");
        }

        var headers = new List<string>();
        while (await ReadLineAsync(stream, cancellation) is { Length: > 0 } header)
        {
            headers.Add(headers.Count < MaxHeaders ? header : throw new IOException($"{who} sends too many headers"));
        }

        return headers;
    }

    private async Task<T> WithinAsync<T>(TimeSpan limit, Func<CancellationToken, Task<T>> work, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(TimerRange.Fit(limit), time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        return await work(either.Token);
    }

    private async Task<ISocket> DialAsync(RouteUrl server, CancellationToken cancellation)
    {
        var (host, port) = remote.Proxy?.Url is { } url ? (url.IdnHost, url.Port) : (server.Host, server.Port);

        // One address at a time, another for each attempt: one that is silent would use up the time of all.
        var addresses = await network.ResolveAsync(host, cancellation);
        var address = addresses is [] ? throw new IOException("the host has no address") : addresses[Chance.Random.Next(addresses.Length)];
        return await network.ConnectAsync(new IPEndPoint(address, port), default, cancellation);
    }

    private async Task<Stream> TunnelAsync(ISocket socket, RouteUrl server, CancellationToken cancellation)
    {
        var stream = socket.OpenStream(ownsSocket: true);
        if (remote.Proxy is not { Url: { } through } proxy)
        {
            return stream;
        }

        if (through.Scheme == Uri.UriSchemeHttps)
        {
            stream = await SecureAsync(stream, new TlsOptions(), through.IdnHost, cancellation);
        }

        var login = proxy.User is null
            ? ""
            : $"Proxy-Authorization: Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{proxy.User}:{proxy.Password}"))}\r\n";
        await AskAsync(stream, $"CONNECT {server.Address} HTTP/1.1\r\nHost: {server.Address}\r\n{login}", 200, "the proxy", cancellation);
        return stream;
    }

    /// <summary>Encrypts a connection. The files are read each time, since certificates are replaced before they expire.</summary>
    private static async Task<Stream> SecureAsync(Stream stream, TlsOptions? options, string name, CancellationToken cancellation)
    {
        var secured = new SslStream(stream, leaveInnerStreamOpen: false);
        await secured.AuthenticateAsClientAsync(new TlsHandshake(options ?? new TlsOptions()).Call(name), cancellation);
        return secured;
    }

    private async Task<LeafLine> OpenAsync(ISocket socket, Stream stream, LeafUrl url, string tlsName, CancellationToken cancellation)
    {
        var isFirst = remote.Tls?.HandshakeFirst is not null;
        stream = isFirst ? await SecureAsync(stream, remote.Tls, tlsName, cancellation) : stream;
        var line = await ReadLineAsync(stream, cancellation);
        var greeting = LeafInfo.Read(Encoding.UTF8.GetBytes(line.StartsWith("INFO ", StringComparison.OrdinalIgnoreCase) ? line["INFO ".Length..] : ""));
        if (!isFirst && (greeting.TlsRequired || remote.Tls is not null || url.IsEncrypted))
        {
            stream = greeting.TlsRequired
                ? await SecureAsync(stream, remote.Tls, tlsName, cancellation)
                : throw new IOException("it does not encrypt, and the remote has tls or a URL that asks for it");
        }

        return new LeafLine(new DialedTransport(socket, stream, pool), webSocket: null) { Greeting = greeting };
    }

    private async Task<LeafLine> OpenWebSocketAsync(ISocket socket, Stream stream, LeafUrl url, string tlsName, CancellationToken cancellation)
    {
        const string Deflate = "permessage-deflate";
        stream = url.IsEncrypted || remote.Tls is not null ? await SecureAsync(stream, remote.Tls, tlsName, cancellation) : stream;
        var headers = await AskAsync(
            stream,
            $"GET {url.Path}/leafnode HTTP/1.1\r\nHost: {url.Server.Address}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                + $"Sec-WebSocket-Key: {Convert.ToBase64String(Chance.SecretBytes(KeyBytes))}\r\n"
                + (remote.CompressesWebSocket ? $"Sec-WebSocket-Extensions: {Deflate}; server_no_context_takeover; client_no_context_takeover\r\n" : ""),
            101, "the WebSocket server", cancellation);
        var isCompressed = headers.Exists(
            static header => header.StartsWith("Sec-WebSocket-Extensions:", StringComparison.OrdinalIgnoreCase)
                && header.Contains(Deflate, StringComparison.Ordinal));
        var dialed = new DialedTransport(socket, stream, pool);
        var webSocket = WebSocket.CreateFromStream(new TransportStream(dialed), new WebSocketCreationOptions
        {
            KeepAliveInterval = Timeout.InfiniteTimeSpan,
            DangerousDeflateOptions = isCompressed ? new() { ClientContextTakeover = false, ServerContextTakeover = false } : null,
        });
        return new LeafLine(dialed, new WebSocketTransport(dialed, webSocket, new ConnectOptions(), time));
    }
}

/// <summary>An open line to a server of a remote.</summary>
internal sealed class LeafLine(DialedTransport dialed, WebSocketTransport? webSocket) : IAsyncDisposable
{
    private readonly Task _receiving = webSocket?.ReceiveAsync() ?? Task.CompletedTask;

    public IConnectionTransport Transport => (IConnectionTransport?)webSocket ?? dialed;

    /// <summary>The server's first INFO; null if it is still to be read.</summary>
    public LeafInfo? Greeting { get; init; }

    public async ValueTask DisposeAsync()
    {
        if (webSocket is not null)
        {
            await webSocket.EndAsync(_receiving);
        }

        await dialed.DisposeAsync();
    }
}
