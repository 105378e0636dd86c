using System.Net.NetworkInformation;
using Bayou.ClusterTests.Hosting;
using Bayou.ClusterTests.SuperClusters;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>A cluster whose servers speak TLS with each other, on routes, links and between the silos.</summary>
public sealed class EncryptedClusterTests(TestCertificates certificates) : IClassFixture<TestCertificates>
{
    private const int Count = 200;

    [Fact]
    [Trait("Stage", "long")]
    public async Task Certificates_are_renewed_and_a_leader_is_killed_and_nothing_is_lost()
    {
        using var directory = new TemporaryDirectory();
        Install(directory, "node");
        await using var cluster = await ServerCluster.StartAsync(directory.Path, node => node with { MoreCluster = Security(directory) });
        var channel = UniqueName.Next("secret");
        await using (var connection = await ServerCluster.ConnectAsync(cluster.Nodes))
        {
            var client = await StanClient.ConnectAsync(connection);
            await client.PublishAsync(channel, 1, Count);
        }

        // A restarted server meets others with another certificate, and those that kept running have reloaded the files.
        Install(directory, "successor");
        var leader = cluster.LeaderOf(channel);
        foreach (var node in cluster.Except(leader))
        {
            node.Process.Reload();
            await node.Process.WaitForLogAsync("Reloaded: cluster tls = enabled");
        }

        await leader.KillAsync();
        await using (var connection = await ServerCluster.ConnectAsync(cluster.Running))
        {
            var client = await StanClient.ConnectAsync(connection);
            await client.PublishAsync(channel, Count + 1, 2 * Count);
        }

        await cluster.RestoreAsync();
        await using var last = await ServerCluster.ConnectAsync(leader);
        var reader = await StanClient.ConnectAsync(last);
        var messages = await (await reader.SubscribeAsync(channel)).TakeAndAckAsync(2 * Count);
        Assert.Equal(Enumerable.Range(1, 2 * Count).Select(static i => i.ToString()), messages.Select(static message => message.Data.ToStringUtf8()));
    }

    /// <summary>The server goes on trusting the gateway, so only the gateway can end their connections.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Gateway_ends_all_connections_to_a_server_whose_certificate_a_reload_refuses()
    {
        using var directory = new TemporaryDirectory();
        using var next = new TestCertificates();
        Install(directory, "node");
        var (trusted, server) = (directory.File("trusted.pem"), new NodeSettings { Name = "a", HasNatsFile = true, MoreCluster = Security(directory) });
        File.Copy(certificates.CaFile, trusted);
        await using var cluster = await ServerCluster.StartAsync(
            directory.Path, [server, new NodeSettings { Name = "g", HasNatsFile = true, IsGateway = true, MoreCluster = Security(directory, trusted) }]);
        await using var client = await ServerCluster.ConnectAsync(cluster["g"]);
        await client.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        var callers = FindCallers();
        Assert.True(callers.Count > 1, "The route is not the only connection to that port.");

        Trust(next);
        await Traffic.UntilAsync("the end of the gateway's connections", () => Task.FromResult(!FindCallers().Overlaps(callers)));
        var answer = await client.RequestAsync("$JS.API.STREAM.CREATE.T", """{"name":"T"}"""u8.ToArray());
        Assert.DoesNotContain("\"created\":", answer.Text, StringComparison.Ordinal);

        Trust(certificates);
        await Traffic.UntilAsync(
            "the stream", async () => (await client.RequestAsync("$JS.API.STREAM.INFO.S", [])).Text.Contains("\"created\":", StringComparison.Ordinal));

        void Trust(TestCertificates authority)
        {
            File.Copy(authority.CaFile, trusted, overwrite: true);
            cluster["g"].Process.Reload();
        }

        HashSet<int> FindCallers() =>
        [
            .. from connection in IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections()
               where connection.State == TcpState.Established && connection.RemoteEndPoint.Port == server.RoutePort
               select connection.LocalEndPoint.Port,
        ];
    }

    private void Install(TemporaryDirectory directory, string name)
    {
        File.Copy(certificates.CertificateFile(name), directory.File("cert.pem"), overwrite: true);
        File.Copy(certificates.KeyFile(name), directory.File("key.pem"), overwrite: true);
    }

    private string Security(TemporaryDirectory directory, string? trusted = null) =>
        $"tls {{ cert_file: '{directory.File("cert.pem")}', key_file: '{directory.File("key.pem")}', ca_file: '{trusted ?? certificates.CaFile}' }}";
}
