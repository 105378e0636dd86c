using System.Text.Json;
using Bayou.ProcessTests.Takeover;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.ProcessTests.Streams.ConfiguredServers;

namespace Bayou.ProcessTests.Streams;

/// <summary>Streams move from a running nats-server to Bayou, and back.</summary>
[Trait("Stage", "extended")]
public sealed class LiveMigrationTests : IAsyncDisposable
{
    private const string Accounts = """
        accounts {
          A { jetstream: enabled, users: [ { user: a, password: a } ] }
          B { jetstream: enabled, users: [ { user: b, password: b } ] }
        }
        """;

    private const string Logins = "accounts { A { user: a, password: a }, B { user: b, password: b } }";
    private const string Interest = "\"retention\":\"interest\",";
    private const string Queue = "\"retention\":\"workqueue\",";

    private readonly ConfiguredServers _servers = new();

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    [Fact]
    public async Task Streams_follow_the_old_server_are_opened_with_their_consumers_and_go_back()
    {
        var old = await _servers.StartAsync(NatsServer, Accounts);
        var (there, thereB) = (await _servers.ConnectAsync(old, "a"), await _servers.ConnectAsync(old, "b"));
        await FillAsync(there, "ORDERS", "", 1, 5);
        await there.PublishAsync("ORDERS.\u00c3\u00bc", "6", "NATS/1.0\r\nNats-Msg-Id: six\r\nb: 1\r\na:2\r\nb: 3\r\n\r\n");
        await FillAsync(there, "JOBS", Queue, 1, 4);
        await FillAsync(there, "LAST", "\"max_msgs_per_subject\":2,\"storage\":\"memory\",", 1, 3);
        await FillAsync(there, "GONE", "", 1, 1);
        await FillAsync(thereB, "ORDERS", "", 7, 7);
        await there.PutCopyAsync("ALL", "\"sources\":[{\"name\":\"ORDERS\"}],");
        await there.PutCopyAsync("COPY", "\"mirror\":{\"name\":\"ORDERS\"},");
        await there.PutConsumerAsync("ORDERS");
        await there.PutConsumerAsync("JOBS");
        var server = await _servers.StartAsync(BayouServer, Accounts + MirrorOf(Logins, old), "key: \"a key for the new store\"");
        var (here, hereB) = (await _servers.ConnectAsync(server, "a"), await _servers.ConnectAsync(server, "b"));
        await ExpectEqualAsync(there, here, "ORDERS", "JOBS", "LAST", "GONE");

        // Whatever happens there from now on happens here too, and reading has taken no job away.
        await TakeAsync(there, "ORDERS", acknowledges: [true, true, false]);
        await TakeAsync(there, "JOBS", acknowledges: [false, true]);
        await there.Connection.AskJetStreamAsync("STREAM.MSG.DELETE.LAST", """{"seq":3}""");
        await there.PublishAsync("LAST.x", "4");
        await there.Connection.AskJetStreamAsync("STREAM.DELETE.GONE");
        await FillAsync(there, "LATER", "", 1, 3);
        await there.Connection.AskJetStreamAsync("STREAM.PURGE.LATER");
        await there.ExpectAsync("ALL", "1 2 3 4 5 6");
        await there.ExpectAsync("COPY", "1 2 3 4 5 6");
        await there.ExpectAsync("JOBS", "1 3 4");
        await there.Connection.AskJetStreamAsync("STREAM.PURGE.ALL");
        await ExpectEqualAsync(there, here, "ORDERS", "JOBS", "LAST", "LATER", "ALL", "COPY");
        await UntilAsync(
            () => here.Connection.RequestAsync("$JS.API.STREAM.INFO.GONE", []), static info => info.Text.Contains("10059", StringComparison.Ordinal));
        Assert.True((await here.Connection.RequestAsync("ORDERS.x", "early"u8)).IsNoResponders);
        Assert.Contains("10008", (await here.Connection.RequestAsync("$JS.API.STREAM.PURGE.ORDERS", [])).Text, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(() => here.PutConsumerAsync("JOBS"));
        Assert.Matches(@"A/JOBS +copying +4 +4 +0 +3 +3", (await MirrorAsync(server, "status")).Output);

        Assert.Contains("would leave out: A/ORDERS", (await MirrorAsync(server, "finish", "--stream", "A/ALL")).Output, StringComparison.Ordinal);
        Assert.Equal((0, "Clients publish here from now on. Streams: 1, consumers: 0.\n"), await MirrorAsync(server, "finish", "--stream", "B/ORDERS"));
        Assert.Equal(2, (await hereB.PublishAsync("ORDERS.x", "8")).GetProperty("seq").GetInt32());
        Assert.Contains("Clients would publish here", (await MirrorAsync(server, "finish", "--dry-run")).Item2, StringComparison.Ordinal);
        Assert.Equal((0, "Clients publish here from now on. Streams: 6, consumers: 2.\n"), await MirrorAsync(server, "finish"));

        Assert.True((await here.PublishAsync("ORDERS.x", "6", "NATS/1.0\r\nNats-Msg-Id: six\r\n\r\n")).GetProperty("duplicate").GetBoolean());
        Assert.Equal(7, (await here.PublishAsync("ORDERS.x", "7")).GetProperty("seq").GetInt32());
        Assert.Equal(4, (await here.PublishAsync("LATER.x", "4")).GetProperty("seq").GetInt32());
        await here.PublishAsync("LAST.x", "5");
        Assert.Equal("3 4", await TakeAsync(here, "ORDERS", acknowledges: [true, true]));
        Assert.Equal("1 3", await TakeAsync(here, "JOBS", acknowledges: [true, false]));
        await here.ExpectAsync("JOBS", "3 4");
        await here.ExpectAsync("LAST", "4 5");
        await here.ExpectAsync("ALL", "7");
        await here.ExpectAsync("COPY", "1 2 3 4 5 6 7");
        await hereB.ExpectAsync("ORDERS", "7 8");

        var again = await _servers.StartAsync(NatsServer, Accounts);
        var back = await _servers.ConnectAsync(again, "a");
        string[] copy = [ServerProgram.Path, "copy", "--server", $"nats://a:a@127.0.0.1:{server.Port}", "--to", $"nats://a:a@127.0.0.1:{again.Port}"];
        Assert.Contains("LAST: 2 messages, 0 consumers, now with file storage\n", await Programs.RunAsync(copy), StringComparison.Ordinal);
        await ExpectEqualAsync(here, back, "ORDERS", "JOBS", "LAST", "LATER", "COPY");
        Assert.Equal(("5", "3"), (await TakeAsync(back, "ORDERS", acknowledges: [true]), await TakeAsync(back, "JOBS", acknowledges: [true])));
        Assert.Equal(8, (await back.PublishAsync("ORDERS.x", "8")).GetProperty("seq").GetInt32());
        await back.ExpectAsync("ALL", "7 8");
        Assert.Contains("Nothing is copied", (await Programs.TryAsync(copy)).Output, StringComparison.Ordinal);
    }

    /// <summary>Two commands may finish at once, and a stream of interest that one of them has opened drops the messages of a consumer that goes.</summary>
    [Fact]
    public async Task Finish_moves_the_consumer_of_another_try_on_and_never_deletes_it()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await there.CreateAsync("S", Interest);
        await there.PutConsumerAsync("S");
        await PublishAsync(there, "S", 1, 3);
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "S");

