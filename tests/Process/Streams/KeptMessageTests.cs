using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>No message goes that no reader got, and none that cannot be stored holds up others.</summary>
public sealed class KeptMessageTests(KeptMessageTests.Server running) : IClassFixture<KeptMessageTests.Server>
{
    private const string Queue = "\"retention\":\"workqueue\",";

    private readonly string _origin = $"O{Guid.NewGuid():N}";
    private readonly string _copy = $"C{Guid.NewGuid():N}";

    [Fact]
    public async Task EditAndResetOfAConsumer_LeaveTheJobsThatItSkips()
    {
        await using var client = await FillAsync(Queue, "mail", "sms");
        await client.PutConsumerAsync(_origin, $"\"filter_subject\":\"{_origin}.sms\",");
        var sms = await client.PullAsync(_origin);
        await client.PutConsumerAsync(_origin);
        await PublishAsync(client, "skipped", "next");
        await client.Connection.RequestAsync(sms.ReplyTo, "+ACK"u8);
        await client.Connection.AskJetStreamAsync($"CONSUMER.RESET.{_origin}.c", """{"seq":4}""");
        await client.Connection.RequestAsync((await client.PullAsync(_origin)).ReplyTo, "+ACK"u8);
        await client.ExpectAsync(_origin, "mail skipped");

        await client.Connection.AskJetStreamAsync($"CONSUMER.RESET.{_origin}.c", """{"seq":1}""");
        await client.Connection.RequestAsync((await client.PullAsync(_origin)).ReplyTo, "+ACK"u8);
        await client.ExpectAsync(_origin, "skipped");
    }

    [Fact]
    public async Task MessagesBeforeTheLastOfTheirSubject_StayInAnInterestStream()
    {
        await using var client = await FillAsync("", "a", "b", "b", "b");
        await client.Connection.AskJetStreamAsync(
            $"STREAM.UPDATE.{_origin}", $$"""{"name":"{{_origin}}","subjects":["{{_origin}}.>"],"retention":"interest"}""");
        await client.PutConsumerAsync(_origin, $"\"deliver_policy\":\"last_per_subject\",\"filter_subject\":\"{_origin}.*\",");

        // The change makes the leader look for the last messages again, and by then one has a successor.
        await PublishAsync(client, "a");
        await client.PutConsumerAsync(_origin, $"\"deliver_policy\":\"last_per_subject\",\"filter_subject\":\"{_origin}.*\",\"max_deliver\":9,");
        for (var count = 0; count < 3; count++)
        {
            await client.Connection.RequestAsync((await client.PullAsync(_origin)).ReplyTo, "+ACK"u8);
        }

        await client.ExpectAsync(_origin, "b b");
        await client.Connection.AskJetStreamAsync($"CONSUMER.DELETE.{_origin}.c");
        await client.ExpectAsync(_origin, "b b");
    }

    /// <summary>Such a consumer is in no log.</summary>
    [Fact]
    public async Task OrderedConsumer_KeepsItsMessages_WhenItsStreamGetsInterestRetention()
    {
        await using var client = await FillAsync("");
        await client.Connection.AskJetStreamAsync(
            $"CONSUMER.CREATE.{_origin}.c",
            $$"""
            {"stream_name":"{{_origin}}","config":{"name":"c","ack_policy":"none","mem_storage":true,"num_replicas":1,"inactive_threshold":600000000000} }
            """);
        await client.Connection.AskJetStreamAsync(
            $"STREAM.UPDATE.{_origin}", $$"""{"name":"{{_origin}}","subjects":["{{_origin}}.>"],"retention":"interest"}""");
        await PublishAsync(client, "wanted");
        await client.Connection.AskJetStreamAsync($"CONSUMER.DELETE.{_origin}.c");
        await PublishAsync(client, "unwanted");
        Assert.Equal("wanted", Assert.Single(await client.ReadAsync(_origin)).Payload);
    }

    [Fact]
    public async Task MessagesUnderWayToTheLastConsumerOfAnInterestStream_GoWithIt()
    {
        await using var client = await FillAsync("\"retention\":\"interest\",");
        await DeleteConsumerUnderTrafficAsync(client, settings: "", afterEach: () => client.ExpectAsync(_origin, ""));
    }

