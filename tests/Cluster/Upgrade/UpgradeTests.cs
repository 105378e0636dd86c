using System.Net;
using System.Security.Cryptography;
using System.Text;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.ClusterTests.Upgrade;

/// <summary>Clusters of servers of the released build and of this one, for as long as they use no feature that the released ones do not know.</summary>
public sealed class UpgradeTests(ITestOutputHelper output)
{
    /// <summary>Log text of a server whose replica has another state than its leader's.</summary>
    private const string SetAside = "differs from its leader";

    /// <summary>Time for two comparisons of replicas: leaders ask for one a minute, of the state a minute before.</summary>
    private static readonly TimeSpan TwoMarks = TimeSpan.FromSeconds(135);

    [Fact]
    public Task Servers_of_the_last_release_take_this_build_one_by_one_and_go_back() => RollAsync(ReleasedServer.Fourth, hasLockedPorts: true);

    [Theory]
    [InlineData(ReleasedServer.First, false)]
    [InlineData(ReleasedServer.Second, true)]
    [InlineData(ReleasedServer.Third, true)]
    [Trait("Stage", "long")]
    public Task Servers_take_this_build_one_by_one_and_go_back_and_their_clients_go_on(string release, bool hasLockedPorts) =>
        RollAsync(release, hasLockedPorts);

    private async Task RollAsync(string release, bool hasLockedPorts)
    {
        var old = await ReleasedServer.GetProgramAsync(release);
        using var directory = new TemporaryDirectory();
        await using var cluster = Prepare(directory.Path, out var settings, hasLockedPorts);
        await using var gateway = PrepareGateway(directory.Path, settings);
        ClusterNode[] servers = [.. cluster.Nodes, gateway];
        foreach (var server in servers)
        {
            server.Program = old;
        }

        await cluster.RestoreAsync();
        await gateway.StartAsync();
        await using var load = await UpgradeLoad.StartAsync(cluster, gateway);
        foreach (var server in (ClusterNode[])[servers[0], gateway, servers[1], servers[2]])
        {
            await ReplaceAsync(server, ServerProgram.Path);
        }

        foreach (var server in (ClusterNode[])[servers[2], servers[1], gateway, servers[0]])
        {
            await ReplaceAsync(server, old);
        }

        var report = await load.FinishAsync();
        output.WriteLine(report.ToString());
        Assert.True(report.IsGood, $"{report}\n{cluster.Logs}\n--- gateway\n{gateway.Log}");
        Assert.True(report.AcknowledgedCount > 0, "Nothing was acknowledged, so nothing could be lost.");
        Assert.False(cluster.Logs.Contains(SetAside, StringComparison.Ordinal), cluster.Logs);

        async Task ReplaceAsync(ClusterNode server, string program)
        {
            Assert.Equal(0, await server.StopAsync());
            server.Program = program;
            await server.StartAsync();
            await load.ProgressAsync();
        }
    }

    [Theory]
    [InlineData(ReleasedServer.Second)]
    [InlineData(ReleasedServer.Third)]
    [InlineData(ReleasedServer.Fourth)]
    [Trait("Stage", "long")]
    public async Task JetStream_answers_at_servers_of_both_builds(string release)
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = ServerCluster.PrepareThree(directory.Path, static node => node with { More = "jetstream: enabled" });
        cluster["c"].Program = await ReleasedServer.GetProgramAsync(release);
        await cluster.RestoreAsync();
        foreach (var creator in cluster.Nodes)
        {
            var stream = "of-" + creator.Name;
            await using var first = await ServerCluster.ConnectAsync(creator);
            await first.AskJetStreamAsync("STREAM.CREATE." + stream, $$"""{"name":"{{stream}}","num_replicas":3}""");
            await first.RequestAsync(stream, "kept"u8);
            foreach (var reader in cluster.Nodes)
            {
                await using var nats = await ServerCluster.ConnectAsync(reader);
                Assert.Equal(1, (await nats.AskJetStreamAsync("STREAM.INFO." + stream)).GetProperty("state").GetProperty("messages").GetInt32());
                var consumer = $"{stream}.{reader.Name}";
                await nats.AskJetStreamAsync(
                    "CONSUMER.CREATE." + consumer, $$"""{"stream_name":"{{stream}}","config":{"durable_name":"{{reader.Name}}","ack_policy":"explicit"} }""");
                var inbox = nats.Subscribe(UniqueName.Inbox());
                nats.Publish("$JS.API.CONSUMER.MSG.NEXT." + consumer, "1"u8, inbox.Subject);
                var message = await inbox.NextAsync();
                Assert.Equal("kept"u8.ToArray(), message.Payload);
                await nats.RequestAsync(message.ReplyTo, "+ACK"u8);
                Assert.Equal(0, (await nats.AskJetStreamAsync("CONSUMER.INFO." + consumer)).GetProperty("num_ack_pending").GetInt32());
            }
        }
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Replicas_of_both_builds_stay_equal()
    {
        const int channelCount = 100;
        var old = await ReleasedServer.GetProgramAsync();
        using var directory = new TemporaryDirectory();
        await using var cluster = Prepare(directory.Path, out _);
        cluster["a"].Program = old;

        await cluster.RestoreAsync();
        await using var connection = await ServerCluster.ConnectAsync(cluster.Nodes);
        var client = await StanClient.ConnectAsync(connection);
        string[] channels = [.. Enumerable.Range(1, channelCount).Select(static number => $"mixed.{number}")];
        foreach (var channel in channels)
        {
            var subscription = await client.SubscribeAsync(channel, static request => request.DurableName = "durable");
            subscription.Drain(message => subscription.Ack(MsgProto.Parser.ParseFrom(message.Payload)));
        }

        using var end = new CancellationTokenSource(TwoMarks);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        try
        {
            while (!end.IsCancellationRequested)
            {
                await Task.WhenAll(channels.Select(channel => client.PublishAsync(channel, "something")));
                await pace.WaitForNextTickAsync(CancellationToken.None);
            }
        }
        finally
        {
            // Otherwise channels lose their majority, and publishes fail before this check.
            Assert.False(cluster.Logs.Contains(SetAside, StringComparison.Ordinal), cluster.Logs);
        }

        Assert.All(cluster.Nodes, static node => Assert.True(node.IsRunning));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Store_on_which_the_released_server_ends_opens_whole_and_works()
    {
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, Flags = ["-js"] };
        await using (var old = await ServerProcess.StartAsync(launch with { Program = await ReleasedServer.GetProgramAsync(ReleasedServer.Third) }))
        {
            await using var client = await NatsConnection.ConnectAsync(old.Port);
            await client.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","subjects":["s.>"],"allow_msg_schedules":true}""");
            await client.RequestAsync("s.a", "before"u8);
            client.Send(Operations.PublishWithHeaders(
                "s.plan", $"NATS/1.0\r\nNats-Schedule: @every 1s\r\nNats-Schedule-Target: s.{new string('a', 70_000)}\r\n\r\n", "poison"u8));
            Assert.Equal(ServerProcess.Aborted, await old.ExitAsync());
        }

