using System.Buffers;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.Tls;

/// <summary>First messages of real clients, and the certificates that they get.</summary>
public sealed class ClientHelloTests
{
    [Theory]
    [InlineData(SslProtocols.Tls13, TlsCipherSuite.TLS_AES_128_GCM_SHA256, true, true)]
    [InlineData(SslProtocols.Tls12, TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, true, false)]
    [InlineData(SslProtocols.Tls12, TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, false, true)]
    public void Suites_SayWhichKeysAClientKnows(SslProtocols version, TlsCipherSuite suite, bool takesRsa, bool takesEcdsa)
    {
        var message = Record(version, suite);
        Assert.True(ClientHello.TryRead(new ReadOnlySequence<byte>(message), out var hello));
        Assert.Equal(new ClientHello(takesRsa, takesEcdsa), hello);
        Assert.False(ClientHello.TryRead(new ReadOnlySequence<byte>(message[..^1]), out _));
    }

    [Fact]
    public void BytesThatAreNoHello_AreLeftToTheHandshake()
    {
        var random = new Random(1);
        for (var length = 5; length < 300; length++)
        {
            var bytes = new byte[length];
            random.NextBytes(bytes);
            bytes[0] = 0x16;
            (bytes[3], bytes[4]) = ((byte)((length - 5) >> 8), (byte)(length - 5));
            Assert.True(ClientHello.TryRead(new ReadOnlySequence<byte>(bytes), out _));
        }
    }

    [Theory]
    [InlineData("elsewhere.test", true, "CN=elsewhere")]
    [InlineData("localhost", true, "CN=server")]
    [InlineData("localhost", false, "CN=rsa")]
    [InlineData("elsewhere.test", false, "CN=server")]
    [InlineData("unknown.test", true, "CN=server")]
    [InlineData("not a host", true, "CN=server")]
    [InlineData("", true, "CN=server")]
    [InlineData("", false, "CN=rsa")]
    public void FirstCertificateThatSuits_IsShown_OrElseTheFirst(string host, bool takesEcdsa, string subject)
    {
        using var certificates = new TestCertificates();
        using var directory = new TemporaryDirectory();
        var rsa = WriteRsaCertificate(directory);
        var handshake = new TlsHandshake(new TlsOptions
        {
            CertificateFile = certificates.CertificateFile("server"),
            KeyFile = certificates.KeyFile("server"),
            MoreCertificates = [new CertificateFiles(certificates.CertificateFile("elsewhere"), certificates.KeyFile("elsewhere")), rsa],
        });
        var options = handshake.Accept(static _ => { }, host, new ClientHello(TakesRsa: true, takesEcdsa));
        Assert.Equal(subject, options.ServerCertificateContext!.TargetCertificate.Subject);
    }

    private static byte[] Record(SslProtocols version, TlsCipherSuite suite)
    {
        using var recorder = new Recorder();
        using var client = new SslStream(recorder);
        Assert.ThrowsAny<Exception>(() => client.AuthenticateAsClient(new SslClientAuthenticationOptions
        {
            TargetHost = "localhost", EnabledSslProtocols = version, CipherSuitesPolicy = OperatingSystem.IsWindows() ? null : new CipherSuitesPolicy([suite]),
        }));
        return [.. recorder.Written];
    }

    private static CertificateFiles WriteRsaCertificate(TemporaryDirectory directory)
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=rsa", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("localhost");
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllText(directory.File("rsa.pem"), certificate.ExportCertificatePem());
        File.WriteAllText(directory.File("rsa-key.pem"), key.ExportPkcs8PrivateKeyPem());
        return new CertificateFiles(directory.File("rsa.pem"), directory.File("rsa-key.pem"));
    }

    /// <summary>Keeps what is written, and has nothing to read.</summary>
    private sealed class Recorder() : MemoryStream([])
    {
        public List<byte> Written { get; } = [];

        public override void Write(byte[] buffer, int offset, int count) => Written.AddRange(buffer.AsSpan(offset, count));
    }
}