    [Fact]
    public async Task MessagesUnderWayThatALeavingConsumerPassesOver_Stay()
    {
        const string FarAhead = "\"deliver_policy\":\"by_start_sequence\",\"opt_start_seq\":1000000000,";
        await using var client = await FillAsync("\"retention\":\"interest\",");
        await client.Connection.AskJetStreamAsync(
            $"CONSUMER.CREATE.{_origin}.keep", $$"""{"stream_name":"{{_origin}}","config":{ {{FarAhead}} "durable_name":"keep","ack_policy":"explicit"} }""");
        await DeleteConsumerUnderTrafficAsync(client, FarAhead);

        // The ack of one more message shows that all earlier removals are done.
        await client.PutConsumerAsync(_origin, $"\"filter_subject\":\"{_origin}.last\",");
        await PublishAsync(client, "last");
        await client.Connection.RequestAsync((await client.PullAsync(_origin)).ReplyTo, "+ACK"u8);
        var state = (await client.Connection.AskJetStreamAsync($"STREAM.INFO.{_origin}")).GetProperty("state");
        Assert.InRange(state.GetProperty("last_seq").GetInt32() - state.GetProperty("messages").GetInt32(), 0, 1);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task JobsThatASourceStartsBehindOrSetsAside_StayInTheQueue_AfterARestartToo()
    {
        await using (var client = await FillAsync(Queue, "a", "b", "large", "c"))
        {
            var advisories = client.Connection.Subscribe($"$JS.EVENT.ADVISORY.STREAM.MSG_SET_ASIDE.{_copy}");
            await client.CreateAsync(_copy, $$"""  "max_msg_size":3,"sources":[{"name":"{{_origin}}","opt_start_seq":2}],""");
            Assert.Equal(3, JsonElement.Parse((await advisories.NextAsync()).Payload).GetProperty("stream_seq").GetInt32());
            await client.ExpectAsync(_origin, "a large");
        }

        await using var again = await StreamClient.ConnectAsync(await running.KillAndRestartAsync());
        await PublishAsync(again, "d");
        await again.ExpectAsync(_copy, "b c d");
        await again.ExpectAsync(_origin, "a large");
    }

    [Theory]
    [InlineData("""{"name":"COPY","sources":[{"name":"ORIGIN"}]}""")]
    [InlineData("""{"name":"COPY","mirror":{"name":"ORIGIN"}}""")]
    public async Task OriginThatIsCreatedAgain_IsCopiedFromItsStart_Aloud(string copy)
    {
        await using var client = await FillAsync(Queue, "a", "b", "c");
        var advisories = client.Connection.Subscribe($"$JS.EVENT.ADVISORY.STREAM.ORIGIN_REPLACED.{_copy}");
        await client.Connection.AskJetStreamAsync(
            $"STREAM.CREATE.{_copy}", copy.Replace("COPY", _copy, StringComparison.Ordinal).Replace("ORIGIN", _origin, StringComparison.Ordinal));
        await client.ExpectAsync(_origin, "");
        await client.Connection.AskJetStreamAsync($"STREAM.DELETE.{_origin}");
        await client.CreateAsync(_origin, Queue);
        await PublishAsync(client, "d", "e");
        Assert.Equal(_origin, JsonElement.Parse((await advisories.NextAsync()).Payload).GetProperty("origin").GetString());
        await client.ExpectAsync(_copy, "a b c d e");
        await client.ExpectAsync(_origin, "");
    }

    [Fact]
    public async Task SourceByAConsumer_TakesNoJobThatAWiderFilterNowMatches()
    {
        await using var client = await FillAsync(Queue, "mail", "sms");
        await client.PutCopierAsync(_origin, $"\"filter_subject\":\"{_origin}.sms\",");
        var sources = $$$"""  "sources":[{"name":"{{{_origin}}}","consumer":{"name":"c","deliver_subject":"unused"}}],""";
        await client.CreateAsync(_copy, sources);
        await client.ExpectAsync(_origin, "mail");
        await PublishAsync(client, "sms");
        await client.ExpectAsync(_copy, "sms sms");

        await client.PutCopierAsync(_origin);
        await client.Connection.AskJetStreamAsync($"CONSUMER.RESET.{_origin}.c", """{"seq":1}""");
        await client.Connection.AskJetStreamAsync($"STREAM.UPDATE.{_copy}", $$"""{ {{sources}}"name":"{{_copy}}","max_msgs":100}""");
        await PublishAsync(client, "last");
        await client.ExpectAsync(_copy, "sms sms last");
        await client.ExpectAsync(_origin, "mail");
    }

    [Fact]
    public async Task SourceWithABlankInItsTransform_Copies_AndPassesOverAMessageThatCanNeverFit()
    {
        await using var client = await FillAsync("", "a", new string('b', 1000), "c");
        var transform = $"{{\"src\":\"{_origin}.*\",\"dest\":\"part.{{{{partition(3, 1)}}}}\"}}";
        await client.CreateAsync(_copy, $$"""  "max_bytes":900,"discard":"new","sources":[{"name":"{{_origin}}","subject_transforms":[{{transform}}]}],""");
        await client.ExpectAsync(_copy, "a c");
    }

    [Fact]
    public async Task WhatNoRecordCanHold_IsRefused()
    {
        await using var client = await FillAsync("\"allow_msg_schedules\":true,");
        var name = new string('a', 70_000);
        Assert.Equal(10097, CodeOf(await client.PublishAsync($"{_origin}.a", "", Block($"Nats-Msg-Id: {name}"))));
        var schedule = Block($"Nats-Schedule: @every 1s\r\nNats-Schedule-Target: {_origin}.{name}");
        Assert.Equal(10190, CodeOf(await client.PublishAsync($"{_origin}.a", "", schedule)));
    }

    [Theory]
    [InlineData("NATS/1.0 408 Request Timeout\r\nK: v\r\n\r\n", "NATS/1.0\r\nK: v\r\n\r\n")]
    [InlineData("NATS/1.0\r\nNats-Stream-Source: W 1000 > >\r\nK: v\r\nNats-Marker-Reason: MaxAge\r\n\r\n", "NATS/1.0\r\nK: v\r\n\r\n")]
    [InlineData("NATS/1.0\r\nBayou-Denied-Subject: true\r\nK: v\r\n\r\n", "NATS/1.0\r\nK: v\r\n\r\n")]
    [InlineData("NATS/1.0\r\nNats-Subject: a\r\n\r\n", "NATS/1.0\r\nNats-Subject: a\r\nBayou-Published-By: client\r\n\r\n")]
    public async Task WhatOnlyTheServerSays_MeansNothingFromAClient(string sent, string stored)
    {
        await using var client = await FillAsync("");
        await client.PublishAsync($"{_origin}.a", "x", sent);
        Assert.Equal([("x", stored)], await client.ReadAsync(_origin));
    }

    [Fact]
    public async Task MessageWithoutARealHeaderBlock_HoldsUpNoRepublishing()
    {
        await using var client = await FillAsync($$"""  "republish":{"src":"{{_origin}}.>","dest":"{{_copy}}.>"},""");
        var republished = client.Connection.Subscribe($"{_copy}.>");
        await client.PublishAsync($"{_origin}.a", "odd", block: "N");
        await PublishAsync(client, "next");
        Assert.Equal(("odd", "next"), ((await republished.NextAsync()).Text, (await republished.NextAsync()).Text));
    }

    [Fact]
    public async Task AtomicBatchOnCountersThatAreNotUtf8_IsStoredWhole_AndNoNumberIsReadable()
    {
        await using var own = new Server();
        var server = await own.GetAsync();
        await using var client = await StreamClient.ConnectAsync(server);
        await client.CreateAsync(_origin, "\"allow_msg_counter\":true,\"allow_atomic\":true,");
        const string Increment = "Nats-Incr: +7000000000001\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence:";
        client.Send($"{_origin}.\u00fe", "", Block($"{Increment} 1"));
        client.Send($"{_origin}.\u00ff", "", Block($"{Increment} 2"));
        var ack = await client.PublishAsync($"{_origin}.\u00fe", "", Block($"{Increment} 3\r\nNats-Batch-Commit: 1"));
        Assert.Equal((3, "14000000000002"), (ack.GetProperty("seq").GetInt32(), ack.GetProperty("val").GetString()));

        await server.KillAsync();
        foreach (var file in Directory.EnumerateFiles(server.Launch.Directory, "*", SearchOption.AllDirectories).Where(static file => !IsBallast(file)))
        {
            Assert.Equal(-1, (await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken)).AsSpan().IndexOf("00000000000"u8));
        }

        static bool IsBallast(string file) => Path.GetFileName(file) == "BALLAST";
    }

