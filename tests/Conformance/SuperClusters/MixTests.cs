using System.Text;
using System.Text.Json;
using Bayou.Conformance.Leaves;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.SuperClusters;

/// <summary>
/// Three regions, each Bayou's or nats-server's by its letter. East and west have two servers and a leaf below the second. North knows only east, and east only
/// west, so the other lines come by gossip.
/// </summary>
public abstract class Mix(string kinds) : Sites
{
    private const string Settings = """
        leafnodes { listen: "127.0.0.1:-1" }
        system_account: SYS
        accounts {
          A { users: [ { user: a, password: a } ], exports: [ { service: "help.>" }, { stream: "news.>" } ] }
          B {
            users: [ { user: b, password: b } ]
            imports: [ { service: { account: A, subject: "help.>" } }, { stream: { account: A, subject: "news.>" }, prefix: of } ]
          }
          SYS { users: [ { user: sys, password: sys } ] }
        }
        """;

    private readonly Dictionary<string, Site> _leaves = new(StringComparer.Ordinal);
    private readonly List<NatsConnection> _clients = [];

    public static string[] Servers { get; } = ["east0", "east1", "west0", "west1", "north0"];

    public static string[] Places { get; } = [.. Servers, "eastleaf", "westleaf"];

    public Regions Regions { get; private set; } = null!;

    public ServerProcess this[string server] => Regions[server[..^1], server[^1] - '0'];

    public override async ValueTask InitializeAsync()
    {
        if (!OracleServer.IsInstalled)
        {
            return;
        }

        Regions = await Regions.StartAsync(Plan(0, "east", 2, "west"), Plan(1, "west", 2), Plan(2, "north", 1, "east"));
        foreach (var region in (string[])["east", "west"])
        {
            var port = (await Regions[region, 1].GetPageAsync("/varz")).GetProperty("leaf").GetProperty("port").GetInt32();
            var leaf = _leaves[region + "leaf"] = Add('n', region + "leaf");
            await leaf.StartAsync($"leafnodes {{ remotes: [ {{ url: \"nats-leaf://a:a@127.0.0.1:{port}\" }} ] }}");
            await leaf.WaitForLeavesAsync(1);
        }

        RegionPlan Plan(int index, string name, int size, params string[] dials) =>
            new(name) { Size = size, Dials = dials, Settings = Settings, Program = kinds[index] == 'B' ? ServerProgram.Path : OracleServer.Program! };
    }

    /// <summary>A client at a server or a leaf, closed with the regions.</summary>
    public async Task<NatsConnection> ConnectAsync(string place, string user = "a")
    {
        Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed: there is nothing to compare with.");
        if (_leaves.TryGetValue(place, out var leaf))
        {
            return await leaf.ConnectAsync();
        }

        _clients.Add(await NatsConnection.ConnectAsync(this[place].Port, user: user));
        return _clients[^1];
    }

    public override async ValueTask DisposeAsync()
    {
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }

        await base.DisposeAsync();
        await (Regions?.DisposeAsync() ?? ValueTask.CompletedTask);
        GC.SuppressFinalize(this);
    }
}

/// <summary>The same messages arrive in every mix as among nats-servers alone, which run these tests too.</summary>
public abstract class MixTests(Mix mix)
{
    private const string Headers = "NATS/1.0\r\nColour: green\r\n\r\n";

    [Fact]
    public async Task Every_subscriber_gets_every_message_once_and_in_order()
    {
        var (clients, subject) = (await ConnectAllAsync(), UniqueName.Next("all"));
        var subscriptions = Array.ConvertAll(clients, client => client.Subscribe(subject + ".*"));
        await SettleAsync(clients);
        foreach (var (place, client) in Mix.Places.Zip(clients))
        {
            client.Publish($"{subject}.{place}", "1"u8);
            client.Send(Operations.PublishWithHeaders($"{subject}.{place}", Headers, "2"u8));
        }

        await SettleAsync(clients);

        var expected = Mix.Places.Order(StringComparer.Ordinal).SelectMany(place => (string[])[$"{subject}.{place} 1", $"{subject}.{place} {Headers}2"]);
        Assert.All(subscriptions, subscription => Assert.Equal(
            expected,
                Take(subscription).OrderBy(static one => one.Subject, StringComparer.Ordinal).Select(static one => $"{one.Subject} {one.Headers}{one.Text}")));
    }

