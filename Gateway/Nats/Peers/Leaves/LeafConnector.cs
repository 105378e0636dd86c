using System.Net.WebSockets;
using System.Security.Authentication;
using System.Text;
using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Tls;
using Bayou.Gateway.Transports.WebSockets;
using Bayou.Records;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>Opens the connection to one server of a remote: TCP or a proxy's tunnel, TLS, a WebSocket, up to that server's greeting.</summary>
internal sealed class LeafConnector(LeafRemote remote, TimeSpan dialTimeout, PeerConnector connector, TimeProvider time)
{
    private const int KeyBytes = 16;

    /// <summary>Connects to a server. Its certificate must have one of the names.</summary>
    /// <exception cref="IOException">The server cannot be reached, or is no port for leaves; the message says why.</exception>
    public Task<OpenedLeaf> ConnectAsync(LeafUrl url, TlsNames names, CancellationToken stopping) => connector.CallAsync(
        async call =>
        {
            call.LimitTo(remote.Proxy?.Timeout ?? dialTimeout);
            await DialAsync(call, url.Server);
            call.LimitTo(remote.HandshakeTimeout + (remote.Tls?.Timeout ?? TimeSpan.Zero));
            return await (url.IsWebSocket ? OpenWebSocketAsync(call, url, names) : OpenAsync(call, url, names));
        },
        static e => e switch
        {
            AuthenticationException => $"TLS leafnode handshake error: {PeerConnector.TextOf(e)}",
            EndOfStreamException => "the other side closed the connection",
            InvalidDataException => e.Message,
            _ => null,
        },
        stopping);

    /// <summary>Sends an HTTP request without a body, and returns the headers of the answer, which must have the given status.</summary>
    private static async Task<List<string>> AskAsync(PeerCall call, string request, int status, string who)
    {
        const int MaxHeaders = 256;
        await call.WriteAsync(Encoding.UTF8.GetBytes(request + "\r\n"));
        var first = await call.ReadLineAsync(PeerHandshake.MaxLineBytes);
        if (first.Split(' ') is not [_, var code, ..] || !int.TryParse(code, out var given) || given != status)
        {
            throw new IOException($"{who} answers {GoQuote.Quote(Encoding.UTF8.GetBytes(first[..Math.Min(first.Length, 100)]))}");
        }

        var headers = new List<string>();
        while (await call.ReadLineAsync(PeerHandshake.MaxLineBytes) is { Length: > 0 } header)
        {
            headers.Add(headers.Count < MaxHeaders ? header : throw new IOException($"{who} sends too many headers"));
        }

        return headers;
    }

    private async Task DialAsync(PeerCall call, RouteUrl server)
    {
        var (host, port) = remote.Proxy?.Url is { } url ? (url.IdnHost, url.Port) : (server.Host, server.Port);
        await call.ConnectAsync(await connector.PickAsync(host, port, call.Cancellation), isPaced: true);
        if (remote.Proxy is not { Url: { } through } proxy)
        {
            return;
        }

        if (through.Scheme == Uri.UriSchemeHttps)
        {
            await call.SecureAsync(new TlsHandshake(new TlsOptions()).Call(host));
        }

        var login = proxy.User is null
            ? ""
            : $"Proxy-Authorization: Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{proxy.User}:{proxy.Password}"))}\r\n";
        await AskAsync(call, $"CONNECT {server.Address} HTTP/1.1\r\nHost: {server.Address}\r\n{login}", 200, "the proxy");
    }

    /// <summary>Encrypts a connection. The files are read each time, since certificates are replaced before they expire.</summary>
    private static Task SecureAsync(PeerCall call, TlsOptions? options, TlsNames names) =>
        call.SecureAsync(new TlsHandshake(options ?? new TlsOptions()), names);

    private async Task<OpenedLeaf> OpenAsync(PeerCall call, LeafUrl url, TlsNames names)
    {
        var isFirst = remote.Tls?.HandshakeFirst is not null;
        if (isFirst)
        {
            await SecureAsync(call, remote.Tls, names);
        }

        var greeting = LeafInfo.Read(await call.ReadInfoAsync(PeerHandshake.MaxLineBytes));
        if (!isFirst && greeting.TlsRequired)
        {
            await SecureAsync(call, remote.Tls, names);
        }
        else if (!isFirst && (remote.Tls is not null || url.IsEncrypted))
        {
            throw new IOException("it does not encrypt, and the remote has tls or a URL that asks for it");
        }

        return new OpenedLeaf(call.Finish(), webSocket: null) { Greeting = greeting };
    }

    private async Task<OpenedLeaf> OpenWebSocketAsync(PeerCall call, LeafUrl url, TlsNames names)
    {
        const string Deflate = "permessage-deflate";
        if (url.IsEncrypted || remote.Tls is not null)
        {
            await SecureAsync(call, remote.Tls, names);
        }

        var headers = await AskAsync(
            call,
            $"GET {url.Path}/leafnode HTTP/1.1\r\nHost: {url.Server.Address}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                + $"Sec-WebSocket-Key: {Convert.ToBase64String(Chance.SecretBytes(KeyBytes))}\r\n"
                + (remote.CompressesWebSocket ? $"Sec-WebSocket-Extensions: {Deflate}; server_no_context_takeover; client_no_context_takeover\r\n" : ""),
            101, "the WebSocket server");
        var isCompressed = headers.Exists(
            static header => header.StartsWith("Sec-WebSocket-Extensions:", StringComparison.OrdinalIgnoreCase)
                && header.Contains(Deflate, StringComparison.Ordinal));
        var dialed = call.Finish();
        var webSocket = WebSocket.CreateFromStream(new TransportStream(dialed), new WebSocketCreationOptions
        {
            KeepAliveInterval = Timeout.InfiniteTimeSpan,
            DangerousDeflateOptions = isCompressed ? new() { ClientContextTakeover = false, ServerContextTakeover = false } : null,
        });
        return new OpenedLeaf(dialed, new WebSocketTransport(dialed, webSocket, new ConnectOptions(), time));
    }
}

/// <summary>An open connection to a server of a remote.</summary>
internal sealed class OpenedLeaf(DialedTransport dialed, WebSocketTransport? webSocket) : IAsyncDisposable
{
    private readonly Task _receiving = webSocket?.ReceiveAsync() ?? Task.CompletedTask;

    public IConnectionTransport Transport => (IConnectionTransport?)webSocket ?? dialed;

    /// <summary>Null if the connection is not encrypted.</summary>
    public TlsPeer? Tls => dialed.Tls;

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
