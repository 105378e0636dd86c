using System.Security.Authentication;
using System.Text;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary>Routes over TLS, between servers of both kinds: row F4.</summary>
[Trait("Features", "F4")]
public sealed class RouteTlsTests(TestCertificates certificates) : IClassFixture<TestCertificates>, IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public static TheoryData<string> Meshes => ["BB", "Bn", "nB", "nBB", "Bnn"];

    private ClusterOptions Cluster => ClusterOf("node");

    [Theory]
    [MemberData(nameof(Meshes))]
    public async Task F4_MessagesCrossEncryptedRoutes(string kinds)
    {
        const int Count = 200;
        var body = Encoding.ASCII.GetBytes(new string('x', 5_000));
        await using var mesh = await Mesh.StartAsync(kinds, Cluster);
        var clients = await Task.WhenAll(mesh.Nodes.Select(static node => node.ConnectAsync()));
        NatsSubscription[] subscriptions = [.. clients.Select(static client => client.Subscribe("large"))];
        foreach (var client in clients)
        {
            await client.RoundTripAsync();
        }

        await mesh.SettleAsync();
        foreach (var client in clients)
        {
            for (var i = 0; i < Count; i++)
            {
                client.Publish("large", body);
            }
        }

        foreach (var subscription in subscriptions)
        {
            for (var i = 0; i < Count * clients.Length; i++)
            {
                Assert.Equal(body.Length, (await subscription.NextAsync()).Payload.Length);
            }
        }

        var cluster = (await Monitoring.GetAsync(mesh[0].Server, "varz")).GetProperty("cluster");
        Assert.True(cluster.GetProperty("tls_required").GetBoolean());
        Assert.True(cluster.GetProperty("tls_verify").GetBoolean());
        Assert.Equal(2, cluster.GetProperty("tls_timeout").GetDouble());
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task F4_DoorOpensToServersOfTheAuthorityAlone(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { Cluster = Cluster });
        using (var known = await TlsClient.ConnectAsServerAsync(server.ClusterPort, certificates, "node"))
        {
            Assert.StartsWith("INFO {", known.Info, StringComparison.Ordinal);
            Assert.Contains("\"tls_required\":true,\"tls_verify\":true", known.Info, StringComparison.Ordinal);
        }

        foreach (var name in (string?[])[null, "stranger", "expired", "server"])
        {
            var refusal = await Record.ExceptionAsync(() => TlsClient.ConnectAsServerAsync(server.ClusterPort, certificates, name));
            Assert.True(refusal is AuthenticationException or IOException, $"{name ?? "no certificate"}: {refusal}");
        }

        using var plain = await RawClient.DialAsync(server.ClusterPort);
        await plain.SendAsync("CONNECT {\"name\":\"N\"}\r\nPING\r\n");
        Assert.DoesNotContain("INFO", await plain.ReadToEndAsync(), StringComparison.Ordinal);
        using var again = await TlsClient.ConnectAsServerAsync(server.ClusterPort, certificates, "node");
    }

    /// <summary>Others are refused in the handshake, so that replication is closed to them, too.</summary>
    [Theory]
    [InlineData(true, null, "node", "elsewhere", "the certificate \"CN=elsewhere\" is of no server that cluster has in routes")]
    [InlineData(false, "ann@bayou.test", "ann", "node", "the certificate \"CN=node\" is of no server that cluster has in authorization")]
    public async Task CertificateSaysWhichServersMayCall(bool checksUrls, string? user, string known, string unknown, string cause)
    {
        var log = new RecordingLog();
        var cluster = Cluster with
        {
            User = user,
            Routes = [new RouteUrl("localhost", FreePort.Find())],
            Tls = Cluster.Tls! with { ChecksKnownUrls = checksUrls, MapUsers = !checksUrls },
        };
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { Cluster = cluster }, log);
        using var caller = await TlsClient.ConnectAsServerAsync(server.ClusterPort, certificates, known);
        await Assert.ThrowsAnyAsync<Exception>(() => TlsClient.ConnectAsServerAsync(server.ClusterPort, certificates, unknown));
        await log.WaitForErrorAsync($"TLS route handshake error: {cause}");
    }

    [Theory]
    [InlineData("elsewhere", "the certificate \"CN=elsewhere\" is not for the host that was called")]
    [InlineData("client", "the certificate \"CN=client\" is not meant for this end of a connection")]
    public async Task ServerWhoseCertificateIsNotForItsHost_IsNotJoined(string name, string cause)
    {
        await using var other = await TestServer.StartAsync(ServerKind.Oracle, new GatewayOptions { Cluster = ClusterOf(name) });
        var log = new RecordingLog();
        await using var server = await GatewayServer.StartAsync(
            new GatewayOptions { Cluster = Cluster with { Routes = [new RouteUrl("127.0.0.1", other.ClusterPort)] } }, log);
        await log.WaitForErrorAsync($"TLS route handshake error: {cause}");
        Assert.Equal(0, await Monitoring.CountRoutesAsync(server));
        Assert.Equal(0, await Monitoring.CountRoutesAsync(other));
    }

    [Fact]
    public async Task ServerWithoutTls_IsNotJoined()
    {
        await using var other = await TestServer.StartAsync(ServerKind.Gateway, new GatewayOptions { Cluster = new ClusterOptions { Name = "east" } });
        var log = new RecordingLog();
        await using var server = await GatewayServer.StartAsync(
            new GatewayOptions { Cluster = Cluster with { Routes = [new RouteUrl("127.0.0.1", other.ClusterPort)] } }, log);
        await log.WaitForErrorAsync("TLS route handshake error: ");
        Assert.Equal(0, await Monitoring.CountRoutesAsync(server));
    }

    [Fact]
    public async Task F4_NewRoutesUseTheNewCertificate()
    {
        Install("node");
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Configuration(out var port));
        using var before = await TlsClient.ConnectAsServerAsync(port, certificates, "node");
        Assert.Equal("CN=node", before.Stream.RemoteCertificate?.Subject);
        Install("successor");
        await server.ReloadAsync(Configuration(port));
        await server.Process.WaitForLogAsync("Reloaded: cluster tls = enabled");
        using var next = await TlsClient.ConnectAsServerAsync(port, certificates, "node");
        Assert.Equal("CN=successor", next.Stream.RemoteCertificate?.Subject);
    }

    public void Dispose() => _directory.Dispose();

    private ClusterOptions ClusterOf(string name) => new()
    {
        Name = "east",
        Tls = new TlsOptions { CertificateFile = certificates.CertificateFile(name), KeyFile = certificates.KeyFile(name), CaFile = certificates.CaFile },
    };

    private void Install(string name)
    {
        File.Copy(certificates.CertificateFile(name), _directory.File("cert.pem"), overwrite: true);
        File.Copy(certificates.KeyFile(name), _directory.File("key.pem"), overwrite: true);
    }

    private string Configuration(out int port)
    {
        port = FreePort.Find();
        return Configuration(port);
    }

    private string Configuration(int port) =>
        $"cluster {{\n listen: 127.0.0.1:{port}\n tls {{\n cert_file: \"{_directory.File("cert.pem")}\"\n "
            + $"key_file: \"{_directory.File("key.pem")}\"\n ca_file: \"{certificates.CaFile}\" }}\n}}";
}
