using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>Servers whose configuration asks for no store.</summary>
public sealed class CoreOnlyTests : IDisposable
{
    private const string Refusal = "stan: the server cannot make its data directory";

    private readonly TemporaryDirectory _directory = new();

    private string Data => _directory.File("bayou-data");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Directory_is_made_for_the_first_streaming_client_and_keeps_the_first_acknowledged_publish_through_a_kill()
    {
        await using var first = await StartAsync("first");
        await using var second = await StartAsync("second");
        await using var other = await NatsConnection.ConnectAsync(second.Port);
        await second.GetPageAsync("/healthz");
        await second.WaitForLogAsync("No store yet");
        Assert.Empty(Directory.GetDirectories(_directory.Path));

        await using (var connection = await NatsConnection.ConnectAsync(first.Port))
        {
            await (await StanClient.ConnectAsync(connection)).PublishAsync("orders", "kept");
            await first.KillAsync();
        }

        // By this note a start with store_dir knows that no earlier release has kept its data here.
        Assert.True(File.Exists(Path.Combine(Data, "CREATED")));

        // The directory is the first server's now, even while that is down.
        Assert.Equal(Refusal, (await StanClient.TryConnectAsync(other, "late")).Response.Error);
        await second.WaitForLogAsync("has a store of Bayou already");
        await other.RoundTripAsync();

        await using var again = await first.StartAgainAsync();
        Assert.Equal(1, (await again.GetPageAsync("/streaming/channelsz?channel=orders")).GetProperty("msgs").GetInt32());
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Channel_of_an_operator_is_refused_while_the_directory_cannot_be_made_and_then_is_on_the_disk()
    {
        await using var server = await StartAsync("only");
        await File.WriteAllTextAsync(Data, "in the way", TestContext.Current.CancellationToken);
        await server.AdministerAsync("channel create news", exitCode: 3);
        await server.WaitForLogAsync("the data directory cannot be made");

        File.Delete(Data);
        await server.AdministerAsync("channel create news");
        await server.KillAsync();
        await using var again = await server.StartAgainAsync();
        Assert.Equal("news", (await again.GetPageAsync("/streaming/channelsz?channel=news")).GetProperty("name").GetString());
    }

    /// <summary>Not even root can write to /proc.</summary>
    [Fact]
    [Trait("Stage", "extended")]
    public async Task Server_runs_in_a_folder_that_cannot_be_written_and_takes_the_store_that_a_reload_names()
    {
        await using var server = await StartAsync("only", folder: "/proc");
        await using (var connection = await NatsConnection.ConnectAsync(server.Port))
        {
            Assert.Equal(Refusal, (await StanClient.TryConnectAsync(connection, "early")).Response.Error);
            await server.WaitForLogAsync("Streaming clients are refused");
            await server.GetPageAsync("/healthz");
        }

        var store = $"\njetstream {{ store_dir: \"{_directory.File("streams")}\" }}";
        await File.AppendAllTextAsync(server.Launch.ConfigurationFile!, store, TestContext.Current.CancellationToken);
        var restarted = server.WaitForNewLogAsync("Streaming Server is ready");
        server.Reload();
        await restarted;
        Assert.True(File.Exists(_directory.File("streams/IDENT.a")));
    }

    [Fact]
    public async Task Servers_with_streaming_turned_off_share_a_folder_store_nothing_and_answer_no_streaming_client()
    {
        await using var first = await StartAsync("first", "streaming: false");
        await using var second = await StartAsync("second", "streaming: false");
        await using var connection = await NatsConnection.ConnectAsync(second.Port);
        Assert.True((await connection.RequestAsync(StanClient.Discover, [])).IsNoResponders);
        await second.GetPageAsync("/healthz");
        Assert.Equal(0, await first.StopAsync());
        Assert.Empty(Directory.GetDirectories(_directory.Path));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Server_with_streaming_turned_off_does_not_ask_its_uplink_whether_the_cluster_id_is_taken()
    {
        await using var hub = await StartAsync("hub");
        await using var connection = await NatsConnection.ConnectAsync(hub.Port);
        await StanClient.ConnectAsync(connection);

        await using var server = await StartAsync("off", "streaming: false", flags: ["-ns", $"nats://127.0.0.1:{hub.Port}"]);
        Assert.Equal(0, await server.StopAsync());
    }

    private async Task<ServerProcess> StartAsync(string name, string settings = "", string? folder = null, string[]? flags = null)
    {
        var launch = new ServerLaunch { Directory = folder ?? _directory.Path, ConfigurationFile = _directory.File(name + ".conf"), Flags = flags ?? [] };
        var text = $"listen: \"127.0.0.1:{launch.Port}\"\nhttp: \"127.0.0.1:{launch.MonitoringPort}\"\n{settings}";
        await File.WriteAllTextAsync(launch.ConfigurationFile, text, TestContext.Current.CancellationToken);
        return await ServerProcess.StartAsync(launch);
    }
}
