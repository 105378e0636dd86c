using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>Checks whether certificates are revoked, by OCSP or by revocation list.</summary>
public static class Revocation
{
    private const string TlsFeatures = "1.3.6.1.5.5.7.1.24";
    private const int StatusRequest = 5;
    private const X509ChainStatusFlags Unanswered = X509ChainStatusFlags.RevocationStatusUnknown | X509ChainStatusFlags.OfflineRevocation;

    /// <summary>Whether a certificate requires OCSP stapling (must-staple, RFC 7633).</summary>
    public static bool IsStapleDemanded(X509Certificate2 certificate)
    {
        if (certificate.Extensions[TlsFeatures] is not { } features)
        {
            return false;
        }

        try
        {
            var list = new AsnReader(features.RawData, AsnEncodingRules.DER).ReadSequence();
            while (list.HasData)
            {
                if (list.TryReadInt32(out var feature) && feature == StatusRequest)
                {
                    return true;
                }
            }
        }
        catch (AsnContentException)
        {
            // A malformed extension counts as absent: clients cannot read it either.
        }

        return false;
    }

    /// <summary>Whether a certificate names an OCSP responder.</summary>
    public static bool HasResponder(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509AuthorityInformationAccessExtension>().Any(static access => access.EnumerateOcspUris().Any());

    /// <summary>Finds the root of a certificate without network access; null if the chain is incomplete.</summary>
    public static X509Certificate2? FindRoot(X509Certificate2 certificate, X509Certificate2Collection others)
    {
        using var chain = new X509Chain
        {
            ChainPolicy =
            {
                RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true, VerificationFlags = X509VerificationFlags.AllFlags,
            },
        };
        chain.ChainPolicy.ExtraStore.AddRange(others);
        chain.Build(certificate);
        return chain.ChainStatus.Any(static one => one.Status == X509ChainStatusFlags.PartialChain) ? null : chain.ChainElements[^1].Certificate;
    }

    /// <summary>Asks the certificate's authority whether it is revoked; null if there is no answer.</summary>
    internal static bool? IsRevoked(X509Certificate2 certificate, X509Certificate2Collection others, TimeSpan timeout)
    {
        if (FindRoot(certificate, others) is not { } root)
        {
            return null;
        }

        using var chain = new X509Chain
        {
            ChainPolicy =
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust, CustomTrustStore = { root }, DisableCertificateDownloads = true,
                RevocationMode = X509RevocationMode.Online, RevocationFlag = X509RevocationFlag.EndCertificateOnly, UrlRetrievalTimeout = timeout,
            },
        };
        chain.ChainPolicy.ExtraStore.AddRange(others);
        chain.Build(certificate);
        var status = StatusOf(chain.ChainElements[0]);
        return status.HasFlag(X509ChainStatusFlags.Revoked) ? true : IsUnanswered(status) ? null : false;
    }

    /// <summary>Whether the only fault of a chain is that the revocation status of some certificate is unknown.</summary>
    internal static bool IsSilenceAlone(X509ChainStatusFlags status) => IsUnanswered(status) && (status & ~Unanswered) == X509ChainStatusFlags.NoError;

    /// <summary>Whether a certificate that names an OCSP responder has an unknown revocation status. Without a responder, no answer is required.</summary>
    internal static bool IsAnswerOwed(X509Chain chain) =>
        chain.ChainElements.Any(static element => IsUnanswered(StatusOf(element)) && HasResponder(element.Certificate));

    private static bool IsUnanswered(X509ChainStatusFlags status) => (status & Unanswered) != X509ChainStatusFlags.NoError;

    private static X509ChainStatusFlags StatusOf(X509ChainElement element) =>
        element.ChainElementStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status);
}
