using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Topology;

/// <summary>Servers with the files of nats-server, whose routes form one JetStream.</summary>
public sealed class RouteFormationTests : IAsyncDisposable
{
    private const int Unavailable = 10008;

    private readonly TemporaryDirectory _directory = new();
    private readonly List<ClusterNode> _nodes = [];
    private readonly NodeSettings[] _settings =
        [.. ((string[])["a", "b", "c"]).Select(static name => new NodeSettings { Name = name, Folder = name, HasNatsFile = true })];

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
        }

        _directory.Dispose();
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Single_server_grows_to_three_under_a_new_name_and_the_last_one_left_is_recovered()
    {
        var alone = await StartAloneAsync(0, "OLD");
        await alone.StopAsync();

        // An empty server that is first serves core NATS, and has no JetStream of its own.
        var b = Begin(1);
        await b.Process.WaitForLogAsync("Server is ready");
        await using (var early = await NatsConnection.ConnectAsync(b.Endpoint.Port))
        {
            var answer = JsonElement.Parse((await early.RequestAsync("$JS.API.INFO", [])).Payload);
            Assert.Equal(Unavailable, answer.GetProperty("error").GetProperty("err_code").GetInt32());
        }

        var unhealthy = await Assert.ThrowsAsync<HttpRequestException>(() => b.Process.GetPageAsync("healthz"));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, unhealthy.StatusCode);
        Assert.NotNull(await b.Process.TryGetPageAsync("healthz?js-enabled-only=true"));
        _settings[0] = _settings[0] with { Name = "renamed" };
        var a = Begin(0);
        await Task.WhenAll(a.ReadyAsync(), b.ReadyAsync());
        var c = Begin(2);
        await c.ReadyAsync();
        await c.Process.WaitUntilHealthyAsync();
        await using (var connection = await ServerCluster.ConnectAsync(c))
        {
            await StreamApi.CreateAsync(connection, "NEW", replicas: 3);
            await connection.RequestAsync("NEW", "new"u8);
            Assert.Equal("OLD", await ReadAsync(c, "OLD"));
            await UntilCurrentAsync(connection, "NEW");
        }

        Assert.Contains("renamed", await b.Process.AdministerAsync("cluster status"), StringComparison.Ordinal);
        await AssertStrangerIsSentAwayAsync(_settings[0].RoutePort);

        await Task.WhenAll(a.KillAsync(), c.KillAsync());
        await b.Process.WaitForLogAsync("Cluster has no majority");
        Assert.StartsWith("2 of 3 servers are down: c, renamed.", await b.Process.AdministerAsync("channel create x", exitCode: 3), StringComparison.Ordinal);

        // No checkpoint has the new stream yet: it is in the journal alone.
        await b.KillAsync();
        var output = await RecoverAsync(b);
        Assert.Matches("newest messages and acks may be missing.*: NEW", output);
        Assert.Contains("LOST, since this server has no replica: OLD", output, StringComparison.Ordinal);
        await b.StartAsync();
        Assert.Equal("new", await ReadAsync(b, "NEW"));

        // Programs declare what they need at each start.
        await using var program = await ServerCluster.ConnectAsync(b);
        var stream = (await program.AskJetStreamAsync("STREAM.INFO.NEW")).GetProperty("config").GetRawText();
        await program.AskJetStreamAsync("STREAM.CREATE.NEW", stream);
        await program.AskJetStreamAsync("STREAM.UPDATE.NEW", stream);
        await program.AskJetStreamAsync("CONSUMER.CREATE.NEW.C", """{"stream_name":"NEW","config":{"durable_name":"C","num_replicas":3}}""");
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Recovery_sets_a_damaged_stream_aside_and_keeps_the_others()
    {
        var (a, b) = (Begin(0), Begin(1));
        await Task.WhenAll(a.ReadyAsync(), b.ReadyAsync());
        await using (var connection = await ServerCluster.ConnectAsync(b))
        {
            foreach (var stream in (string[])["SOUND", "DAMAGED"])
            {
                await StreamApi.CreateAsync(connection, stream, replicas: 2);
                await connection.RequestAsync(stream, Encoding.UTF8.GetBytes($"message of {stream}"));
                await UntilCurrentAsync(connection, stream, followers: 1);
            }
        }

        await b.StopAsync();
        await a.KillAsync();
        var file = Directory.GetFiles(b.DataDirectory, "*.seg", SearchOption.AllDirectories).Max(StringComparer.Ordinal)!;
        var bytes = await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken);
        bytes[bytes.AsSpan().IndexOf("message of DAMAGED"u8)] ^= 1;
        await File.WriteAllBytesAsync(file, bytes, TestContext.Current.CancellationToken);
        Assert.Matches("LOST, since a file of their messages is damaged.*: DAMAGED", await RecoverAsync(b));
        await b.StartAsync();
        Assert.Equal("message of SOUND", await ReadAsync(b, "SOUND"));
        Assert.NotEmpty(Directory.GetFiles(Path.Combine(b.DataDirectory, "quarantine"), "*.seg", SearchOption.AllDirectories));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Seed_without_routes_that_has_a_new_disk_joins_its_cluster_again()
    {
        var (a, b, c) = (Begin(0), Begin(1), Begin(2));
        await Task.WhenAll(a.ReadyAsync(), b.ReadyAsync(), c.ReadyAsync());
        await using (var connection = await ServerCluster.ConnectAsync(b))
        {
            await StreamApi.CreateAsync(connection, "KEPT", replicas: 3);
            await connection.RequestAsync("KEPT", "kept"u8);
        }

        await a.KillAsync();
        Directory.Delete(a.DataDirectory, recursive: true);
        await using var seed = ServerCluster.Prepare(_directory.Path, _settings[0], [_settings[0]]);
        await seed.StartAsync();
        Assert.Equal("kept", await ReadAsync(seed, "KEPT"));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Servers_that_both_have_streams_keep_them_and_say_how_to_merge()
    {
        var alone = await Task.WhenAll(StartAloneAsync(0, "ONE"), StartAloneAsync(1, "TWO"));
        await Task.WhenAll(alone.Select(static node => node.StopAsync()));
        var (a, b) = (Begin(0), Begin(1));
        await Task.WhenAll(a.ReadyAsync(), b.ReadyAsync());
        Assert.Contains("nats account backup", await a.Process.WaitForLogAsync("Server b has streams of its own"), StringComparison.Ordinal);
        Assert.Equal(("ONE", "TWO"), (await ReadAsync(a, "ONE"), await ReadAsync(b, "TWO")));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Dashboard_names_the_servers_that_are_down_and_shows_what_it_has()
    {
        var browser = Programs.Find("chromium");
        Assert.SkipWhen(browser is null, "chromium is not installed.");
        var port = FreePort.Find();
        _settings[0] = _settings[0] with { More = $"bayou {{ dashboard: {port} }}" };
        var (a, b, c) = (Begin(0), Begin(1), Begin(2));
        await Task.WhenAll(a.ReadyAsync(), b.ReadyAsync(), c.ReadyAsync());
        await using (var connection = await ServerCluster.ConnectAsync(a))
        {
            await StreamApi.CreateAsync(connection, "KEPT", replicas: 3);
            await UntilCurrentAsync(connection, "KEPT");
        }

        await Task.WhenAll(b.KillAsync(), c.KillAsync());
        await a.Process.WaitForLogAsync("Cluster has no majority");
        var page = await Programs.RunAsync(
        [
            browser, "--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--no-proxy-server", "--virtual-time-budget=3000",
            $"--user-data-dir={_directory.File("browser")}", "--dump-dom", $"http://127.0.0.1:{port}/",
        ]);
        Assert.Contains("2 of 3 servers are down: b, c. Nothing can be stored.", page, StringComparison.Ordinal);
        Assert.Matches(@"(?<!\*)KEPT", page);
    }

    private static Task<string> RecoverAsync(ClusterNode node) => Programs.RunAsync([ServerProgram.Path, "recover", "-dir", node.DataDirectory, "--confirm"]);

    /// <summary>The port of the routes takes links only with the ticket that a route is told. Its greeting announces a proof, and has no secret.</summary>
    private static async Task AssertStrangerIsSentAwayAsync(int port)
    {
        using var listener = new TcpClient();
        await listener.ConnectAsync(IPAddress.Loopback, port);
        using var greeting = new StreamReader(listener.GetStream());
        Assert.Contains("\"proof\":\"\"", await greeting.ReadLineAsync().WaitAsync(Timeouts.Long), StringComparison.Ordinal);

        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port);
        await client.GetStream().WriteAsync((byte[])[.. "BYP\0"u8, .. Guid.NewGuid().ToByteArray()]);
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        using var reader = new StreamReader(client.GetStream());
        Assert.Matches(@"^(INFO [^\n]*\n)?\z", await reader.ReadToEndAsync(timeout.Token));
    }

    private static async Task UntilCurrentAsync(NatsConnection connection, string stream, int followers = 2)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while ((await connection.AskJetStreamAsync("STREAM.INFO." + stream)).GetProperty("cluster").GetProperty("replicas").EnumerateArray()
            .Count(static replica => replica.GetProperty("current").GetBoolean()) < followers)
        {
            await Task.Delay(100, timeout.Token);
        }
    }

    private static async Task<string> ReadAsync(ClusterNode node, string stream)
    {
        await using var connection = await ServerCluster.ConnectAsync(node);
        var answer = await connection.AskJetStreamAsync("STREAM.MSG.GET." + stream, $$"""{"last_by_subj":"{{stream}}"}""");
        return Encoding.UTF8.GetString(answer.GetProperty("message").GetProperty("data").GetBytesFromBase64());
    }

    /// <summary>Starts a server without routes, and stores the name of a stream in it.</summary>
    private async Task<ClusterNode> StartAloneAsync(int index, string stream)
    {
        var node = Prepare(index);
        var file = Path.Combine(Path.GetDirectoryName(node.DataDirectory)!, "bayou.conf");
        var settings = _settings[index];
        await File.WriteAllTextAsync(file, $"listen: {settings.Endpoint}\njetstream {{ store_dir: {settings.Data} }}", TestContext.Current.CancellationToken);
        await node.StartAsync();
        await using var connection = await ServerCluster.ConnectAsync(node);
        await StreamApi.CreateAsync(connection, stream, replicas: 1);
        await connection.RequestAsync(stream, Encoding.UTF8.GetBytes(stream));
        return node;
    }

    private ClusterNode Begin(int index)
    {
        var node = Prepare(index);
        node.Begin();
        return node;
    }

    private ClusterNode Prepare(int index)
    {
        _nodes.Add(ServerCluster.Prepare(_directory.Path, _settings[index], _settings));
        return _nodes[^1];
    }
}
