using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>JetStream and its limits on a server whose configuration is reloaded.</summary>
[Trait("Stage", "extended")]
public sealed class StreamReloadTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string Path => _directory.File("server.conf");

    [Fact]
    public async Task LimitsOfTheServer_FollowAReload_AndMemoryStreamsCountAsMemory()
    {
        await using var server = await StartAsync(Limited("1MB"));
        await using var client = new StreamClient(await NatsConnection.ConnectAsync(server.Port, user: "ann"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => client.CreateAsync("F", "\"max_bytes\":2000000,"));
        await ReloadAsync(server, $"{Limited("9MB")}\nports_file_dir: '{_directory.Path}'", "Reloaded server configuration");
        Assert.Single(Directory.GetFiles(_directory.Path, "*.ports"));
        await client.CreateAsync("F", "\"max_bytes\":2000000,");
        await client.CreateAsync("M", "\"storage\":\"memory\",\"max_bytes\":3000000,");
        for (var i = 1; i <= 3; i++)
        {
            Assert.Equal(i, (await client.PublishAsync("M.a", new string('x', 900_000))).GetProperty("seq").GetInt32());
        }

        using var http = new HttpClient();
        var page = JsonElement.Parse(await http.GetStringAsync(new Uri(server.Monitoring, "/jsz"), TestContext.Current.CancellationToken));
        Assert.Equal(9 << 20, page.GetProperty("config").GetProperty("max_storage").GetInt32());
        string[] names = ["memory", "storage", "reserved_memory", "reserved_storage"];
        Assert.All(
            [await client.Connection.AskJetStreamAsync("INFO"), page],
            usage => Assert.Equal([27, 0, 30, 20], names.Select(name => usage.GetProperty(name).GetInt32() / 100_000)));

        static string Limited(string size) => $$"""
            jetstream { max_file_store: {{size}}, max_memory_store: {{size}} }
            accounts { A { jetstream { max_mem: 4MB, max_file: 2MB }, users: [ { user: ann, password: ann } ] } }
            """;
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task JetStream_IsTurnedOffAndOnByReloads_AndKeepsItsStreams()
    {
        await using var server = await StartAsync("jetstream: on");
        await using (var client = await StreamClient.ConnectAsync(server))
        {
            await client.CreateAsync("S");
            await client.PublishAsync("S.a", "kept");
        }

        await ReloadAsync(server, "", "Streaming Server is ready");
        await using (var without = await NatsConnection.ConnectAsync(server.Port))
        {
            Assert.True((await without.RequestAsync("$JS.API.INFO", [])).IsNoResponders);
        }

        await ReloadAsync(server, "jetstream: on", "Streaming Server is ready");
        await using var again = await StreamClient.ConnectAsync(server);
        Assert.Equal([("kept", "")], await again.ReadAsync("S"));
        Assert.Equal(0, await server.StopAsync());
    }

    [Theory]
    [InlineData(ProcessSignal.HangUp)]
    [InlineData(ProcessSignal.Reopen)]
    public async Task Signals_during_a_restart_do_not_end_the_server(ProcessSignal signal)
    {
        await using var server = await StartAsync("jetstream: on");
        var (begun, ready) = (server.WaitForNewLogAsync("Starting bayou"), server.WaitForNewLogAsync("Streaming Server is ready"));
        await ReloadAsync(server, "", "Shutting down");
        while (server.TrySend(signal) && !begun.IsCompleted)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), TestContext.Current.CancellationToken);
        }

        Assert.True(server.IsRunning, server.Log);
        await ready;
        await File.WriteAllTextAsync(Path, "max_payload: 6000", TestContext.Current.CancellationToken);
        server.Reload();
        await server.WaitForLogAsync("max_payload = 6000");
        Assert.Equal(0, await server.StopAsync());
    }

    [Theory]
    [InlineData("leafnodes {{ listen: '127.0.0.1:{0}' }}")]
    [InlineData("gateway {{ name: east, listen: '127.0.0.1:{0}' }}")]
    [InlineData("jetstream: on, pid_file: '{1}/pid'")]
    [InlineData("jetstream: on, log_file: '{1}/log'")]
    public async Task RestartThatCouldNotStart_IsRefused(string configuration)
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        await using var server = await StartAsync("");
        await ReloadAsync(server, string.Format(null, configuration, ((IPEndPoint)taken.LocalEndpoint).Port, Path), "Failed to reload");
        Assert.Equal(0, await server.StopAsync());
    }

    [Fact]
    public async Task JetStreamInADirectoryThatCannotBeMade_IsRefused()
    {
        var launch = new ServerLaunch { Directory = _directory.Path, ConfigurationFile = Path };
        var ports = $"listen: '127.0.0.1:{launch.Port}', http: '127.0.0.1:{launch.MonitoringPort}'";
        await File.WriteAllTextAsync(Path, ports, TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(launch);
        await ReloadAsync(server, $"{ports}, jetstream {{ store_dir: '{Path}/store' }}", "Failed to reload");
        await ReloadAsync(server, $"{ports}, jetstream {{ store_dir: '{_directory.File("store")}' }}", "Streaming Server is ready");
        Assert.Equal(0, await server.StopAsync());
    }

    public void Dispose() => _directory.Dispose();

    private async Task<ServerProcess> StartAsync(string configuration)
    {
        await File.WriteAllTextAsync(Path, configuration, TestContext.Current.CancellationToken);
        return await ServerProcess.StartAsync(new ServerLaunch { Directory = _directory.File("data"), Flags = ["-c", Path] });
    }

    private async Task ReloadAsync(ServerProcess server, string configuration, string outcome)
    {
        await File.WriteAllTextAsync(Path, configuration, TestContext.Current.CancellationToken);
        var line = server.WaitForNewLogAsync(outcome);
        server.Reload();
        await line;
    }
}
