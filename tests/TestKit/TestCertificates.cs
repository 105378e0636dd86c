using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Bayou.TestKit;

/// <summary>A certificate authority for tests with the certificates that it has signed, as PEM files in a directory.</summary>
public sealed class TestCertificates : IDisposable
{
    private const string ForServers = "1.3.6.1.5.5.7.3.1";
    private const string ForClients = "1.3.6.1.5.5.7.3.2";

    /// <summary>The feature that a server sends the statement of its authority along (RFC 7633).</summary>
    private static readonly X509Extension DemandForStaple = new("1.3.6.1.5.5.7.1.24", [0x30, 3, 2, 1, 5], critical: false);

    private readonly TemporaryDirectory _directory = new();
    private readonly List<string> _names = [];
    private readonly Uri? _responder;
    private readonly X509Certificate2 _authority = MakeAuthority();
    private readonly X509Certificate2 _strangers = MakeAuthority();

    public TestCertificates()
        : this(responder: null)
    {
    }

    private TestCertificates(Uri? responder)
    {
        _responder = responder;
        File.WriteAllText(CaFile, _authority.ExportCertificatePem());
        File.WriteAllText(CaKeyFile, _authority.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        var tomorrow = DateTimeOffset.UtcNow.AddDays(1);
        Write("server", _authority, tomorrow, ForServers);
        Write("renewed", _authority, tomorrow, ForServers);
        Write("client", _authority, tomorrow, ForClients);
        Write("expired", _authority, DateTimeOffset.UtcNow.AddHours(-1), ForClients);
        Write("stranger", _strangers, tomorrow, ForClients);
        Write("node", _authority, tomorrow, ForServers, ForClients);
        Write("successor", _authority, tomorrow, ForServers, ForClients);

        var elsewhere = new SubjectAlternativeNameBuilder();
        elsewhere.AddDnsName("elsewhere.test");
        Write("elsewhere", "CN=elsewhere", elsewhere, _authority, tomorrow, ForServers, ForClients);

        var person = new SubjectAlternativeNameBuilder();
        person.AddUri(new Uri("spiffe://bayou.test/ann"));
        person.AddEmailAddress("ann@bayou.test");
        Write("ann", "CN=ann, O=Bayou, DC=test", person, _authority, tomorrow, ForClients);
    }

    /// <summary>
    /// The authority's own certificate, which signed all but that of <c>stranger</c>. <c>node</c> and <c>successor</c> are good for both ends of a
    /// connection, and so is <c>elsewhere</c>, which is for another host. <c>ann</c> is a person's.
    /// </summary>
    public string CaFile => _directory.File("ca.pem");

    /// <summary>Certificates that say where their authority answers whether they are revoked.</summary>
    public static TestCertificates WithResponder(Uri responder) => new(responder);

    /// <summary>The authority's key.</summary>
    public string CaKeyFile => _directory.File("ca-key.pem");

    /// <summary>Names of all certificates.</summary>
    public IReadOnlyList<string> Names => _names;

    public string CertificateFile(string name) => _directory.File($"{name}.pem");

    public string KeyFile(string name) => _directory.File($"{name}-key.pem");

    public X509Certificate2 Authority => _authority;

    /// <summary>A certificate with its key, for a client of this process.</summary>
    public X509Certificate2 Load(string name) => X509Certificate2.CreateFromPemFile(CertificateFile(name), KeyFile(name));

    /// <summary>Writes a server's certificate for one host name or address alone, under that name.</summary>
    public void WriteForHost(string host)
    {
        var names = new SubjectAlternativeNameBuilder();
        if (IPAddress.TryParse(host, out var address))
        {
            names.AddIpAddress(address);
        }
        else
        {
            names.AddDnsName(host);
        }

        Write(host, "CN=one host", names, _authority, DateTimeOffset.UtcNow.AddDays(1), ForServers);
    }

    public void Dispose()
    {
        _authority.Dispose();
        _strangers.Dispose();
        _directory.Dispose();
    }

    private static X509Certificate2 MakeAuthority()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=Bayou test authority", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(2));
    }

    /// <summary>Writes a certificate for this machine.</summary>
    private void Write(string name, X509Certificate2 authority, DateTimeOffset end, params ReadOnlySpan<string> purposes)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("localhost");
        names.AddIpAddress(IPAddress.Loopback);
        Write(name, $"CN={name}", names, authority, end, purposes);
    }

    private void Write(
        string name, string subject, SubjectAlternativeNameBuilder names, X509Certificate2 authority, DateTimeOffset end, params ReadOnlySpan<string> purposes)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build());
        var usage = new OidCollection();
        foreach (var purpose in purposes)
        {
            usage.Add(new Oid(purpose));
        }

        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usage, critical: false));
        if (_responder is not null)
        {
            request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension([_responder.ToString()], []));
            request.CertificateExtensions.Add(DemandForStaple);
        }

        _names.Add(name);
        using var certificate = request.Create(authority, DateTimeOffset.UtcNow.AddDays(-1), end, RandomNumberGenerator.GetBytes(8));
        File.WriteAllText(CertificateFile(name), certificate.ExportCertificatePem());
        File.WriteAllText(KeyFile(name), key.ExportPkcs8PrivateKeyPem());
    }
}
