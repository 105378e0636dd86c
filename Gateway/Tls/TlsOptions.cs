using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Bayou.Gateway.Tls;

/// <summary>
/// How connections of clients are encrypted, or those between servers; names and defaults are those of nats-server's <c>tls { }</c>. A client is told
/// INFO in the clear, and the handshake comes next; between servers nothing comes before it. TLS 1.2 is the oldest version that is spoken.
/// </summary>
public sealed record TlsOptions
{
    /// <summary>PEM file with the server's certificate, and behind it those between it and a root (<c>cert_file</c>).</summary>
    public string CertificateFile { get; init; } = "";

    /// <summary>PEM file with the certificate's private key, not encrypted (<c>key_file</c>).</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>
    /// More certificates, for other host names or with other kinds of keys (<c>certs</c>). A client gets the first one of all that is for the host that it
    /// asks for and whose key it can check, or else the very first.
    /// </summary>
    public IReadOnlyList<CertificateFiles> MoreCertificates { get; init; } = [];

    /// <summary>Certificate in a store of Windows, for a server without files.</summary>
    public StoreOptions Store { get; init; } = new();

    /// <summary>PEM file with the roots of others' certificates (<c>ca_file</c>); empty for those that the system trusts.</summary>
    public string CaFile { get; init; } = "";

    /// <summary>
    /// Only clients with a certificate that is valid for a client are let in (<c>verify</c>). Default false; between servers it is so in any case.
    /// </summary>
    public bool VerifyClients { get; init; }

    /// <summary>
    /// A client's certificate says which user it is, whatever the client says (<c>verify_and_map</c>): by an e-mail address, host name or URI among the
    /// certificate's alternative names, or else by its subject. Only valid certificates are let in then; without several users they say nothing more. Default
    /// false.
    /// </summary>
    public bool MapUsers { get; init; }

    /// <summary>
    /// SHA-256 of the public keys (SubjectPublicKeyInfo, in hexadecimal) of the certificates that others may have (<c>pinned_certs</c>); empty for any.
    /// Where there are some, a client needs a certificate.
    /// </summary>
    public IReadOnlyList<string> PinnedKeys { get; init; } = [];

    /// <summary>
    /// Whether the authority of a certificate is asked if it is revoked, which takes requests to the addresses in it (<c>ocsp_peer</c>). Without an answer it
    /// counts as revoked. Default false.
    /// </summary>
    public bool ChecksRevocation { get; init; }

    /// <summary>Whether a certificate is good as long as its authority does not say otherwise (<c>allow_when_ca_unreachable</c>). Default false.</summary>
    public bool AllowsUnknownRevocation { get; init; }

    /// <summary>Time for that answer (<c>ca_timeout</c>). Default 2 seconds.</summary>
    public TimeSpan RevocationTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Only servers that <see cref="ClusterOptions.Routes"/> name may call this one: the certificate must be for the host of one of them
    /// (<c>verify_cert_and_check_known_urls</c>). For connections between servers. Default false.
    /// </summary>
    public bool ChecksKnownUrls { get; init; }

    /// <summary>Take any certificate of a server that is called (<c>insecure</c>). For the server that accounts come from alone. Default false.</summary>
    public bool SkipVerify { get; init; }

    /// <summary>
    /// Handshakes that may begin per second; further connections in that second are refused (<c>connection_rate_limit</c>). Default 0: no limit.
    /// </summary>
    public int ConnectionRateLimit { get; init; }

    /// <summary>Time for the handshake (<c>timeout</c>). Default 2 seconds.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a client may take to begin the handshake before it is told INFO (<c>handshake_first</c>). Default null: INFO comes first.
    /// <see cref="System.Threading.Timeout.InfiniteTimeSpan"/>: it comes behind the handshake in any case.
    /// </summary>
    public TimeSpan? HandshakeFirst { get; init; }

    /// <summary>Versions that are spoken (<c>min_version</c>). Default TLS 1.2 and 1.3.</summary>
    public SslProtocols Versions { get; init; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>
    /// Cipher suites that are spoken with TLS 1.2 (<c>cipher_suites</c>); empty for what the system recommends. Those of TLS 1.3 are always spoken. Not
    /// available on Windows.
    /// </summary>
    public IReadOnlyList<TlsCipherSuite> CipherSuites { get; init; } = [];

    /// <summary>Whether there may be insecure ones among <see cref="CipherSuites"/> without a warning (<c>allow_insecure_cipher_suites</c>).</summary>
    public bool AllowsInsecureCipherSuites { get; init; }

    /// <summary>
    /// Curves that keys are to be agreed on with (<c>curve_preferences</c>); empty for any. The system's TLS library chooses by its own configuration, so the
    /// server warns where that takes others; see <see cref="CurveProbe"/>.
    /// </summary>
    public IReadOnlyList<TlsCurve> Curves { get; init; } = [];

    /// <summary>Whether the certificate comes from <see cref="Store"/>.</summary>
    public bool IsStoreUsed => Store.Location is not null && CertificateFile.Length == 0 && MoreCertificates.Count == 0;

    /// <summary>Whether a client is asked for a certificate.</summary>
    public bool AsksForCertificate => RequiresValidCertificate || PinnedKeys.Count > 0;

    /// <summary>Whether that must be one of the roots'.</summary>
    internal bool RequiresValidCertificate => VerifyClients || MapUsers;
}

/// <summary>A certificate and its key.</summary>
/// <param name="CertificateFile">PEM file with the certificate, and behind it those between it and a root (<c>cert_file</c>).</param>
/// <param name="KeyFile">PEM file with the private key, not encrypted (<c>key_file</c>).</param>
public sealed record CertificateFiles(string CertificateFile, string KeyFile);

/// <summary>Which certificate of the stores of Windows is the server's, instead of one in files.</summary>
public sealed record StoreOptions
{
    /// <summary>Store of the user or of the machine (<c>cert_store</c>); null for none.</summary>
    public StoreLocation? Location { get; init; }

    /// <summary>Property of the certificate that has <see cref="Match"/> (<c>cert_match_by</c>). Default: the subject.</summary>
    public X509FindType MatchBy { get; init; } = X509FindType.FindBySubjectName;

    /// <summary>Text by which the certificate is known (<c>cert_match</c>). The first one that has it counts.</summary>
    public string Match { get; init; } = "";

    /// <summary>Whether those that have expired are passed over (<c>cert_match_skip_invalid</c>). Default false.</summary>
    public bool SkipsInvalid { get; init; }

    /// <summary>Parts of the subjects of the roots of others' certificates (<c>ca_certs_match</c>); empty for <see cref="TlsOptions.CaFile"/>.</summary>
    public IReadOnlyList<string> Authorities { get; init; } = [];
}

/// <summary>Which certificates of the server come with a statement of their authority that they are still good (OCSP stapling).</summary>
public enum OcspMode
{
    /// <summary>None, and no authority is asked.</summary>
    Never,

    /// <summary>Certificates that demand it themselves.</summary>
    Auto,

    /// <summary>Certificates that demand it themselves. The server ends when one of them is revoked.</summary>
    Must,

    /// <summary>All of them. The server ends when one of them is revoked.</summary>
    Always,
}
