using System.Security.Authentication;
using System.Security.Cryptography;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Certificates that are renewed while clients are connected: row F4.</summary>
[Trait("Features", "F4")]
[Trait("Stage", "extended")]
public sealed class TlsReloadTests(TestCertificates certificates) : IClassFixture<TestCertificates>, IDisposable
{
    private const string Plain = "CONNECT {\"verbose\":false}\r\n";

    private readonly TemporaryDirectory _directory = new();

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task F4_NewConnectionsSeeTheNewCertificate_OldOnesGoOn(ServerKind kind)
    {
        Install("server");
        await using var server = await ReloadingServer.StartAsync(kind, Configuration());
        using var old = await TlsClient.ConnectAsync(server.Port, certificates);
        await old.RoundTripAsync(Plain);
        Assert.Equal("CN=server", NameOf(old));
        Install("renewed");
        await server.ReloadAsync(Configuration());
        await server.Process.WaitForLogAsync("Reloaded: tls = enabled");
        using var next = await TlsClient.ConnectAsync(server.Port, certificates);
        await next.RoundTripAsync(Plain);
        Assert.Equal("CN=renewed", NameOf(next));
        await old.RoundTripAsync();
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task F4_FileThatIsNoCertificate_LeavesTheOldOne(ServerKind kind)
    {
        Install("server");
        await using var server = await ReloadingServer.StartAsync(kind, Configuration());
        await File.WriteAllTextAsync(_directory.File("cert.pem"), "nothing", TestContext.Current.CancellationToken);
        await server.ReloadAsync(Configuration(), "[ERR] Failed to reload server configuration: ");
        using var client = await TlsClient.ConnectAsync(server.Port, certificates);
        await client.RoundTripAsync(Plain);
        Assert.Equal("CN=server", NameOf(client));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task Verify_HoldsFromTheReloadOn(ServerKind kind)
    {
        Install("server");
        await using var server = await ReloadingServer.StartAsync(kind, Configuration());
        await server.ReloadAsync(Configuration($"ca_file: \"{certificates.CaFile}\"\n verify: true"));
        using var client = await TlsClient.ConnectAsync(server.Port, certificates, "client");
        await client.RoundTripAsync(Plain);
        var refusal = await Record.ExceptionAsync(async () =>
        {
            using var stranger = await TlsClient.ConnectAsync(server.Port, certificates);
            await stranger.RoundTripAsync(Plain);
        });
        Assert.True(refusal is AuthenticationException or IOException, $"{refusal}");
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task Tls_ComesAndGoesWithAReload_AndClientsStay(ServerKind kind)
    {
        Install("server");
        await using var server = await ReloadingServer.StartAsync(kind, "");
        using var plain = await server.LogInAsync("");
        await server.ReloadAsync(Configuration());
        using var secure = await TlsClient.ConnectAsync(server.Port, certificates);
        await secure.RoundTripAsync(Plain);
        await plain.RoundTripAsync();
        await server.ReloadAsync("");
        using var later = await server.LogInAsync("");
        await secure.RoundTripAsync();
    }

    /// <summary>As with nats-server 2.15.</summary>
    [Fact]
    public async Task ClientWhoseKeyIsNoLongerPinned_IsClosed()
    {
        Install("server");
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Pinning("client", "ann"));
        using var staying = await TlsClient.ConnectAsync(server.Port, certificates, "client");
        await staying.RoundTripAsync(Plain);
        using var leaving = await TlsClient.ConnectAsync(server.Port, certificates, "ann");
        await leaving.RoundTripAsync(Plain);
        await server.ReloadAsync(Pinning("client"));
        await staying.RoundTripAsync();
        await Assert.ThrowsAnyAsync<IOException>(() => leaving.RoundTripAsync());
        await server.Process.WaitForLogAsync("is not among pinned_certs");

        string Pinning(params string[] names) =>
            Configuration($"ca_file: \"{certificates.CaFile}\"\n verify: true, timeout: 60\n pinned_certs: [ {string.Join(", ", names.Select(Pin))} ]");

        string Pin(string name)
        {
            using var certificate = certificates.Load(name);
            return $"\"{Convert.ToHexStringLower(SHA256.HashData(certificate.PublicKey.ExportSubjectPublicKeyInfo()))}\"";
        }
    }

    [Fact]
    public async Task TimeForTheHandshake_FollowsAReload()
    {
        Install("server");
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Configuration("timeout: 3600"));
        await server.ReloadAsync(Configuration("timeout: 0.1"));
        using var silent = await server.ConnectAsync();
        await server.Process.WaitForLogAsync("TLS handshake timeout");
    }

    public void Dispose() => _directory.Dispose();

    private static string? NameOf(TlsClient client) => client.Stream.RemoteCertificate?.Subject;

    private void Install(string name)
    {
        File.Copy(certificates.CertificateFile(name), _directory.File("cert.pem"), overwrite: true);
        File.Copy(certificates.KeyFile(name), _directory.File("key.pem"), overwrite: true);
    }

    private string Configuration(string more = "") =>
        $"tls {{\n cert_file: \"{_directory.File("cert.pem")}\"\n key_file: \"{_directory.File("key.pem")}\"\n {more}\n}}";
}
