using System.Net.Security;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Hosting.Configuration;

/// <summary>Certificates and ciphers.</summary>
internal sealed partial class OptionsValidator
{
    private static readonly string[] BrokenCiphers = ["RC4", "DES", "NULL"];

    private void ValidateTls(string block, TlsOptions tls, OcspMode ocsp)
    {
        RequirePositive($"{block}.timeout", tls.Timeout);
        if (tls is { ChecksRevocation: true, VerifyClients: false, MapUsers: false })
        {
            Add($"{block}.ocsp_peer", $"{block}.ocsp_peer needs verify: true");
        }

        if (tls is { Store.Location: not null, IsStoreUsed: false })
        {
            report.AddWarning(report.LocationOf($"{block}.cert_store"), $"{block}.cert_store has no effect beside certificates in files");
        }

        if (!HasCertificate(block, tls))
        {
            return;
        }

        try
        {
            WarnAboutStapling(block, TlsCertificates.Load(tls), ocsp);
            WarnAboutCiphers(block, tls);
        }
        catch (InvalidDataException e)
        {
            Add(block, e.Message);
        }
    }

    private bool HasCertificate(string block, TlsOptions tls)
    {
        if (tls.IsStoreUsed)
        {
            if (!OperatingSystem.IsWindows())
            {
                Add($"{block}.cert_store", $"{block}.cert_store is for Windows: use cert_file and key_file");
            }

            return OperatingSystem.IsWindows();
        }

        if (tls is { CertificateFile: "", KeyFile: "", MoreCertificates.Count: > 0 })
        {
            return true;
        }

        if (tls.CertificateFile.Length == 0)
        {
            Add(block, $"{block}.cert_file is missing");
        }

        if (tls.KeyFile.Length == 0)
        {
            Add(block, $"{block}.key_file is missing");
        }

        return tls.CertificateFile.Length > 0 && tls.KeyFile.Length > 0;
    }

    private void WarnAboutStapling(string block, TlsCertificates certificates, OcspMode ocsp)
    {
        foreach (var (certificate, chain) in certificates.Own)
        {
            var isDemanded = Revocation.IsStapleDemanded(certificate);
            var problem = (ocsp, isDemanded) switch
            {
                (OcspMode.Never, true) => "demands OCSP stapling, and clients may refuse it without: set ocsp: true",
                (OcspMode.Never, _) or (not OcspMode.Always, false) => null,
                _ when !Revocation.HasResponder(certificate) => "names no OCSP responder, so ocsp has no effect on it",
                _ when Revocation.FindRoot(certificate, [.. chain, .. certificates.Roots ?? []]) is null =>
                    "comes without its issuer, so ocsp has no effect on it: add that to cert_file or ca_file",
                _ => null,
            };
            if (problem is not null)
            {
                report.AddWarning(report.LocationOf(block), $"the certificate \"{certificate.Subject}\" of {block} {problem}");
            }
        }
    }

    private void WarnAboutCiphers(string block, TlsOptions tls)
    {
        if (!tls.AllowsInsecureCipherSuites && tls.CipherSuites.Where(IsInsecure).ToList() is [var first, ..])
        {
            report.AddWarning(
                report.LocationOf($"{block}.cipher_suites"),
                $"{block}.cipher_suites has {first}, which is insecure: remove it, or set allow_insecure_cipher_suites: true");
        }

        if (tls.Curves.Count > 0 && CurveProbe.FindOthers(new TlsHandshake(tls), tls.Curves) is { Count: > 0 } others)
        {
            report.AddWarning(
                report.LocationOf($"{block}.curve_preferences"),
                $"{block}.curve_preferences does not have {string.Join(", ", others)}, which the TLS library of the system takes all the same: remove them in "
                    + "its configuration, on Linux from Groups in openssl.cnf");
        }
    }

    /// <summary>Whether a suite of TLS 1.2 lacks forward secrecy or has a broken cipher.</summary>
    private static bool IsInsecure(TlsCipherSuite suite) => suite.ToString() is var name && name.Contains("_WITH_", StringComparison.Ordinal)
        && (!name.Contains("DHE_", StringComparison.Ordinal) || Array.Exists(BrokenCiphers, cipher => name.Contains(cipher, StringComparison.Ordinal)));
}
