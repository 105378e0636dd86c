using System.Globalization;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>Mirrors, sources and republishing on one server, whose store is encrypted.</summary>
public sealed class CopyTests(KeptMessageTests.Server running) : IClassFixture<KeptMessageTests.Server>
{
    private const string Queue = "\"retention\":\"workqueue\",";

    private readonly string _origin = $"O{Guid.NewGuid():N}";
    private readonly string _copy = $"C{Guid.NewGuid():N}";

    private string Source => $$"""  "sources":[{"name":"{{_origin}}"}],""";

    private string Mirror => $$"""  "mirror":{"name":"{{_origin}}"},""";

    [Fact]
    public async Task DirectGets_AreSharedWithTheMirror_ButOnlyForWhatTheOriginHasToo()
    {
        await using var client = await FillAsync("\"allow_direct\":true,", "a");
        await client.PutCopyAsync(_copy, Mirror);
        await client.ExpectAsync(_copy, "a");
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        for (var answerers = new HashSet<bool>(); answerers.Count < 2; timeout.Token.ThrowIfCancellationRequested())
        {
            var answer = await GetAsync(client, "a");
            Assert.Equal("a", answer.Text);
            answerers.Add(answer.Headers.Contains($"Nats-Stream: {_copy}", StringComparison.Ordinal));
        }

        await client.Connection.AskJetStreamAsync($"STREAM.PURGE.{_origin}");
        Assert.All([await GetAsync(client, "a"), await GetAsync(client, "a")], static answer => Assert.Equal("404", answer.Headers[9..12]));
        foreach (var value in Enumerable.Range(0, 40).Select(static number => $"v{number}"))
        {
            await client.PublishAsync($"{_origin}.a", value);
            Assert.Equal(value, (await GetAsync(client, "a")).Text);
        }
    }

    [Theory]
    [InlineData("true", "a", "204")]
    [InlineData("false", "", "503")]
    public async Task DirectGetsForADeletedOrigin_AreAnsweredByItsMirror_IfTheOriginAnsweredThem(string allowed, string text, string end)
    {
        await using var client = await FillAsync($"\"allow_direct\":{allowed},", "a");
        await client.PutCopyAsync(_copy, Mirror + "\"allow_direct\":true,");
        await client.ExpectAsync(_copy, "a");
        await client.Connection.AskJetStreamAsync($"STREAM.DELETE.{_origin}");
        Assert.Equal(text, (await GetAsync(client, "a")).Text);

        var batch = client.Connection.Subscribe(UniqueName.Inbox());
        client.Connection.Publish($"$JS.API.DIRECT.GET.{_origin}", """{"seq":1,"batch":5}"""u8, batch.Subject);
        var first = await batch.NextAsync();
        Assert.Equal((text, end), (first.Text, (text.Length > 0 ? await batch.NextAsync() : first).Headers[9..12]));
    }

    [Fact]
    public async Task Republishing_IsWholeOnceAndInOrder_WhileItsStreamIsEditedAndKeepsOneMessage()
    {
        const int Rounds = 10, Burst = 200;
        await using var client = await FillAsync(SettingsOf(round: 0));
        var heard = client.Connection.Subscribe($"{_copy}.>");
        for (var round = 0; round < Rounds; round++)
        {
            // The first message after the answer to an edit has the new subject. The others are under way during the next edit.
            await client.PublishAsync($"{_origin}.a", $"{round * Burst}");
            for (var i = 1; i < Burst; i++)
            {
                client.Send($"{_origin}.a", $"{(round * Burst) + i}");
            }

            await client.PutCopyAsync(_origin, $"\"subjects\":[\"{_origin}.>\"]," + SettingsOf(round + 1), "UPDATE");
        }

        await PublishAsync(client, "end");
        for (var i = 0; i < Rounds * Burst; i++)
        {
            var message = await heard.NextAsync();
            Assert.Equal($"{i}", message.Text);
            Assert.True(i % Burst > 0 || message.Subject == $"{_copy}.{i / Burst}.a", message.Subject);
        }

        Assert.Equal("end", (await heard.NextAsync()).Text);

        string SettingsOf(int round) => $$"""  "max_msgs":1,"republish":{"src":"{{_origin}}.>","dest":"{{_copy}}.{{round}}.>"},""";
    }

