using System.Globalization;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>Validates the certificates of peers, and explains why one is refused.</summary>
/// <param name="options">The requirements for certificates.</param>
/// <param name="cluster">The cluster, if the peers are its servers.</param>
/// <param name="isOfRegions">Whether that stands for the other clusters of the block <c>gateway</c>.</param>
internal sealed class CertificateRules(TlsOptions options, ClusterOptions? cluster = null, bool isOfRegions = false)
{
    private readonly HashSet<string> _pinned = new(options.PinnedKeys, StringComparer.OrdinalIgnoreCase);

    /// <summary>The hosts and the user of which a server's certificate must name one; null if it need not.</summary>
    private HashSet<string>? Names => cluster is null || !(options.ChecksKnownUrls || options.MapUsers) ? null
        : [.. cluster.Routes.Where(_ => options.ChecksKnownUrls).Select(static route => route.Host), "", options.MapUsers ? $"user {cluster.User}" : ""];

    /// <summary>Whether these rules refuse a key or a name that the others accept.</summary>
    public bool AreStricterThan(CertificateRules others) => (_pinned.Count > 0 && (others._pinned.Count == 0 || !_pinned.IsSupersetOf(others._pinned)))
        || (Names is { } names && (others.Names is not { } former || !names.IsSupersetOf(former)));

    /// <summary>Why a peer that connects to this server is refused; null if it is accepted.</summary>
    /// <param name="certificate">The peer's certificate; null if it sent none.</param>
    /// <param name="chain">The chain from the certificate to a root.</param>
    /// <param name="errors">The errors that .NET found.</param>
    public string? RefuseCaller(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) => RefuseKey(certificate)
        ?? (options.RequiresValidCertificate ? Refuse(certificate, chain, errors, options.AllowsUnknownRevocation) ?? RefuseServer(certificate) : null);

    /// <summary>Why a server that this server connects to is refused; null if it is accepted.</summary>
    /// <inheritdoc cref="RefuseCaller" path="/param"/>
    public string? RefuseCalled(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) =>
        RefuseKey(certificate) ?? Refuse(certificate, chain, errors, options.AllowsUnknownRevocation);

    /// <summary>Why a certificate does not belong to a server of the cluster; null if it does, or if any valid certificate is accepted.</summary>
    public string? RefuseServer(X509Certificate? certificate)
    {
        if (cluster is null || !(options.ChecksKnownUrls || options.MapUsers) || certificate is not X509Certificate2 given)
        {
            return null;
        }

        var isKnown = (options.ChecksKnownUrls && cluster.Routes.Any(route => given.MatchesHostname(route.Host, allowCommonName: false)))
            || (options.MapUsers && cluster.User is { } user && CertificateNames.TryRead(given) is { } names && names.Contain(user));
        var (block, list) = isOfRegions ? ("gateway", "gateways") : ("cluster", "routes");
        return isKnown ? null : $"the certificate {GoQuote.Quote(Encoding.UTF8.GetBytes(given.Subject))} is of no server that {block} has in "
            + (options.ChecksKnownUrls ? list : "authorization");
    }

    /// <summary>Returns true to continue the handshake, or throws with the reason for the refusal.</summary>
    /// <exception cref="AuthenticationException">The certificate is refused.</exception>
    public static bool Judge(string? refusal) => refusal is null ? true : throw new AuthenticationException(refusal);

    /// <summary>Why a certificate is invalid, be it a client's or a server's; null if it is valid.</summary>
    /// <param name="certificate">The certificate; null if none was sent.</param>
    /// <param name="chain">The chain from the certificate to a root.</param>
    /// <param name="errors">The errors that .NET found.</param>
    /// <param name="allowsUnknown">Whether to accept the certificate if its revocation status is unknown.</param>
    public static string? Refuse(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors, bool allowsUnknown = false)
    {
        if (errors == SslPolicyErrors.None)
        {
            return null;
        }

        if (certificate is not X509Certificate2 given)
        {
            return "no certificate was sent";
        }

        var name = $"the certificate {GoQuote.Quote(Encoding.UTF8.GetBytes(given.Subject))}";
        if (errors == SslPolicyErrors.RemoteCertificateNameMismatch)
        {
            return $"{name} is not for the host that was called";
        }

        var status = chain?.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status) ?? X509ChainStatusFlags.NoError;
        if (errors == SslPolicyErrors.RemoteCertificateChainErrors && Revocation.IsSilenceAlone(status) && (allowsUnknown || !Revocation.IsAnswerOwed(chain!)))
        {
            return null;
        }

        return status switch
        {
            _ when status.HasFlag(X509ChainStatusFlags.Revoked) => $"{name} has been revoked",
            _ when status.HasFlag(X509ChainStatusFlags.NotTimeValid) =>
                string.Create(CultureInfo.InvariantCulture, $"{name} has expired, or is not valid yet: it is for {given.NotBefore:u} to {given.NotAfter:u}"),
            _ when (status & (X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotSignatureValid))
                != X509ChainStatusFlags.NoError =>
                $"{name} comes from an unknown issuer, {GoQuote.Quote(Encoding.UTF8.GetBytes(given.Issuer))}",
            _ when status.HasFlag(X509ChainStatusFlags.RevocationStatusUnknown) => $"{name} may have been revoked: its authority does not answer",
            _ when status.HasFlag(X509ChainStatusFlags.NotValidForUsage) => $"{name} is not meant for this end of a connection",
            _ => $"{name} is not valid ({status})",
        };
    }

    /// <summary>Why the key of a certificate is refused; null if it is pinned, or no keys are.</summary>
    public string? RefuseKey(X509Certificate? certificate) => certificate switch
    {
        _ when _pinned.Count == 0 => null,
        X509Certificate2 given => _pinned.Contains(Convert.ToHexString(SHA256.HashData(given.PublicKey.ExportSubjectPublicKeyInfo())))
            ? null
            : $"the key of the certificate {GoQuote.Quote(Encoding.UTF8.GetBytes(given.Subject))} is not among pinned_certs",
        _ => "no certificate was sent",
    };
}
