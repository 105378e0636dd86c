using System.Net.Sockets;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.Conformance.Uplinks;

/// <summary>Connection of a server to the nats-server that its clients use, from its beginning to its loss.</summary>
[Trait("Features", "F5")]
[Trait("Stage", "extended")]
public sealed class UplinkTests : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private readonly List<IAsyncDisposable> _running = [];

    public ValueTask InitializeAsync()
    {
        Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed: there is nothing to be a client of.");
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var one in Enumerable.Reverse(_running))
        {
            await one.DisposeAsync();
        }

        _directory.Dispose();
    }

    [Fact]
    public async Task NatsServerThatIsRestarted_IsANatsReconnectToClients()
    {
        const string Channel = "survivor";
        var nats = await OracleServer.StartAsync(new GatewayOptions());
        var server = await StartAsync($"nats://127.0.0.1:{nats.Port}");
        await using var connection = await NatsConnection.ConnectAsync(nats.Port, reconnects: true);
        var client = await StanClient.ConnectAsync(connection);
        var durable = await client.SubscribeAsync(Channel, static request => request.DurableName = "d");
        await client.PublishAsync(Channel, 1, 3);
        await durable.TakeAndAckAsync(3);

        var reconnected = new TaskCompletionSource();
        connection.Reconnected += () => reconnected.TrySetResult();
        await nats.DisposeAsync();
        await server.WaitForLogAsync("Connection to the NATS server ended");
        _running.Add(await OracleServer.StartAsync(new GatewayOptions { Port = nats.Port }));
        await server.WaitForLogAsync("Connected to the NATS server", after: "Connection to the NATS server ended");
        await reconnected.Task.WaitAsync(Timeouts.Long);
        await ServedAsync(client);

        await client.PublishAsync(Channel, 4, 6);
        Assert.Equal([4ul, 5ul, 6ul], (await durable.TakeAndAckAsync(3)).Select(static message => message.Sequence));
        Assert.Equal("", await durable.UnsubscribeAsync());
        await client.CloseAsync();
    }

    [Fact]
    public async Task ServerThatIsKilled_FindsItsClientsWhereTheyWere()
    {
        var nats = await StartNatsAsync(new GatewayOptions());
        var server = await StartAsync($"nats://127.0.0.1:{nats.Port}");
        await using var connection = await NatsConnection.ConnectAsync(nats.Port);
        var client = await StanClient.ConnectAsync(connection);
        var plain = await client.SubscribeAsync("a");
        await client.PublishAsync("a", "1");
        await plain.TakeAndAckAsync(1);
        await server.KillAsync();
        _running.Add(await server.StartAgainAsync());
        await client.PublishAsync("a", "2");
        var message = await plain.NextAsync();
        if (message.Sequence == 1)
        {
            message = await plain.NextAsync();
        }

        Assert.Equal(2ul, message.Sequence);
    }

    [Fact]
    public async Task Server_ListensForNoClientsItself()
    {
        var nats = await StartNatsAsync(new GatewayOptions());
        var server = await StartAsync($"nats://127.0.0.1:{nats.Port}");
        await Assert.ThrowsAsync<SocketException>(() => NatsConnection.ConnectAsync(server.Port));
        using var http = new HttpClient();
        Assert.Contains("\"state\": \"STANDALONE\"", await http.GetStringAsync(new Uri(server.Monitoring, "streaming/serverz")), StringComparison.Ordinal);
        Assert.Equal(0, await server.InterruptAsync());
    }

    [Fact]
    public async Task LoginAndTls_AreAsTheOtherSideWantsThem()
    {
        using var certificates = new TestCertificates();
        var nats = await StartNatsAsync(new GatewayOptions
        {
            User = "me",
            Password = "secret",

            // The first handshake of a program that has just started can take more than the usual two seconds on a busy machine.
            AuthTimeout = Timeouts.Long,
            Tls = new TlsOptions
            {
                Timeout = Timeouts.Long,
                CertificateFile = certificates.CertificateFile("server"),
                KeyFile = certificates.KeyFile("server"),
                CaFile = certificates.CaFile,
                VerifyClients = true,
            },
        });
        string[] login = ["-user", "me", "-pass", "secret"];
        string[] trust = ["-tls_client_cacert", certificates.CaFile];
        string[] identity = ["-tls_client_cert", certificates.CertificateFile("client"), "-tls_client_key", certificates.KeyFile("client")];
        var url = $"tls://localhost:{nats.Port}";

        // The dead server of the list does not matter.
        await StartAsync($"nats://127.0.0.1:{FreePort.Find()},{url}", [.. login, .. trust, .. identity]);
        await AssertRefusedAsync(url, "Authorization Violation", [.. trust, .. identity]);
        await AssertRefusedAsync(url, $"Cannot connect to the NATS server at localhost:{nats.Port}: ", [.. login, .. identity]);
    }

    [Fact]
    public async Task KeyOfAUser_OpensTheDoor()
    {
        using var key = new TestUserKey();
        using var stranger = new TestUserKey();
        var nats = await StartNatsAsync(new GatewayOptions { Users = [new GatewayUser { Name = key.Public, IsKey = true }] });
        await AssertLogsInAsync(nats, "nkey_seed_file", key.Seed, stranger.Seed);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task CredentialsOfTheOtherSidesOperator_OpenTheDoor()
    {
        using var system = new TestOperator();
        using var stranger = new TestOperator();
        var nats = await OracleServer.StartAsync(new GatewayOptions(), system.Configuration);
        _running.Add(nats);
        await AssertLogsInAsync(nats, "credentials", system.CreateCredentials(), stranger.CreateCredentials());
    }

    [Fact]
    public async Task WithoutItsNatsServer_TheServerDoesNotStart()
    {
        var port = FreePort.Find();
        await AssertRefusedAsync($"nats://127.0.0.1:{port}", $"[FTL] Cannot connect to the NATS server at 127.0.0.1:{port}: Connection refused");
        var nats = await StartNatsAsync(new GatewayOptions());
        await AssertRefusedAsync($"tls://127.0.0.1:{nats.Port}", "it does not encrypt");
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task SecondServerOfAClusterId_DoesNotStart()
    {
        var nats = await StartNatsAsync(new GatewayOptions());
        var url = $"nats://127.0.0.1:{nats.Port}";
        await StartAsync(url);
        await StartAsync(url, "-cid", "other");
        await AssertRefusedAsync(url, "Discovered another streaming server with cluster id test-cluster");
    }

    private async Task AssertLogsInAsync(OracleServer nats, string setting, string secret, string wrongSecret)
    {
        var file = _directory.File("secret");
        var configuration = _directory.File("login.conf");
        await File.WriteAllTextAsync(configuration, $"streaming {{ {setting}: \"{file}\" }}");
        var url = $"nats://127.0.0.1:{nats.Port}";
        await File.WriteAllTextAsync(file, secret);
        await StartAsync(url, "-c", configuration);
        await File.WriteAllTextAsync(file, wrongSecret);
        await AssertRefusedAsync(url, "Authorization Violation", "-c", configuration);
        await File.WriteAllTextAsync(file, "nothing");
        await AssertRefusedAsync(url, $"{file} has no key of a user", "-c", configuration);
    }

    private async Task AssertRefusedAsync(string url, string reason, params string[] flags)
    {
        await using var server = ServerProcess.Begin(Launch(url, flags));
        Assert.Equal(1, await server.ExitAsync());
        Assert.True(server.Log.Contains(reason, StringComparison.Ordinal), $"The log lacks \"{reason}\":\n{server.Log}");
    }

    /// <summary>Waits until a request of the client is answered again.</summary>
    private static async Task ServedAsync(StanClient client)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while ((await client.PingAsync()).IsNoResponders)
        {
            await Task.Delay(Timeouts.Silence / 40, timeout.Token);
        }
    }

    private async Task<OracleServer> StartNatsAsync(GatewayOptions options)
    {
        var nats = await OracleServer.StartAsync(options);
        _running.Add(nats);
        return nats;
    }

    private async Task<ServerProcess> StartAsync(string url, params string[] flags)
    {
        var server = await ServerProcess.StartAsync(Launch(url, flags));
        _running.Add(server);
        return server;
    }

    private ServerLaunch Launch(string url, string[] flags) => new() { Directory = _directory.File(UniqueName.Next("data")), Flags = ["-ns", url, .. flags] };
}