    [Fact]
    public async Task EachMessageOverALimitOfSize_IsAnnouncedAndCounted_FromTheAnswerToTheEditOn()
    {
        await using var client = await FillAsync("", "large");
        var (advisories, before) = (client.Connection.Subscribe($"$JS.EVENT.ADVISORY.STREAM.MSG_SET_ASIDE.{_copy}"), await CountSkippedAsync());
        await client.PutCopyAsync(_copy, Source);
        await client.ExpectAsync(_copy, "large");
        await client.PutCopyAsync(_copy, Source + "\"max_msg_size\":3,", "UPDATE");
        Array.ForEach(["four", "large", "a"], word => client.Send($"{_origin}.a", word));
        await client.ExpectAsync(_copy, "large a");
        Assert.Equal((2, 3), (SequenceIn(await advisories.NextAsync()), SequenceIn(await advisories.NextAsync())));
        Assert.Equal(before + 2, await CountSkippedAsync());
    }

    [Theory]
    [InlineData("", "a b c")]
    [InlineData("\"duplicate_window\":120000000000,", "a c")]
    [Trait("Stage", "extended")]
    public async Task RepeatedIdsOfSources_AreDroppedOnlyWithAWindow_AfterARestoreToo(string window, string expected)
    {
        var other = $"{_origin}2";
        await using var client = await FillAsync("");
        await client.CreateAsync(other);
        await client.PutCopyAsync(_copy, $$"""{{window}}"sources":[{"name":"{{_origin}}"},{"name":"{{other}}"}],""");
        await client.PublishAsync($"{_origin}.a", "a", "NATS/1.0\r\nNats-Msg-Id: 1\r\n\r\n");
        await client.ExpectAsync(_copy, "a");
        await (await client.SaveAsync(_copy))();
        await client.PublishAsync($"{other}.b", "b", "NATS/1.0\r\nNats-Msg-Id: 1\r\n\r\n");
        await client.PublishAsync($"{other}.c", "c");
        await client.ExpectAsync(_copy, expected);
    }

    [Fact]
    public async Task SourceThatIsRemovedAndAddedAgain_BringsEachMessageOnce()
    {
        await using var client = await FillAsync("", "a");
        await client.PutCopyAsync(_copy, Source);
        await client.ExpectAsync(_copy, "a");
        await client.PutCopyAsync(_copy, "", "UPDATE");
        await PublishAsync(client, "b", "c");
        Assert.Single(await client.ReadAsync(_copy));
        await client.PutCopyAsync(_copy, Source, "UPDATE");
        await client.ExpectAsync(_copy, "a b c");
    }

    /// <summary>The source is away while its origin is restored and grows beyond the old position, and has no message left that shows a time.</summary>
    [Fact]
    public async Task OriginThatIsRestoredFromAnOlderBackup_IsCopiedFromTheEndOfTheBackup()
    {
        await using var client = await FillAsync("", "a");
        var restoreAsync = await client.SaveAsync(_origin);
        await PublishAsync(client, "b", "c");
        await client.PutCopyAsync(_copy, Source);
        await client.ExpectAsync(_copy, "a b c");
        await client.PutCopyAsync(_copy, "", "UPDATE");
        await client.Connection.AskJetStreamAsync($"STREAM.PURGE.{_copy}");

        await restoreAsync();
        await PublishAsync(client, "d", "e", "f");
        await client.PutCopyAsync(_copy, Source, "UPDATE");
        await client.ExpectAsync(_copy, "d e f");
    }

    /// <summary>The mirror between them is restored from an older backup, and a source that reads it directly has no message left that shows a time.</summary>
    [Theory]
    [InlineData("stays", false)]
    [InlineData("is purged", false)]
    [InlineData("is restored too", false)]
    [InlineData("is restored too", true)]
    public async Task SourceThatIsAheadOfARestoredMirror_GetsJustTheNewMessages(string origin, bool byConsumer)
    {
        await using var client = await FillAsync("", "a");
        var (mirror, source) = await MirrorAsync(client, byConsumer);
        var (restoreOriginAsync, restoreMirrorAsync) = (await client.SaveAsync(_origin), await client.SaveAsync(mirror));
        await PublishAsync(client, "b", "c");
        await client.PutCopyAsync(_copy, source);
        await client.ExpectAsync(_copy, "a b c");
        await client.PutCopyAsync(_copy, "", "UPDATE");
        await (byConsumer ? Task.CompletedTask : client.Connection.AskJetStreamAsync($"STREAM.PURGE.{_copy}"));

        await (origin switch
        {
            "is purged" => client.Connection.AskJetStreamAsync($"STREAM.PURGE.{_origin}"),
            "is restored too" => restoreOriginAsync(),
            _ => Task.CompletedTask,
        });
        await restoreMirrorAsync();
        if (origin == "is purged" || byConsumer)
        {
            // The source meets the mirror while that is still behind it.
            await client.PutCopyAsync(_copy, source, "UPDATE");
            using var timeout = new CancellationTokenSource(Timeouts.Long);
            while ((await client.Connection.AskJetStreamAsync($"STREAM.INFO.{_copy}")).GetProperty("sources")[0] is var state
                && state.GetProperty("active").GetInt64() < 0 && !state.TryGetProperty("error", out _))
            {
                await Task.Delay(20, timeout.Token);
            }
        }

        await PublishAsync(client, "d", "e", "f");
        await client.ExpectAsync(mirror, origin == "stays" ? "a b c d e f" : "a d e f");
        await client.PutCopyAsync(_copy, source, "UPDATE");
        await client.ExpectAsync(_copy, byConsumer ? "a b c d e f" : "d e f");
    }

