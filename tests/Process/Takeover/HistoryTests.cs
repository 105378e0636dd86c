using Bayou.ProcessTests.Backups;
using Bayou.ProcessTests.Streams;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>After a random history, Bayou on the files of nats-server answers as nats-server does when it starts on them again.</summary>
public sealed class HistoryTests
{
    internal const string Accounts = """
        accounts {
          A { jetstream: enabled, users: [ { user: A, password: A } ] }
          B { jetstream: enabled, users: [ { user: B, password: B } ] }
        }
        """;

    private const string ChaCha = "key: \"the first secret\", cipher: chachapoly";
    private const string Aes = "key: \"the first secret\", cipher: aes";

    /// <summary>Each six have all kinds of stops and of encryption. <c>BAYOU_HISTORIES</c> sets their number.</summary>
    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, CountOr(18))];

    [Theory]
    [InlineData(false, Aes)]
    [InlineData(true, ChaCha, Traits = ["Stage", "long"])]
    public Task Bayou_answers_as_nats_server_does_on_the_same_files(bool isKilled, string encryption) => CompareAsync(TestSeed.Value, isKilled, encryption);

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Stage", "long")]
    public Task Bayou_answers_as_nats_server_does_after_many_histories(int offset) =>
        CompareAsync(TestSeed.Value + 1 + offset, isKilled: offset % 2 == 0, ((string[])["", ChaCha, Aes])[offset % 3]);

    /// <summary>Only memory has the values that a consumer of the last ones has yet to get, and before 2.15 the position of a purged source.</summary>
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
            await Eventually.HoldsAsync(async () => (await client.StateOfAsync("ALL")).Number("messages") == 3);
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
            await Eventually.HoldsAsync(async () => (await client.StateOfAsync("ALL")).Number("messages") > 0);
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
            await Eventually.HoldsAsync(async () => (await client.StateOfAsync("JOBS")).Number("consumer_count") == 1);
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
        await Eventually.HoldsAsync(async () => (await later.StateOfAsync("ALL")).Number("messages") == 2);
        await Eventually.HoldsAsync(async () => (await later.StateOfAsync("JOBS")).Number("messages") == 0);
    }

    /// <summary>The second message is older than the last one of the stream that copies it, so a position by time would pass over it.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Source_that_lags_and_has_no_message_left_goes_on_where_it_was()
    {
        Assert.SkipUnless(Site.NatsVersion.Minor >= 15, "Only nats-server 2.15 notes the positions of sources; BAYOU_NATS_SERVER names one.");
        const string Copy = ""","discard":"new","sources":[{"name":"S"}]""";
        using var site = new Site();
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await client.CreateStreamAsync("S");
            await client.CreateStreamAsync("ALL", Copy + ""","max_bytes":450""");
            await client.StoreAsync("S.copied", "small");
            await Eventually.HoldsAsync(async () => (await client.StateOfAsync("ALL")).Number("messages") == 1);
            await client.StoreAsync("ALL.own", new string('x', 200));
            await client.StoreAsync("S.waiting", new string('x', 200));
            await client.StoreAsync("ALL.own", "small");
            await client.AskJetStreamAsync("STREAM.MSG.DELETE.ALL", """{"seq":1}""");
            await nats.InterruptAsync();
        }

        foreach (var start in (Func<Task<ServerProcess>>[])[site.StartBayouAsync, site.StartNatsServerAsync])
        {
            await using var server = await start();
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await client.AskJetStreamAsync("STREAM.UPDATE.ALL", $$"""{"name":"ALL","subjects":["ALL.>"]{{Copy}} }""");
            await client.StoreAsync("S.new", "small");
            await Eventually.HoldsAsync(async () => (await client.StateOfAsync("ALL")).Number("last_seq") > 3);
            var copied = await client.AskJetStreamAsync("STREAM.MSG.GET.ALL", """{"seq":4}""");
            Assert.Equal("S.waiting", copied.GetProperty("message").GetProperty("subject").GetString());
        }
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

            await Eventually.HoldsAsync(async () => (await client.StateOfAsync("ALL")).Number("messages") == 4
                && (await client.AskJetStreamAsync("CONSUMER.LIST.I")).GetProperty("consumers").EnumerateArray()
                    .All(static consumer => consumer.Number("num_ack_pending") == 0));
            await client.AskJetStreamAsync("STREAM.PURGE.ALL");
            await nats.InterruptAsync();
        }

        await using var bayou = await site.StartBayouAsync();
        await using var later = await NatsConnection.ConnectAsync(site.Port);
        await later.StoreAsync("I.a", "new");
        await Eventually.HoldsAsync(async () => (await later.StateOfAsync("ALL")).Number("messages") > 0);
        var copied = (await later.AskJetStreamAsync("STREAM.MSG.GET.ALL", """{"seq":5}""")).GetProperty("message");
        Assert.Equal("new"u8.ToArray(), copied.GetProperty("data").GetBytesFromBase64());
    }

    /// <summary>
    /// From 2.14 on, nats-server copies through a consumer, which it acknowledges late. Here a client's consumer is given the settings of one. It has
    /// passed over the first message, and another consumer still needs the last.
    /// </summary>
    [Theory]
    [InlineData("src", """ "sources":[{"name":"I","opt_start_seq":2}] """)]
    [InlineData("mirror", """ "mirror":{"name":"I","opt_start_seq":2} """, Traits = ["Stage", "long"])]
    [Trait("Stage", "extended")]
    public async Task Messages_that_a_copy_has_stored_and_not_acknowledged_leave_their_origin(string kind, string origin)
    {
        const string Acks = ""","ack_policy":"explicit" """;
        using var site = new Site();
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await client.CreateStreamAsync("I", ""","retention":"interest" """);
            await client.CreateConsumerAsync("I", "first", Acks + ""","filter_subject":"I.a" """);
            await client.CreateConsumerAsync("I", "slow", Acks + ""","filter_subject":"I.d" """);
            await client.StoreAsync("I.a", "not copied");
            await client.CreateConsumerAsync("I", "copier", Acks + ""","deliver_policy":"new" """);
            foreach (var key in "bcd")
            {
                await client.StoreAsync($"I.{key}", "copied");
            }

            Assert.Equal(3, (await client.PullAsync("I", "copier", 3)).Count);
            await client.AskJetStreamAsync("STREAM.CREATE.ALL", $$"""{"name":"ALL",{{origin}}}""");
            await Eventually.HoldsAsync(async () => (await client.StateOfAsync("ALL")).Number("messages") == 3);
            await nats.InterruptAsync();
        }

        Directory.Delete(site.FileOf("I", "obs/first"), recursive: true);
        await File.WriteAllTextAsync(
            site.FileOf("I", "obs/copier/meta.inf"),
            $$"""{"durable_name":"copier","sourcing":true,"metadata":{"_nats.{{kind}}.acc":"$G","_nats.{{kind}}.stream":"ALL"} }""",
            TestContext.Current.CancellationToken);
        await using var bayou = await site.StartBayouAsync();
        await using var later = await NatsConnection.ConnectAsync(site.Port);
        await Eventually.HoldsAsync(async () => (await later.StateOfAsync("I")).Number("messages") <= 2);
        var state = await later.StateOfAsync("I");
        Assert.Equal((2, 1, 3), (state.Number("messages"), state.Number("first_seq"), (await later.StateOfAsync("ALL")).Number("messages")));
        await later.AskJetStreamAsync("STREAM.MSG.GET.I", """{"seq":4}""");
    }

    /// <summary>One origin is replaced while its copies are away, and the other one was in memory. Both outgrow the positions before they are read.</summary>
    [Fact]
    [Trait("Stage", "extended")]
    public async Task Copies_of_an_origin_that_was_created_again_get_its_first_messages()
    {
        using var site = new Site();
        var aside = Path.Combine(site.Store, "aside");
        string[] copies = ["ALL", "COPY", "KEPT"];
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await FillAsync(client, "S", "", count: 2);
            await FillAsync(client, "MEMORY", ""","storage":"memory" """, count: 2);
            await client.CreateStreamAsync("ALL", ""","sources":[{"name":"S"}]""");
            await client.CreateStreamAsync("KEPT", ""","sources":[{"name":"MEMORY"}]""");
            await client.AskJetStreamAsync("STREAM.CREATE.COPY", """{"name":"COPY","mirror":{"name":"S"}}""");
            await ExpectAsync(client, count: 2);
            await nats.InterruptAsync();
        }

        Array.ForEach(copies, copy => Directory.Move(site.FileOf(copy, ""), aside + copy));
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await client.AskJetStreamAsync("STREAM.DELETE.S");
            await FillAsync(client, "S", "", count: 3);
            await nats.InterruptAsync();
        }

        Array.ForEach(copies, copy => Directory.Move(aside + copy, site.FileOf(copy, "")));
        await using var bayou = await site.StartBayouAsync();
        await using var later = await NatsConnection.ConnectAsync(site.Port);
        await FillAsync(later, "MEMORY", ""","storage":"memory" """, count: 3);
        await ExpectAsync(later, count: 5);

        static async Task FillAsync(NatsConnection client, string stream, string settings, int count)
        {
            await client.CreateStreamAsync(stream, settings);
            await Task.WhenAll(Enumerable.Range(0, count).Select(_ => client.StoreAsync($"{stream}.a", "x")));
        }

        Task ExpectAsync(NatsConnection client, int count) =>
            Task.WhenAll(copies.Select(copy => Eventually.HoldsAsync(async () => (await client.StateOfAsync(copy)).Number("messages") == count)));
    }

    /// <summary>A power cut takes two of the four messages of each origin. One of them gives a sequence again while its copies are away.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Stage", "extended")]
    public async Task Copies_of_an_origin_that_has_lost_its_last_messages_get_each_message_once(bool isLive)
    {
        using Site site = new(), other = new(more: $"bayou {{ mirror {{ servers: [ {Fleet.UrlsOf([site.Port])} ], jetstream: true }} }}");
        var aside = Path.Combine(site.Store, "aside");
        string[] origins = isLive ? ["S"] : ["S", "T"];
        await using (var first = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            foreach (var origin in origins)
            {
                await client.CreateStreamAsync(origin);
                await client.CreateStreamAsync($"ALL{origin}", $$""","sources":[{"name":"{{origin}}"}]""");
                await client.AskJetStreamAsync($"STREAM.CREATE.COPY{origin}", $$"""{"name":"COPY{{origin}}","mirror":{"name":"{{origin}}"} }""");
                await PublishAsync(client, origin, "1234");
                await ExpectAsync(client, origin, "1 2 3 4");
            }

            await first.InterruptAsync();
        }

        foreach (var file in origins.SelectMany(origin => Directory.GetFiles(site.FileOf(origin, "msgs"))))
        {
            var bytes = await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken);
            File.Delete(file);
            if (Path.GetExtension(file) == ".blk")
            {
                await File.WriteAllBytesAsync(file, bytes[..(bytes.Length / 2)], TestContext.Current.CancellationToken);
            }
        }

        string[] away = isLive ? [] : ["ALLS", "ALLT", "COPYS", "COPYT"];
        Array.ForEach(away, copy => Directory.Move(site.FileOf(copy, ""), aside + copy));
        await using var nats = await site.StartNatsServerAsync();
        if (!isLive)
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await PublishAsync(client, "T", "5");
            await nats.InterruptAsync();
            Array.ForEach(away, copy => Directory.Move(aside + copy, site.FileOf(copy, "")));
        }

        await using var bayou = await (isLive ? other : site).StartBayouAsync();
        await Eventually.HoldsAsync(async () =>
            !isLive || (await Programs.TryAsync([ServerProgram.Path, "mirror", "finish", "--server", bayou.Monitoring.ToString()])).ExitCode == 0);
        await using var later = await NatsConnection.ConnectAsync(bayou.Port);
        foreach (var origin in origins)
        {
            await PublishAsync(later, origin, "678");
            await ExpectAsync(later, origin, origin == "S" ? "1 2 3 4 6 7 8" : "1 2 3 4 5 6 7 8");
        }

        static async Task PublishAsync(NatsConnection client, string origin, string payloads)
        {
            foreach (var payload in payloads)
            {
                await client.StoreAsync($"{origin}.a", $"{payload}");
            }
        }

        static async Task ExpectAsync(NatsConnection client, string origin, string payloads)
        {
            await new StreamClient(client).ExpectAsync($"ALL{origin}", payloads);
            await new StreamClient(client).ExpectAsync($"COPY{origin}", payloads);
        }
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Source_copies_nothing_again_of_an_origin_that_is_restored_after_the_takeover()
    {
        using var site = new Site();
        await using var nats = await site.StartNatsServerAsync();
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        await client.CreateStreamAsync("S", "");
        await client.StoreAsync("S.a", "old");
        var saved = await new Inventory(client, "").SaveStreamsAsync();
        await client.CreateStreamAsync("ALL", ""","sources":[{"name":"S"}]""");
        await Eventually.HoldsAsync(async () => (await client.StateOfAsync("ALL")).Number("messages") == 1);
        await client.AskJetStreamAsync("STREAM.DELETE.S");
        await nats.InterruptAsync();

        await using var bayou = await site.StartBayouAsync();
        await using var later = await NatsConnection.ConnectAsync(site.Port);
        await new Inventory(later, "").RestoreStreamsAsync(saved, copies: []);
        await later.StoreAsync("S.b", "new");
        await Eventually.HoldsAsync(async () => (await later.StateOfAsync("ALL")).Number("messages") > 1);
        Assert.Equal("S.b", (await later.AskJetStreamAsync("STREAM.MSG.GET.ALL", """{"seq":2}""")).GetProperty("message").GetProperty("subject").GetString());
    }

    /// <summary>The number of histories that <c>BAYOU_HISTORIES</c> asks for.</summary>
    internal static int CountOr(int usual) => int.TryParse(Environment.GetEnvironmentVariable("BAYOU_HISTORIES"), out var count) ? count : usual;

    /// <summary>Observes both accounts of <see cref="Accounts"/>.</summary>
    internal static async Task<List<string>> ObserveAsync(int port, Func<Observation, Task<List<string>>> observe)
    {
        await using var first = await NatsConnection.ConnectAsync(port, user: "A");
        await using var second = await NatsConnection.ConnectAsync(port, user: "B");
        return [.. (await Task.WhenAll(observe(new Observation(first, "A")), observe(new Observation(second, "B")))).SelectMany(static lines => lines)];
    }

    private static async Task CompareAsync(int seed, bool isKilled, string encryption)
    {
        using var site = new Site(encryption, Accounts);
        await using var nats = await site.StartNatsServerAsync();
        var unacknowledged = await Task.WhenAll(RunAsync("A", seed, steps: 1000), RunAsync("B", ~seed, steps: 100));
        using var comparison = new Comparison([site], isKilled, seed, await ObserveAsync(site.Port, static server => server.OfStreamsAsync()))
        {
            Unacknowledged = [.. unacknowledged.SelectMany(static lines => lines)],
        };
        await comparison.StopAsync(nats);

        var files = site.ListNatsFiles();
        var ofBayou = await ObserveAllAsync(await site.StartBayouAsync());
        Assert.Equal(files, site.ListNatsFiles());
        await comparison.AssertAsync(await ObserveAllAsync(await site.StartNatsServerAsync()), ofBayou);

        async Task<IEnumerable<string>> RunAsync(string account, int ofAccount, int steps)
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port, user: account);
            var history = new RandomHistory(ofAccount, encryption.Length > 0);
            await history.RunAsync(client, steps);
            return history.UnacknowledgedIn(account);
        }

        static async Task<List<string>> ObserveAllAsync(ServerProcess started)
        {
            await using var server = started;
            var seen = await ObserveAsync(server.Port, static server => server.OfAllAsync());
            Assert.DoesNotContain("Unobserved exception", server.Log, StringComparison.Ordinal);
            return seen;
        }
    }
}
