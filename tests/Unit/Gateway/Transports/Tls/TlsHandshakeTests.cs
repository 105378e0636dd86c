using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.Tls;

public sealed class TlsHandshakeTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void MissingIssuer_IsNotLookedForInTheNetwork()
    {
        using var network = new TcpListener(IPAddress.Loopback, 0);
        network.Start();
        WriteCertificate($"http://{network.LocalEndpoint}/issuer.cer");

        var handshake = new TlsHandshake(new TlsOptions { CertificateFile = _directory.File("own.pem"), KeyFile = _directory.File("own-key.pem") });

        Assert.Equal("CN=own", handshake.Certificate.Subject);
        Assert.False(network.Pending());
    }

    [Theory]
    [InlineData(true, "is of no server that gateway has in gateways")]
    [InlineData(false, "is of no server that gateway has in authorization")]
    public void UnknownServerOfAnotherRegion_IsBlamedOnTheGatewayBlock(bool checksUrls, string cause)
    {
        using var certificates = new TestCertificates();
        using var unknown = certificates.Load("elsewhere");
        var tls = new TlsOptions
        {
            CertificateFile = certificates.CertificateFile("node"),
            KeyFile = certificates.KeyFile("node"),
            ChecksKnownUrls = checksUrls,
            MapUsers = !checksUrls,
        };
        var regions = new SuperClusterOptions { Name = "east", Port = 0, User = "line", Tls = tls, Clusters = [new() { Name = "west", Tls = tls }] };
        var settings = GatewaySettings.Of(new GatewayOptions { SuperCluster = regions }, TimeProvider.System);

        AssertRefuses(settings.SuperClusterTls!.Accept().RemoteCertificateValidationCallback!);
        AssertRefuses(settings.FindClusterTls("west")!.Call(host: null).RemoteCertificateValidationCallback!);

        void AssertRefuses(RemoteCertificateValidationCallback check) => Assert.EndsWith(
            cause, Assert.Throws<AuthenticationException>(() => check(this, unknown, chain: null, SslPolicyErrors.None)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void CurvesThatTheSystemTakes_AreFound()
    {
        const ushort NoCurve = 0x4A4A;
        using var certificates = new TestCertificates();
        var handshake = new TlsHandshake(new TlsOptions { CertificateFile = certificates.CertificateFile("server"), KeyFile = certificates.KeyFile("server") });
        var taken = CurveProbe.FindOthers(handshake, []);
        Assert.Contains(TlsCurve.CurveP256, taken);
        Assert.Empty(CurveProbe.FindOthers(handshake, taken));
        Assert.False(CurveProbe.Takes(handshake, NoCurve));
    }

    /// <summary>The key is stored first, as on Windows.</summary>
    [Fact]
    public void KeyThatWasStored_IsStillThatOfTheCertificate()
    {
        using var certificates = new TestCertificates();
        using var stored = TlsCertificates.Settle(certificates.Load("node"), isKeyStored: true);
        using var key = stored.GetECDsaPrivateKey();
        using var publicKey = stored.GetECDsaPublicKey();
        byte[] data = [1, 2, 3];
        Assert.True(publicKey!.VerifyData(data, key!.SignData(data, HashAlgorithmName.SHA256), HashAlgorithmName.SHA256));
    }

    /// <summary>Writes a certificate whose issuer can be found only behind an address in it.</summary>
    private void WriteCertificate(string issuerUrl)
    {
        using var issuerKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=own", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension([], [issuerUrl]));
        var issuer = X509SignatureGenerator.CreateForECDsa(issuerKey);
        var (begin, end) = (DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using var certificate = request.Create(new X500DistinguishedName("CN=missing issuer"), issuer, begin, end, [1, 2, 3]);
        File.WriteAllText(_directory.File("own.pem"), certificate.ExportCertificatePem());
        File.WriteAllText(_directory.File("own-key.pem"), key.ExportPkcs8PrivateKeyPem());
    }
}