    [Theory]
    [InlineData("east0", "east1 eastleaf west0 north0", "east1")]
    [InlineData("east0", "eastleaf west0 north0", "eastleaf")]
    [InlineData("west0", "westleaf east0 north0", "westleaf")]
    [InlineData("eastleaf", "east0 west0", "east0")]
    [InlineData("eastleaf", "westleaf", "westleaf")]
    [InlineData("north0", "east1 eastleaf", "east1 eastleaf")]
    [InlineData("west1", "east0 east1 north0", "east0 east1 north0")]
    [InlineData("east1", "west0 west1 north0", "west0 west1 north0")]
    public async Task A_queue_group_gets_each_message_once_and_as_near_as_it_can(string from, string members, string chosen)
    {
        var (publisher, subject) = (await mix.ConnectAsync(from), UniqueName.Next("work"));
        var clients = await ConnectAsync(members.Split(' '));
        var subscriptions = Array.ConvertAll(clients, client => client.Subscribe(subject, queue: "workers"));
        await SettleAsync([publisher, .. clients]);
        string[] sent = [.. Enumerable.Range(10, 40).Select(static number => $"{number}")];
        Array.ForEach(sent, text => publisher.Publish(subject, Encoding.ASCII.GetBytes(text)));

        await SettleAsync([publisher, .. clients]);

        var got = members.Split(' ').Zip(subscriptions, static (place, subscription) => (Place: place, Texts: Site.Take(subscription))).ToList();
        Assert.Equal(sent, got.SelectMany(static one => one.Texts).Order(StringComparer.Ordinal));
        Assert.All(got.Where(static one => one.Texts.Count > 0), one => Assert.Contains(one.Place, chosen.Split(' ')));
    }

    [Fact]
    public async Task An_answer_finds_a_new_inbox_and_every_observer_once()
    {
        var (clients, name) = (await ConnectAllAsync(), UniqueName.Next("ask"));
        var observers = Array.ConvertAll(clients, client => client.Subscribe($"re.{name}.*.seen"));
        foreach (var (place, client) in Mix.Places.Zip(clients))
        {
            client.Subscribe($"{name}.{place}", request => client.Publish(request.ReplyTo, Encoding.ASCII.GetBytes(request.ReplyTo)));
        }

        await SettleAsync(clients);
        List<string> seen = [];
        foreach (var (from, requester) in Mix.Places.Zip(clients))
        {
            foreach (var (to, end) in Mix.Places.SelectMany(static to => ((string, string)[])[(to, "seen"), (to, "unseen")]))
            {
                var inbox = requester.Subscribe($"re.{name}.{from}-{to}.{end}");
                requester.Publish($"{name}.{to}", [], inbox.Subject);
                Assert.Equal(inbox.Subject, (await inbox.NextOrNullAsync(Timeouts.Long / 10))?.Text);
                seen.AddRange(end == "seen" ? [inbox.Subject] : []);
            }
        }

        await SettleAsync(clients);
        await SettleAsync(clients);
        Assert.All(observers, observer => Assert.Equal(seen.Order(StringComparer.Ordinal), Site.Take(observer).Order(StringComparer.Ordinal)));
    }

