using System.Net.Security;
using System.Security.Authentication;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>Encryption that a client and the server agreed upon.</summary>
internal sealed record ConnectionEncryption(SslProtocols Version, TlsCipherSuite? CipherSuite)
{
    /// <summary>Whether the handshake came before INFO.</summary>
    public bool IsFirst { get; init; }

    /// <summary>The version as monitoring pages write it: <c>1.3</c>.</summary>
    public string VersionText => Version switch
    {
        SslProtocols.Tls13 => "1.3",
        SslProtocols.Tls12 => "1.2",
        _ => Version.ToString(),
    };
}
