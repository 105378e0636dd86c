using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.Tls;

/// <summary>Choice among certificates as a store of Windows has them.</summary>
public sealed class StoredCertificatesTests(TestCertificates certificates) : IClassFixture<TestCertificates>
{
    [Theory]
    [InlineData(X509FindType.FindBySubjectName, "SERV", false, "CN=server")]
    [InlineData(X509FindType.FindByIssuerName, "test authority", false, "CN=expired")]
    [InlineData(X509FindType.FindByIssuerName, "test authority", true, "CN=server")]
    [InlineData(X509FindType.FindBySubjectName, "nobody", false, null)]
    public void FirstThatMatches_IsTheOne(X509FindType by, string match, bool skipsInvalid, string? subject)
    {
        // The first one has no key.
        using var without = X509CertificateLoader.LoadCertificateFromFile(certificates.CertificateFile("node"));
        X509Certificate2Collection stored = [without, certificates.Load("expired"), certificates.Load("server")];
        var found = StoredCertificates.Choose(stored, new StoreOptions { MatchBy = by, Match = match, SkipsInvalid = skipsInvalid });
        Assert.Equal(subject, found?.Subject);
    }
}
