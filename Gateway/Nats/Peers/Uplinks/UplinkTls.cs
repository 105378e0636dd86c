using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Gateway.Peers.Uplinks;

/// <summary>How the connection to a NATS server is encrypted where that server wants it.</summary>
internal static class UplinkTls
{
    /// <summary>Options for a handshake, with the files as they are now.</summary>
    /// <param name="options">The trusted roots and the client certificate.</param>
    /// <param name="host">Name or address in the URL.</param>
    /// <inheritdoc cref="TlsCertificates.Load" path="/exception"/>
    public static SslClientAuthenticationOptions Call(UplinkOptions options, string host)
    {
        var handshake = new SslClientAuthenticationOptions
        {
            TargetHost = options.ServerName.Length > 0 ? options.ServerName : host,
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                options.SkipVerify || CertificateRules.Judge(CertificateRules.Refuse(certificate, chain, errors)),
            CertificateChainPolicy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true },
        };
        if (options.CertificateFile.Length > 0)
        {
            handshake.ClientCertificateContext = SslStreamCertificateContext.Create(
                TlsCertificates.ReadOwn(options.CertificateFile, options.KeyFile), TlsCertificates.ReadChain(options.CertificateFile), offline: true);
        }

        if (options.CaFile.Length > 0)
        {
            handshake.CertificateChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            handshake.CertificateChainPolicy.CustomTrustStore.AddRange(TlsCertificates.ReadRoots(options.CaFile));
        }

        return handshake;
    }
}