    [Theory]
    [InlineData("east0", "west1")]
    [InlineData("west1", "east0")]
    [InlineData("north0", "eastleaf")]
    public async Task Another_account_sees_only_what_it_imports(string importerAt, string exporterAt)
    {
        var (importer, exporter, name) = (await mix.ConnectAsync(importerAt, "b"), await mix.ConnectAsync(exporterAt), UniqueName.Next("x"));
        var (secrets, news) = (importer.Subscribe($"secret.{name}"), importer.Subscribe($"of.news.{name}"));
        var witness = await mix.ConnectAsync(importerAt);
        var kept = witness.Subscribe($"secret.{name}");
        exporter.Subscribe($"help.{name}", request => exporter.Publish(request.ReplyTo, "helped"u8));
        await importer.RoundTripAsync();
        await SettleAsync([witness, exporter]);

        exporter.Publish($"secret.{name}", "secret"u8);
        exporter.Publish($"news.{name}", "news"u8);

        Assert.Equal("helped", (await importer.RequestAsync($"help.{name}", [])).Text);
        Assert.Equal("secret", (await kept.NextAsync()).Text);
        Assert.Equal(["news"], Site.Take(news));
        Assert.Empty(Site.Take(secrets));
    }

    [Fact]
    public async Task A_request_has_no_responders_once_the_other_region_has_unsubscribed()
    {
        var (clients, subject) = (await ConnectAsync("east0", "west0"), UniqueName.Next("gone"));
        foreach (var (requester, responder) in clients.Zip(Enumerable.Reverse(clients)))
        {
            responder.Unsubscribe(responder.Subscribe(subject, queue: "workers"));
            responder.Unsubscribe(responder.Subscribe(subject));
            await SettleAsync(clients);

            Assert.True((await requester.RequestAsync(subject, [])).IsNoResponders);
        }
    }

    [Theory]
    [InlineData("east0")]
    [InlineData("west0")]
    public async Task A_ping_in_the_system_account_reaches_every_server(string place)
    {
        var client = await mix.ConnectAsync(place, "sys");
        await SettleAsync([client, .. await Task.WhenAll(Mix.Servers.Select(server => NatsConnection.ConnectAsync(mix[server].Port, user: "sys")))],
            close: true);
        var inbox = client.Subscribe(UniqueName.Inbox());
        client.Publish("$SYS.REQ.SERVER.PING", [], inbox.Subject);

        var answers = await NextAsync(inbox, Mix.Servers.Length);

        Assert.Equal(Mix.Servers.Order(StringComparer.Ordinal), answers.Select(NameOfServer).Order(StringComparer.Ordinal));
        Assert.All(answers, static answer => Assert.Equal(2, answer.GetProperty("statsz").GetProperty("gateways").GetArrayLength()));
    }

