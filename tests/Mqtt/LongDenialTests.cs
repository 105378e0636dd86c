using Bayou.TestKit;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A session reads the log again when a right returns. It then sends all that was kept, in order, and nothing that the client has got.</summary>
[Trait("Stage", "extended")]
public sealed class LongDenialTests(LongDenialTests.Server server) : IClassFixture<LongDenialTests.Server>
{
    private const int MaxWaiting = 10_000;

    private readonly Hello _hello = Hello.Lasting(5);
    private string _share = "";
    private int _count;

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_new_denial_keeps_more_messages_than_a_record_lists(bool crashes)
    {
        await SubscribeAsync("+");
        var posts = await PublishAsync(1500, "a", "x");
        await VisitAsync("no_a", Of(posts, "x"));
        var more = await PublishAsync(5, "a", "x");
        await VisitAsync("no_a", Of(more, "x"));
        if (crashes)
        {
            await server.KillAndRestartAsync();
        }

        await VisitAsync("all", Of([.. posts, .. more], "a"));
        await VisitAsync("all", []);
    }

    /// <summary>Some users are denied topics of the wildcard, some lose a subscription, and some both.</summary>
    [Theory, InlineData(1), InlineData(2), InlineData(3), InlineData(4)]
    public async Task Each_message_comes_once_however_the_rights_change(int seed)
    {
        var random = new Random(seed);
        (string User, string[] Topics)[] rights =
        [
            ("no_ab", ["x", "deep/c"]), ("no_a", ["b", "x", "deep/c"]), ("no_b", ["a", "x", "deep/c"]), ("flat_no_a", ["b", "x"]), ("only_x", ["x"]),
        ];
        await SubscribeAsync("+", "x", "b", "deep/+");
        var waiting = await PublishAsync(600, "a", "b");
        for (var round = 0; round < 15; round++)
        {
            var (user, topics) = rights[round == 0 ? 0 : random.Next(rights.Length)];
            waiting.AddRange(await PublishAsync(random.Next(40), "a", "b", "x", "deep/c"));
            var due = Of(waiting, topics);
            await VisitAsync(user, due);
            waiting = [.. waiting.Except(due)];
        }

        await VisitAsync("all", waiting);
    }

    [Theory, InlineData("no_a"), InlineData("no_a_in_g")]
    public async Task A_shared_subscription_keeps_more_messages_than_a_record_lists(string user)
    {
        _share = "$share/g/";
        await SubscribeAsync("+");
        List<string> posts = [.. await PublishAsync(8300, "a"), .. await PublishAsync(20, "a", "b", "x")];
        await VisitAsync("no_ab", Of(posts, "x"));
        await VisitAsync(user, Of(posts, "b"));
        await VisitAsync("all", Of(posts, "a"));
        await VisitAsync("all", []);
    }

    [Theory, InlineData(""), InlineData("$share/g/")]
    public async Task Beyond_max_waiting_the_oldest_go_and_the_client_stays(string share)
    {
        _share = share;
        await SubscribeAsync("+");
        using var device = await ConnectAsync(server.Port, As("no_a"));
        var posts = await PublishAsync(MaxWaiting + 500, "a");
        await using var nats = await server.ConnectNatsAsync();
        await Eventually.HoldsAsync(async () =>
        {
            var log = await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_log", new() { SubjectsFilter = $"{_hello.Id}.a" });
            return (log.Info.State.Subjects?.Values.Sum() ?? 0) <= MaxWaiting;
        });
        await device.PingAsync();
        await device.DisconnectAsync();

        var kept = await FetchAsync("all");
        Assert.InRange(kept.Count, MaxWaiting / 10 * 9, MaxWaiting);
        Assert.Equal(posts[^kept.Count..], kept);
    }

    [Theory, InlineData(false, false), InlineData(true, false), InlineData(false, true), InlineData(true, true)]
    public async Task A_hidden_subscription_does_not_repeat_what_another_has_delivered(bool beginsLater, bool ends)
    {
        await SubscribeAsync(beginsLater ? ["+"] : ["+", "x"]);
        var kept = await PublishAsync(1, beginsLater ? "x" : "a");
        using var device = await ConnectAsync(server.Port, As("only_x"));
        await device.SubscribeAsync($"{_hello.Id}/x", 2);
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync($"{_hello.Id}/x", "once", qos: 2);
        var message = await device.ReceiveAsync();
        await device.AckAsync(PubRec, message.Id);
        await device.ExpectAckAsync(PubRel, message.Id);
        await device.AckAsync(PubComp, message.Id);
        if (ends)
        {
            await device.UnsubscribeAsync($"{_hello.Id}/x");
            kept.AddRange(await PublishAsync(1, "x"));
        }

        await device.DisconnectAsync();
        await VisitAsync("all", kept);
    }

    [Fact]
    public async Task A_hidden_subscription_gets_only_what_an_ended_one_has_skipped()
    {
        await SubscribeAsync("#", "+", "x");
        var posts = await PublishAsync(600, "a", "b");
        await VisitAsync("flat_no_a", Of(posts, "b"));
        using var device = await ConnectAsync(server.Port, As("flat_no_a"));
        await device.UnsubscribeAsync($"{_hello.Id}/+");
        await device.DisconnectAsync();
        await VisitAsync("only_x", []);
        await VisitAsync("all", Of(posts, "a"));
    }

