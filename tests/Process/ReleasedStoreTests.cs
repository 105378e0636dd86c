using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>Stores as the released servers left them, opened by this build.</summary>
public sealed class ReleasedStoreTests
{
    [Theory]
    [InlineData("stopped")]
    [InlineData("killed")]
    public async Task Store_of_the_released_server_has_every_message_and_durable(string name)
    {
        using var directory = new TemporaryDirectory();
        var folder = await UnpackAsync(name, directory);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path });

        var expected = JsonElement.Parse(await File.ReadAllTextAsync(Path.Combine(folder, name + ".json"), TestContext.Current.CancellationToken));
        var channels = (await server.GetPageAsync("/streaming/channelsz?subs=1&limit=100")).GetProperty("channels").EnumerateArray().ToList();
        Assert.Equal(
            expected.GetProperty("channels").EnumerateObject().ToDictionary(static channel => channel.Name, static channel => channel.Value.GetInt32()),
            channels.ToDictionary(static channel => channel.GetProperty("name").GetString()!, static channel => channel.GetProperty("msgs").GetInt32()));
        var durables = expected.GetProperty("durables").EnumerateObject();
        Assert.Equal(
            durables.Select(static durable => (durable.Name, durable.Value.GetProperty("pending").GetInt32())).Order(),
            channels.SelectMany(SubscriptionsOf).Order());
    }

    [Theory]
    [InlineData("streams-stopped")]
    [InlineData("streams-killed")]
    public async Task Store_of_level_2_has_the_streams_and_consumers_of_each_account(string name)
    {
        using var directory = new TemporaryDirectory();
        var folder = await UnpackAsync(name, directory);
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.Path, Flags = ["-c", Path.Combine(folder, "accounts.conf")] });
        foreach (var user in (string[])["app", "other"])
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port, user: user);
            foreach (var (stream, messages) in ((string, int)[])[("ORDERS", 848), ("JOBS", 35), ("KV_config", 157), ("OBJ_files", 4)])
            {
                Assert.Equal(messages, (await connection.AskJetStreamAsync("STREAM.INFO." + stream)).GetProperty("state").GetProperty("messages").GetInt32());
            }

            Assert.Equal(10, (await connection.AskJetStreamAsync("CONSUMER.INFO.ORDERS.billing")).GetProperty("num_ack_pending").GetInt32());
        }
    }

    [Theory]
    [InlineData("level3-stopped", 4, "49c77dab7a7540a6")]
    [InlineData("level3-killed", 6, "97c1f78fd5eedbc8")]
    public async Task Store_of_level_3_has_its_bursts_copies_timers_and_counters(string name, int seed, string hashOfNoise)
    {
        using var directory = new TemporaryDirectory();
        await UnpackAsync(name, directory);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using var client = await NatsConnection.ConnectAsync(server.Port);

        // One more message shows that the mirror and the source go on where they were.
        await client.RequestAsync("packed", Encoding.UTF8.GetBytes(TextOf(301)));
        foreach (var (stream, count) in ((string, int)[])[("TEXT", 4000), ("PACKED", 301), ("COPY", 301), ("ALL", 301)])
        {
            Assert.Equal(Enumerable.Range(1, count).Select(TextOf), (await ReadAsync(client, stream, count)).Select(static message => message.Text));
        }

        byte[] noise = [.. (await ReadAsync(client, "NOISE", 400)).SelectMany(static message => message.Payload)];
        Assert.Equal(hashOfNoise, Convert.ToHexStringLower(SHA256.HashData(noise))[..16]);
        Assert.Equal("now", (await ReadAsync(client, "TIMED", 1, "timed.due.*"))[0].Text);
        Assert.Equal("stays", (await ReadAsync(client, "TIMED", 1, "timed.long"))[0].Text);
        Assert.Equal(["debit", "credit"], (await ReadAsync(client, "TIMED", 2, "timed.ledger")).Select(static message => message.Text));
        Assert.Equal(8, (await PublishAsync(client, "text.1", "Nats-Msg-Id: id8")).GetProperty("seq").GetInt32());
        Assert.Equal($"{(10 * seed) + 1}", (await PublishAsync(client, "hits.home", "Nats-Incr: +1")).GetProperty("val").GetString());
        Assert.True((await client.AskJetStreamAsync("CONSUMER.INFO.TEXT.paused")).GetProperty("paused").GetBoolean());
        Assert.Equal(1, (await client.AskJetStreamAsync("STREAM.INFO.JOBS")).GetProperty("state").GetProperty("messages").GetInt32());

        string TextOf(int order) => $$"""{"order":{{order}},"seed":{{seed}},"note":"{{string.Concat(Enumerable.Repeat("one coffee, ", 20 + (order % 9)))}}"}""";
    }

    [Theory]
    [InlineData("level4-stopped", 4)]
    [InlineData("level4-killed", 6)]
    public async Task Store_of_level_4_has_its_keys_letters_senders_quick_streams_and_outbox(string name, int seed)
    {
        using var directory = new TemporaryDirectory();
        var folder = await UnpackAsync(name, directory);
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.Path, Flags = ["-c", Path.Combine(folder, "level4.conf")] });
        await using var client = await NatsConnection.ConnectAsync(server.Port);

        foreach (var (stream, mark) in ((string, string)[])[("QUICK", "q"), ("MEMORY", "m")])
        {
            Assert.Equal(Enumerable.Range(0, 100 * seed).Select(i => mark + i), (await ReadAsync(client, stream, 100 * seed)).Select(static one => one.Text));
        }

        Assert.Equal((seed, 1), (await CountAsync(client, "$FORWARD"), await CountAsync(client, "DEAD")));
        var letter = (await ReadAsync(client, "DEAD", 1))[0];
        Assert.Equal("stuck0", letter.Text);
        Assert.Contains("Reason: terminated", letter.Headers, StringComparison.Ordinal);

        // The older messages have the key of the dead letter, and wait for it.
        var inbox = client.Subscribe(UniqueName.Inbox());
        for (var i = 1; i < seed; i++)
        {
            client.Publish("$JS.API.CONSUMER.MSG.NEXT.ORDERS.shop", "1"u8, inbox.Subject);
            var order = await inbox.NextAsync();
            Assert.Equal($"free{i}", order.Text);
            Assert.Contains("Bayou-Sender: ", order.Headers, StringComparison.Ordinal);
            await client.RequestAsync(order.ReplyTo, "+ACK"u8);
        }

        client.Publish("$JS.API.CONSUMER.MSG.NEXT.ORDERS.shop", """{"no_wait":true}"""u8, inbox.Subject);
        Assert.StartsWith("NATS/1.0 404", (await inbox.NextAsync()).Headers, StringComparison.Ordinal);
        Assert.Equal(seed, (await client.AskJetStreamAsync("STREAM.INFO.ORDERS", """{"subjects_filter":"orders.stuck"}"""))
            .GetProperty("state").GetProperty("subjects").GetProperty("orders.stuck").GetInt32());
    }

    [Fact]
    public async Task Consumer_of_level_4_says_that_its_stream_for_letters_is_unchecked_until_it_is_updated()
    {
        using var directory = new TemporaryDirectory();
        var folder = await UnpackAsync("level4-stopped", directory);
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.Path, Flags = ["-c", Path.Combine(folder, "level4.conf")] });
        await using var client = await NatsConnection.ConnectAsync(server.Port);

        var info = await client.AskJetStreamAsync("CONSUMER.INFO.ORDERS.shop");
        Assert.True(info.GetProperty("dead_letters").GetProperty("unchecked").GetBoolean());
        var page = await server.GetPageAsync("/bayou/consumer?stream=ORDERS&consumer=shop");
        Assert.Contains("stream DEAD was never checked", page.GetProperty("findings").GetRawText(), StringComparison.Ordinal);

        info = await client.AskJetStreamAsync("CONSUMER.CREATE.ORDERS.shop", $$"""{"stream_name":"ORDERS","config":{{info.GetProperty("config")}} }""");
        Assert.False(info.GetProperty("dead_letters").TryGetProperty("unchecked", out _));
    }

    /// <summary>
    /// KEPT, GONE and the consumer of JOBS were given subjects of 200,000 tokens. The released server ended with a stack overflow when GONE was deleted, and
    /// again at each start.
    /// </summary>
    [Fact]
    public async Task Store_with_subjects_of_many_tokens_opens_whole_and_they_can_be_deleted()
    {
        using var directory = new TemporaryDirectory();
        await UnpackAsync("level4-deep", directory);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using var client = await NatsConnection.ConnectAsync(server.Port);

        var names = (await client.AskJetStreamAsync("STREAM.NAMES")).GetProperty("streams");
        Assert.Equal(["JOBS", "KEPT"], names.EnumerateArray().Select(static name => name.GetString()));
        await client.AskJetStreamAsync("STREAM.UPDATE.KEPT", (await client.AskJetStreamAsync("STREAM.INFO.KEPT")).GetProperty("config").GetRawText());
        await client.RequestAsync("kept", "after"u8);
        Assert.Equal(["before", "after"], (await ReadAsync(client, "KEPT", 2)).Select(static message => message.Text));

        await client.RequestAsync("jobs.new", "after"u8);
        await client.AskJetStreamAsync("CONSUMER.DELETE.JOBS.deep");
        await client.AskJetStreamAsync("STREAM.DELETE.KEPT");
        Assert.Equal(2, await CountAsync(client, "JOBS"));
        Assert.Equal(0, await server.StopAsync());
    }

    private static async Task<int> CountAsync(NatsConnection client, string stream) =>
        (await client.AskJetStreamAsync("STREAM.INFO." + stream)).GetProperty("state").GetProperty("messages").GetInt32();

    /// <summary>Waits for the first messages of a stream.</summary>
    private static async Task<List<NatsMessage>> ReadAsync(NatsConnection client, string stream, int count, string filter = ">")
    {
        var inbox = client.Subscribe(UniqueName.Inbox());
        await client.AskJetStreamAsync(
            "CONSUMER.CREATE." + stream, $$"""{"stream_name":"{{stream}}","config":{"deliver_subject":"{{inbox.Subject}}","filter_subject":"{{filter}}"} }""");
        List<NatsMessage> messages = [];
        while (messages.Count < count)
        {
            messages.Add(await inbox.NextAsync());
        }

        return messages;
    }

    private static async Task<JsonElement> PublishAsync(NatsConnection client, string subject, string header)
    {
        var inbox = client.Subscribe(UniqueName.Inbox());
        client.Send(Operations.PublishWithHeaders($"{subject} {inbox.Subject}", $"NATS/1.0\r\n{header}\r\n\r\n", []));
        return JsonElement.Parse((await inbox.NextAsync()).Payload);
    }

    /// <summary>Unpacks a store; returns the folder that has its description.</summary>
    private static async Task<string> UnpackAsync(string name, TemporaryDirectory target)
    {
        var folder = Path.Combine(AppContext.BaseDirectory, "ReleasedStores");
        await Programs.RunAsync(["tar", "-xJf", Path.Combine(folder, name + ".tar.xz"), "-C", target.Path]);
        return folder;
    }

    private static IEnumerable<(string Name, int Pending)> SubscriptionsOf(JsonElement channel) =>
        from subscription in channel.TryGetProperty("subscriptions", out var all) ? all.EnumerateArray() : default
        let name = subscription.TryGetProperty("durable_name", out var durable) ? durable : subscription.GetProperty("queue_name")
        select ($"{channel.GetProperty("name")}/{name}", subscription.GetProperty("pending_count").GetInt32());
}
