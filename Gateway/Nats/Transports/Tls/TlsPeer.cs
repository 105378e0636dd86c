using Microsoft.AspNetCore.Http.Features;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>The other server of an encrypted connection, as the handshake has accepted it. A reload checks it again.</summary>
/// <param name="Handshake">The settings that have accepted it.</param>
/// <param name="Certificate">Its certificate; null if it has sent none.</param>
/// <param name="IsCalled">Whether this server has dialed.</param>
internal sealed record TlsPeer(TlsHandshake Handshake, byte[]? Certificate, bool IsCalled)
{
    /// <summary>The last settings that have accepted the peer.</summary>
    public TlsHandshake Handshake { get; set; } = Handshake;

    /// <summary>The caller of a connection that Kestrel has accepted; null if that is not encrypted.</summary>
    public static TlsPeer? OfCaller(IFeatureCollection features) => features.Get<TlsHandshake>() is { } handshake
        ? new(handshake, features.Get<ITlsConnectionFeature>()?.ClientCertificate?.RawData, IsCalled: false)
        : null;
}