    [Theory]
    [InlineData("east0", "north0")]
    [InlineData("north0", "east0")]
    public async Task A_trace_names_the_gateway_at_both_ends(string from, string to)
    {
        var (clients, subject) = (await ConnectAsync(from, to), UniqueName.Next("traced"));
        var versions = await Task.WhenAll(Mix.Servers.Select(async server => (await mix[server].GetPageAsync("/varz")).GetProperty("version").GetString()!));
        Assert.SkipWhen(Array.Exists(versions, static version => Version.Parse(version) < new Version(2, 11)), "This nats-server does not trace messages.");
        var (events, subscription) = (clients[0].Subscribe(UniqueName.Inbox()), clients[1].Subscribe(subject));
        await SettleAsync([.. clients, .. await ConnectAsync(Mix.Servers)]);

        clients[0].Send(Operations.PublishWithHeaders(subject, $"NATS/1.0\r\nNats-Trace-Dest: {events.Subject}\r\n\r\n", "x"u8));

        Assert.Equal("x", (await subscription.NextAsync()).Text);
        var steps = (await NextAsync(events, 1)).ToList();
        while (steps.Count <= steps.Sum(static one => one.TryGetProperty("hops", out var hops) ? hops.GetInt32() : 0)
            || steps.Count <= steps.Max(CountServersBefore))
        {
            steps.AddRange(await NextAsync(events, 1));
        }

        var gateways =
            from step in steps.SelectMany(static one => one.GetProperty("events").EnumerateArray())
            where step.GetProperty("kind").GetInt32() == 2
            select step.GetProperty("type").GetString();
        Assert.Equal(["eg", "in"], gateways.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Gatewayz_shows_lines_and_interest()
    {
        var clients = await ConnectAsync("east0", "north0");
        var subject = clients[1].Subscribe(UniqueName.Next("shown")).Subject;
        await SettleAsync(clients);

        var page = await mix["east0"].GetPageAsync("/gatewayz?acc_name=A");

        Assert.Equal(("east", mix.Regions.GatewayPortOf("east", 0)), (page.GetProperty("name").GetString(), page.GetProperty("port").GetInt32()));
        var (west, north) = (page.GetProperty("outbound_gateways").GetProperty("west"), page.GetProperty("outbound_gateways").GetProperty("north"));
        Assert.Equal((true, false), (west.GetProperty("configured").GetBoolean(), north.GetProperty("configured").GetBoolean()));
        Assert.Equal((await mix["north0"].GetPageAsync("/varz")).GetProperty("server_id").GetString(),
            north.GetProperty("connection").GetProperty("name").GetString());
        var account = Assert.Single(north.GetProperty("accounts").EnumerateArray());
        Assert.Equal(("A", "Interest-Only"), (account.GetProperty("name").GetString(), account.GetProperty("interest_mode").GetString()));
        Assert.True(account.GetProperty("num_subs").GetInt32() > 0, subject);
    }

    /// <summary>Each server on the way adds a number to a header. The event of the last server may overtake theirs.</summary>
    private static int CountServersBefore(JsonElement step) =>
        step.GetProperty("request").GetProperty("header").TryGetProperty("Nats-Trace-Hop", out var hop) ? hop[0].GetString()!.Split('.').Length : 0;

    private static string? NameOfServer(JsonElement answer) => answer.GetProperty("server").GetProperty("name").GetString();

    private static async Task<JsonElement[]> NextAsync(NatsSubscription subscription, int count)
    {
        var answers = new JsonElement[count];
        for (var i = 0; i < count; i++)
        {
            answers[i] = JsonElement.Parse((await subscription.NextAsync()).Payload);
        }

        return answers;
    }

    private static IEnumerable<NatsMessage> Take(NatsSubscription subscription)
    {
        while (subscription.TakeOrNull() is { } message)
        {
            yield return message;
        }
    }

    /// <summary>Waits until each client's server knows the subscriptions of all others, and they have its messages. May close all but the first.</summary>
    private static async Task SettleAsync(NatsConnection[] clients, bool close = false)
    {
        await Task.WhenAll(from publisher in clients from subscriber in clients select Site.SettleAsync(publisher, subscriber));
        foreach (var client in close ? clients[1..] : [])
        {
            await client.DisposeAsync();
        }
    }

    private Task<NatsConnection[]> ConnectAllAsync() => ConnectAsync(Mix.Places);

    private async Task<NatsConnection[]> ConnectAsync(params string[] places)
    {
        var clients = new NatsConnection[places.Length];
        for (var i = 0; i < places.Length; i++)
        {
            clients[i] = await mix.ConnectAsync(places[i]);
        }

        return clients;
    }
}

public sealed class BayouInTheEastTests(BayouInTheEastTests.Servers servers) : MixTests(servers), IClassFixture<BayouInTheEastTests.Servers>
{
    public sealed class Servers() : Mix("Bnn");
}

[Trait("Stage", "long")]
public sealed class NatsServerInTheEastTests(NatsServerInTheEastTests.Servers servers) : MixTests(servers), IClassFixture<NatsServerInTheEastTests.Servers>
{
    public sealed class Servers() : Mix("nBB");
}

[Trait("Stage", "long")]
public sealed class BayouEverywhereTests(BayouEverywhereTests.Servers servers) : MixTests(servers), IClassFixture<BayouEverywhereTests.Servers>
{
    public sealed class Servers() : Mix("BBB");
}

[Trait("Stage", "long")]
public sealed class NatsServerEverywhereTests(NatsServerEverywhereTests.Servers servers) : MixTests(servers), IClassFixture<NatsServerEverywhereTests.Servers>
{
    public sealed class Servers() : Mix("nnn");
}
