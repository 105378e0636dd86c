using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>The certificates that <see cref="TlsOptions"/> names, as they were when they were loaded.</summary>
/// <param name="Own">The server's own certificates, each with its private key and its intermediate certificates.</param>
/// <param name="Roots">The roots that the certificates of peers must chain to; null for those that the system trusts.</param>
public sealed record TlsCertificates(IReadOnlyList<(X509Certificate2 Certificate, X509Certificate2Collection Chain)> Own, X509Certificate2Collection? Roots)
{
    /// <summary>Reads the certificate files, or the Windows store if no files are configured.</summary>
    /// <exception cref="InvalidDataException">A file cannot be read or holds something else; the message is for an operator.</exception>
    public static TlsCertificates Load(TlsOptions options) => new(
        options.IsStoreUsed
            ? [(Read(() => StoredCertificates.FindOwn(options.Store), "error reading cert_store"), [])]
            : [.. FilesOf(options).Select(static files => (ReadOwn(files.CertificateFile, files.KeyFile), ReadChain(files.CertificateFile)))],
        options.CaFile.Length > 0 ? ReadRoots(options.CaFile)
            : options is { IsStoreUsed: true, Store.Authorities.Count: > 0 }
                ? Read(() => StoredCertificates.FindAuthorities(options.Store), "error reading ca_certs_match")
                : null);

    /// <summary>Reads a certificate with its private key.</summary>
    /// <inheritdoc cref="Load" path="/exception"/>
    internal static X509Certificate2 ReadOwn(string certificateFile, string keyFile) => Read(
        () => Settle(X509Certificate2.CreateFromPemFile(certificateFile, keyFile), OperatingSystem.IsWindows()),
        "error parsing X509 certificate/key pair");

    /// <summary>Reads the intermediate certificates, which follow the first certificate in a file.</summary>
    /// <inheritdoc cref="Load" path="/exception"/>
    internal static X509Certificate2Collection ReadChain(string certificateFile) =>
        [.. Read(() => ReadAll(certificateFile), "error parsing certificate").Skip(1)];

    /// <summary>Reads the roots that the certificates of peers must chain to.</summary>
    /// <inheritdoc cref="Load" path="/exception"/>
    internal static X509Certificate2Collection ReadRoots(string caFile) => Read(() => ReadAll(caFile), "failed to parse root ca certificate");

    /// <summary>Reloads a certificate so that its key is stored, if required: TLS on Windows cannot use keys that exist only in memory.</summary>
    internal static X509Certificate2 Settle(X509Certificate2 certificate, bool isKeyStored)
    {
        if (!isKeyStored)
        {
            return certificate;
        }

        using (certificate)
        {
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
        }
    }

    private static IEnumerable<CertificateFiles> FilesOf(TlsOptions options) => options.CertificateFile.Length == 0
        ? options.MoreCertificates
        : options.MoreCertificates.Prepend(new CertificateFiles(options.CertificateFile, options.KeyFile));

    private static X509Certificate2Collection ReadAll(string file)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPemFile(file);
        return certificates.Count > 0 ? certificates : throw new CryptographicException($"{file} holds no certificate");
    }

    private static T Read<T>(Func<T> read, string failure)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new InvalidDataException($"{failure}: {e.Message}", e);
        }
    }
}
