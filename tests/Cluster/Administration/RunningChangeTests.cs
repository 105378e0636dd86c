using System.Net;
using System.Security.Cryptography;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Administration;

/// <summary>Zones, TLS, keys and backups come to a cluster while a client publishes, and a server is killed halfway. A gateway takes part.</summary>
[Trait("Stage", "long")]
public sealed class RunningChangeTests(TestCertificates certificates) : IClassFixture<TestCertificates>
{
    /// <summary>Words that mean nothing to a user of streams and servers.</summary>
    private const string InnerWords = @"(?im)^.*\[(INF|WRN|ERR)\].*(\*COUNT|\*BIG|channel|silo).*$";

    [Fact]
    public async Task Tls_and_a_password_are_added_and_the_password_is_changed()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await StartAsync(directory);
        await using var writer = await CountingWriter.StartAsync(cluster);
        await RestartEachAsync(cluster, writer, node => Secure(node, "accept", "first", other: ""));
        foreach (var node in cluster.Nodes)
        {
            // This reload restarts the server in place.
            cluster.Configure(node, settings => Secure(settings, "prefer", "first", other: ""));
            var ready = node.Process.WaitForNewLogAsync("] Server is ready");
            node.Process.Reload();
            await ready;
            await node.Process.WaitUntilHealthyAsync();
            await writer.ProgressAsync();
        }

        foreach (var (password, other) in (IEnumerable<(string, string?)>)[("first", null), ("first", "second"), ("second", "first"), ("second", null)])
        {
            foreach (var node in cluster.Nodes)
            {
                cluster.Configure(node, settings => Secure(settings, "require", password, other));
                var reloaded = node.Process.WaitForNewLogAsync("Reloaded server configuration");
                node.Process.Reload();
                await reloaded;
                await writer.ProgressAsync();
                await UseGatewayAsync(cluster);
            }
        }

