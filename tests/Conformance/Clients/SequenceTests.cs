using Bayou.Conformance.Streaming;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Clients;

/// <summary>Random requests to JetStream, which Bayou and nats-server answer alike.</summary>
public sealed class SequenceTests(StreamingServer server, ITestOutputHelper output)
{
    private const string Seeds = "1-200";

    [Fact]
    [Trait("Stage", "long")]
    public async Task Random_requests_have_the_answers_of_nats_server()
    {
        Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed, so nothing was compared with it.");
        await NodePackages.EnsureAsync();
        using var directory = new TemporaryDirectory();
        await using var other = await OracleServer.StartAsync(new GatewayOptions(), $"jetstream {{ store_dir: \"{directory.Path}\" }}\n");
        var (exitCode, report) = await Programs.TryAsync(
            ["node", "Sequences/compare.mjs", Seeds, $"{(await server.GetAsync()).Port}", $"{other.Port}"], NodePackages.Folder, 4 * Timeouts.Long);
        output.WriteLine(report);
        Assert.True(exitCode == 0, report);
    }
}
