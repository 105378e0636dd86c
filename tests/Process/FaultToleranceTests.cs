using System.Net;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>Servers that share a data directory, as in the fault tolerance mode of NATS Streaming: one serves, the others stand by.</summary>
[Trait("Features", "H8")]
[Trait("Stage", "extended")]
public sealed class FaultToleranceTests
{
    private const string Ready = "Streaming Server is ready";
    private const string Partitioned = "partitioning: true, store_limits { channels { pair: { } } }";

    [Fact]
    public async Task Standby_serves_clients_through_the_active_server_and_takes_over_when_that_is_killed()
    {
        using var directory = new TemporaryDirectory();
        int[] routes = [FreePort.Find(), FreePort.Find()];
        await using var active = await ServerProcess.StartAsync(Launch(directory, routes, 0));
        await using var standby = ServerProcess.Begin(Launch(directory, routes, 1));
        await standby.WaitForLogAsync("Standby of group pair");
        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.NoContent), (await AskAsync(active), await AskAsync(standby)));
        Assert.Equal(
            (HttpStatusCode.OK, HttpStatusCode.OK, HttpStatusCode.ServiceUnavailable),
            (await AskAsync(standby, "/livez"), await AskAsync(standby, "/startupz"), await AskAsync(standby, "/readyz")));

        // Its client is connected to the server that has no channels.
        await using var connection = await NatsConnection.ConnectAsync(standby.Port, reconnects: true);
        var client = await StanClient.ConnectAsync(connection);
        var subscription = await client.SubscribeAsync("pair");
        await client.PublishAsync("pair", 1, 10);
        Assert.Equal(10, (await subscription.TakeAndAckAsync(10)).Count);

        await active.KillAsync();
        await standby.WaitForLogAsync(Ready);
        Assert.Equal(HttpStatusCode.OK, await AskAsync(standby));
        await using var second = await NatsConnection.ConnectAsync(standby.Port);
        var publisher = await StanClient.ConnectAsync(second);
        await publisher.PublishAsync("pair", "after");
        while ((await subscription.NextAsync()).Data.ToStringUtf8() != "after")
        {
            // Acks that the lost server had not written to its log.
        }

        await using var again = ServerProcess.Begin(active.Launch);
        await again.WaitForLogAsync("Standby of group pair");
        Assert.Equal(0, await standby.StopAsync());
        await again.WaitForLogAsync(Ready);
    }

    [Fact]
    public async Task Standby_takes_over_while_its_certificate_is_half_renewed()
    {
        using var directory = new TemporaryDirectory();
        using var certificates = new TestCertificates();
        var (certificate, key) = (certificates.CertificateFile("server"), certificates.KeyFile("server"));
        await using var active = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-ft_group", "pair"] });
        await using var standby = ServerProcess.Begin(
            new ServerLaunch { Directory = directory.Path, Flags = ["-ft_group", "pair", "-tls", "-tlscert", certificate, "-tlskey", key] });
        await standby.WaitForLogAsync("Standby of group pair");

        File.Copy(certificates.CertificateFile("renewed"), certificate, overwrite: true);
        await active.KillAsync();

        await standby.WaitForLogAsync(Ready);
        Assert.Equal(HttpStatusCode.OK, await AskAsync(standby));
    }

    [Fact]
    public async Task Standby_takes_over_while_its_NATS_server_is_away()
    {
        using var directory = new TemporaryDirectory();
        using var other = new TemporaryDirectory();
        await using var nats = await ServerProcess.StartAsync(new ServerLaunch { Directory = other.Path, Flags = ["-cid", "other"] });
        string[] flags = ["-ft_group", "pair", "-ns", $"nats://127.0.0.1:{nats.Port}"];
        await using var active = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = flags });
        await using var standby = ServerProcess.Begin(new ServerLaunch { Directory = directory.Path, Flags = flags });
        await standby.WaitForLogAsync("Standby of group pair");

        await nats.KillAsync();
        await active.KillAsync();
        await standby.WaitForLogAsync(Ready);

        await using var back = await nats.StartAgainAsync();
        await using var connection = await NatsConnection.ConnectAsync(back.Port);
        await WaitUntilServedAsync(connection);
        await (await StanClient.ConnectAsync(connection)).PublishAsync("pair", "after");
    }

    /// <summary>The others name only the first server, as in many configurations of nats-server.</summary>
    [Fact]
    public async Task Standby_that_takes_over_keeps_the_routes_that_the_lost_server_has_told_it_of()
    {
        using var directory = new TemporaryDirectory();
        int[] routes = [FreePort.Find(), FreePort.Find(), FreePort.Find()];
        await using var active = await ServerProcess.StartAsync(Launch(directory, routes, 0));
        await using ServerProcess one = ServerProcess.Begin(Launch(directory, routes, 1)), two = ServerProcess.Begin(Launch(directory, routes, 2));
        await Task.WhenAll(WaitForRoutesAsync(one, 2), WaitForRoutesAsync(two, 2));

        await active.KillAsync();

        await Eventually.HoldsAsync(() => Task.FromResult(IsActive(one) || IsActive(two)));
        await using var connection = await NatsConnection.ConnectAsync((IsActive(one) ? two : one).Port);
        await WaitUntilServedAsync(connection);
        await (await StanClient.ConnectAsync(connection)).PublishAsync("pair", "after");

        static bool IsActive(ServerProcess server) => server.Log.Contains(Ready, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Standby_takes_over_at_another_server_of_its_NATS_system()
    {
        using var directory = new TemporaryDirectory();
        using var other = new TemporaryDirectory();
        var seed = $"nats://127.0.0.1:{FreePort.Find()}";
        await using var named = await StartNatsAsync("named", "-cluster", seed);
        await using var left = await StartNatsAsync("left", "-cluster", $"nats://127.0.0.1:{FreePort.Find()}", "-routes", seed);
        await WaitForRoutesAsync(named, 1);
        string[] flags = ["-ft_group", "pair", "-ns", $"nats://127.0.0.1:{named.Port}"];
        await using var active = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = flags });
        await using var standby = ServerProcess.Begin(new ServerLaunch { Directory = directory.Path, Flags = flags });
        await standby.WaitForLogAsync("Standby of group pair");
        await using var connection = await NatsConnection.ConnectAsync(left.Port);
        await WaitUntilServedAsync(connection);

        await named.KillAsync();
        await active.KillAsync();

        await standby.WaitForLogAsync(Ready);
        await WaitUntilServedAsync(connection);
        await (await StanClient.ConnectAsync(connection)).PublishAsync("pair", "after");

        Task<ServerProcess> StartNatsAsync(string name, params string[] routes) =>
            ServerProcess.StartAsync(new ServerLaunch { Directory = other.File(name), Flags = ["-cid", name, "-cluster_name", "nats", .. routes] });
    }

    /// <summary>A server of a group or a partition gives out ack inboxes of another form, and subscriptions outlive a restart.</summary>
    [Theory]
    [InlineData("", "ft_group: pair")]
    [InlineData("", Partitioned)]
    [InlineData("ft_group: pair", Partitioned)]
    public async Task Acks_of_a_subscription_count_after_its_server_has_joined_or_left_a_group(string before, string meanwhile)
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("pair.conf");
        await ConfigureAsync(before);
        var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });
        try
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port, reconnects: true);
            var client = await StanClient.ConnectAsync(connection);
            var subscription = await SubscribeAsync(client);
            foreach (var settings in (string[])[meanwhile, before])
            {
                var reconnected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                connection.Reconnected += () => reconnected.TrySetResult();
                Assert.Equal(0, await server.StopAsync());
                await server.DisposeAsync();
                await ConfigureAsync(settings);
                server = await server.StartAgainAsync();
                await reconnected.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
                await connection.RoundTripAsync();
                await using var second = await NatsConnection.ConnectAsync(server.Port);
                var publisher = await StanClient.ConnectAsync(second);
                await publisher.PublishAsync("pair", "before");
                await subscription.TakeAndAckAsync(1);
                Assert.Equal("", await subscription.CloseAsync());

                await publisher.PublishAsync("pair", "after");
                subscription = await SubscribeAsync(client);
                Assert.Equal("after", (await subscription.TakeAndAckAsync(1))[0].Data.ToStringUtf8());
                Assert.Equal("", await subscription.CloseAsync());
                subscription = await SubscribeAsync(client);
            }
        }
        finally
        {
            await server.DisposeAsync();
        }

        Task ConfigureAsync(string settings) => File.WriteAllTextAsync(file, $"streaming {{ {settings} }}", TestContext.Current.CancellationToken);

        static Task<StanSubscription> SubscribeAsync(StanClient client) =>
            client.SubscribeAsync("pair", static request => (request.DurableName, request.AckWaitInSecs) = ("d", 3600));
    }

    [Fact]
    public async Task Acks_of_a_subscription_from_the_time_of_the_group_count_when_they_come_through_a_foreign_server()
    {
        using var directory = new TemporaryDirectory();
        using var other = new TemporaryDirectory();
        int[] routes = [FreePort.Find(), FreePort.Find()];
        var foreign = Launch(other, routes, 0);
        await using var front = await ServerProcess.StartAsync(foreign with { Flags = ["-cid", "other", .. foreign.Flags.Skip(3)] });
        await using var member = await ServerProcess.StartAsync(Launch(directory, routes, 1));
        await using var connection = await NatsConnection.ConnectAsync(front.Port);
        await WaitUntilServedAsync(connection);
        var subscription = await (await StanClient.ConnectAsync(connection)).SubscribeAsync("pair", OneAtATime);
        Assert.Equal(0, await member.StopAsync());

        await using var alone = await ServerProcess.StartAsync(member.Launch with { Flags = [.. member.Launch.Flags.Skip(3)] });
        await AssertAcksCountAsync(subscription);
    }

    [Theory]
    [InlineData("ft_group: pair")]
    [InlineData(Partitioned)]
    public async Task Publishes_and_acks_count_under_a_cluster_id_that_is_not_ASCII(string settings)
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("pair.conf");
        await File.WriteAllTextAsync(file, $"streaming {{ id: \"köln\", {settings} }}", TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection, cluster: "köln");
        var subscription = await client.SubscribeAsync("pair", OneAtATime);

        await client.PublishAsync("pair", 1, 2);
        Assert.Equal(2, (await subscription.TakeAndAckAsync(2)).Count);
    }

    [Fact]
    public async Task Client_of_a_standby_publishes_with_a_delay()
    {
        using var directory = new TemporaryDirectory();
        int[] routes = [FreePort.Find(), FreePort.Find()];
        await using var active = await ServerProcess.StartAsync(Launch(directory, routes, 0));
        await using var standby = ServerProcess.Begin(Launch(directory, routes, 1));
        await standby.WaitForLogAsync("Standby of group pair");
        await using var connection = await NatsConnection.ConnectAsync(standby.Port);
        await WaitUntilServedAsync(connection);
        await connection.AskJetStreamAsync(
            "STREAM.CREATE.later", """{"name":"later","subjects":["later"],"allow_msg_schedules":true,"metadata":{"bayou.stan":"on"}}""");
        var client = await StanClient.ConnectAsync(connection);
        var subscription = await client.SubscribeAsync("later");

        await client.PublishAsync("later/0.1s", "call back");
        Assert.Equal("call back", (await subscription.NextAsync()).Data.ToStringUtf8());
    }

    [Fact]
    public async Task Standby_serves_clients_of_JetStream_too_and_they_go_on_when_it_takes_over()
    {
        await NodePackages.EnsureAsync();
        using var directory = new TemporaryDirectory();
        int[] routes = [FreePort.Find(), FreePort.Find()];
        await using var active = await ServerProcess.StartAsync(Launch(directory, routes, 0));
        await using var standby = ServerProcess.Begin(Launch(directory, routes, 1));
        await standby.WaitForLogAsync("Standby of group pair");
        await Programs.RunAsync(["env", $"ACTIVE={active.ProcessId}", "node", $"{NodePackages.Folder}/JetStream/standby.mjs", "all", $"{standby.Port}"]);
    }

    [Fact]
    public async Task Standby_keeps_what_it_has_reloaded_when_it_takes_over()
    {
        using var directory = new TemporaryDirectory();
        var (file, data) = (directory.File("pair.conf"), directory.File("data"));
        await using var active = await ServerProcess.StartAsync(new ServerLaunch { Directory = data, Flags = ["-ft_group", "pair"] });
        await AllowAsync("ann");
        await using var standby = ServerProcess.Begin(new ServerLaunch { Directory = data, Flags = ["-ft_group", "pair", "-c", file] });
        await standby.WaitForLogAsync("Standby of group pair");
        await AllowAsync("bob");
        standby.Reload();
        await standby.WaitForLogAsync("Reloaded server configuration");

        // An edit without a reload stays without effect, and the next reload is compared with what is in force.
        await AllowAsync("ann");
        await active.KillAsync();
        await standby.WaitForLogAsync(Ready);
        await using var bob = await NatsConnection.ConnectAsync(standby.Port, user: "bob");
        await Assert.ThrowsAnyAsync<IOException>(() => NatsConnection.ConnectAsync(standby.Port, user: "ann"));
        standby.Reload();
        await bob.Closed.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);

        Task AllowAsync(string user) =>
            File.WriteAllTextAsync(file, $"authorization {{ users: [ {{ user: {user}, password: {user} }} ] }}", TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Reloads_while_a_standby_takes_over_neither_end_it_nor_get_lost()
    {
        using var directory = new TemporaryDirectory();
        using var settings = new TemporaryDirectory();
        int[] routes = [FreePort.Find(), FreePort.Find()];
        var (file, launch) = (settings.File("pair.conf"), Launch(directory, routes, 1));
        await File.WriteAllTextAsync(file, "max_payload: 5000", TestContext.Current.CancellationToken);
        await using var active = await ServerProcess.StartAsync(Launch(directory, routes, 0));
        await using var standby = ServerProcess.Begin(launch with { Flags = [.. launch.Flags, "-c", file] });
        await standby.WaitForLogAsync("Standby of group pair");
        await File.WriteAllTextAsync(file, "max_payload: 6000", TestContext.Current.CancellationToken);

        await active.KillAsync();
        await standby.WaitForLogAsync("Shutting down");
        var next = standby.WaitForLogAsync("Starting bayou", after: "Shutting down");
        while (standby.TrySend(ProcessSignal.HangUp) && !next.IsCompleted)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), TestContext.Current.CancellationToken);
        }

        await standby.WaitForLogAsync(Ready);
        await standby.WaitForLogAsync("max_payload = 6000");
    }

    [Theory]
    [InlineData(ProcessSignal.Terminate)]
    [InlineData(ProcessSignal.LameDuck)]
    public async Task Standby_that_is_told_to_end_while_it_takes_over_ends(ProcessSignal signal)
    {
        using var directory = new TemporaryDirectory();
        int[] routes = [FreePort.Find(), FreePort.Find()];
        await using var active = await ServerProcess.StartAsync(Launch(directory, routes, 0));
        await using var standby = ServerProcess.Begin(Launch(directory, routes, 1));
        await standby.WaitForLogAsync("Standby of group pair");

        await active.KillAsync();
        await standby.WaitForLogAsync("Shutting down");
        Assert.True(standby.TrySend(signal));
        Assert.Equal(0, await standby.ExitAsync());
    }

    [Fact]
    public async Task Standby_in_lame_duck_mode_ends_instead_of_taking_over()
    {
        using var directory = new TemporaryDirectory();
        var (file, data) = (directory.File("pair.conf"), directory.File("data"));
        await File.WriteAllTextAsync(file, "lame_duck_grace_period: \"3s\"", TestContext.Current.CancellationToken);
        await using var active = await ServerProcess.StartAsync(new ServerLaunch { Directory = data, Flags = ["-ft_group", "pair"] });
        await using var standby = ServerProcess.Begin(new ServerLaunch { Directory = data, Flags = ["-ft_group", "pair", "-c", file] });
        await standby.WaitForLogAsync("Standby of group pair");
        await using var connection = await NatsConnection.ConnectAsync(standby.Port);
        Assert.True(standby.TrySend(ProcessSignal.LameDuck));
        await standby.WaitForLogAsync("Entering lame duck mode");

        await active.KillAsync();
        await Eventually.HoldsAsync(() => Task.FromResult(!standby.IsRunning || standby.Log.Contains(Ready, StringComparison.Ordinal)));
        Assert.DoesNotContain(Ready, standby.Log, StringComparison.Ordinal);
        Assert.Equal(0, await standby.ExitAsync());
    }

    /// <summary>As when a mount is lost. A standby that made the directory again would serve without the channels.</summary>
    [Fact]
    public async Task Standby_whose_directory_is_gone_says_so_and_takes_over_when_it_is_back()
    {
        using var directory = new TemporaryDirectory();
        int[] routes = [FreePort.Find(), FreePort.Find()];
        var (real, mount) = (Directory.CreateDirectory(directory.File("real")).FullName, directory.File("mount"));
        Directory.CreateSymbolicLink(mount, real);
        await using var active = await ServerProcess.StartAsync(Launch(directory, routes, 0) with { Directory = real });
        await using var standby = ServerProcess.Begin(Launch(directory, routes, 1) with { Directory = mount });
        await standby.WaitForLogAsync("Standby of group pair");

        File.Delete(mount);
        await standby.WaitForLogAsync("is gone, and this standby waits until it is back");
        await active.KillAsync();
        Directory.CreateSymbolicLink(mount, real);
        await standby.WaitForLogAsync(Ready);
    }

    /// <summary>
    /// Launch in which the second server dials the first. If both did, one of two connections would be closed a moment after the start, with its messages.
    /// </summary>
    private static ServerLaunch Launch(TemporaryDirectory directory, int[] routes, int number) => new()
    {
        Directory = directory.Path,
        Flags =
        [
            "-js", "-ft_group", "pair", "-cluster", $"nats://127.0.0.1:{routes[number]}", "-cluster_name", "pair",
            .. number == 0 ? Array.Empty<string>() : ["-routes", $"nats://127.0.0.1:{routes[0]}"],
        ],
    };

    private static void OneAtATime(TestKit.Stan.Wire.SubscriptionRequest request) => (request.MaxInFlight, request.AckWaitInSecs) = (1, 3600);

    /// <summary>The second message comes only when the first is acknowledged.</summary>
    private static async Task AssertAcksCountAsync(StanSubscription subscription)
    {
        await WaitUntilServedAsync(subscription.Client.Nats);
        await subscription.Client.PublishAsync("pair", 1, 2);
        Assert.Equal([1UL, 2UL], (await subscription.TakeAndAckAsync(2)).Select(static message => message.Sequence));
    }

    private static async Task WaitForRoutesAsync(ServerProcess server, int count)
    {
        using var http = new HttpClient();
        await server.WaitForLogAsync("Server is ready");
        var page = new Uri(server.Monitoring, "/routez");
        await Eventually.HoldsAsync(async () =>
            JsonElement.Parse(await http.GetStringAsync(page, TestContext.Current.CancellationToken)).GetProperty("num_routes").GetInt32() == count);
    }

    private static Task WaitUntilServedAsync(NatsConnection connection) =>
        Eventually.HoldsAsync(async () => !(await connection.RequestAsync(StanClient.Discover, [])).IsNoResponders);

    private static async Task<HttpStatusCode> AskAsync(ServerProcess server, string page = "/streaming/isFTActive")
    {
        using var http = new HttpClient();
        using var answer = await http.GetAsync(new Uri(server.Monitoring, page), TestContext.Current.CancellationToken);
        return answer.StatusCode;
    }
}
