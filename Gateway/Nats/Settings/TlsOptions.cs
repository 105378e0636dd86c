using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Bayou.Gateway.Settings;

/// <summary>
/// TLS settings for connections of clients or between servers; names and defaults are those of nats-server's <c>tls { }</c>. A client gets INFO in the clear,
/// followed by the handshake; between servers the handshake comes first. TLS 1.2 is the oldest supported version.
/// </summary>
public sealed record TlsOptions
{
    /// <summary>PEM file with the server's certificate, followed by its intermediate certificates (<c>cert_file</c>).</summary>
    public string CertificateFile { get; init; } = "";

    /// <summary>PEM file with the certificate's private key, not encrypted (<c>key_file</c>).</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>
    /// More certificates, for other host names or with other kinds of keys (<c>certs</c>). A client gets the first of all certificates that matches the host it
    /// asks for and whose key it can verify, or else the very first.
    /// </summary>
    public IReadOnlyList<CertificateFiles> MoreCertificates { get; init; } = [];

    /// <summary>Certificate in a store of Windows, for a server without files.</summary>
    public StoreOptions Store { get; init; } = new();

    /// <summary>PEM file with the roots that the certificates of peers must chain to (<c>ca_file</c>); empty for those that the system trusts.</summary>
    public string CaFile { get; init; } = "";

    /// <summary>
    /// Whether clients must present a valid client certificate (<c>verify</c>). Default false; servers must always present one to each other.
    /// </summary>
    public bool VerifyClients { get; init; }

    /// <summary>
    /// Whether a client's certificate determines its user, whatever the client says (<c>verify_and_map</c>): by an e-mail address, host name or URI among the
    /// alternative names, or else by the subject. This requires a valid certificate; without a list of users it has no further effect. Default false.
    /// </summary>
    public bool MapUsers { get; init; }

    /// <summary>
    /// SHA-256 of the public keys (SubjectPublicKeyInfo, in hexadecimal) that the certificates of peers may have (<c>pinned_certs</c>); empty for any. If keys
    /// are pinned, a client needs a certificate.
    /// </summary>
    public IReadOnlyList<string> PinnedKeys { get; init; } = [];

    /// <summary>
    /// Whether a peer's certificate is checked for revocation, which sends requests to the addresses in it (<c>ocsp_peer</c>). Without an answer the
    /// certificate counts as revoked. Default false.
    /// </summary>
    public bool ChecksRevocation { get; init; }

    /// <summary>Whether a certificate is accepted when its authority does not answer (<c>allow_when_ca_unreachable</c>). Default false.</summary>
    public bool AllowsUnknownRevocation { get; init; }

    /// <summary>How long to wait for the authority's answer (<c>ca_timeout</c>). Default 2 seconds.</summary>
    public TimeSpan RevocationTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Whether only the servers in <see cref="ClusterOptions.Routes"/> may connect to this one: the certificate must be for one of their hosts
    /// (<c>verify_cert_and_check_known_urls</c>). For connections between servers. Default false.
    /// </summary>
    public bool ChecksKnownUrls { get; init; }

    /// <summary>How far TLS between servers is switched on (<c>mode</c>). Default: required.</summary>
    public ClusterTlsMode Mode { get; init; }

    /// <summary>Whether any certificate of the remote server is accepted (<c>insecure</c>). Only for the HTTP account server. Default false.</summary>
    public bool SkipVerify { get; init; }

    /// <summary>
    /// Handshakes that may begin per second; further connections in that second are refused (<c>connection_rate_limit</c>). Default 0: no limit.
    /// </summary>
    public int ConnectionRateLimit { get; init; }

    /// <summary>Time for the handshake (<c>timeout</c>). Default 2 seconds.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long to wait for a client to begin the handshake before INFO is sent (<c>handshake_first</c>). Default null: INFO comes first. With
    /// <see cref="System.Threading.Timeout.InfiniteTimeSpan"/>, INFO always follows the handshake.
    /// </summary>
    public TimeSpan? HandshakeFirst { get; init; }