        await cluster["a"].KillAsync();
        await cluster.RestoreAsync();
        await UseGatewayAsync(cluster);
        await writer.FinishAsync(cluster);
        Assert.DoesNotMatch(InnerWords, cluster.Logs);
    }

    [Fact]
    public async Task Key_is_added_and_changed_and_the_previous_one_goes()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await StartAsync(directory);
        await using var writer = await CountingWriter.StartAsync(cluster);
        foreach (var keys in (string[])["key: first", "key: second, prev_key: first"])
        {
            await RestartEachAsync(cluster, writer, node => node with { MoreJetStream = keys }, async () =>
            {
                // Servers that lack the new key still read what the others store.
                foreach (var node in cluster.Nodes)
                {
                    await CountingWriter.RequireAsync(node, writer.Acknowledged);
                }
            });
            await Task.WhenAll(cluster.Nodes.SkipLast(1).Select(static node => node.Process.WaitForLogAsync("Every server has the encryption key")));
            await writer.ProgressAsync();
        }

        await RestartEachAsync(cluster, writer, static node => node with { MoreJetStream = "key: second" });
        await writer.FinishAsync(cluster);
        var usage = await cluster["a"].Process.GetPageAsync("/bayou/keys");
        long[] counts = [.. ((string[])["current", "former", "plain"]).Select(name => usage.GetProperty("streams")[0].GetProperty(name).GetInt64())];
        Assert.Equal(("in_force", writer.Acknowledged), (usage.GetProperty("state").GetString(), (int)counts.Sum()));
        Assert.DoesNotContain(0, counts);
        Assert.Matches(
            "A former key and the files still open.*\nNo stored message is encrypted again", await cluster["a"].Process.AdministerAsync("cluster keys"));

        // A backup has the former key with it, and a restore into the running cluster puts everything under the present one.
        var (bayou, place) = (cluster.Nodes[1].Process, directory.File("backups"));
        await bayou.AdministerAsync($"backup --to {place}");
        await Programs.RunAsync([ServerProgram.Path, "restore", "--from", place, "-dir", directory.File("restored"), "-encryption_key", "second"]);
        var launch = new ServerLaunch { Directory = directory.File("restored"), Flags = ["-js", "-encryption_key", "second"] };
        await using (var alone = new ClusterNode("alone", new IPEndPoint(IPAddress.Loopback, launch.Port), launch))
        {
            await alone.StartAsync();
            await CountingWriter.RequireAsync(alone, writer.Acknowledged);
        }

        await bayou.AdministerAsync($"stream delete {CountingWriter.Stream}");
        await bayou.AdministerAsync($"restore --from {place}");
        Assert.Matches($@"\(all\) +{writer.Acknowledged} +0 +0", await bayou.AdministerAsync("cluster keys"));
        await CountingWriter.RequireAsync(cluster.Nodes[2], writer.Acknowledged);
        Assert.DoesNotMatch(InnerWords, cluster.Logs);
    }

    [Fact]
    public async Task Backups_go_on_without_a_server_and_a_stream_is_restored_beside_the_load()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(directory.Path, static node => node with { HasNatsFile = true });
        await using var writer = await CountingWriter.StartAsync(cluster);
        await using var nats = await ServerCluster.ConnectAsync(cluster.Nodes[1]);
        await nats.AskJetStreamAsync("STREAM.CREATE.BIG", """{"name":"BIG","num_replicas":3}""");
        for (var i = 0; i < 200; i++)
        {
            await nats.RequestAsync("BIG", RandomNumberGenerator.GetBytes(500_000));
        }

        // A server is killed once the first pieces are written.
        var (place, servers) = (directory.File("backups"), string.Join(',', cluster.Nodes.Select(static node => node.Endpoint)));
        var backup = Programs.RunAsync([ServerProgram.Path, "backup", "--to", place, "-s", servers]);
        while (!Directory.Exists(Path.Combine(place, "pieces")) && !backup.IsCompleted)
        {
            await Task.Delay(5, TestContext.Current.CancellationToken);
        }

        await cluster.Nodes[0].KillAsync();
        await backup;
        await cluster.RestoreAsync();
        var saved = writer.Acknowledged;
        await Programs.RunAsync([ServerProgram.Path, "backup", "--to", place, "-s", servers]);
        await nats.AskJetStreamAsync("STREAM.DELETE.BIG");
        await Programs.RunAsync([ServerProgram.Path, "restore", "--from", place, "--stream", "BIG", "-s", servers]);
        Assert.Equal(200, (await nats.AskJetStreamAsync("STREAM.INFO.BIG")).GetProperty("state").GetProperty("messages").GetInt32());
        await writer.FinishAsync(cluster);

        await nats.AskJetStreamAsync($"STREAM.DELETE.{CountingWriter.Stream}");
        await Programs.RunAsync([ServerProgram.Path, "restore", "--from", place, "--skip-existing", "-s", servers]);
        await CountingWriter.RequireAsync(cluster.Nodes[0], saved);
        Assert.DoesNotMatch(InnerWords, cluster.Logs);
    }

    [Fact]
    public async Task Balance_spreads_replicas_over_the_zones()
    {
        using var directory = new TemporaryDirectory();
        NodeSettings[] nodes = [.. ((string[])["a", "b", "c", "d"]).Select(static name => new NodeSettings { Name = name, HasNatsFile = true })];
        await using var cluster = ServerCluster.Prepare(directory.Path, nodes);
        await cluster.RestoreAsync();
        await using var writer = await CountingWriter.StartAsync(cluster);
        await using var nats = await ServerCluster.ConnectAsync(cluster.Nodes);
        for (var i = 0; i < 8; i++)
        {
            await nats.AskJetStreamAsync($"STREAM.CREATE.S{i}", $$"""{"name":"S{{i}}","num_replicas":3}""");
        }

        await RestartEachAsync(cluster, writer, static node => node with
        {
            More = $"server_tags: [ 'az:{(node.Name == "d" ? "a" : node.Name)}' ]",
            MoreJetStream = "unique_tag: 'az:'",
        });
        var bayou = cluster["c"].Process;
        Assert.NotEqual(0, await CountAtRiskAsync());
        await bayou.AdministerAsync("cluster balance --dry-run");
        Assert.NotEqual(0, await CountAtRiskAsync());
        await bayou.AdministerAsync("cluster balance --no-wait");
        await cluster["b"].KillAsync();
        await cluster.RestoreAsync();
        await bayou.AdministerAsync("cluster balance");
        await nats.AskJetStreamAsync("STREAM.CREATE.NEW", """{"name":"NEW","num_replicas":3}""");
        Assert.Equal(0, await CountAtRiskAsync());

        await cluster["a"].KillAsync();
        await cluster["d"].KillAsync();
        await writer.FinishAsync(cluster);

        async Task<int> CountAtRiskAsync() => (await bayou.GetPageAsync("/bayou/groups?state=in_one_zone")).GetProperty("total").GetInt32();
    }

    private static Task<ServerCluster> StartAsync(TemporaryDirectory directory) => ServerCluster.StartAsync(
        directory.Path,
        [.. ((string[])["g", "a", "b", "c"]).Select(static name => new NodeSettings { Name = name, HasNatsFile = true, IsGateway = name == "g" })]);

    /// <summary>Administers through the gateway, and stores a message through it that each server must be able to read.</summary>
    private static async Task UseGatewayAsync(ServerCluster cluster)
    {
        await using var nats = await ServerCluster.ConnectAsync(cluster["g"]);
        var created = await nats.RequestAsync("$JS.API.STREAM.CREATE.GATE", """{"name":"GATE","num_replicas":3}"""u8.ToArray());
        Assert.True(created.Text.Contains("\"created\":", StringComparison.Ordinal), $"{created.Headers}{created.Text}\n{cluster.Logs}");
        var ack = await nats.RequestAsync("GATE", "through"u8.ToArray());
        Assert.True(ack.Text.Contains("\"seq\":1", StringComparison.Ordinal), $"{ack.Headers}{ack.Text}\n{cluster.Logs}");
        foreach (var node in cluster.Nodes)
        {
            await using var reader = await ServerCluster.ConnectAsync(node);
            var stored = await reader.RequestAsync("$JS.API.STREAM.MSG.GET.GATE", """{"seq":1}"""u8.ToArray());
            Assert.True(
                stored.Text.Contains($"\"data\":\"{Convert.ToBase64String("through"u8)}\"", StringComparison.Ordinal),
                $"{node.Name}: {stored.Headers}{stored.Text}\n{cluster.Logs}");
        }

        var deleted = await nats.RequestAsync("$JS.API.BAYOU.streams.delete", """{"stream":"GATE"}"""u8.ToArray());
        Assert.True(deleted.Headers.Contains("Bayou-Status: 200", StringComparison.Ordinal), deleted.Text);
    }

    /// <summary>Gives one server after the other new settings. The second is killed instead of stopped.</summary>
    private static async Task RestartEachAsync(ServerCluster cluster, CountingWriter writer, Func<NodeSettings, NodeSettings> change, Func<Task>? check = null)
    {
        foreach (var node in cluster.Nodes)
        {
            cluster.Configure(node, change);
            await (node == cluster.Nodes[1] ? node.KillAsync() : node.StopAsync());
            await node.StartAsync();
            await node.Process.WaitUntilHealthyAsync();
            await writer.ProgressAsync();
            if (cluster.Nodes[0].Name == "g")
            {
                await UseGatewayAsync(cluster);
            }

            await (check?.Invoke() ?? Task.CompletedTask);
        }
    }

    private NodeSettings Secure(NodeSettings node, string mode, string password, string? other) => node with
    {
        RoutePassword = password,
        OtherRoutePassword = other,
        MoreCluster = $"tls {{ cert_file: '{certificates.CertificateFile("node")}', key_file: '{certificates.KeyFile("node")}', "
            + $"ca_file: '{certificates.CaFile}', mode: {mode} }}",
    };
}