    private static string Block(string lines) => $"NATS/1.0\r\n{lines}\r\n\r\n";

    private static int CodeOf(JsonElement ack) => ack.GetProperty("error").GetProperty("err_code").GetInt32();

    /// <summary>Creates the origin, with a message for each word.</summary>
    private async Task<StreamClient> FillAsync(string settings, params string[] words)
    {
        var client = await StreamClient.ConnectAsync(await running.GetAsync());
        await client.CreateAsync(_origin, settings);
        await PublishAsync(client, words);
        return client;
    }

    private async Task DeleteConsumerUnderTrafficAsync(StreamClient client, string settings, Func<Task>? afterEach = null)
    {
        for (var round = 0; round < 10; round++)
        {
            await client.PutConsumerAsync(_origin, settings);
            var deleting = client.Connection.AskJetStreamAsync($"CONSUMER.DELETE.{_origin}.c");
            await Task.WhenAll(Enumerable.Range(0, 10).Select(async _ =>
            {
                while (!deleting.IsCompleted)
                {
                    await PublishAsync(client, "late");
                }
            }));
            await deleting;
            await (afterEach?.Invoke() ?? Task.CompletedTask);
        }
    }

    private async Task PublishAsync(StreamClient client, params string[] words)
    {
        foreach (var word in words)
        {
            Assert.False((await client.PublishAsync($"{_origin}.{word}", word)).TryGetProperty("error", out _));
        }
    }

    public sealed class Server : RunningServer
    {
        protected override string Configuration => """jetstream { key: "a key for these tests" }""";
    }
}