        // This try creates the consumer, and cannot open the stream.
        await here.Connection.AskJetStreamAsync("STREAM.CREATE.RIVAL", """{"name":"RIVAL","subjects":["S.x"]}""");
        Assert.Contains("but not these: S (subjects overlap", (await MirrorAsync(server, "finish")).Output, StringComparison.Ordinal);
        await here.Connection.AskJetStreamAsync("STREAM.DELETE.RIVAL");
        await TakeAsync(there, "S", acknowledges: [true, true, true]);
        await there.ExpectAsync("S", "");
        await ExpectEqualAsync(there, here, "S");

        // A deletion would end this request.
        var waiting = here.PullAsync("S");
        await UntilAsync(() => here.Connection.AskJetStreamAsync("CONSUMER.INFO.S.c"), static info => info.GetProperty("num_waiting").GetInt32() == 1);
        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);
        await here.PublishAsync("S.x", "4");
        Assert.Equal("4", (await waiting).Text);
    }

    /// <summary>A consumer that exists takes no list of pending messages. Between the tries it gets message 3 by a filter that it then gives up.</summary>
    [Fact]
    public async Task Finish_is_refused_if_the_consumer_of_another_try_lacks_pending_messages()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await LeaveOfFormerFilterAsync(there, "S", acknowledges: false);
        await there.PublishAsync("S.y", "3");
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "S");
        await here.Connection.AskJetStreamAsync("STREAM.CREATE.RIVAL", """{"name":"RIVAL","subjects":["S.x"]}""");
        for (var tries = 0; tries < 2; tries++)
        {
            Assert.Contains("but not these: S (subjects overlap", (await MirrorAsync(server, "finish")).Output, StringComparison.Ordinal);
        }

        await here.Connection.AskJetStreamAsync("STREAM.DELETE.RIVAL");
        Assert.Equal("3", await TakeAsync(there, "S", acknowledges: [false]));
        await there.PutConsumerAsync("S", "\"filter_subject\":\"S.z\",");

        Assert.Contains("c has not got its pending messages: delete it here", (await MirrorAsync(server, "finish")).Output, StringComparison.Ordinal);
        await here.Connection.AskJetStreamAsync("CONSUMER.DELETE.S.c");
        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);
        Assert.Equal(3, (await here.Connection.AskJetStreamAsync("CONSUMER.INFO.S.c")).GetProperty("num_ack_pending").GetInt32());
    }

    [Fact]
    public async Task Finish_is_refused_while_encrypted_messages_do_not_fit_their_stream()
    {
        var old = await _servers.StartAsync(NatsServer, Accounts);
        var there = await _servers.ConnectAsync(old, "a");
        await FillAsync(there, "S", "\"max_bytes\":150,", 1, 3);
        var server = await _servers.StartAsync(BayouServer, Accounts + MirrorOf(Logins, old), "key: \"a key for the new store\"");
        var here = await _servers.ConnectAsync(server, "a");
        await ExpectEqualAsync(there, here, "S");

        Assert.Contains("raise its max_bytes on the other server to 225", (await MirrorAsync(server, "finish")).Output, StringComparison.Ordinal);
        await there.Connection.AskJetStreamAsync("STREAM.UPDATE.S", """{"name":"S","subjects":["S.>"],"max_bytes":225}""");
        Assert.Equal((0, "Clients publish here from now on. Streams: 1, consumers: 0.\n"), await MirrorAsync(server, "finish"));
        await here.ExpectAsync("S", "1 2 3");
    }

    [Fact]
    public async Task Finish_is_refused_while_a_subject_is_not_UTF8()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await FillAsync(there, "S", "\"max_msgs_per_subject\":1,", 1, 1);
        await there.PublishAsync("S.caf\u00e9", "2");
        await there.PublishAsync("S.caf\u00e8", "3");
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "S");

        Assert.Contains("seems not to be UTF-8", (await MirrorAsync(server, "finish")).Output, StringComparison.Ordinal);
        await there.Connection.AskJetStreamAsync("STREAM.MSG.DELETE.S", """{"seq":2}""");
        await there.Connection.AskJetStreamAsync("STREAM.MSG.DELETE.S", """{"seq":3}""");
        await ExpectEqualAsync(there, here, "S");
        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);
    }

    /// <summary>Each of these messages counts 34 bytes.</summary>
    [Fact]
    public async Task Mirror_that_discards_new_messages_waits_for_room()
    {
        const string Mirror = "\"discard\":\"new\",\"mirror\":{\"name\":\"S\"},";
        var here = await _servers.ConnectAsync(await _servers.StartAsync(BayouServer, ""));
        await FillAsync(here, "S", "", 1, 5);
        await here.PutCopyAsync("COUNT", Mirror + "\"max_msgs\":2,");
        await here.PutCopyAsync("BYTES", Mirror + "\"max_bytes\":110,");
        await here.PutCopyAsync("LAST", Mirror + "\"max_msgs\":2,\"max_msgs_per_subject\":2,");
        await here.ExpectAsync("LAST", "4 5");
        foreach (var (stream, held) in ((string, string)[])[("COUNT", "1 2"), ("BYTES", "1 2 3")])
        {
            await UntilAsync(
                () => here.Connection.RequestAsync($"$JS.API.STREAM.INFO.{stream}", []),
                static info => ((string[])["the stream is full", "\"messages\":5"]).Any(info.Text.Contains));
            await here.ExpectAsync(stream, held);
            await here.PutCopyAsync(stream, Mirror, "UPDATE");
            await here.ExpectAsync(stream, "1 2 3 4 5");
        }
    }

    [Fact]
    public async Task Copy_names_the_limit_of_a_stream_with_too_many_consumers()
    {
        var server = await _servers.StartAsync(BayouServer, "");
        var here = await _servers.ConnectAsync(server);
        await FillAsync(here, "S", "", 1, 1);
        await here.PutConsumerAsync("S");
        await here.Connection.AskJetStreamAsync("CONSUMER.CREATE.S.d", """{"stream_name":"S","config":{"durable_name":"d","ack_policy":"explicit"}}""");
        await here.Connection.AskJetStreamAsync("STREAM.UPDATE.S", """{"name":"S","subjects":["S.>"],"max_consumers":1}""");

        var (exitCode, output) = await CopyAsync(server, await _servers.StartAsync(NatsServer, ""));
        Assert.Contains("raise its max_consumers to 2", output, StringComparison.Ordinal);
        Assert.Equal(1, exitCode);
    }

    [Fact]
    public async Task Stream_is_not_copied_while_its_subjects_are_taken_or_its_account_has_no_room()
    {
        var old = await _servers.StartAsync(NatsServer, Accounts);
        var (there, thereB) = (await _servers.ConnectAsync(old, "a"), await _servers.ConnectAsync(old, "b"));
        await FillAsync(thereB, "LARGE", "", 1, 100);
        var limited = Accounts.Replace("B { jetstream: enabled", "B { jetstream { max_file: 1000 }", StringComparison.Ordinal);
        var server = await _servers.StartAsync(BayouServer, limited + MirrorOf(Logins, old));
        var here = await _servers.ConnectAsync(server, "a");
        await here.Connection.AskJetStreamAsync("STREAM.CREATE.RIVAL", """{"name":"RIVAL","subjects":["S.x"]}""");
        await FillAsync(there, "S", "", 1, 3);

        var status = (await MirrorAsync(server, "status")).Output;
        Assert.Contains("subjects overlap", status, StringComparison.Ordinal);
        Assert.Contains("its account has room for 1000", status, StringComparison.Ordinal);
        await server.WaitForLogAsync("subjects overlap");
        Assert.Contains("10059", (await here.Connection.RequestAsync("$JS.API.STREAM.INFO.S", [])).Text, StringComparison.Ordinal);

        await here.Connection.AskJetStreamAsync("STREAM.DELETE.RIVAL");
        await ExpectEqualAsync(there, here, "S");
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Finish_is_refused_while_clients_use_the_old_server_or_it_cannot_be_asked()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await FillAsync(there, "S", "", 1, 1);
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "S");

        var refusal = MirrorAsync(server, "finish");
        while (!refusal.IsCompleted)
        {
            await there.PublishAsync("S.x", "more");
            await Task.Delay(20, TestContext.Current.CancellationToken);
        }

        Assert.Contains("still being published to the other server, in: S.", (await refusal).Output, StringComparison.Ordinal);
        await there.PutConsumerAsync("S", "\"deliver_subject\":\"pushed\",");
        await there.Connection.Subscribe("pushed").NextAsync();
        await ExpectEqualAsync(there, here, "S");
        Assert.Contains("still reading from the other server, by: S > c.", (await MirrorAsync(server, "finish")).Output, StringComparison.Ordinal);

        await old.KillAsync();
        Assert.Contains("cannot be reached", (await MirrorAsync(server, "status")).Output, StringComparison.Ordinal);
        Assert.Equal(1, (await MirrorAsync(server, "finish")).ExitCode);
        Assert.Equal(0, (await MirrorAsync(server, "finish", "--force")).ExitCode);
        Assert.True((await here.PublishAsync("S.x", "own")).TryGetProperty("seq", out _));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Finish_keeps_what_came_since_a_consumer_chose_its_start_and_consumers_without_acks()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        foreach (var (stream, policy) in ((string, string)[])[("LAST", "last"), ("EACH", "last_per_subject")])
        {
            await FillAsync(there, stream, "", 1, 2);
            await there.PutConsumerAsync(stream, $"\"deliver_policy\":\"{policy}\",\"filter_subject\":\"{stream}.x\",");
            await PublishAsync(there, stream, 3, 4);
        }

        await there.Connection.AskJetStreamAsync(
            "CONSUMER.CREATE.LAST.named", """{"stream_name":"LAST","config":{"name":"named","ack_policy":"none","inactive_threshold":3600000000000}}""");
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "LAST", "EACH");

        Assert.Equal((0, "Clients publish here from now on. Streams: 2, consumers: 3.\n"), await MirrorAsync(server, "finish"));
        foreach (var stream in (string[])["LAST", "EACH"])
        {
            var pending = (await here.Connection.AskJetStreamAsync($"CONSUMER.INFO.{stream}.c")).GetProperty("num_pending").GetInt32();
            Assert.EndsWith("2 3 4", await TakeAsync(here, stream, acknowledges: new bool[pending]), StringComparison.Ordinal);
        }
    }

    /// <summary>The old server shows no lag for a last message that a full stream has refused.</summary>
    [Fact]
    public async Task Sources_go_on_at_the_message_that_they_had_no_room_for_and_copy_none_again()
    {
        const string Full = "\"discard\":\"new\",\"sources\":[{\"name\":\"IN\"}],";
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await FillAsync(there, "IN", "", 1, 4);
        await there.PutCopyAsync("FULL", Full + "\"max_msgs\":3,");
        await there.PutCopyAsync("SEQ", "\"sources\":[{\"name\":\"IN\",\"opt_start_seq\":2}],");
        await there.PutCopyAsync("TIME", "\"sources\":[{\"name\":\"IN\",\"opt_start_time\":\"2020-01-01T00:00:00Z\"}],");
        await there.PutCopyAsync("LATER", "\"sources\":[{\"name\":\"IN\",\"opt_start_seq\":6}],");
        await there.ExpectAsync("FULL", "1 2 3");
        await there.ExpectAsync("SEQ", "2 3 4");
        await there.ExpectAsync("TIME", "1 2 3 4");
        await there.Connection.AskJetStreamAsync("STREAM.PURGE.SEQ");
        await there.Connection.AskJetStreamAsync("STREAM.PURGE.TIME");
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "IN", "FULL", "SEQ", "TIME", "LATER");

        Assert.Equal((0, "Clients publish here from now on. Streams: 5, consumers: 0.\n"), await MirrorAsync(server, "finish"));
        await here.PutCopyAsync("FULL", Full, "UPDATE");
        await PublishAsync(here, "IN", 5, 6);
        await here.ExpectAsync("FULL", "1 2 3 4 5 6");
        await here.ExpectAsync("SEQ", "5 6");
        await here.ExpectAsync("TIME", "5 6");
        await here.ExpectAsync("LATER", "6");
    }

    /// <summary>Nor does it show a lag if the account has no room for the last message that a filter selects.</summary>
    [Fact]
    public async Task Source_with_a_filter_goes_on_at_the_message_that_its_account_had_no_room_for()
    {
        var old = await _servers.StartAsync(NatsServer, "accounts { A { jetstream { max_file: 2000 }, users: [ { user: a, password: a } ] } }");
        var there = await _servers.ConnectAsync(old, "a");
        await FillAsync(there, "IN", "\"storage\":\"memory\",", 1, 1);
        await there.PublishAsync("IN.y", "2");
        await there.PutCopyAsync("X", "\"sources\":[{\"name\":\"IN\",\"filter_subject\":\"IN.x\"}],");
        await there.PutCopyAsync("Y", "\"sources\":[{\"name\":\"IN\",\"filter_subject\":\"IN.y\"}],");
        await there.ExpectAsync("X", "1");
        await there.ExpectAsync("Y", "2");
        var server = await _servers.StartAsync(BayouServer, Accounts + MirrorOf("accounts { A { user: a, password: a } }", old));
        var here = await _servers.ConnectAsync(server, "a");
        await ExpectEqualAsync(there, here, "IN", "X", "Y");
        await there.Connection.AskJetStreamAsync("STREAM.PURGE.Y");

        // This look takes a second, which is as far as clocks may differ.
        await MirrorAsync(server, "finish", "--dry-run");

        // Version 2.9 has no such refusal: it stores the message, deletes it, and goes on behind it.
        var third = new string('3', Site.IsNats29 ? 1 : 3000);
        await there.PublishAsync("IN.x", third);
        if (Site.IsNats29)
        {
            await there.ExpectAsync("X", "1 3");
        }

        Assert.Equal((0, "Clients publish here from now on. Streams: 3, consumers: 0.\n"), await MirrorAsync(server, "finish"));
        await here.PublishAsync("IN.y", "4");
        await here.ExpectAsync("X", $"1 {third}");
        await here.ExpectAsync("Y", "4");
    }

    /// <summary>From 2.15 on, the header of a copied message has a hash of its origin's creation time, with more digits than Bayou keeps.</summary>
    [Fact]
    public async Task Source_that_has_copied_nothing_here_copies_nothing_again_after_the_way_back()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await FillAsync(there, "IN", "", 1, 2);
        await there.PutCopyAsync("OUT", "\"sources\":[{\"name\":\"IN\"}],");
        await there.ExpectAsync("OUT", "1 2");
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        await ExpectEqualAsync(there, await _servers.ConnectAsync(server), "IN", "OUT");
        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);

        var again = await _servers.StartAsync(NatsServer, "");
        Assert.Equal(0, (await CopyAsync(server, again)).ExitCode);
        var back = await _servers.ConnectAsync(again);
        await back.PublishAsync("IN.x", "3");
        await back.ExpectAsync("OUT", "1 2 3");
    }

    [Fact]
    public async Task Source_that_has_copied_on_both_servers_goes_back_only_where_it_copies_nothing_again()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await FillAsync(there, "IN", "", 1, 2);
        await there.PutCopyAsync("OUT", "\"sources\":[{\"name\":\"IN\"}],");
        await there.ExpectAsync("OUT", "1 2");
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "IN", "OUT");
        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);
        await here.PublishAsync("IN.x", "3");
        await here.ExpectAsync("OUT", "1 2 3");

        var again = await _servers.StartAsync(NatsServer, "");
        var (exitCode, output) = await CopyAsync(server, again);

        Assert.Equal((Site.IsNats29 ? 1 : 0, Site.IsNats29), (exitCode, output.Contains("again by name: OUT\n", StringComparison.Ordinal)));
        if (!Site.IsNats29)
        {
            var back = await _servers.ConnectAsync(again);
            await back.PublishAsync("IN.x", "4");
            await back.ExpectAsync("OUT", "1 2 3 4");
        }
    }

    [Fact]
    public async Task Source_with_a_start_sequence_does_not_go_back_where_it_would_begin_there_again()
    {
        var server = await _servers.StartAsync(BayouServer, "");
        var here = await _servers.ConnectAsync(server);
        await FillAsync(here, "IN", "", 1, 3);
        await here.PutCopyAsync("OUT", "\"sources\":[{\"name\":\"IN\",\"opt_start_seq\":2}],");
        await here.ExpectAsync("OUT", "2 3");

        var (_, output) = await CopyAsync(server, await _servers.StartAsync(NatsServer, ""));

        Assert.Equal(Site.IsNats29, output.Contains("again by name: OUT\n", StringComparison.Ordinal));
    }

    /// <summary>nats-server does not restore the position of a consumer with memory storage.</summary>
    [Fact]
    public async Task Way_back_fails_for_a_stream_whose_consumer_would_pass_over_messages()
    {
        var server = await _servers.StartAsync(BayouServer, "");
        var here = await _servers.ConnectAsync(server);
        foreach (var stream in (string[])["DONE", "OWED"])
        {
            await here.CreateAsync(stream);
            await here.PutConsumerAsync(stream, "\"mem_storage\":true,\"deliver_policy\":\"new\",");
            await PublishAsync(here, stream, 1, 2);
        }

        await TakeAsync(here, "DONE", acknowledges: [true, true]);
        await TakeAsync(here, "OWED", acknowledges: [true, false]);
        var (exitCode, output) = await CopyAsync(server, await _servers.StartAsync(NatsServer, ""));
        Assert.Equal(1, exitCode);
        Assert.Contains("OWED: consumer c would pass over messages", output, StringComparison.Ordinal);
        Assert.Contains("copy them again by name: OWED\n", output, StringComparison.Ordinal);
        Assert.Equal(0, (await CopyAsync(server, await _servers.StartAsync(BayouServer, ""))).ExitCode);
    }

    /// <summary>When they open files, nats-server 2.10 purges a stream that still begins at its <c>first_seq</c>, and 2.15 ignores TTLs.</summary>
    [Fact]
    public async Task Way_back_succeeds_only_for_streams_that_have_all_their_messages_there()
    {
        var server = await _servers.StartAsync(BayouServer, "");
        var here = await _servers.ConnectAsync(server);
        await FillAsync(here, "FIRST", "\"first_seq\":100,", 1, 3);
        await FillAsync(here, "PLAIN", "", 1, 3);
        await here.CreateAsync("KEPT", "\"allow_msg_ttl\":true,\"max_age\":100000000,");
        await here.PublishAsync("KEPT.x", "1", "NATS/1.0\r\nNats-TTL: never\r\n\r\n");
        await here.PublishAsync("KEPT.x", "2");
        await here.ExpectAsync("KEPT", "1");
        var again = await _servers.StartAsync(NatsServer, "");
        var (_, output) = await CopyAsync(server, again);

        var back = await _servers.ConnectAsync(again);
        var failed = output.Split("copy them again by name:").Skip(1).SelectMany(static names => names.Split(' ', '\n')).ToList();
        Assert.DoesNotContain("PLAIN", failed);
        foreach (var stream in ((string[])["FIRST", "KEPT", "PLAIN"]).Except(failed, StringComparer.Ordinal))
        {
            Assert.Equal((stream, await CountAsync(here, stream)), (stream, await CountAsync(back, stream)));
        }
    }

    /// <summary>nats-server 2.9 counts the messages behind a gap, and cannot read them.</summary>
    [Fact]
    public async Task Way_back_succeeds_only_if_the_messages_behind_a_gap_can_be_read_there()
    {
        var server = await _servers.StartAsync(BayouServer, "");
        var here = await _servers.ConnectAsync(server);
        await FillAsync(here, "GAP", "", 1, 4);
        await here.Connection.AskJetStreamAsync("STREAM.MSG.DELETE.GAP", """{"seq":2}""");
        await FillAsync(here, "WHOLE", "\"max_msgs\":2,", 1, 4);
        var again = await _servers.StartAsync(NatsServer, "");
        var (exitCode, output) = await CopyAsync(server, again);

        Assert.Equal((Site.IsNats29 ? 1 : 0, Site.IsNats29), (exitCode, output.Contains("again by name: GAP\n", StringComparison.Ordinal)));
        await ExpectEqualAsync(here, await _servers.ConnectAsync(again), Site.IsNats29 ? ["WHOLE"] : ["WHOLE", "GAP"]);
    }

    /// <summary>Before 2.14, a source that is full gives up its consumer, and nothing else keeps the messages of a stream of interest.</summary>
    [Fact]
    public async Task Way_back_fails_for_a_full_source_whose_origin_would_drop_its_messages()
    {
        var server = await _servers.StartAsync(BayouServer, "");
        var here = await _servers.ConnectAsync(server);
        await here.CreateAsync("IN", Interest);
        await here.PutCopyAsync("FULL", "\"sources\":[{\"name\":\"IN\"}],\"max_msgs\":1,\"discard\":\"new\",");
        await here.PutCopyAsync("ROOMY", "\"sources\":[{\"name\":\"IN\"}],");
        await PublishAsync(here, "IN", 1, 3);
        await UntilAsync(here, "FULL", static info => info.GetProperty("sources")[0].TryGetProperty("error", out _));
        await here.ExpectAsync("ROOMY", "1 2 3");
        var (_, output) = await CopyAsync(server, await _servers.StartAsync(NatsServer, ""));

        Assert.Equal(!Site.KeepsJobsForSources, output.Contains("FULL: it has yet to take messages of IN", StringComparison.Ordinal));
        Assert.Contains("ROOMY: 3 messages", output, StringComparison.Ordinal);
    }

    /// <summary>nats-server 2.9 would refuse all clients of MQTT beside this stream. Later versions need their own form, and Bayou keeps its own.</summary>
    [Fact]
    public async Task Way_back_gives_retained_messages_the_form_that_nats_server_reads()
    {
        var server = await _servers.StartAsync(BayouServer, "");
        var here = await _servers.ConnectAsync(server);
        await here.Connection.AskJetStreamAsync(
            "STREAM.CREATE.$MQTT_rmsgs", """{"name":"$MQTT_rmsgs","subjects":["$MQTT.rmsgs.>"],"max_msgs_per_subject":1}""");
        await here.PublishAsync("$MQTT.rmsgs.v1//0.a", "new", "NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n");
        await here.PublishAsync("$MQTT.rmsgs.b", "old", "NATS/1.0\r\nNmqtt-RTopic:b\r\nNmqtt-RFlags:5\r\n\r\n");
        await here.PublishAsync("$MQTT.rmsgs.cleared", "");
        var other = await _servers.StartAsync(BayouServer, "");
        Assert.Equal(0, (await CopyAsync(server, other)).ExitCode);
        await ExpectEqualAsync(here, await _servers.ConnectAsync(other), "$MQTT_rmsgs");

        var again = await _servers.StartAsync(NatsServer, "");
        Assert.Equal(Site.IsNats29 ? 1 : 0, (await CopyAsync(server, again)).ExitCode);
        var back = await _servers.ConnectAsync(again);
        if (Site.IsNats29)
        {
            Assert.Equal(0, (await back.Connection.AskJetStreamAsync("STREAM.NAMES")).GetProperty("total").GetInt32());
            return;
        }

        Assert.Equal(
            [
                "",
                """{"origin":"bayou","subject":"v1//0.a","topic":"v1.0/a","msg":"bmV3","flags":3}""",
                """{"origin":"bayou","subject":"b","topic":"b","msg":"b2xk","flags":5}""",
            ],
            (await back.ReadAsync("$MQTT_rmsgs")).Select(static message => message.Payload));
    }

    /// <summary>A server waits two seconds for a receiver of its backup whose subscription has a wildcard.</summary>
    [Fact]
    public async Task Way_back_does_not_wait_before_each_stream()
    {
        const int Count = 20;
        var server = await _servers.StartAsync(BayouServer, "");
        var here = await _servers.ConnectAsync(server);
        await Task.WhenAll(Enumerable.Range(0, Count).Select(number => FillAsync(here, $"S{number}", "", 1, 1)));
        var again = await _servers.StartAsync(NatsServer, "");
        var begun = TimeProvider.System.GetTimestamp();
        Assert.Equal(0, (await CopyAsync(server, again)).ExitCode);
        Assert.InRange(TimeProvider.System.GetElapsedTime(begun).TotalSeconds, 0, 2 * Count);
    }

    /// <summary>Such a stream is read back by consumers, and its last messages one by one.</summary>
    [Fact]
    public async Task Large_stream_with_odd_subjects_and_headers_is_found_equal_on_both_ways()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await there.CreateAsync("S");
        await there.PublishAsync("S.\u00c3\u00bc", "first", "NATS/1.0\r\nb: 1\r\nNats-Msg-Id: one\r\na:2\r\nb: \u00ff\r\nBayou-Sender: me\r\n\r\n");
        await there.PublishAsync("S.empty", "", "NATS/1.0\r\n\r\n");
        await PublishAsync(there, "S", 1, 3_000);
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old), "key: \"a key for the new store\"");
        await UntilAsync(await _servers.ConnectAsync(server), "S", static info => StateOf(info, "messages") == 3_002);

        Assert.Equal((0, "Clients publish here from now on. Streams: 1, consumers: 0.\n"), await MirrorAsync(server, "finish"));
        Assert.Equal((0, "S: 3002 messages, 0 consumers\n"), await CopyAsync(server, await _servers.StartAsync(NatsServer, "")));
    }

    /// <summary>The copy notices such a loss by its last message, unless that is gone from the old server when it looks again.</summary>
    [Fact]
    public async Task Finish_is_refused_if_the_old_server_has_given_the_copied_sequences_to_other_messages()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await FillAsync(there, "S", "", 1, 3);
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        await ExpectEqualAsync(there, await _servers.ConnectAsync(server), "S");
        await Task.WhenAll(server.StopAsync(), old.StopAsync());
        Directory.Delete(Path.Combine(old.Launch.Directory, "store/jetstream/$G/streams/S/msgs"), recursive: true);
        there = await _servers.ConnectAsync(await _servers.RestartAsync(old));
        await PublishAsync(there, "S", 4, 6);
        await there.Connection.AskJetStreamAsync("STREAM.MSG.DELETE.S", """{"seq":3}""");
        server = await _servers.RestartAsync(server);
        var here = await _servers.ConnectAsync(server);
        await here.ExpectAsync("S", "1 2");

        Assert.Contains("S (message 1 is another one in the copy)", (await MirrorAsync(server, "finish")).Output, StringComparison.Ordinal);
        await here.Connection.AskJetStreamAsync("STREAM.DELETE.S");
        await ExpectEqualAsync(there, here, "S");
        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);
    }

    /// <summary>In HIDDEN the counts agree: a message that is acknowledged would come again, in the place of the one of the former filter.</summary>
    [Fact]
    public async Task Without_a_backup_finish_is_refused_while_consumers_may_have_messages_of_a_former_filter()
    {
        const string Denied = """password: a, permissions { publish { deny: "$JS.API.STREAM.SNAPSHOT.>" } }""";
        var old = await _servers.StartAsync(NatsServer, Accounts.Replace("password: a", Denied, StringComparison.Ordinal));
        var there = await _servers.ConnectAsync(old, "a");
        await FillAsync(there, "WHOLE", "", 1, 2);
        await there.PutConsumerAsync("WHOLE", "\"filter_subject\":\"WHOLE.*\",");
        await TakeAsync(there, "WHOLE", acknowledges: [false]);
        var first = await LeaveOfFormerFilterAsync(there, "S", acknowledges: false);
        await LeaveOfFormerFilterAsync(there, "HIDDEN", acknowledges: true);
        var server = await _servers.StartAsync(BayouServer, Accounts + MirrorOf(Logins, old));
        var here = await _servers.ConnectAsync(server, "a");
        await ExpectEqualAsync(there, here, "S", "HIDDEN", "WHOLE");

        var (exitCode, output) = await MirrorAsync(server, "finish", "--stream", "A/HIDDEN");
        Assert.True(exitCode == 1 && output.Contains("given up: A/HIDDEN > c.", StringComparison.Ordinal), output);
        Assert.Equal(0, (await MirrorAsync(server, "finish", "--stream", "A/WHOLE")).ExitCode);
        Assert.Contains("let them acknowledge what they have first: A/S > c.", (await MirrorAsync(server, "finish")).Output, StringComparison.Ordinal);
        await there.Connection.RequestAsync(first.ReplyTo, []);
        (exitCode, output) = await MirrorAsync(server, "finish", "--force");
        Assert.True(exitCode == 0 && output.Contains("given up: A/HIDDEN > c, A/S > c.", StringComparison.Ordinal), output);
        Assert.Equal(("2", "1"), (await TakeAsync(here, "S", acknowledges: [true]), await TakeAsync(here, "WHOLE", acknowledges: [true])));
    }

    /// <summary>A power cut can take the messages of a stream, which then gives their sequences again. Its consumers stay where they were.</summary>
    [Fact]
    public async Task Consumer_that_is_ahead_of_its_stream_gets_the_next_message()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await FillAsync(there, "S", "", 1, 3);
        await there.PutConsumerAsync("S");
        await TakeAsync(there, "S", acknowledges: [true, true, true]);
        await old.StopAsync();
        Directory.Delete(Path.Combine(old.Launch.Directory, "store/jetstream/$G/streams/S/msgs"), recursive: true);
        old = await _servers.RestartAsync(old);
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(await _servers.ConnectAsync(old), here, "S");

        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);
        await PublishAsync(here, "S", 4, 7);
        Assert.Equal("4", await TakeAsync(here, "S", acknowledges: [true]));
    }

    [Fact]
    public async Task Stream_that_is_beyond_its_limit_on_the_old_server_too_is_finished_with_all_messages()
    {
        Assert.SkipWhen(Site.IsNats29, "nats-server 2.9 drops messages when their limit is lowered; BAYOU_NATS_SERVER names a later one.");
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await FillAsync(there, "S", "\"discard\":\"new\",", 1, 3);
        await there.Connection.AskJetStreamAsync("STREAM.UPDATE.S", """{"name":"S","subjects":["S.>"],"discard":"new","max_bytes":50}""");
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "S");

        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);
        await ExpectEqualAsync(there, here, "S");
    }

    /// <summary>An update after a restart renews the creation time in older versions, and a start time in the future stands for the next message.</summary>
    [Fact]
    public async Task Consumer_without_an_ack_gets_what_it_is_owed_although_its_start_lies_behind_that()
    {
        const string New = "\"deliver_policy\":\"new\",";
        (string Stream, string Start)[] consumers =
        [
            ("NEW", New), ("SOME", New + "\"filter_subject\":\"SOME.x\","),
            ("LATE", "\"deliver_policy\":\"by_start_time\",\"opt_start_time\":\"2200-01-01T00:00:00Z\","),
        ];
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        foreach (var (stream, start) in consumers)
        {
            await there.CreateAsync(stream);
            await there.PutConsumerAsync(stream, start);
            await PublishAsync(there, stream, 1, 2);
        }

        foreach (var description in (string[])["first", "second"])
        {
            await old.StopAsync();
            old = await _servers.RestartAsync(old);
            there = await _servers.ConnectAsync(old);
            await Task.WhenAll(consumers[..2].Select(one => there.PutConsumerAsync(one.Stream, $"{one.Start}\"description\":\"{description}\",")));
        }

        await there.PublishAsync("SOME.y", "3");
        await there.PublishAsync("SOME.y", "4");
        await FillAsync(there, "SURE", "", 1, 2);
        await there.PutConsumerAsync("SURE", New + "\"filter_subject\":\"SURE.x\",");
        await PublishAsync(there, "SURE", 3, 4);
        await TakeAsync(there, "SURE", acknowledges: [false]);
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "NEW", "SOME", "LATE", "SURE");

        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);
        foreach (var stream in (string[])["NEW", "SOME", "LATE", "SURE"])
        {
            Assert.Equal((stream, await OwedAsync(there, stream)), (stream, await OwedAsync(here, stream)));
        }

        static async Task<int> OwedAsync(StreamClient client, string stream)
        {
            var info = await client.Connection.AskJetStreamAsync($"CONSUMER.INFO.{stream}.c");
            return info.GetProperty("num_pending").GetInt32() + info.GetProperty("num_ack_pending").GetInt32();
        }
    }

    /// <summary>Older versions show no ack floor before the first ack. The second consumer has passed a gap.</summary>
    [Fact]
    public async Task Consumer_that_began_at_the_last_message_and_has_not_acknowledged_it_goes_on_there()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        foreach (var stream in (string[])["S", "GAP"])
        {
            await FillAsync(there, stream, "", 1, 5);
            await there.PutConsumerAsync(stream, "\"deliver_policy\":\"last\",");
            await PublishAsync(there, stream, 6, 8);
        }

        await there.Connection.AskJetStreamAsync("STREAM.MSG.DELETE.GAP", """{"seq":6}""");
        Assert.Equal(("5 6", "5 7"), (await TakeAsync(there, "S", acknowledges: [false, false]), await TakeAsync(there, "GAP", acknowledges: [false, false])));
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "S", "GAP");

        Assert.Equal(0, (await MirrorAsync(server, "finish")).ExitCode);
        Assert.Equal(("5 6", "5 7"), (await TakeAsync(here, "S", acknowledges: [true, true]), await TakeAsync(here, "GAP", acknowledges: [true, true])));
    }

    /// <summary>Bayou stands in for a nats-server from 2.14 on, and a client for the subscription by which that reads the consumer.</summary>
    [Fact]
    public async Task Consumer_that_a_source_names_is_no_client_that_still_reads()
    {
        var old = await _servers.StartAsync(BayouServer, "");
        var there = await _servers.ConnectAsync(old);
        await there.CreateAsync("JOBS", Queue);
        await there.PutCopierAsync("JOBS");
        await there.PutCopyAsync("ALL", "\"sources\":[{\"name\":\"JOBS\",\"consumer\":{\"name\":\"c\",\"deliver_subject\":\"unused\"}}],");
        await PublishAsync(there, "JOBS", 1, 2);
        await there.ExpectAsync("ALL", "1 2");
        await there.ExpectAsync("JOBS", "");
        there.Connection.Subscribe("unused");
        await UntilAsync(() => there.Connection.AskJetStreamAsync("CONSUMER.INFO.JOBS.c"), static info => info.TryGetProperty("push_bound", out _));
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "JOBS", "ALL");

        Assert.Equal((0, "Clients publish here from now on. Streams: 2, consumers: 1.\n"), await MirrorAsync(server, "finish"));
        await here.PublishAsync("JOBS.x", "3");
        await here.ExpectAsync("ALL", "1 2 3");
        await here.ExpectAsync("JOBS", "");
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task A_large_copy_survives_kills_and_an_old_server_that_has_lost_its_disk()
    {
        var old = await _servers.StartAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old);
        await FillAsync(there, "BIG", "", 1, 50_000);
        await FillAsync(there, "JOBS", Queue, 1, 5_000);

        // More deleted sequences than the old server is asked to list.
        await FillAsync(there, "SPARSE", "\"max_msgs_per_subject\":1,", 1, 0);
        await there.PublishAsync("SPARSE.first", "first");
        await there.PublishAsync("SPARSE.second", "second");
        await PublishAsync(there, "SPARSE", 1, 510_000);
        var server = await _servers.StartAsync(BayouServer, MirrorOf("", old));
        await UntilAsync(await _servers.ConnectAsync(server), "BIG", static info => StateOf(info, "messages") > 0);
        await server.KillAsync();
        server = await _servers.RestartAsync(server);
        var here = await _servers.ConnectAsync(server);
        await ExpectEqualAsync(there, here, "SPARSE");
        await there.Connection.AskJetStreamAsync("STREAM.MSG.DELETE.SPARSE", """{"seq":2}""");
        await ExpectEqualAsync(there, here, "SPARSE", "JOBS");
        await UntilAsync(here, "BIG", static info => (StateOf(info, "messages"), StateOf(info, "last_seq")) == (50_000, 50_000));

        await old.KillAsync();
        Directory.Delete(Path.Combine(old.Launch.Directory, "store"), recursive: true);
        await _servers.RestartAsync(old);
        await server.WaitForLogAsync("Mirror of account $G resumed");
        Assert.Contains("BIG (the other server has no such stream", (await MirrorAsync(server, "finish")).Output, StringComparison.Ordinal);
        Assert.Equal(50_000UL, StateOf(await here.Connection.AskJetStreamAsync("STREAM.INFO.BIG"), "messages"));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task A_cluster_copies_a_cluster_while_a_server_of_each_is_killed_and_goes_back()
    {
        var old = await StartClusterAsync(NatsServer, "");
        var there = await _servers.ConnectAsync(old[2]);
        await FillAsync(there, "S", "\"num_replicas\":3,", 1, 3_000);
        await FillAsync(there, "JOBS", Queue + "\"num_replicas\":3,", 1, 3);
        await there.PutConsumerAsync("JOBS");
        await TakeAsync(there, "JOBS", acknowledges: [true]);
        var servers = await StartClusterAsync(BayouServer, MirrorOf("", old));
        var copied = await UntilAsync(await _servers.ConnectAsync(servers[0]), "S", static info => StateOf(info, "messages") == 3_000);
        var leader = Array.FindIndex(["n0", "n1", "n2"], name => copied.GetProperty("cluster").GetProperty("leader").ValueEquals(name));
        await PublishAsync(there, "S", 3_001, 3_100);
        await Task.WhenAll(servers[leader].KillAsync(), old[0].KillAsync());
        var survivor = servers[(leader + 1) % 3];
        await UntilAsync(() => MirrorAsync(survivor, "finish"), static result => result.ExitCode == 0);

        var here = await _servers.ConnectAsync(survivor);
        await ExpectEqualAsync(there, here, "S", "JOBS");
        Assert.Equal(3_101, (await here.PublishAsync("S.x", "own")).GetProperty("seq").GetInt32());
        Assert.Equal("2", await TakeAsync(here, "JOBS", acknowledges: [true]));
        await here.ExpectAsync("JOBS", "3");

        await Task.WhenAll(old[1].KillAsync(), old[2].KillAsync());
        var again = await StartClusterAsync(NatsServer, "");
        await Programs.RunAsync([ServerProgram.Path, "copy", "--server", $"nats://127.0.0.1:{survivor.Port}", "--to", $"nats://127.0.0.1:{again[0].Port}"]);
        var back = await _servers.ConnectAsync(again[1]);
        await ExpectEqualAsync(here, back, "S", "JOBS");
        Assert.Equal("3", await TakeAsync(back, "JOBS", acknowledges: [true]));
    }

    private static string MirrorOf(string logins, params ServerProcess[] old) =>
        $"\nbayou {{ mirror {{ servers: [ {string.Join(", ", old.Select(static one => $"\"nats://127.0.0.1:{one.Port}\""))} ], jetstream: true, {logins} }} }}";

    private static Task<(int ExitCode, string Output)> MirrorAsync(ServerProcess server, params string[] words) =>
        Programs.TryAsync([ServerProgram.Path, "mirror", .. words, "--server", server.Monitoring.ToString()]);

    private static Task<(int ExitCode, string Output)> CopyAsync(ServerProcess from, ServerProcess to) =>
        Programs.TryAsync([ServerProgram.Path, "copy", "--server", $"nats://127.0.0.1:{from.Port}", "--to", $"nats://127.0.0.1:{to.Port}"]);

    private static async Task FillAsync(StreamClient client, string stream, string settings, int first, int last)
    {
        await client.CreateAsync(stream, settings);
        await PublishAsync(client, stream, first, last);
    }

    /// <summary>Publishes numbers, and waits for the ack of every thousandth and of the last.</summary>
    private static async Task PublishAsync(StreamClient client, string stream, int first, int last)
    {
        for (var number = first; number <= last; number++)
        {
            if (number % 1000 == 0 || number == last)
            {
                await client.PublishAsync($"{stream}.x", $"{number}");
            }
            else
            {
                client.Send($"{stream}.x", $"{number}");
            }
        }
    }

    /// <summary>Makes a stream whose consumer has got message 1 by a filter that it no longer has, and then message 2. Returns the first delivery.</summary>
    private static async Task<NatsMessage> LeaveOfFormerFilterAsync(StreamClient client, string stream, bool acknowledges)
    {
        await FillAsync(client, stream, "", 1, 1);
        await client.PublishAsync($"{stream}.y", "2");
        await client.PutConsumerAsync(stream, $"\"filter_subject\":\"{stream}.x\",");
        var first = await client.PullAsync(stream);
        await client.PutConsumerAsync(stream, $"\"filter_subject\":\"{stream}.y\",");
        await TakeAsync(client, stream, [acknowledges]);
        return first;
    }

    private static async Task<string> TakeAsync(StreamClient client, string stream, bool[] acknowledges)
    {
        List<string> payloads = [];
        foreach (var isAcknowledged in acknowledges)
        {
            var message = await client.PullAsync(stream);
            payloads.Add(message.Text);
            if (isAcknowledged)
            {
                await client.Connection.RequestAsync(message.ReplyTo, []);
            }
        }

        return string.Join(' ', payloads);
    }

    /// <summary>Waits until streams have the same state on both servers, and compares subject, sequence, time, headers and payload of every message.</summary>
    private static async Task ExpectEqualAsync(StreamClient original, StreamClient copy, params string[] streams)
    {
        string[] fields = ["messages", "first_seq", "last_seq"];
        foreach (var stream in streams)
        {
            var wanted = await UntilAsync(original, stream, static _ => true);
            await UntilAsync(copy, stream, info => Array.TrueForAll(fields, field => StateOf(info, field) == StateOf(wanted, field)));
            for (var (next, left) = (1UL, StateOf(wanted, "messages")); left > 0; left--)
            {
                var request = $$"""{"seq":{{next}},"next_by_subj":">"}""";
                var message = (await original.Connection.AskJetStreamAsync($"STREAM.MSG.GET.{stream}", request)).GetProperty("message");
                var copied = (await copy.Connection.AskJetStreamAsync($"STREAM.MSG.GET.{stream}", request)).GetProperty("message");
                Assert.Equal(Describe(message), Describe(copied));
                next = message.GetProperty("seq").GetUInt64() + 1;
            }
        }

        // The answers of Bayou have times in steps of 100 ns.
        static string Describe(JsonElement message) => string.Join(' ', message.EnumerateObject().OrderBy(static field => field.Name, StringComparer.Ordinal)
            .Select(static field => field.NameEquals("time") ? $"{field.Value.GetDateTimeOffset().UtcTicks}" : field.Value.ToString()));
    }

    private async Task<ServerProcess[]> StartClusterAsync(string kind, string configuration)
    {
        int[] ports = [FreePort.Find(), FreePort.Find(), FreePort.Find()];
        var routes = string.Join(", ", ports.Select(static port => $"\"nats://127.0.0.1:{port}\""));
        var servers = await Task.WhenAll(ports.Select((port, place) => _servers.StartAsync(
            kind, $"server_name: n{place}\ncluster {{ name: c, listen: \"127.0.0.1:{port}\", routes: [ {routes} ] }}\n{configuration}")));

        // Only a stream shows that the leader of the metadata knows all three servers.
        var client = await _servers.ConnectAsync(servers[0]);
        await servers[0].WaitForPageAsync("/jsz", static page => page.TryGetProperty("meta_cluster", out var meta) && meta.TryGetProperty("leader", out _));
        await UntilAsync(
            () => client.Connection.RequestAsync("$JS.API.STREAM.CREATE.PROBE", """{"name":"PROBE","num_replicas":3}"""u8),
            static answer => answer.Text.Contains("\"created\"", StringComparison.Ordinal));
        await client.Connection.AskJetStreamAsync("STREAM.DELETE.PROBE");
        return servers;
    }
}
