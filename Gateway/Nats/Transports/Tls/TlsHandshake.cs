using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>Builds the options for TLS handshakes, with the certificates that were loaded when this object was created.</summary>
public sealed class TlsHandshake
{
    /// <summary>The TLS 1.3 suites, which are always enabled. As in nats-server, a configured list of suites applies only to TLS 1.2.</summary>
    private static readonly TlsCipherSuite[] AlwaysSpoken =
        [TlsCipherSuite.TLS_AES_128_GCM_SHA256, TlsCipherSuite.TLS_AES_256_GCM_SHA384, TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256];

    private readonly TlsOptions _options;
    private readonly SslStreamCertificateContext[] _own;
    private readonly X509Certificate2Collection? _roots;
    private readonly CertificateRules _rules;

    /// <summary>Reads the certificates.</summary>
    /// <inheritdoc cref="TlsCertificates.Load" path="/exception"/>
    public TlsHandshake(TlsOptions options)
        : this(options, cluster: null)
    {
    }

    /// <inheritdoc cref="TlsHandshake(TlsOptions)"/>
    /// <param name="options">The TLS settings.</param>
    /// <param name="cluster">The cluster, for handshakes between its servers.</param>
    /// <param name="ocsp">Which certificates get a stapled OCSP response.</param>
    /// <param name="isOfRegions">Whether <paramref name="cluster"/> stands for the other clusters of the block <c>gateway</c>.</param>
    internal TlsHandshake(TlsOptions options, ClusterOptions? cluster, OcspMode ocsp = OcspMode.Never, bool isOfRegions = false)
    {
        var certificates = TlsCertificates.Load(options);
        _roots = certificates.Roots;
        _own = [.. certificates.Own.Select(own => Prepare(own.Certificate, own.Chain, ocsp))];

        // As in nats-server, servers that staple OCSP responses also check each other's revocation status.
        _options = cluster is not null && Stapled.Count > 0 ? options with { ChecksRevocation = true } : options;
        _rules = new CertificateRules(options, cluster, isOfRegions);
    }

    private TlsHandshake(TlsHandshake other, TlsOptions options) =>
        (_options, _own, _roots, _rules) = (options, other._own, other._roots, new CertificateRules(options));

    /// <summary>The server's first certificate, with its key.</summary>
    public X509Certificate2 Certificate => _own[0].TargetCertificate;

    /// <summary>Whether the server has several certificates, so that the ClientHello decides which one is used.</summary>
    internal bool HasChoice => _own.Length > 1;

    /// <summary>The server's certificates that get a stapled OCSP response, each with the certificates that lead to its root.</summary>
    internal List<(X509Certificate2 Certificate, X509Certificate2Collection Others)> Stapled { get; } = [];

    /// <inheritdoc cref="TlsOptions.ConnectionRateLimit"/>
    internal int ConnectionRateLimit => _options.ConnectionRateLimit;

    /// <inheritdoc cref="TlsOptions.Timeout"/>
    internal TimeSpan Timeout => _options.Timeout;

    /// <summary>A copy that asks for no client certificate, as for readers of the monitoring pages.</summary>
    internal TlsHandshake ForAnybody() => new(this, _options with { VerifyClients = false, MapUsers = false, PinnedKeys = [] });

    /// <summary>Options for a handshake that the other side begins; the caller may change them.</summary>
    public SslServerAuthenticationOptions Accept() => Accept(static _ => { });

    /// <inheritdoc cref="Accept()" path="/summary"/>
    /// <param name="onRefused">Receives the reason why the peer's certificate was refused, for callers that do not see how the handshake ends.</param>
    /// <param name="host">The host name that the peer asks for; empty if it names none.</param>
    /// <param name="hello">The peer's ClientHello, if there is a choice of certificates.</param>
    internal SslServerAuthenticationOptions Accept(Action<string> onRefused, string host = "", ClientHello? hello = null)
    {
        var handshake = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = hello is null ? _own[0] : Choose(host, hello),
            EnabledSslProtocols = _options.Versions,
            AllowRenegotiation = false,
            CipherSuitesPolicy = MakeSuites(),
        };
        if (!_options.AsksForCertificate)
        {
            return handshake;
        }

        // A session may come from another port, or from before a reload, and then holds no certificate. Its caller would be refused without being asked.
        handshake.AllowTlsResume = false;
        handshake.ClientCertificateRequired = true;
        handshake.CertificateChainPolicy = MakePolicy();
        handshake.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            var refusal = _rules.RefuseCaller(certificate, chain, errors);
            if (refusal is not null)
            {
                onRefused(refusal);
            }

