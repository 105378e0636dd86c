using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>Commands for channels on a stream, and what its clients see afterwards.</summary>
[Trait("Stage", "extended")]
public sealed class StreamAdministrationTests
{
    [Fact]
    public async Task Deleted_message_is_not_counted_any_more_and_limits_of_the_server_hold()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory.File("server.conf"), "jetstream { max_file_store: 1MB }", TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", directory.File("server.conf")] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await nats.AskJetStreamAsync("CONSUMER.CREATE.S.c", """{"stream_name":"S","config":{"durable_name":"c","filter_subject":"S"}}""");
        for (var i = 0; i < 3; i++)
        {
            await nats.RequestAsync("S", "x"u8);
        }

        await server.AdministerAsync("channel delete-message *S 2");
        Assert.Equal(2, (await nats.AskJetStreamAsync("STREAM.INFO.S")).GetProperty("state").GetProperty("messages").GetInt32());
        Assert.Equal(2, (await nats.AskJetStreamAsync("CONSUMER.INFO.S.c")).GetProperty("num_pending").GetInt32());

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(
            () => nats.AskJetStreamAsync("STREAM.CREATE.LARGE", """{"name":"LARGE","max_bytes":2000000}"""));
        Assert.Contains("10047", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_dry_run_is_refused_like_the_change_itself_and_changes_nothing()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory.File("server.conf"), "jetstream { max_file_store: 1MB }", TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", directory.File("server.conf")] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await server.AdministerAsync("stream add S --set max_consumers=1");
        await server.AdministerAsync("stream add JOBS --set retention=\"workqueue\"");
        await server.AdministerAsync("channel create tea");
        await server.AdministerAsync("stream add CUPS --subjects tea");
        await server.AdministerAsync("consumer add S c");
        await server.AdministerAsync("consumer add JOBS all");
        var before = await ReadAllAsync();

        string[] refused =
        [
            "stream add NEW --max-bytes 2MB", "stream add NEW --subjects S", "stream add NEW --replicas 3", "stream add NEW --set max_mesages=1",
            "stream add S --subjects other", "stream add s", "stream edit S --max-bytes 2MB", "stream edit S --subjects JOBS",
            "stream edit S --set storage=\"memory\"", "consumer add S second", "consumer add JOBS second", "consumer add NONE c",
            "consumer add S c --set max_deliver=3", "consumer edit S c --set deliver_policy=\"new\"", "consumer edit S c --dead-letters NONE",
            """stream edit tea --set metadata={"bayou.capture":"on"}""",
        ];
        foreach (var command in refused)
        {
            Assert.Equal(await RefuseAsync(command), await RefuseAsync($"{command} --dry-run"));
        }

        string[] passed =
        [
            "stream add NEW --max-bytes 1KB --set allow_msg_ttl=true", "stream add S --set max_consumers=1", "stream edit S --subjects a",
            "consumer add S c", "consumer edit S c --dead-letters JOBS",
        ];
        foreach (var command in passed)
        {
            await server.AdministerAsync($"{command} --dry-run");
        }

        Assert.Equal(before, await ReadAllAsync());

        Task<string> RefuseAsync(string command) => server.AdministerAsync(command, exitCode: 1);

        async Task<string> ReadAllAsync()
        {
            var streams = (await nats.AskJetStreamAsync("STREAM.LIST")).GetProperty("streams").EnumerateArray();
            var consumers = (await nats.AskJetStreamAsync("CONSUMER.LIST.S")).GetProperty("consumers").EnumerateArray();
            var level = (await server.GetPageAsync("/bayou/cluster")).GetProperty("level");
            return $"{level} {string.Join(' ', streams.Concat(consumers).Select(static info => info.GetProperty("config")))}";
        }
    }

    [Fact]
    public async Task The_environment_may_name_the_monitoring_port()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        var said = await Programs.RunAsync(["env", $"NATS_URL={server.Monitoring}", ServerProgram.Path, "stream", "add", "S"]);
        Assert.StartsWith("Stream S is created", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task New_streams_are_created_and_listed_without_elections()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.USED", """{"name":"USED"}""");
        await nats.AskJetStreamAsync("STREAM.CREATE.BLANK", """{"name":"BLANK"}""");
        await nats.AskJetStreamAsync("STREAM.CREATE.LATE", """{"name":"LATE","first_seq":100}""");
        await nats.RequestAsync("USED", "x"u8);
        var listed = (await server.GetPageAsync("/bayou/streams")).GetProperty("streams").EnumerateArray();
        Assert.All(listed, static stream => Assert.NotNull(stream.GetProperty("leader").GetString()));
        Assert.Equal(0, (await server.GetPageAsync("/bayou/cluster")).GetProperty("groups").GetProperty("without_leader").GetInt32());

        var states = (await nats.AskJetStreamAsync("STREAM.LIST")).GetProperty("streams").EnumerateArray().Select(static info => info.GetProperty("state"));
        Assert.Equal(
            [(0, 0, 0), (0, 100, 99), (1, 1, 1)],
            states.Select(static state =>
                (state.GetProperty("messages").GetInt32(), state.GetProperty("first_seq").GetInt32(), state.GetProperty("last_seq").GetInt32())));
        using var http = new HttpClient();
        Assert.Matches(@"(?m)^bayou_streaming_channels_led(\{.*\})? 1\b", await http.GetStringAsync(
            new Uri(server.Monitoring, "/metrics"), TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Channels_are_listed_without_streams_and_an_empty_one_is_shown_without_a_trace()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await server.AdministerAsync("channel create empty");
        var client = await StanClient.ConnectAsync(nats, "watcher");
        await client.SubscribeAsync("last", static request => request.DurableName = "keeper");

        Assert.Contains("2 of 2 channels", await server.AdministerAsync("channel list"), StringComparison.Ordinal);
        Assert.Contains("keeper", await server.AdministerAsync("channel subscriptions --limit 1"), StringComparison.Ordinal);

        // Any first read wakes the channel, and its election is an entry.
        await server.GetPageAsync("/bayou/messages?channel=empty");
        var before = await CommitOfAsync();
        Assert.Equal("Channel empty is empty.\n", await Programs.RunAsync([ServerProgram.Path, "channel", "show", "empty", "-s", $"127.0.0.1:{server.Port}"]));
        Assert.Equal(before, await CommitOfAsync());

        async Task<long> CommitOfAsync() =>
            (await server.GetPageAsync("/bayou/groups?channel=empty")).GetProperty("groups")[0].GetProperty("replicas")[0].GetProperty("commit").GetInt64();
    }

    [Fact]
    public async Task List_has_the_same_state_as_the_info()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","subjects":["s.*"],"max_msgs_per_subject":1}""");
        foreach (var subject in (string[])["s.a", "s.b", "s.c", "s.b"])
        {
            await nats.RequestAsync(subject, "x"u8);
        }

        var state = (await nats.AskJetStreamAsync("STREAM.INFO.S")).GetProperty("state").GetRawText();
        Assert.Contains("\"num_subjects\":3", state, StringComparison.Ordinal);
        Assert.Equal(state, (await nats.AskJetStreamAsync("STREAM.LIST")).GetProperty("streams")[0].GetProperty("state").GetRawText());
    }

    [Fact]
    public async Task Resend_follows_a_republished_message_and_no_forged_one()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","subjects":["s.>"],"republish":{"src":"s.>","dest":"copy.>"}}""");
        await nats.AskJetStreamAsync("STREAM.CREATE.C", """{"name":"C","subjects":["copy.>","public","$JS.EVENT.ADVISORY.FORGED"]}""");
        await nats.RequestAsync("public", """{"type":"io.nats.jetstream.advisory.v1.max_deliver","stream":"S","stream_seq":1}"""u8);
        nats.Send(Operations.PublishWithHeaders("public", "NATS/1.0\r\nNats-Stream: S\r\nNats-Subject: s.secret\r\n\r\n", "x"u8));
        await server.WaitForPageAsync("/bayou/messages?stream=C", static page => page.GetProperty("count").GetInt32() == 2);
        await nats.RequestAsync("s.a", "x"u8);
        await server.WaitForPageAsync("/bayou/messages?stream=C", static page => page.GetProperty("count").GetInt32() == 3);

        Assert.Equal("Sent 2 messages to public in stream C, stored as 4, 5.\n", await server.AdministerAsync("stream resend C 1 2"));
        Assert.Equal("Sent 1 message to s.a in stream S, stored as 2.\n", await server.AdministerAsync("stream resend C 3"));

        // Imitations on the subjects that the server uses too, and one of a dead letter. They come after the copy of the last message.
        await server.WaitForPageAsync("/bayou/messages?stream=C", static page => page.GetProperty("count").GetInt32() == 6);
        await nats.RequestAsync("$JS.EVENT.ADVISORY.FORGED", """{"type":"io.nats.jetstream.advisory.v1.max_deliver","stream":"S","stream_seq":1}"""u8);
        nats.Send(Operations.PublishWithHeaders("copy.a", "NATS/1.0\r\nNats-Stream: S\r\nNats-Subject: s.secret\r\n\r\n", "x"u8));
        await server.WaitForPageAsync("/bayou/messages?stream=C", static page => page.GetProperty("count").GetInt32() == 8);
        Assert.DoesNotContain("in stream S", await server.AdministerAsync("stream resend C 7 8 --dry-run"), StringComparison.Ordinal);

        var stan = await StanClient.ConnectAsync(nats);
        await stan.PublishAsync("secret", "x");
        await stan.TryPublishAsync("failed", "x"u8, static message => message.Reply = "secret?sequence=1&deliveries=1");
        Assert.Equal("Sent 1 message to channel failed.\n", await server.AdministerAsync("channel resend failed 1"));
    }

    [Fact]
    public async Task Empty_subject_purges_nothing_and_reading_is_not_audited()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await nats.RequestAsync("S", "x"u8);

        var (_, output) = await Programs.TryAsync([ServerProgram.Path, "stream", "purge", "S", "--subject", "", "-s", server.Monitoring.ToString()]);
        Assert.Contains("The subject is empty", output, StringComparison.Ordinal);
        var page = await server.GetPageAsync("/bayou/stream?stream=S");
        Assert.Equal(1, page.GetProperty("info").GetProperty("state").GetProperty("messages").GetInt32());
        Assert.Equal(1, (await nats.AskJetStreamAsync("INFO")).GetProperty("api").GetProperty("total").GetInt32());
    }
}
