using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>Certificates in the stores of Windows.</summary>
internal static class StoredCertificates
{
    private static readonly StoreName[] Authorities = [StoreName.Root, StoreName.AuthRoot, StoreName.CertificateAuthority];

    /// <summary>Finds the server's own certificate, with its private key.</summary>
    /// <exception cref="CryptographicException">No certificate matches, or the store does not exist.</exception>
    public static X509Certificate2 FindOwn(StoreOptions options) =>
        Choose(Read(StoreName.My, options), options) ?? throw new CryptographicException($"no certificate with a key matches \"{options.Match}\"");

    /// <summary>Finds the roots that the certificates of peers must chain to.</summary>
    /// <inheritdoc cref="FindOwn" path="/exception"/>
    public static X509Certificate2Collection FindAuthorities(StoreOptions options)
    {
        var known = Authorities.SelectMany(name => Read(name, options)).ToArray();
        X509Certificate2Collection found =
            [.. options.Authorities.SelectMany(name => Pass(new X509Certificate2Collection(known).Find(X509FindType.FindBySubjectName, name, false), options))];
        return found.Count > 0 ? found : throw new CryptographicException($"no authority matches \"{string.Join("\", \"", options.Authorities)}\"");
    }

    internal static X509Certificate2? Choose(X509Certificate2Collection certificates, StoreOptions options) =>
        Pass(certificates.Find(options.MatchBy, options.Match, validOnly: false), options).FirstOrDefault(static found => found.HasPrivateKey);

    private static X509Certificate2Collection Pass(X509Certificate2Collection found, StoreOptions options) =>
        options.SkipsInvalid ? found.Find(X509FindType.FindByTimeValid, TimeProvider.System.GetLocalNow().DateTime, validOnly: false) : found;

    private static X509Certificate2Collection Read(StoreName name, StoreOptions options)
    {
        using var store = new X509Store(name, options.Location!.Value, OpenFlags.ReadOnly | OpenFlags.OpenExistingOnly);
        return store.Certificates;
    }
}
