using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using Xunit;

namespace Bayou.Unit.Gateway.Logins;

/// <summary>Users by client certificate. A test beside nats-server has the usual ones.</summary>
public sealed class CertificateUserTests
{
    private static readonly GatewayOptions Options = new()
    {
        Tls = new TlsOptions { MapUsers = true },
        Users = [new GatewayUser { Name = "CN=ann, O=Bayou" }, new GatewayUser { Name = "bob", Password = "b" }],
    };

    [Fact]
    public void WithoutACertificate_ClaimedCredentialsIdentifyNoUser()
    {
        var authenticator = new Authenticator(Options);
        var connect = authenticator.Identify(new ConnectOptions { User = "bob", Password = "b", NKey = "CN=ann, O=Bayou" }, certificate: null);
        Assert.Null(connect.Login);
        Assert.Null(authenticator.Find(connect, nonce: null));
    }

    [Fact]
    public void ValueThatLooksLikeTwoParts_IsOne()
    {
        var builder = new X500DistinguishedNameBuilder();
        builder.AddOrganizationName("Bayou\n2.5.4.3=3:ann");
        Assert.Null(UserOf(Certificate(builder.Build())));
        Assert.Equal("CN=ann, O=Bayou", UserOf(Certificate(new X500DistinguishedName("O=Bayou, CN=ann"))));
    }

    [Fact]
    public void CertificateWithNamesThatAreNone_CallsItsOwnerNothing()
    {
        // An e-mail address in letters that the standard does not allow there.
        var extension = new X509Extension("2.5.29.17", [0x30, 0x03, 0x81, 0x01, 0xFF], critical: false);
        using var certificate = Certificate(new X500DistinguishedName("CN=ann, O=Bayou"), extension);
        Assert.Null(CertificateNames.TryRead(certificate));
    }

    [Fact]
    public void NKeyOnAServerWithoutNKeyUsers_IsNotUsedAsTheLogin()
    {
        var authenticator = new Authenticator(Options with { Tls = null });
        Assert.Equal("bob", authenticator.Identify(new ConnectOptions { User = "bob", NKey = "ann" }, certificate: null).Login);
    }

    [Theory]
    [InlineData(false, "ann@example.com", "CN=ann, O=Bayou")]
    [InlineData(false, "ann@example.com", "ann.example.com")]
    [InlineData(false, "O=Bayou, CN=ann", "CN=ann, O=Bayou")]
    [InlineData(true, "ann@example.com", "ann.example.com")]
    public void NameOfAUserThatMayNotConnectThisWay_IsPassedOver(bool isMqtt, string barred, string next)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddEmailAddress("ann@example.com");
        names.AddDnsName("ann.example.com");
        using var certificate = Certificate(new X500DistinguishedName("CN=ann, O=Bayou"), names.Build());
        var authenticator = new Authenticator(Options with
        {
            Users = [new GatewayUser { Name = barred, MayConnectPlainly = isMqtt, MayUseMqtt = !isMqtt }, new GatewayUser { Name = next }],
        });

        var connect = authenticator.Identify(new ConnectOptions { MqttClient = isMqtt ? "c" : null }, CertificateNames.TryRead(certificate));
        Assert.Equal(next, authenticator.Find(connect, nonce: null)?.Identity);
        Assert.Equal(barred, authenticator.Identify(new ConnectOptions { IsWebSocket = true }, CertificateNames.TryRead(certificate)).User);
    }

    private static string? UserOf(X509Certificate2 certificate)
    {
        using (certificate)
        {
            return new Authenticator(Options).Identify(new ConnectOptions { User = "bob" }, CertificateNames.TryRead(certificate)).Login;
        }
    }

    private static X509Certificate2 Certificate(X500DistinguishedName subject, params X509Extension[] extensions)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        foreach (var extension in extensions)
        {
            request.CertificateExtensions.Add(extension);
        }

        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }
}
