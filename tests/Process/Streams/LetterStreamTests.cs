using System.Text;
using System.Text.Json;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.ProcessTests.Streams.ConfiguredServers;

namespace Bayou.ProcessTests.Streams;

/// <summary>The streams that a consumer may name for its dead letters, by each way of making a consumer.</summary>
public sealed class LetterStreamTests
{
    private const string Users = """
        authorization { users: [
          { user: owner, password: owner }
          { user: guest, password: guest, permissions { publish: [ "$JS.API.>", "OWN.>" ] } }
        ] }
        """;

    [Fact]
    public async Task Restricted_user_names_only_a_stream_to_which_it_may_publish_and_never_a_bucket()
    {
        await using var servers = new ConfiguredServers();
        var server = await servers.StartAsync(BayouServer, Users);
        var (owner, guest) = (await servers.ConnectAsync(server, "owner"), await servers.ConnectAsync(server, "guest"));
        foreach (var stream in (string[])["JOBS", "OWN", "AUDIT"])
        {
            await owner.CreateAsync(stream);
        }

        await owner.Connection.AskJetStreamAsync("STREAM.CREATE.KV_state", """{"name":"KV_state","subjects":["$KV.state.>"]}""");

        Assert.Contains("it is a bucket", await RefusalAsync(owner, "KV_state"), StringComparison.Ordinal);
        Assert.Contains("may not publish", await RefusalAsync(guest, "AUDIT"), StringComparison.Ordinal);
        await guest.PutConsumerAsync("JOBS", LettersIn("OWN"));
        Assert.Contains("may not publish", await RefusalAsync(guest, "AUDIT"), StringComparison.Ordinal);

        // The commands name no such stream for this user. JSON has more than one way to spell the key.
        foreach (var (verb, consumer) in ((string, string)[])[("create", "other"), ("update", "c")])
        {
            foreach (var key in (string[])["bayou.dead_letters", @"bayou\u002edead_letters"])
            {
                var request = $$"""{"stream":"JOBS","consumer":"{{consumer}}","config":{"metadata":{"{{key}}":"AUDIT"} } }""";
                var answer = await guest.Connection.RequestAsync($"$JS.API.BAYOU.consumers.{verb}", Encoding.UTF8.GetBytes(request));
                Assert.Contains("with a client library", answer.Text, StringComparison.Ordinal);
            }
        }

        var only = Assert.Single((await owner.Connection.AskJetStreamAsync("CONSUMER.LIST.JOBS")).GetProperty("consumers").EnumerateArray());
        Assert.Equal("OWN", only.GetProperty("dead_letters").GetProperty("stream").GetString());
    }

    [Fact]
    public async Task Consumer_keeps_its_stream_for_letters_while_a_key_waits()
    {
        const string waits = """ ,"bayou.order_by":"subject","bayou.on_dead_letter":"wait" """;
        await using var servers = new ConfiguredServers();
        var client = await servers.ConnectAsync(await servers.StartAsync(BayouServer, ""));
        foreach (var stream in (string[])["JOBS", "OLD", "NEW"])
        {
            await client.CreateAsync(stream);
        }

        await client.PutConsumerAsync("JOBS", LettersIn("OLD", waits));
        await client.PublishAsync("JOBS.a", "a");
        await client.Connection.RequestAsync((await client.PullAsync("JOBS")).ReplyTo, "+TERM"u8);
        await client.ExpectAsync("OLD", "a");
        await UntilAsync(() => client.Connection.AskJetStreamAsync("CONSUMER.INFO.JOBS.c"), static info => CountUnstored(info) == 0);

        Assert.Contains("keys wait for dead letters in the stream OLD", await RefusalAsync(client, "NEW", waits), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stream_of_a_policy_that_refuses_all_letters_stops_no_consumer()
    {
        const int Count = 1300;
        const string Push = """ "deliver_subject":"workers","max_ack_pending":100, """;
        await using var servers = new ConfiguredServers();
        var client = await servers.ConnectAsync(await servers.StartAsync(BayouServer, """bayou { consumers { "*.*": { dead_letters: DEAD } } }"""));
        await client.CreateAsync("JOBS", "\"retention\":\"workqueue\",");
        await client.CreateAsync("DEAD", "\"max_msg_size\":1,");
        await client.PutConsumerAsync("JOBS", Push);

        // Tools read a configuration and send it back, with the values of the policy in it.
        await client.PutConsumerAsync("JOBS", Push + LettersIn("DEAD") + "\"description\":\"edited\",");
        var jobs = client.Connection.Subscribe("workers");
        for (var i = 0; i < Count; i++)
        {
            client.Send("JOBS.a", "job");
        }

        for (var i = 0; i < Count; i++)
        {
            client.Connection.Publish((await jobs.NextAsync()).ReplyTo, "+TERM"u8);
        }

        await UntilAsync(() => client.Connection.AskJetStreamAsync("CONSUMER.INFO.JOBS.c"), static info => CountUnstored(info) == Count);
        Assert.Equal(Count, await CountAsync(client, "JOBS"));
    }

    private static int CountUnstored(JsonElement info) => info.GetProperty("dead_letters").GetProperty("num_unstored").GetInt32();

    private static string LettersIn(string stream, string more = "") => $$""" "metadata":{"bayou.dead_letters":"{{stream}}"{{more}} }, """;

    private static async Task<string> RefusalAsync(StreamClient client, string stream, string more = "") =>
        (await Assert.ThrowsAsync<InvalidOperationException>(() => client.PutConsumerAsync("JOBS", LettersIn(stream, more)))).Message;
}