    /// <summary>The source copies its last messages after the new ones were published, so its time does not tell the two apart.</summary>
    [Fact]
    public async Task LaggingSourceOfARestoredMirror_GetsTheNewMessagesOfARestoredOrigin()
    {
        await using var client = await FillAsync("", "a");
        var (mirror, source) = await MirrorAsync(client, withConsumer: false);
        var (restoreOriginAsync, restoreMirrorAsync) = (await client.SaveAsync(_origin), await client.SaveAsync(mirror));
        await PublishAsync(client, "b", "c");
        await client.ExpectAsync(mirror, "a b c");
        await restoreOriginAsync();
        await PublishAsync(client, "d", "e");
        await client.ExpectAsync(mirror, "a b c d e");
        await client.Connection.AskJetStreamAsync($"STREAM.MSG.DELETE.{mirror}", """{"seq":5,"no_erase":true}""");
        await client.Connection.AskJetStreamAsync($"STREAM.MSG.DELETE.{mirror}", """{"seq":4,"no_erase":true}""");
        await client.PutCopyAsync(_copy, source);
        await client.ExpectAsync(_copy, "a b c");
        await client.PutCopyAsync(_copy, "", "UPDATE");

        await restoreMirrorAsync();
        await client.ExpectAsync(mirror, "a d e");
        await client.PutCopyAsync(_copy, source, "UPDATE");
        await client.ExpectAsync(_copy, "a b c d e");
    }

    [Fact]
    public async Task MirrorOfARestoredOrigin_KeepsWhatItHas_AndGetsWhatFollowsTheBackup()
    {
        await using var client = await FillAsync("", "a");
        var restoreAsync = await client.SaveAsync(_origin);
        await PublishAsync(client, "b", "c");
        await client.PutCopyAsync(_copy, Mirror);
        await client.ExpectAsync(_copy, "a b c");
        await restoreAsync();
        await PublishAsync(client, "d");
        await client.ExpectAsync(_copy, "a b c d");
    }

    [Theory]
    [InlineData(true, 10214)]
    [InlineData(false, 10217)]
    public async Task CopyByAConsumer_SaysWhatIsWrongWithIt_AndTakesNoJobUntilThatIsMended(bool isMirror, int code)
    {
        await using var client = await FillAsync(Queue, "a");
        var origin = $$$"""{"name":"{{{_origin}}}","consumer":{"name":"c","deliver_subject":"unused"}}""";
        await client.PutCopyAsync(_copy, isMirror ? $"\"mirror\":{origin}," : $"\"sources\":[{origin}],");
        await ExpectErrorAsync(10014);
        await client.PutConsumerAsync(_origin);
        await ExpectErrorAsync(code);
        Assert.Single(await client.ReadAsync(_origin));

        await client.Connection.AskJetStreamAsync($"CONSUMER.DELETE.{_origin}.c");
        await client.PutCopierAsync(_origin);
        await client.ExpectAsync(_copy, "a");

        async Task ExpectErrorAsync(int expected)
        {
            using var timeout = new CancellationTokenSource(Timeouts.Long);
            while (!(await client.Connection.AskJetStreamAsync($"STREAM.INFO.{_copy}")).GetProperty(isMirror ? "mirror" : "sources").GetRawText()
                .Contains($"\"err_code\":{expected}", StringComparison.Ordinal))
            {
                await Task.Delay(20, timeout.Token);
            }
        }
    }