    /// <summary>The enabled TLS versions (<c>min_version</c>). Default TLS 1.2 and 1.3.</summary>
    public SslProtocols Versions { get; init; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>
    /// Cipher suites for TLS 1.2 (<c>cipher_suites</c>); empty for the system's defaults. The TLS 1.3 suites are always enabled. Not available on Windows.
    /// </summary>
    public IReadOnlyList<TlsCipherSuite> CipherSuites { get; init; } = [];

    /// <summary>Whether <see cref="CipherSuites"/> may include insecure suites without a warning (<c>allow_insecure_cipher_suites</c>).</summary>
    public bool AllowsInsecureCipherSuites { get; init; }

    /// <summary>
    /// Curves for the key exchange (<c>curve_preferences</c>); empty for any. The system's TLS library chooses by its own configuration, so the server only
    /// warns if the library accepts other curves; see <c>CurveProbe</c>.
    /// </summary>
    public IReadOnlyList<TlsCurve> Curves { get; init; } = [];

    /// <summary>Whether the certificate comes from <see cref="Store"/>.</summary>
    public bool IsStoreUsed => Store.Location is not null && CertificateFile.Length == 0 && MoreCertificates.Count == 0;

    /// <summary>Whether a client is asked for a certificate.</summary>
    public bool AsksForCertificate => RequiresValidCertificate || PinnedKeys.Count > 0;

    /// <summary>Whether a client's certificate must be valid and chain to a trusted root.</summary>
    internal bool RequiresValidCertificate => VerifyClients || MapUsers;
}

/// <summary>A certificate and its key.</summary>
/// <param name="CertificateFile">PEM file with the certificate, followed by its intermediate certificates (<c>cert_file</c>).</param>
/// <param name="KeyFile">PEM file with the private key, not encrypted (<c>key_file</c>).</param>
public sealed record CertificateFiles(string CertificateFile, string KeyFile);

/// <summary>Selects the server's certificate from a Windows certificate store instead of from files.</summary>
public sealed record StoreOptions
{
    /// <summary>Store of the user or of the machine (<c>cert_store</c>); null for none.</summary>
    public StoreLocation? Location { get; init; }

    /// <summary>The certificate property that is searched for <see cref="Match"/> (<c>cert_match_by</c>). Default: the subject.</summary>
    public X509FindType MatchBy { get; init; } = X509FindType.FindBySubjectName;

    /// <summary>Text to search for (<c>cert_match</c>). The first matching certificate is used.</summary>
    public string Match { get; init; } = "";

    /// <summary>Whether expired certificates are skipped (<c>cert_match_skip_invalid</c>). Default false.</summary>
    public bool SkipsInvalid { get; init; }

    /// <summary>Text to search for in the subjects of the roots to trust (<c>ca_certs_match</c>); empty for <see cref="TlsOptions.CaFile"/>.</summary>
    public IReadOnlyList<string> Authorities { get; init; } = [];
}

/// <summary>Which of the server's certificates are sent with an OCSP response that shows they are not revoked (OCSP stapling).</summary>
public enum OcspMode
{
    /// <summary>None, and no authority is asked.</summary>
    Never,

    /// <summary>Certificates that require stapling (must-staple).</summary>
    Auto,

    /// <summary>Certificates that require stapling (must-staple). The server stops when one of them is revoked.</summary>
    Must,

    /// <summary>All certificates. The server stops when one of them is revoked.</summary>
    Always,
}

/// <summary>Curves for the key exchange, under nats-server's names, with their numbers on the wire.</summary>
public enum TlsCurve
{
    /// <summary>NIST P-256.</summary>
    CurveP256 = 23,

    /// <summary>NIST P-384.</summary>
    CurveP384 = 24,

    /// <summary>NIST P-521.</summary>
    CurveP521 = 25,

    /// <summary>Curve25519.</summary>
    X25519 = 29,

    /// <summary>NIST P-256 together with ML-KEM-768.</summary>
    SecP256r1MLKEM768 = 4587,

    /// <summary>Curve25519 together with ML-KEM-768.</summary>
    X25519MLKEM768 = 4588,

    /// <summary>NIST P-384 together with ML-KEM-1024.</summary>
    SecP384r1MLKEM1024 = 4589,
}

/// <summary>The steps by which a running cluster gets TLS between its servers. A server works with those that are one step before or behind it.</summary>
public enum ClusterTlsMode
{
    /// <summary>Calls with TLS, and takes no other calls.</summary>
    Require,

    /// <summary>Calls with TLS, and takes calls of both kinds.</summary>
    Prefer,

    /// <summary>Calls in plain, and takes calls of both kinds.</summary>
    Accept,
}
