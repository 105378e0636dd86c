using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>After a random history, Bayou on the files of nats-server answers as nats-server does when it starts on them again.</summary>
public sealed class HistoryTests
{
    private const string ChaCha = "key: \"the first secret\", cipher: chachapoly";
    private const string Aes = "key: \"the first secret\", cipher: aes";

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 18)];

    [Theory]
    [InlineData(false, Aes)]
    [InlineData(true, ChaCha, Traits = ["Stage", "long"])]
    public Task Bayou_answers_as_nats_server_does_on_the_same_files(bool isKilled, string encryption) => CompareAsync(TestSeed.Value, isKilled, encryption);

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Stage", "long")]
    public Task Bayou_answers_as_nats_server_does_after_many_histories(int offset) =>
        CompareAsync(TestSeed.Value + 1 + offset, isKilled: offset % 2 == 0, ((string[])["", ChaCha, Aes])[offset % 3]);

    /// <summary>No file has the position of a source whose messages are purged, or the values that a consumer of the last ones has yet to get.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Positions_that_only_memory_had_are_those_after_a_restart_of_nats_server()
    {
        using var site = new Site();
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await client.CreateStreamAsync("KEYS");
            await client.CreateStreamAsync("ALL", ""","sources":[{"name":"KEYS"}]""");
            foreach (var key in "abb")
            {
                await client.StoreAsync($"KEYS.{key}", "value");
            }

            await client.CreateConsumerAsync("KEYS", "latest", ""","ack_policy":"explicit","deliver_policy":"last_per_subject","filter_subject":"KEYS.*" """);
            await client.AnswerAsync(Assert.Single(await client.PullAsync("KEYS", "latest", 1)), "+ACK");
            await Client.UntilAsync(async () => (await client.StateOfAsync("ALL")).Number("messages") == 3);
            await client.AskJetStreamAsync("STREAM.PURGE.ALL");
            await nats.InterruptAsync();
        }

        foreach (var start in (Func<Task<ServerProcess>>[])[site.StartBayouAsync, site.StartNatsServerAsync])
        {
            await using var server = await start();
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            var inbox = client.Subscribe(UniqueName.Inbox());
            client.Publish("$JS.API.CONSUMER.MSG.NEXT.KEYS.latest", "2"u8, inbox.Subject);
            Assert.Equal(("KEYS.b", "KEYS.b"), ((await inbox.NextAsync()).Subject, (await inbox.NextAsync()).Subject));
            await client.StoreAsync("KEYS.c", "new");
            await Client.UntilAsync(async () => (await client.StateOfAsync("ALL")).Number("messages") > 0);
            var copied = await client.AskJetStreamAsync("STREAM.MSG.GET.ALL", """{"seq":4}""");
            Assert.Equal("KEYS.c", copied.GetProperty("message").GetProperty("subject").GetString());
        }
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Messages_that_were_deleted_before_a_purge_stay_deleted()
    {
        using var site = new Site();
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await client.CreateStreamAsync("S");
            for (var i = 0; i < 10; i++)
            {
                await client.StoreAsync("S.a", "value");
            }

            await client.AskJetStreamAsync("STREAM.MSG.DELETE.S", """{"seq":2,"no_erase":true}""");
            await client.AskJetStreamAsync("STREAM.MSG.DELETE.S", """{"seq":8,"no_erase":true}""");
            await client.AskJetStreamAsync("STREAM.PURGE.S", """{"seq":5}""");
            await nats.InterruptAsync();
        }

        await using var bayou = await site.StartBayouAsync();
        await using var later = await NatsConnection.ConnectAsync(site.Port);
        var state = (await later.AskJetStreamAsync("STREAM.INFO.S", """{"deleted_details":true}""")).GetProperty("state");
        Assert.Equal((5, 5, "[8]"), (state.Number("first_seq"), state.Number("messages"), state.GetProperty("deleted").ToString()));
    }

    /// <summary>The jobs are older than the last message of the stream that copies them, so a position by time would pass over them.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Source_that_had_no_room_gets_the_jobs_that_its_work_queue_has_kept()
    {
        Assert.SkipUnless(Site.KeepsJobsForSources, "Only nats-server 2.14 keeps jobs for a source; BAYOU_NATS_SERVER names one.");
        const string Copy = ""","discard":"new","sources":[{"name":"JOBS"}]""";
        using var site = new Site();
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await client.CreateStreamAsync("JOBS", ""","retention":"workqueue" """);
            await client.CreateStreamAsync("ALL", Copy + ""","max_msg_size":200""");
            await Client.UntilAsync(async () => (await client.StateOfAsync("JOBS")).Number("consumer_count") == 1);
            await client.StoreAsync("JOBS.a", new string('x', 300));
            await client.StoreAsync("ALL.own", "first");
            await client.StoreAsync("ALL.own", "second");
            await client.AskJetStreamAsync("STREAM.PURGE.ALL", """{"keep":1}""");
            await client.AskJetStreamAsync("STREAM.UPDATE.ALL", $$"""{"name":"ALL","subjects":["ALL.>"]{{Copy}},"max_msgs":1}""");
            Assert.Equal(1, (await client.StateOfAsync("JOBS")).Number("messages"));
            await nats.InterruptAsync();
        }

        await using var bayou = await site.StartBayouAsync();
        await using var later = await NatsConnection.ConnectAsync(site.Port);
        await later.AskJetStreamAsync("STREAM.UPDATE.ALL", $$"""{"name":"ALL","subjects":["ALL.>"]{{Copy}} }""");
        await Client.UntilAsync(async () => (await later.StateOfAsync("ALL")).Number("messages") == 2);
        await Client.UntilAsync(async () => (await later.StateOfAsync("JOBS")).Number("messages") == 0);
    }

    [Theory]
    [InlineData("""{"name":"I","filter_subject":"I.a"},{"name":"I","filter_subject":"I.b"}""")]
    [InlineData("""{"name":"I","opt_start_seq":1}""")]
    [Trait("Stage", "long")]
    public async Task Sources_of_an_interest_stream_copy_nothing_again_after_their_messages_were_purged(string sources)
    {
        Assert.SkipUnless(Site.KeepsJobsForSources, "Only nats-server 2.14 keeps jobs for a source; BAYOU_NATS_SERVER names one.");
        using var site = new Site();
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await client.CreateStreamAsync("I", ""","retention":"interest" """);
            await client.CreateConsumerAsync("I", "slow", ""","ack_policy":"explicit" """);
            await client.CreateStreamAsync("ALL", $""","sources":[{sources}]""");
            foreach (var key in "baaa")
            {
                await client.StoreAsync($"I.{key}", "old");
            }

            await Client.UntilAsync(async () => (await client.StateOfAsync("ALL")).Number("messages") == 4
                && (await client.AskJetStreamAsync("CONSUMER.LIST.I")).GetProperty("consumers").EnumerateArray()
                    .All(static consumer => consumer.Number("num_ack_pending") == 0));
            await client.AskJetStreamAsync("STREAM.PURGE.ALL");
            await nats.InterruptAsync();
        }

        await using var bayou = await site.StartBayouAsync();
        await using var later = await NatsConnection.ConnectAsync(site.Port);
        await later.StoreAsync("I.a", "new");
        await Client.UntilAsync(async () => (await later.StateOfAsync("ALL")).Number("messages") > 0);
        var copied = (await later.AskJetStreamAsync("STREAM.MSG.GET.ALL", """{"seq":5}""")).GetProperty("message");
        Assert.Equal("new"u8.ToArray(), copied.GetProperty("data").GetBytesFromBase64());
    }

    internal static void AssertSame(List<string> ofNats, List<string> ofBayou, int seed)
    {
        // After a purge nats-server 2.9 forgets some messages that its file still has as pending.
        ofBayou = ofBayou.FindAll(line => !Site.IsNats29 || !line.Contains(" gets again ", StringComparison.Ordinal) || ofNats.Contains(line));
        Assert.True(ofNats.Count > 200, $"Only {ofNats.Count} answers were compared.");
        Assert.True(
            ofNats.SequenceEqual(ofBayou), $"Seed {seed}.\nOnly nats-server:\n{Some(ofNats.Except(ofBayou))}\nOnly Bayou:\n{Some(ofBayou.Except(ofNats))}");

        static string Some(IEnumerable<string> lines) => string.Join('\n', lines.Take(8).Select(static line => line[..Math.Min(line.Length, 150)]));
    }

    private static async Task CompareAsync(int seed, bool isKilled, string encryption)
    {
        using var site = new Site(encryption);
        var history = new RandomHistory(seed, encryption.Length > 0);
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await history.RunAsync(client, steps: 700);
            await (isKilled ? nats.KillAsync() : nats.InterruptAsync());
        }

        var files = site.ListNatsFiles();
        var ofBayou = await ObserveAsync(await site.StartBayouAsync());
        Assert.Equal(files, site.ListNatsFiles());
        AssertSame(await ObserveAsync(await site.StartNatsServerAsync()), ofBayou, seed);

        async Task<List<string>> ObserveAsync(ServerProcess started)
        {
            await using var server = started;
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            var seen = await history.ObserveAsync(client);
            Assert.DoesNotContain("Unobserved exception", server.Log, StringComparison.Ordinal);
            return seen;
        }
    }
}
