using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Bayou.Conformance.Leaves;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Bayou.Conformance.SuperClusters;

/// <summary>A server in this process, and other clusters that are wrong, slow or silent on purpose.</summary>
public sealed class ClusterLineTests : IAsyncLifetime
{
    private readonly RecordingLog _log = new();
    private readonly FarServer _west = new("west");
    private readonly List<IAsyncDisposable> _owned = [];

    /// <summary>Without the PINGs that would come between the lines that a test reads.</summary>
    private SuperClusterOptions East => new() { Name = "east", Clusters = [_west.Entry], PingInterval = TimeSpan.FromMinutes(1) };

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        _west.Dispose();
        foreach (var owned in Enumerable.Reverse(_owned))
        {
            await owned.DisposeAsync();
        }

        _log.Dispose();
    }

    [Fact]
    public async Task Interest_is_announced_once_and_after_its_account_is_opened()
    {
        var server = await StartAsync(East);
        var line = await _west.DialAsync(PortOf(server));
        Assert.Matches(
            """(?s)"gateway_cmd":2,"gateway_cmd_payload":"JEc=".*"gateway_cmd":3,"gateway_cmd_payload":"JEc=".*RS\+ \$G """, await line.RoundTripAsync());
        using var client = await ClientAsync(server);

        await client.RoundTripAsync("SUB a 1\r\nSUB a 2\r\nSUB b q 3\r\nSUB b q 4\r\nSUB $KV.b.> 5\r\nUNSUB 1\r\nUNSUB 3\r\nUNSUB 2\r\nUNSUB 4\r\n");

        Assert.Equal("RS+ $G a\r\nRS+ $G b q 1\r\nRS- $G a\r\nRS- $G b q\r\n", await line.RoundTripAsync());
    }

    [Theory]
    [InlineData("west", """ ,"user":"u","pass":"wrong" """, "Authorization Violation")]
    [InlineData("west", "", "Authorization Violation")]
    [InlineData("", """ ,"user":"u","pass":"p" """, "attempted to connect to gateway port")]
    [InlineData("south", """ ,"user":"u","pass":"p" """, "Connection to gateway \"east\" rejected")]
    [InlineData("east", """ ,"user":"u","pass":"p" """, "Connection to gateway \"east\" rejected")]
    public async Task A_caller_that_is_refused_learns_nothing(string cluster, string login, string error)
    {
        var server = await StartAsync(East with { User = "u", Password = "p", RejectsUnknown = true });
        using var caller = new FarServer(cluster);

        Assert.Equal($"-ERR '{error}'\r\n", await (await caller.DialAsync(PortOf(server), login)).ReadToEndAsync());
    }

    [Theory]
    [InlineData("south", ""","gateway_nrp":true,"gateway_iom":true""", "its cluster is called \"south\": write that name into gateways")]
    [InlineData("west", ""","gateway_nrp":true""", "older than nats-server 2.9")]
    [InlineData("", "", "not the port of its gateway block")]
    public async Task The_wrong_server_gets_no_login(string cluster, string more, string reason)
    {
        using var other = new FarServer(cluster) { More = more };
        var server = await StartAsync(East with { Clusters = [other.Entry with { Name = "west" }], User = "u", Password = "p" });

        Assert.Empty(await (await other.GreetAsync()).ReadToEndAsync());

        await _log.WaitForErrorAsync(reason);
        Assert.Contains(reason, Assert.Single(MeshOf(server).Clusters).Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cluster_that_another_names_is_dialed_unless_only_configured_addresses_count(bool ignoresDiscovered)
    {
        using var north = new FarServer("north");
        var server = await StartAsync(East with { IgnoresDiscovered = ignoresDiscovered });

        await _west.AcceptAsync($$"""INFO {"gateway_cmd":1,"gateway":"north","gateway_urls":[null,"","127.0.0.1:{{north.Port}}"]}""" + "\r\n");

        Assert.Equal(!ignoresDiscovered, MeshOf(server).Clusters.Any(static cluster => cluster.Name == "north"));
        await Eventually.HoldsAsync(() => Task.FromResult(north.IsDialed != ignoresDiscovered));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Clusters_that_have_forgotten_each_other_are_introduced_again()
    {
        using var north = new FarServer("north");
        var server = await StartAsync(East);
        await _west.AcceptAsync();
        var line = await north.DialAsync(PortOf(server));
        Assert.Contains("\"gateway\":\"west\"", await line.RoundTripAsync(), StringComparison.Ordinal);

        await Eventually.HoldsAsync(async () => (await line.RoundTripAsync()).Contains("\"gateway\":\"west\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task JetStream_stays_on_its_side_of_a_line_to_nats_server()
    {
        const string Kept = "$JS.API.INFO $KV.b.k $OBJ.b.C.x";
        var server = await StartAsync(East, new GatewayOptions { JetStream = new() { IsEnabled = true } });
        var (outbound, inbound) = (await _west.AcceptAsync("RS+ $G >\r\nRS+ $G $JS.API.> q 1\r\n"), await _west.DialAsync(PortOf(server)));
        await ReachAsync(server, "west");
        using var client = await ClientAsync(server);
        var way = $"_GR_.{NameHash.Of("east")[..6]}.server.";

        await client.RoundTripAsync(string.Concat($"a.b.c {Kept} $JS.ACK.x".Split(' ').Select(static subject => $"PUB {subject} 0\r\n\r\n")) + "SUB > 1\r\n");
        await inbound.RoundTripAsync(string.Concat($"{Kept} {way}$KV.b.k b".Split(' ').Select(static subject => $"RMSG $G {subject} 0\r\n\r\n")));

        Assert.Equal("RMSG $G a.b.c 0\r\n\r\nRMSG $G $JS.ACK.x 0\r\n\r\n", await outbound.RoundTripAsync());
        Assert.Equal("MSG b 1 0\r\n\r\n", await client.RoundTripAsync());
    }

    [Fact]
    public async Task An_answer_takes_the_way_of_its_request_in_its_own_account_until_the_time_is_over()
    {
        var accounts = new GatewayOptions
        {
            Accounts = [new() { Name = "A" }, new() { Name = "B" }],
            Users = [new() { Name = "a", Password = "a", Account = "A" }, new() { Name = "b", Password = "b", Account = "B" }],
        };
        var server = await StartAsync(East, accounts);
        var (outbound, inbound) = (await _west.AcceptAsync(), await _west.DialAsync(PortOf(server)));
        var (responder, stranger) = (await ConnectAsync(server, "a"), await ConnectAsync(server, "b"));
        var (requests, overheard) = (responder.Subscribe("ask"), stranger.Subscribe("ask"));
        await Task.WhenAll(responder.RoundTripAsync(), stranger.RoundTripAsync(), ReachAsync(server, "west"));
        var way = $"_GR_.{NameHash.Of("west")[..6]}.server.";

        await inbound.SendAsync($"RMSG A ask {way}re.1 0\r\n\r\n");

        Assert.Equal("re.1", (await requests.NextAsync()).ReplyTo);
        Assert.True((await stranger.RequestAsync("re.1", [])).IsNoResponders);
        Assert.Empty(Site.Take(overheard));
        responder.Publish("re.1", "x"u8);
        Assert.Equal($"RMSG A {way}re.1 1\r\nx\r\n", await outbound.ReadUntilAsync("x\r\n"));
        var router = server.Services.GetRequiredService<AccountTable>().Find("A")!.Router;
        await Eventually.HoldsAsync(() => Task.FromResult(!new InternalPublishers(router).Reaches("re.1")));
    }

    [Fact]
    public async Task A_reply_subject_diverts_nothing_that_other_clients_publish_there()
    {
        var server = await StartAsync(East);
        var (outbound, inbound) = (await _west.AcceptAsync(), await _west.DialAsync(PortOf(server)));
        var (responder, worker, other) = (await ConnectAsync(server), await ConnectAsync(server), await ConnectAsync(server));
        var (requests, jobs) = (responder.Subscribe("ask"), worker.Subscribe("work", queue: "q"));
        await Task.WhenAll(responder.RoundTripAsync(), worker.RoundTripAsync(), ReachAsync(server, "west"));
        await inbound.SendAsync($"RMSG $G ask _GR_.{NameHash.Of("west")[..6]}.server.work 0\r\n\r\n");
        await requests.NextAsync();

        other.Publish("work", "job"u8);

        Assert.Equal("job"u8.ToArray(), (await jobs.NextAsync()).Payload);
        Assert.Empty(await outbound.RoundTripAsync());
    }

    [Fact]
    public async Task A_queue_group_that_looks_like_an_address_costs_other_subscribers_nothing()
    {
        var server = await StartAsync(East);
        var (inbound, client) = (await _west.DialAsync(PortOf(server)), await ConnectAsync(server));
        var (plain, _) = (client.Subscribe("a"), client.Subscribe("a", queue: "$JS.HOME.z"));
        await client.RoundTripAsync();

        Assert.DoesNotContain("$JS.HOME", await inbound.RoundTripAsync("RMSG $G a | $JS.HOME.z 1\r\nx\r\n"), StringComparison.Ordinal);
        Assert.Equal("x"u8.ToArray(), (await plain.NextAsync()).Payload);
    }

    [Fact]
    public async Task A_discovered_cluster_is_dialed_again_and_again_after_its_line_was_cut()
    {
        using var north = new FarServer("north");
        var server = await StartAsync(East);
        await _west.AcceptAsync($$"""INFO {"gateway_cmd":1,"gateway":"north","gateway_urls":["127.0.0.1:{{north.Port}}"]}""" + "\r\n");
        var line = await north.AcceptAsync();
        await ReachAsync(server, "north");

        line.Dispose();
        (await north.GreetAsync()).Dispose();
        (await north.GreetAsync()).Dispose();

        await north.AcceptAsync();
        await ReachAsync(server, "north");
    }

    [Fact]
    public async Task A_request_names_its_way_while_its_inbox_is_young()
    {
        var server = await StartAsync(East);
        var (outbound, inbound) = (await _west.AcceptAsync("RS+ $G ask\r\n"), await _west.DialAsync(PortOf(server)));
        await ReachAsync(server, "west");
        using var client = await ClientAsync(server);

        await client.RoundTripAsync("SUB re.* 1\r\nPUB ask re.1 0\r\n\r\n");
        var way = (await outbound.RoundTripAsync()).Split(' ')[3];
        await inbound.RoundTripAsync($"RMSG $G {way} 1\r\nx\r\nRMSG $G _GR_.others.server.re.2 0\r\n\r\n");

        Assert.Matches($@"^_GR_\.{NameHash.Of("east")[..6]}\.\w{{6}}\.re\.1$", way);
        Assert.Equal("MSG re.1 1 1\r\nx\r\n", await client.RoundTripAsync());
        await Eventually.HoldsAsync(async () =>
            await client.RoundTripAsync("PUB ask re.3 0\r\n\r\n") + await outbound.RoundTripAsync() == "RMSG $G ask re.3 0\r\n\r\n");
    }

    [Fact]
    public async Task A_queue_group_goes_to_the_nearest_cluster()
    {
        using var north = new FarServer("north");
        var server = await StartAsync(East with { Clusters = [_west.Entry, north.Entry] });
        var near = await north.AcceptAsync("RS+ $G work q 1\r\n");
        var far = await _west.AcceptAsync("RS+ $G work q 1\r\nRS+ $G work only 1\r\n", distance: TimeSpan.FromSeconds(1));
        await Task.WhenAll(ReachAsync(server, "west"), ReachAsync(server, "north"));
        using var client = await ClientAsync(server);

        await client.RoundTripAsync("PUB work 0\r\n\r\n");

        Assert.Equal(["north", "west"], MeshOf(server).Clusters.Select(static cluster => cluster.Name));
        Assert.Equal(("RMSG $G work | q 0\r\n\r\n", "RMSG $G work | only 0\r\n\r\n"), (await near.RoundTripAsync(), await far.RoundTripAsync()));
    }

    [Fact]
    public async Task Requests_of_a_queue_reach_another_region_within_ten_seconds_of_silence()
    {
        var (west, north) = (await StartAsync(new() { Name = "west" }), await StartAsync(new() { Name = "north" }));
        using Wire toWest = new(PortOf(west)), toNorth = new(PortOf(north));
        var east = await StartAsync(new() { Name = "east", IgnoresDiscovered = true, Clusters = [Entry("west", toWest.Port), Entry("north", toNorth.Port)] });
        var requester = await ConnectAsync(east);
        foreach (var (name, region) in ((string, GatewayServer)[])[("west", west), ("north", north)])
        {
            var member = await ConnectAsync(region);
            member.Subscribe("work", request => member.Publish(request.ReplyTo, Encoding.ASCII.GetBytes(name)), queue: "workers");
            await Site.SettleAsync(requester, member);
            await Site.SettleAsync(member, requester);
        }

        var nearest = (await requester.RequestAsync("work", [])).Text;
        (nearest == "west" ? toWest : toNorth).BytesPerSecond = 0;
        var (silence, answers) = (Stopwatch.StartNew(), requester.Subscribe("answers"));
        await Eventually.HoldsAsync(async () =>
        {
            requester.Publish("work", [], answers.Subject);
            return await answers.NextOrNullAsync(Timeouts.Silence / 4) is not null;
        });

        Assert.InRange(silence.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(10));
        toWest.BytesPerSecond = toNorth.BytesPerSecond = int.MaxValue;
        await ReachAsync(east, nearest);
    }

    [Fact]
    public async Task A_line_that_takes_nothing_holds_up_no_publisher_and_stays()
    {
        const int Count = 1000;
        var server = await StartAsync(East, new GatewayOptions { MaxPendingBytes = 2 << 20 });
        await _west.AcceptAsync("RS+ $G bulk\r\n");
        await ReachAsync(server, "west");
        var client = await ConnectAsync(server);
        var (received, payload, watch) = (0, new byte[16 << 10], Stopwatch.StartNew());
        client.Subscribe("bulk", _ => received++);

        for (var i = 1; i <= Count; i++)
        {
            client.Publish("bulk", payload);
            if (i % 20 == 0)
            {
                await client.RoundTripAsync();
            }
        }

        Assert.Equal(Count, received);
        Assert.InRange(watch.Elapsed, TimeSpan.Zero, new GatewayOptions().WriteDeadline * 0.8);
        var west = Assert.Single(MeshOf(server).Clusters);
        Assert.True(west is { IsInReach: true, DroppedCount: > 0, PendingBytes: < 3 << 20 }, west.ToString());
    }

    [Fact]
    public async Task Calls_and_addressed_messages_reach_only_their_receiver_and_cannot_be_forged()
    {
        var west = await StartAsync(new() { Name = "west" });
        var east = await StartAsync(new() { Name = "east", Clusters = [Entry("west", PortOf(west))] });
        var (receiver, large) = (new Receiver(), new byte[3 << 20]);
        MeshOf(west).Receiver = receiver;
        MeshOf(west).Calls.Handle("ECHO", static (from, body) => Task.FromResult<byte[]>([.. Encoding.ASCII.GetBytes(from), .. body]));
        MeshOf(west).Calls.Handle("FAIL", static (_, _) => throw new InvalidOperationException("on purpose"));
        MeshOf(west).Calls.Handle("WAIT", static (_, _) => new TaskCompletionSource<byte[]>().Task);
        var (forger, listener) = (await ConnectAsync(east), await ConnectAsync(west));
        var overheard = listener.Subscribe("orders", queue: "$JS.HOME.forged");
        await Site.SettleAsync(forger, listener);
        var (calls, cancellation) = (MeshOf(east).Calls, TestContext.Current.CancellationToken);
        await ReachAsync(east, "west");

        Assert.True((await forger.RequestAsync("orders", [])).IsNoResponders);
        var publisher = east.Services.GetRequiredService<SubjectRouter>().CreatePublisher();
        publisher.SendTo(MeshOf(east).Find("west")!, new PublishedMessage { Subject = "orders"u8, Payload = "x"u8 }, "home"u8);
        publisher.Flush();

        Assert.Equal("east".Length + large.Length, (await calls.CallAsync("west", "ECHO", large, cancellation)).Length);
        Assert.Equal(["$G home", "orders x"], receiver.Seen);
        Assert.Empty(Site.Take(overheard));
        Assert.Equal("on purpose", (await Assert.ThrowsAsync<IOException>(() => calls.CallAsync("west", "FAIL", default, cancellation))).Message);
        await Assert.ThrowsAsync<IOException>(() => calls.CallAsync("west", "UNKNOWN", default, cancellation));
        await Assert.ThrowsAsync<IOException>(() => calls.CallAsync("north", "ECHO", default, cancellation));
        var waiting = calls.CallAsync("west", "WAIT", default, cancellation);
        MeshOf(east).Find("west")!.Close(ClosedReason.Kicked);
        await Assert.ThrowsAsync<IOException>(() => waiting);
    }

    /// <summary>Operations with random words and bytes, in both directions. A line may end for them; the server must not fail, and must keep nothing.</summary>
    [Fact]
    public async Task Nonsense_on_a_line_ends_at_most_that_line()
    {
        string[] operations =
        [
            "RS+ $G a.b", "RS+ $G a.* q 1", "RS- $G a.b", "RS- $G a.* q", "A+ $G", "A- $G", "RMSG $G a.b 1\r\nx", "RMSG $G a.b + re q 1\r\nx", "PING", "PONG",
            $"RMSG $G a.b _GR_.{NameHash.Of("west")[..6]}.server.re 1\r\nx", $"RMSG $G _GR_.{NameHash.Of("east")[..6]}.server.a.b 1\r\nx", "+OK",
            "HMSG $G a.b | q 12 13\r\nNATS/1.0\r\n\r\nx", "HMSG $G a.b 51 51\r\nNATS/1.0\r\nNats-Trace-Hop: 1\r\nNats-Trace-Dest: t\r\n\r\n",
            "RMSG $G a.b $JS.ACK.s.c.1.1.1.1.0@s 1\r\nx", "RMSG $G a.b | $JS.HOME.x 1\r\nx", "LMSG call V 1 0 1\r\nx", "LS+ leaf $G a.b",
            """INFO { "gateway_cmd": 1 , "gateway": "west" , "gateway_urls": [ ] }""", """INFO { "gateway": "west" , "bayou": { } }""",
        ];
        string[] words =
            ["", "-1", "0", "999999999", "99999999999", ">", "*", ".", "a..b", "|", "+", "\t", "\r", "\n", "\0", "\xff", "null", "_GR_.", "@", "{"];
        words = [.. words, "_GR_.123456.123456.", new string('a', 70_000), string.Concat(Enumerable.Repeat("a.", 5000)) + "a"];
        var random = new Random(TestSeed.Value);
        using var west = new FarServer("west") { More = ""","gateway_nrp":true,"gateway_iom":true,"bayou":{}""" };
        var server = await StartAsync(East with { Clusters = [west.Entry], IgnoresDiscovered = true });
        using var client = await ClientAsync(server);
        await client.RoundTripAsync("SUB a.b 1\r\nSUB a.* q 2\r\n");
        var rounds = int.TryParse(Environment.GetEnvironmentVariable("BAYOU_PROPERTY_CASES"), out var cases) ? cases / 20 : 250;

        for (var round = 0; round < rounds; round++)
        {
            // The pause before a line is dialed again allows few rounds in that direction.
            var isOutbound = round % (rounds / 8) == 0;
            using var line = isOutbound ? await AcceptFreshAsync() : await west.DialAsync(PortOf(server));
            var fitting =
                Array.FindAll(operations, operation => operation.Contains("MSG", StringComparison.Ordinal) ? !isOutbound : isOutbound || operation[1] != 'S');
            try
            {
                await line.SendAsync(
                    string.Concat(Enumerable.Range(0, 20).Select(_ => Spoil(random.GetItems(random.Next(40) == 0 ? operations : fitting, 1)[0]))));
                await line.LeaveAsync();
            }
            catch (SocketException)
            {
                // The server has closed the line on the way.
            }

            await client.RoundTripAsync("PUB a.b re 0\r\n\r\n");
        }

        Assert.DoesNotContain(_log.Errors, static error => error.Contains("failed", StringComparison.OrdinalIgnoreCase));
        await Eventually.HoldsAsync(() => Task.FromResult(MeshOf(server).Clusters is [{ InboundCount: 0, IsInReach: false }]));
        var outbound = await AcceptFreshAsync("RS+ $G last\r\n");
        await ReachAsync(server, "west");
        await client.RoundTripAsync("PUB last 0\r\n\r\n");
        Assert.Equal("RMSG $G last 0\r\n\r\n", await outbound.RoundTripAsync());

        // The rounds in between can take longer than the server waits for a greeting. The calls that it has given up are still in the backlog.
        async Task<RawClient> AcceptFreshAsync(string interest = "")
        {
            RawClient? line = null;
            await Eventually.HoldsAsync(async () =>
            {
                var accepting = west.AcceptAsync(interest);
                line = await Record.ExceptionAsync(() => accepting) is IOException or SocketException ? null : await accepting;
                return line is not null;
            });
            return line!;
        }

        string Spoil(string operation) =>
            Regex.Replace(operation, @"[^ \r\n]+", word => random.Next(30) == 0 ? random.GetItems(words, 1)[0] : word.Value, RegexOptions.None,
                Timeouts.Long) + "\r\n";
    }

    private static RemoteClusterOptions Entry(string name, int port) => new() { Name = name, Urls = [new RouteUrl("127.0.0.1", port)] };

    private static int PortOf(GatewayServer server) => server.Services.GetRequiredService<GatewayEndpoints>().SuperCluster!.Port;

    private static SuperClusterMesh MeshOf(GatewayServer server) => server.Services.GetRequiredService<SuperClusterMesh>();

    /// <summary>A server takes a line into use on another thread than the one that answers on it, so a round trip does not prove that.</summary>
    private static Task ReachAsync(GatewayServer server, string cluster) =>
        Eventually.HoldsAsync(() => Task.FromResult(MeshOf(server).Find(cluster) is not null));

    private static async Task<RawClient> ClientAsync(GatewayServer server)
    {
        var client = await server.ConnectAsync();
        await client.RoundTripAsync(RawClient.Quiet);
        return client;
    }

    private async Task<NatsConnection> ConnectAsync(GatewayServer server, string? user = null) =>
        Own(await NatsConnection.ConnectAsync(server.Port, user: user));

    private async Task<GatewayServer> StartAsync(SuperClusterOptions options, GatewayOptions? others = null) =>
        Own(await GatewayServer.StartAsync((others ?? new()) with { SuperCluster = options with { Host = IPAddress.Loopback, Port = 0 } }, _log));

    private T Own<T>(T owned)
        where T : IAsyncDisposable
    {
        _owned.Add(owned);
        return owned;
    }

    private sealed class Receiver : IAddressedReceiver, IInternalSubscriber
    {
        public List<string> Seen { get; } = [];

        public IInternalSubscriber? Find(Account account, ReadOnlySpan<byte> address, in PublishedMessage message)
        {
            Seen.Add($"{account.Name} {Encoding.ASCII.GetString(address)}");
            return this;
        }

        public void OnMessage(in PublishedMessage message) =>
            Seen.Add($"{Encoding.ASCII.GetString(message.Subject)} {Encoding.ASCII.GetString(message.Payload)}");

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush.
        }
    }
}
