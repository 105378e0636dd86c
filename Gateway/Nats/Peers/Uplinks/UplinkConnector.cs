using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Records.Network;

namespace Bayou.Gateway.Peers.Uplinks;

/// <summary>Connects to a NATS server as its clients do, and logs in.</summary>
/// <param name="options">The credentials and TLS options.</param>
/// <param name="name">The client name sent in CONNECT.</param>
/// <param name="network">Opens the sockets.</param>
/// <param name="time">Clock for the timeout.</param>
internal sealed class UplinkConnector(UplinkOptions options, string name, INetwork network, TimeProvider time) : IDisposable
{
    /// <summary>Timeout for connecting and logging in.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <summary>More than the longest INFO.</summary>
    private const int MaxLineBytes = 256 * 1024;

    private readonly ReceiveBufferPool _pool = new();

    /// <exception cref="IOException">The server cannot be reached, or does not let this one in; the message says why.</exception>
    public async Task<UplinkLink> ConnectAsync(RouteUrl url, CancellationToken stopping)
    {
        ISocket? socket = null;
        using var deadline = new CancellationTokenSource(Limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, stopping);
        try
        {
            EndPoint server = IPAddress.TryParse(url.Host, out var address) ? new IPEndPoint(address, url.Port) : new DnsEndPoint(url.Host, url.Port);
            socket = await network.ConnectAsync(server, default, either.Token);
            var stream = socket.OpenStream(ownsSocket: true);
            var info = await ReadInfoAsync(stream, either.Token);
            var isEncrypted = info.TlsRequired || (options.IsTlsRequired && info.TlsAvailable);
            if (options.IsTlsRequired && !isEncrypted)
            {
                throw new IOException("it does not encrypt, and this server was told to insist on that");
            }

            if (isEncrypted)
            {
                stream = await SecureAsync(stream, url.Host, either.Token);
            }

            info = await LogInAsync(stream, url, info, isEncrypted, either.Token);
            return new UplinkLink(new DialedTransport(socket, stream, _pool), url, info);
        }
        catch (Exception e) when (
            e is SocketException or OperationCanceledException or AuthenticationException or IOException or UnauthorizedAccessException or InvalidDataException)
        {
            socket?.Dispose();
            stopping.ThrowIfCancellationRequested();
            throw new IOException($"Cannot connect to the NATS server at {url.Address}: {(e is OperationCanceledException ? "no answer in time" : e.Message)}",
                e);
        }
    }

    public void Dispose() => _pool.Dispose();

    private async Task<SslStream> SecureAsync(Stream stream, string host, CancellationToken cancellation)
    {
        var secured = new SslStream(stream, leaveInnerStreamOpen: false);
        await secured.AuthenticateAsClientAsync(UplinkTls.Call(options, host), cancellation);
        return secured;
    }

    private static async Task<UplinkInfo> ReadInfoAsync(Stream stream, CancellationToken cancellation)
    {
        var line = await ReadLineAsync(stream, cancellation);
        return UplinkInfo.Read(Encoding.UTF8.GetBytes(line.StartsWith("INFO ", StringComparison.OrdinalIgnoreCase) ? line["INFO ".Length..] : ""));
    }

    /// <summary>The answer to the first PING tells whether this server was let in.</summary>
    private async Task<UplinkInfo> LogInAsync(Stream stream, RouteUrl url, UplinkInfo info, bool isEncrypted, CancellationToken cancellation)
    {
        var login = UplinkConnect.For(url, options) with { Name = name, TlsRequired = isEncrypted };
        if (await ReadCredentialsAsync(cancellation) is { } credentials)
        {
            login = credentials.Sign(login, info.Nonce);
        }

        await stream.WriteAsync((byte[])[.. login.ToLine(), .. ServerWriter.Ping], cancellation);
        while (await ReadLineAsync(stream, cancellation) is var line && line != "PONG")
        {
            if (line.StartsWith("-ERR ", StringComparison.Ordinal))
            {
                throw new IOException(line["-ERR ".Length..].Trim('\''));
            }

            if (line.StartsWith("INFO ", StringComparison.Ordinal))
            {
                info = UplinkInfo.Read(Encoding.UTF8.GetBytes(line["INFO ".Length..]));
            }
        }

        return info;
    }

    private async Task<UplinkCredentials?> ReadCredentialsAsync(CancellationToken cancellation) => options switch
    {
        { CredentialsFile.Length: > 0 } => await UplinkCredentials.ReadAsync(options.CredentialsFile, hasJwt: true, cancellation),
        { KeySeedFile.Length: > 0 } => await UplinkCredentials.ReadAsync(options.KeySeedFile, hasJwt: false, cancellation),
        _ => null,
    };

    /// <summary>Reads a line byte by byte, so that the bytes after it stay in the stream for the next reader.</summary>
    private static async Task<string> ReadLineAsync(Stream stream, CancellationToken cancellation)
    {
        var line = new List<byte>();
        var next = new byte[1];
        while (line.Count < MaxLineBytes)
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
}
