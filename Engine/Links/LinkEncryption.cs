using System.Net.Security;
using Bayou.Records.Network;

namespace Bayou.Links;

/// <summary>TLS on links, before the greeting.</summary>
/// <param name="Accept">Returns the TLS options for an incoming connection. Called for each handshake, as certificates are renewed.</param>
/// <param name="Call">
/// Returns the TLS options for an outgoing connection. A peer's address is learnt over a route, so there is no name to expect in its certificate.
/// </param>
public sealed record LinkEncryption(Func<SslServerAuthenticationOptions> Accept, Func<SslClientAuthenticationOptions> Call)
{
    /// <summary>The first byte of a TLS handshake, and of no greeting.</summary>
    private const byte HandshakeMark = 0x16;

    /// <summary>Whether a caller may do without TLS now. Default: never.</summary>
    public Func<bool> AcceptsPlain { get; init; } = static () => false;

    /// <summary>Whether calls go out without TLS now. Default: never.</summary>
    public Func<bool> CallsPlain { get; init; } = static () => false;

    /// <summary>Opens the stream of an incoming connection, with TLS if configured. The stream owns the socket.</summary>
    internal static async Task<Stream> AcceptAsync(LinkEncryption? encryption, ISocket socket, CancellationToken cancellation)
    {
        var first = new byte[1];
        var isPlain = encryption is null
            || (encryption.AcceptsPlain() && await socket.PeekAsync(first, cancellation) > 0 && first[0] != HandshakeMark);
        return await OpenAsync(socket, isPlain ? null : secured => secured.AuthenticateAsServerAsync(encryption!.Accept(), cancellation));
    }

    /// <summary>Opens the stream of an outgoing connection, with TLS if configured. The stream owns the socket.</summary>
    internal static Task<Stream> CallAsync(LinkEncryption? encryption, ISocket socket, CancellationToken cancellation) => OpenAsync(
        socket, encryption is null || encryption.CallsPlain() ? null : secured => secured.AuthenticateAsClientAsync(encryption.Call(), cancellation));

    private static async Task<Stream> OpenAsync(ISocket socket, Func<SslStream, Task>? handshake)
    {
        var plain = socket.OpenStream(ownsSocket: true);
        if (handshake is null)
        {
            return plain;
        }

        var secured = HandshakeStream.Secure(plain);
        try
        {
            await handshake(secured);
            return secured;
        }
        catch
        {
            await secured.DisposeAsync();
            throw;
        }
    }
}