        await using var server = await ServerProcess.StartAsync(launch);
        await server.WaitForLogAsync("set aside");
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        await connection.RequestAsync("s.a", "after"u8);
        var stored = new List<string>();
        await StreamApi.ReplayAsync(connection.Server, "S", (_, payload) => stored.Add(Encoding.UTF8.GetString(payload.Span)));
        Assert.Equal(["before", "poison", "after"], stored);
        Assert.Equal("ok", (await server.GetPageAsync("/healthz")).GetProperty("status").GetString());
    }

    /// <summary>Raises the level in the files of a store, as a feature would do that the released server does not know.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Store_of_a_higher_level_is_left_as_it_is_by_servers_that_do_not_know_it()
    {
        var old = await ReleasedServer.GetProgramAsync();
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path };
        await using (var server = await ServerProcess.StartAsync(launch))
        {
            Assert.Equal(0, await server.StopAsync());
        }

        const int next = StorageOptions.NewestLevel + 1;
        using (var store = SiloStore.Open(
            new RealDisk(directory.Path), new StorageOptions { Level = next }, static failure => throw new IOException("The disk failed.", failure)))
        {
            store.RequireLevel(next);
        }

        var files = Files();
        foreach (var program in (string[])[old, ServerProgram.Path])
        {
            await using var refused = ServerProcess.Begin(launch with { Program = program });
            Assert.Equal(1, await refused.ExitAsync());
            output.WriteLine(refused.Log);
            Assert.Equal(files, Files());
        }

        List<(string Path, string Hash)> Files() =>
        [
            .. Directory.EnumerateFiles(directory.Path, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
                .Select(static path => (path, Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path))))),
        ];
    }

    private static ServerCluster Prepare(string directory, out NodeSettings[] settings, bool hasLockedPorts = false)
    {
        settings = [.. ((string[])["a", "b", "c"]).Select(static name => new NodeSettings { Name = name })];
        settings = hasLockedPorts ? Array.ConvertAll(settings, Topology.LockedPortTests.WithLockedPorts) : settings;
        return ServerCluster.Prepare(directory, settings);
    }

    private static ClusterNode PrepareGateway(string directory, NodeSettings[] servers)
    {
        var folder = Directory.CreateDirectory(Path.Combine(directory, "gateway")).FullName;
        var launch = new ServerLaunch { Directory = folder, ConfigurationFile = Path.Combine(folder, "bayou.conf") };
        File.WriteAllText(launch.ConfigurationFile, $$"""
            listen: 127.0.0.1:{{launch.Port}}
            cluster {
              listen: 127.0.0.1:{{FreePort.Find()}}
              routes: [ {{string.Join(", ", servers.Select(static server => $"\"{server.Route}\""))}} ]
              {{servers[0].RouteLogin}}
            }
            streaming { id: {{StanClient.Cluster}} }
            bayou { role: gateway }
            """);
        return new ClusterNode("gateway", new IPEndPoint(IPAddress.Loopback, launch.Port), launch);
    }
}