    [Fact]
    public async Task CopyOfAWorkQueue_TakesNoPlaceOfAConsumer_AndHoldsNoJobOnceItIsDeleted()
    {
        await using var client = await FillAsync(Queue + "\"max_consumers\":1,");
        await client.PutCopyAsync(_copy, Source + "\"max_msgs\":1,\"discard\":\"new\",");
        await client.PutConsumerAsync(_origin);
        await PublishAsync(client, "a", "b");
        await client.Connection.RequestAsync((await client.PullAsync(_origin)).ReplyTo, "+ACK"u8);
        await client.Connection.RequestAsync((await client.PullAsync(_origin)).ReplyTo, "+ACK"u8);
        await client.ExpectAsync(_origin, "b");
        await client.Connection.AskJetStreamAsync($"STREAM.DELETE.{_copy}");
        await client.ExpectAsync(_origin, "");
    }

    [Fact]
    public async Task JobThatNoConsumerOfAnInterestCopyWants_StaysInTheQueue_Aloud()
    {
        await using var client = await FillAsync(Queue);
        var advisories = client.Connection.Subscribe($"$JS.EVENT.ADVISORY.STREAM.MSG_SET_ASIDE.{_copy}");
        await client.PutCopyAsync(_copy, Source + "\"retention\":\"interest\",");
        await client.PutConsumerAsync(_copy, $"\"filter_subject\":\"{_origin}.b\",");
        await PublishAsync(client, "a", "b");
        Assert.Equal(1, SequenceIn(await advisories.NextAsync()));
        await client.ExpectAsync(_copy, "b");
        await client.ExpectAsync(_origin, "a");
    }

    [Theory]
    [InlineData("true", "b")]
    [InlineData("false", "a b")]
    public async Task Mirror_RollsUpIfItAllowsThatItself(string allowed, string expected)
    {
        await using var client = await FillAsync("\"allow_rollup_hdrs\":true,", "a");
        await client.PutCopyAsync(_copy, Mirror + $"\"allow_rollup_hdrs\":{allowed},");
        await client.ExpectAsync(_copy, "a");
        await client.PublishAsync($"{_origin}.a", "b", "NATS/1.0\r\nNats-Rollup: sub\r\n\r\n");
        await client.ExpectAsync(_copy, expected);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("K: v\r\n", "NATS/1.0\r\nK: v\r\n\r\n")]
    public async Task Mirror_DropsTheHeadersOfBatchesAndExpectations(string own, string expected)
    {
        await using var client = await FillAsync("\"allow_atomic\":true,");
        await client.PutCopyAsync(_copy, Mirror);
        await client.PublishAsync($"{_origin}.a", "a", $"NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: 1\r\n{own}Nats-Batch-Commit: 1\r\n\r\n");
        await client.PublishAsync($"{_origin}.a", "b", $"NATS/1.0\r\n{own}Nats-Expected-Last-Sequence: 1\r\n\r\n");
        await client.ExpectAsync(_copy, "a b");
        Assert.Equal([("a", expected), ("b", expected)], await client.ReadAsync(_copy));
    }

    private static int SequenceIn(NatsMessage advisory) => JsonElement.Parse(advisory.Payload).GetProperty("stream_seq").GetInt32();

    private Task<NatsMessage> GetAsync(StreamClient client, string word) =>
        client.Connection.RequestAsync($"$JS.API.DIRECT.GET.{_origin}.{_origin}.{word}", []);

    private async Task<int> CountSkippedAsync()
    {
        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri((await running.GetAsync()).Monitoring, "/metrics"), TestContext.Current.CancellationToken);
        var line = page.Split('\n').Single(static line => line.StartsWith("bayou_streaming_messages_skipped_total", StringComparison.Ordinal));
        return int.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }

    /// <summary>Creates the origin, with a message for each word.</summary>
    /// <summary>Makes a mirror of the origin, and returns its name and the settings of a stream that has it as its source.</summary>
    private async Task<(string Name, string Source)> MirrorAsync(StreamClient client, bool withConsumer)
    {
        var (name, consumer) = ($"M{_copy}", withConsumer ? ""","consumer":{"name":"c","deliver_subject":"unused"}""" : "");
        await client.PutCopyAsync(name, Mirror);
        await client.ExpectAsync(name, "a");
        await (withConsumer ? client.PutCopierAsync(name) : Task.CompletedTask);
        return (name, $$"""  "sources":[{"name":"{{name}}"{{consumer}} }],""");
    }

    private async Task<StreamClient> FillAsync(string settings, params string[] words)
    {
        var client = await StreamClient.ConnectAsync(await running.GetAsync());
        await client.CreateAsync(_origin, settings);
        await PublishAsync(client, words);
        return client;
    }

    private async Task PublishAsync(StreamClient client, params string[] words)
    {
        foreach (var word in words)
        {
            Assert.False((await client.PublishAsync($"{_origin}.{word}", word)).TryGetProperty("error", out _));
        }
    }
}