            return CertificateRules.Judge(refusal);
        };
        return handshake;
    }

    /// <summary>The names in a client's certificate; null if the client was admitted without a valid certificate.</summary>
    internal CertificateNames? NamesOf(X509Certificate2? certificate) =>
        certificate is not null && _options.RequiresValidCertificate ? CertificateNames.TryRead(certificate) : null;

    /// <summary>The chain from a client's certificate to its root, each as PEM; null if clients are admitted without a valid certificate.</summary>
    internal IReadOnlyList<string>? FindChain(X509Certificate2 certificate)
    {
        if (!_options.RequiresValidCertificate)
        {
            return null;
        }

        using var chain = new X509Chain { ChainPolicy = MakePolicy() };
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.Build(certificate);
        return [.. chain.ChainElements.Select(static element => element.Certificate.ExportCertificatePem())];
    }

    /// <inheritdoc cref="CertificateRules.RefuseKey"/>
    internal string? RefuseKey(X509Certificate2? certificate) => _rules.RefuseKey(certificate);

    /// <summary>Whether these settings lack an authority, a key or a name that earlier ones accepted.</summary>
    internal bool TrustsLessThan(TlsHandshake before) => !HasRootsOf(before) || _rules.AreStricterThan(before._rules);

    /// <summary>
    /// Whether a peer that was accepted under other settings may stay. The certificates that it sent besides its own are not kept. So after the removal of a
    /// root, a peer whose chain needs them must connect again too.
    /// </summary>
    internal bool Keeps(TlsPeer peer)
    {
        var isKept = peer.Handshake == this || (peer.IsCalled ? _options.SkipVerify : !_options.AsksForCertificate) || AcceptsAgain(peer);
        peer.Handshake = isKept ? this : peer.Handshake;
        return isKept;
    }

    /// <summary>Options for a handshake that this side begins; the caller may change them.</summary>
    /// <param name="host">Name or address that the peer's certificate must be for; null to skip the host name check.</param>
    public SslClientAuthenticationOptions Call(string? host) => Call(new TlsNames(host));

    /// <inheritdoc cref="Call(string)" path="/summary"/>
    internal SslClientAuthenticationOptions Call(TlsNames names) => new()
    {
        TargetHost = names.Host ?? "",
        ClientCertificateContext = _own.FirstOrDefault(),
        EnabledSslProtocols = _options.Versions,
        AllowRenegotiation = false,
        CipherSuitesPolicy = MakeSuites(),
        CertificateChainPolicy = MakePolicy(),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) => _options.SkipVerify || CertificateRules.Judge(names.Host is null
            ? _rules.RefuseCalled(certificate, chain, errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) ?? _rules.RefuseServer(certificate)
            : _rules.RefuseCalled(certificate, chain, names.IsForAddress(certificate) ? errors & ~SslPolicyErrors.RemoteCertificateNameMismatch : errors)),
    };

    /// <summary>
    /// Prepares a certificate and, if it is stapled, lets .NET fetch the OCSP response, now and whenever the last one expires. With network access .NET would
    /// also try to download missing intermediate certificates, which takes 15 seconds without a network. So access is allowed only if the chain is complete.
    /// </summary>
    private SslStreamCertificateContext Prepare(X509Certificate2 certificate, X509Certificate2Collection chain, OcspMode ocsp)
    {
        X509Certificate2Collection others = [.. chain, .. _roots ?? []];
        var isStapled = (ocsp == OcspMode.Always || (ocsp != OcspMode.Never && Revocation.IsStapleDemanded(certificate)))
            && Revocation.HasResponder(certificate) && Revocation.FindRoot(certificate, others) is not null;
        if (isStapled)
        {
            Stapled.Add((certificate, others));
        }

        return SslStreamCertificateContext.Create(certificate, isStapled ? others : chain, offline: !isStapled);
    }

    private bool HasRootsOf(TlsHandshake before) => _roots is null || before._roots is null
        ? _roots == before._roots
        : before._roots.All(root => _roots.Any(own => own.RawDataMemory.Span.SequenceEqual(root.RawDataMemory.Span)));

    private bool AcceptsAgain(TlsPeer peer)
    {
        const SslPolicyErrors None = SslPolicyErrors.None;
        using var certificate = peer.Certificate is null ? null : X509CertificateLoader.LoadCertificate(peer.Certificate);
        return certificate is not null
            && (peer.IsCalled ? _rules.RefuseCalled(certificate, chain: null, None) : _rules.RefuseCaller(certificate, chain: null, None)) is null
            && (!ChecksChain(_options) || (ChecksChain(peer.Handshake._options) && HasRootsOf(peer.Handshake)) || LeadsToRoot(certificate));

        bool ChecksChain(TlsOptions options) => peer.IsCalled ? !options.SkipVerify : options.RequiresValidCertificate;
    }

    /// <summary>A connection outlives its certificate, so times are not checked again.</summary>
    private bool LeadsToRoot(X509Certificate2 certificate)
    {
        using var chain = new X509Chain { ChainPolicy = MakePolicy() };
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        return chain.Build(certificate);
    }

    private SslStreamCertificateContext Choose(string host, ClientHello hello)
    {
        var isNamed = Uri.CheckHostName(host) != UriHostNameType.Unknown;
        return Array.Find(_own, own => hello.Takes(own.TargetCertificate)
            && (!isNamed || own.TargetCertificate.MatchesHostname(host, allowCommonName: false))) ?? _own[0];
    }

    private CipherSuitesPolicy? MakeSuites() =>
        _options.CipherSuites.Count > 0 && !OperatingSystem.IsWindows() ? new CipherSuitesPolicy([.. _options.CipherSuites, .. AlwaysSpoken]) : null;

    /// <summary>
    /// Builds the chain policy. An untrusted certificate must not make the server download others from URLs in it: the peer has to send its chain.
    /// </summary>
    private X509ChainPolicy MakePolicy()
    {
        var policy = new X509ChainPolicy
        {
            RevocationMode = _options.ChecksRevocation ? X509RevocationMode.Online : X509RevocationMode.NoCheck,
            UrlRetrievalTimeout = _options.RevocationTimeout,
            DisableCertificateDownloads = true,
        };
        if (_roots is null)
        {
            return policy;
        }

        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(_roots);
        return policy;
    }
}