    [Fact]
    public async Task A_subscription_that_gains_its_level_has_served_only_the_topics_below()
    {
        await SubscribeAsync("deep/#", "x");
        using var device = await ConnectAsync(server.Port, As("deep_x"));
        await device.SubscribeAsync($"{_hello.Id}/deep/c/#", 2);
        await device.DisconnectAsync();
        var posts = await PublishAsync(1, "deep/c", "deep/c/d");
        await VisitAsync("deep_x", Of(posts, "deep/c/d"));
        await VisitAsync("all", Of(posts, "deep/c"));
    }

    [Theory, InlineData("deep_bx", 1500), InlineData("deep_x", 1500)]
    public async Task A_refused_level_keeps_its_messages_and_holds_up_no_allowed_topic(string user, int count)
    {
        await SubscribeAsync("deep/+/#", "deep/b", "x");
        var kept = await PublishAsync(count, "deep/c");
        await VisitAsync(user, await PublishAsync(1, user == "deep_bx" ? "deep/b" : "x"));
        await VisitAsync("all", kept);
    }

    /// <summary>The many filters make the SUBSCRIBE long. While the QoS is raised, a message may come with each of the two.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task No_message_is_lost_during_a_subscribe_that_overlaps_a_hidden_filter_or_raises_the_qos(bool raisesQos)
    {
        await SubscribeAsync(raisesQos ? ["deep/c/d"] : ["deep/c/d", "+"]);
        using var device = await ConnectAsync(server.Port, As("deep_x"));
        await device.SubscribeAsync($"{_hello.Id}/{(raisesQos ? "x" : "deep/c/e")}");
        var filters = Enumerable.Range(0, 4000).Select(static number => $"deep/f/{number}").Prepend("x");
        var (posts, taken) = (await PublishAsync(1, "x"), new List<string>());
        await device.SendAsync(Packet(0x82, [.. Two(1), 0, .. filters.SelectMany(filter => Text($"{_hello.Id}/{filter}").Append((byte)1))]));
        var subscribing = TakeUntilSubAckAsync();
        while (!subscribing.IsCompleted && posts.Count < MaxWaiting / 10)
        {
            posts.AddRange(await PublishAsync(1, "x"));
        }

        await subscribing;
        posts.AddRange(await PublishAsync(1, "x"));
        while (!taken.Contains(posts[^1]))
        {
            taken.Add(await device.TakeAsync());
        }

        await device.DisconnectAsync();
        taken.AddRange(await FetchAsync("all"));
        Assert.Equal(posts.Order(StringComparer.Ordinal), (raisesQos ? taken.Distinct(StringComparer.Ordinal) : taken).Order(StringComparer.Ordinal));

        async Task TakeUntilSubAckAsync()
        {
            while (await device.ReadAsync() is (not 0x90 and var first, var body))
            {
                taken.Add(device.Decode(first, body).Payload);
            }
        }
    }

    private static List<string> Of(List<string> posts, params string[] topics) => posts.FindAll(post => topics.Contains(post.Split(' ')[0]));

    private Hello As(string user) => _hello with { Login = user == "all" ? null : (user, "p") };

    private async Task SubscribeAsync(params string[] filters)
    {
        using var device = await ConnectAsync(await server.GetPortAsync(), _hello);
        await device.SubscribeAsync(Array.ConvertAll(filters, filter => ($"{_share}{_hello.Id}/{filter}", 2)));
        await device.DisconnectAsync();
    }

    /// <summary>Publishes to the topics in turn, and returns the payloads, each of which begins with its topic.</summary>
    private async Task<List<string>> PublishAsync(int rounds, params string[] topics)
    {
        var posts = Enumerable.Range(0, rounds).SelectMany(_ => topics).Select(topic => $"{topic} {++_count}").ToList();
        using var publisher = await ConnectAsync(server.Port);
        foreach (var page in posts.Chunk(500))
        {
            await publisher.SendAsync([.. page.SelectMany((post, index) => publisher.EncodePublish($"{_hello.Id}/{post.Split(' ')[0]}", post, 1, index + 1))]);
            for (var id = 1; id <= page.Length; id++)
            {
                await publisher.ExpectAckAsync(PubAck, id);
            }
        }

        return posts;
    }

    /// <summary>Expects the messages of each topic in their order.</summary>
    private async Task VisitAsync(string user, List<string> due) =>
        Assert.Equal(due.OrderBy(static post => post[0]), (await FetchAsync(user)).OrderBy(static post => post[0]));

    private async Task<List<string>> FetchAsync(string user)
    {
        var (last, taken) = ((await PublishAsync(1, "x"))[0], new List<string>());
        using var device = await ConnectAsync(server.Port, As(user));
        while (await device.TakeAsync() is var post && post != last)
        {
            taken.Add(post);
        }

        await device.DisconnectAsync();
        return taken;
    }

    public sealed class Server : MqttServer
    {
        public Server()
        {
            MoreMqtt = $"max_waiting: {MaxWaiting}";
            More = """
                no_auth_user: all
                authorization { timeout: 120, users: [
                  { user: all }
                  { user: no_a, password: p, permissions { subscribe { deny: "*.a" } } }
                  { user: no_a_in_g, password: p, permissions { subscribe { deny: "*.a g" } } }
                  { user: no_b, password: p, permissions { subscribe { deny: "*.b" } } }
                  { user: no_ab, password: p, permissions { subscribe { deny: ["*.a", "*.b"] } } }
                  { user: flat_no_a, password: p, permissions { subscribe { allow: "*.*", deny: "*.a" } } }
                  { user: deep_x, password: p, permissions { subscribe: ["*.deep.*.>", "*.x"] } }
                  { user: deep_bx, password: p, permissions { subscribe: ["*.deep.*.>", "*.deep.b", "*.x"] } }
                  { user: only_x, password: p, permissions { subscribe: "*.x" } }
                ] }
                """;
        }
    }
}
