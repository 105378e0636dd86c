using System.Net;
using Bayou.ClusterTests.Command;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ClusterTests.WalkThrough;

/// <summary>
/// A cluster as its users set one up: three short files, three processes, and a program that knows the three addresses. Each node is killed and started again
/// while the program runs, and the program does not notice. The same with two gateways in front, whose addresses are the only ones that the program knows.
/// </summary>
[Trait("Features", "H1 H2 F1")]
public sealed class WalkThroughTests(ITestOutputHelper output)
{
    /// <summary>Dots for about two seconds of the program's life.</summary>
    private const int SomeDots = 20;

    private const int FirstPort = 4221;

    [Fact]
    [Trait("Stage", "long")]
    public async Task Node_nats_streaming_program_goes_on_while_each_node_is_killed()
    {
        await NodePackages.EnsureAsync();
        using var directory = new TemporaryDirectory();
        await WalkAsync(directory, gateways: 0, ["node", Path.Combine(Sources.Folder, "WalkThrough", "dots.mjs"), NodePackages.Folder]);
    }

    [Theory]
    [Trait("Stage", "long")]
    [InlineData("stream.mjs")]
    [InlineData("buckets.mjs")]
    public async Task JetStream_program_goes_on_while_each_node_is_killed(string program)
    {
        await NodePackages.EnsureAsync();
        using var directory = new TemporaryDirectory();
        await WalkAsync(directory, gateways: 0, ["node", Path.Combine(Sources.Folder, "WalkThrough", program), NodePackages.Folder], "jetstream: enabled\n");
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Program_with_buckets_of_nats_net_goes_on_while_each_node_is_killed()
    {
        using var directory = new TemporaryDirectory();
        await WalkAsync(directory, gateways: 0, [Path.Combine(AppContext.BaseDirectory, "Bayou.ClusterTests"), BucketsVerb.Name], "jetstream: enabled\n");
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Libnats_program_goes_on_behind_gateways_while_each_of_all_processes_is_killed()
    {
        if (!Programs.Have("cc") || !File.Exists("/usr/include/nats/nats.h"))
        {
            Assert.Skip("cc or libnats-dev is not installed; the walk through a cluster is not tested with a client in C.");
        }

        using var directory = new TemporaryDirectory();
        var program = directory.File("dots");
        await Programs.RunAsync(
            ["cc", "-O1", "-DNATS_HAS_STREAMING", "-o", program, Path.Combine(Sources.Folder, "WalkThrough", "dots.c"), "-lnats", "-lpthread"]);
        await WalkAsync(directory, gateways: 2, [program]);
    }

    private async Task WalkAsync(TemporaryDirectory directory, int gateways, string[] program, string more = "")
    {
        (var network, var reason) = await NetworkNamespace.TryCreateAsync("walk");
        if (network is null)
        {
            Assert.Skip($"No network namespace can be made here, which the ports of the walk through a cluster need: {reason}");
        }

        await using var used = network;
        ClusterNode[] nodes = [.. Enumerable.Range(0, 3 + gateways).Select(number => Node(directory.Path, number, network, more))];
        var urls = nodes.TakeLast(gateways > 0 ? gateways : nodes.Length).Select(static node => $"nats://localhost:{node.Endpoint.Port}");
        try
        {
            foreach (var node in nodes)
            {
                node.Begin();
            }

            await Task.WhenAll(nodes.Select(static node => node.ReadyAsync()));
            await using var dots = DotsProgram.Start([.. network.Wrapper, .. program, .. urls]);
            await dots.AdvanceAsync(SomeDots);
            foreach (var node in nodes)
            {
                await node.KillAsync();
                await dots.AdvanceAsync(SomeDots);
                await node.StartAsync();
                await dots.AdvanceAsync(SomeDots);
            }

            var report = await dots.StopAsync();
            output.WriteLine($"{report.Published} published, {report.Acknowledged} acknowledged, given up by the client: {string.Join(' ', report.Failed)}");
            Assert.True(report.Lost.Length == 0, string.Join('\n', report.Lost));
            Assert.Empty(report.Missing);

            // At most what was in flight inside a killed gateway.
            Assert.InRange(report.Acknowledged, report.Published - (2 * nodes.Length), report.Published);
            Assert.Equal("", report.Errors);

            // They end together, which is no failure of any of them.
            Assert.All(await Task.WhenAll(nodes.Select(static node => node.StopAsync())), static exitCode => Assert.Equal(0, exitCode));
        }
        catch (Exception)
        {
            foreach (var node in nodes)
            {
                output.WriteLine($"--- {node.Name}\n{node.Log}");
            }

            throw;
        }
        finally
        {
            foreach (var node in nodes)
            {
                await node.DisposeAsync();
            }
        }
    }

    private static ClusterNode Node(string directory, int number, NetworkNamespace network, string more)
    {
        var name = "abcde"[number..(number + 1)];
        var file = Path.Combine(directory, name + ".conf");
        File.WriteAllText(file, more + (number < 3 ? FileOf(number) : FileOfGateway(number)));
        var launch = new ServerLaunch { Directory = directory, Port = FirstPort + number, ConfigurationFile = name + ".conf", Wrapper = network.Wrapper };
        return new ClusterNode(name, new IPEndPoint(IPAddress.Loopback, launch.Port), launch);
    }

    /// <summary>Configuration file of a node, as a user of NATS Streaming would write it.</summary>
    private static string FileOf(int number)
    {
        int[] others = [.. Enumerable.Range(0, 3).Where(other => other != number)];
        return $$"""
            port: {{FirstPort + number}}
            cluster { listen: 0.0.0.0:{{6221 + number}}
              routes: [ "nats-route://localhost:{{6221 + others[0]}}", "nats-route://localhost:{{6221 + others[1]}}", ] }
            streaming { id: test
              store: file
              dir: store{{"abc"[number]}}
              cluster { node_id: "{{"abc"[number]}}"
                peers: ["{{"abc"[others[0]]}}", "{{"abc"[others[1]]}}"] } }
            """;
    }

    private static string FileOfGateway(int number) => $$"""
        port: {{FirstPort + number}}
        cluster { listen: 0.0.0.0:{{6221 + number}}
          routes: [ "nats-route://localhost:6221", "nats-route://localhost:6222", "nats-route://localhost:6223" ] }
        streaming { id: test }
        bayou { role: gateway }
        """;
}
