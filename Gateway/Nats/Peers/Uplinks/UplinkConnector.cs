using System.Net;
using System.Security.Authentication;
using System.Text;
using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Peers.Uplinks;

/// <summary>Connects to a NATS server as its clients do, and logs in.</summary>
/// <param name="options">The credentials and TLS options.</param>
/// <param name="name">The client name sent in CONNECT.</param>
/// <param name="connector">Opens the connection.</param>
internal sealed class UplinkConnector(UplinkOptions options, string name, PeerConnector connector)
{
    /// <summary>Timeout for connecting and logging in.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <summary>More than the longest INFO.</summary>
    private const int MaxLineBytes = 256 * 1024;

    /// <exception cref="IOException">The server cannot be reached, or does not let this one in; the message says why.</exception>
    public async Task<UplinkLink> ConnectAsync(RouteUrl url, CancellationToken stopping)
    {
        try
        {
            return await connector.CallAsync(
                call => OpenAsync(call, url),
                static e => e is AuthenticationException or UnauthorizedAccessException or InvalidDataException ? PeerConnector.TextOf(e) : null,
                stopping);
        }
        catch (IOException e)
        {
            throw new IOException($"Cannot connect to the NATS server at {url.Address}: {e.Message}", e.InnerException);
        }
    }

    private async Task<UplinkLink> OpenAsync(PeerCall call, RouteUrl url)
    {
        call.LimitTo(Limit);
        await call.ConnectAsync(IPAddress.TryParse(url.Host, out var address) ? new IPEndPoint(address, url.Port) : new DnsEndPoint(url.Host, url.Port));
        var info = UplinkInfo.Read(await call.ReadInfoAsync(MaxLineBytes));
        var isEncrypted = info.TlsRequired || (options.IsTlsRequired && info.TlsAvailable);
        if (isEncrypted)
        {
            await call.SecureAsync(UplinkTls.Call(options, url.Host));
        }
        else if (options.IsTlsRequired)
        {
            throw new IOException("it does not encrypt, and this server was told to insist on that");
        }

        info = await LogInAsync(call, url, info, isEncrypted);
        return new UplinkLink(call.Finish(), url, info);
    }

    /// <summary>The answer to the first PING tells whether this server was let in.</summary>
    private async Task<UplinkInfo> LogInAsync(PeerCall call, RouteUrl url, UplinkInfo info, bool isEncrypted)
    {
        var login = UplinkConnect.For(url, options) with { Name = name, TlsRequired = isEncrypted };
        if (await ReadCredentialsAsync(call.Cancellation) is { } credentials)
        {
            login = credentials.Sign(login, info.Nonce);
        }

        await call.WriteAsync((byte[])[.. login.ToLine(), .. ServerWriter.Ping]);
        while (await call.ReadLineAsync(MaxLineBytes) is var line && line != "PONG")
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
}
