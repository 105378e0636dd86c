using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>Requests and publishes at the edges: without a receiver, through imports, in batches, and at the limits of size.</summary>
public sealed class PublishEdgeTests(PublishEdgeTests.Server running) : IClassFixture<PublishEdgeTests.Server>
{
    private const string Batched = "\"allow_batched\":true,\"allow_atomic\":true,";

    private readonly string _stream = $"S{Guid.NewGuid():N}";

    [Theory]
    [InlineData("plain.subject")]
    [InlineData("$JS.API.CONSUMER.MSG.NEXT.absent.c")]
    [InlineData("$JS.API.DIRECT.GET.absent.key")]
    [InlineData("$JS.ACK.absent.c.1.1.1.1.0")]
    [InlineData("$JS.SNAPSHOT.RESTORE.absent.id")]
    public async Task NoResponders_NamesTheSubject(string subject)
    {
        await using var client = await ConnectAsync();
        Assert.Equal($"NATS/1.0 503\r\nNats-Subject: {subject}\r\n\r\n", (await client.Connection.RequestAsync(subject, [])).Headers);
    }

    [Fact]
    public async Task ImportOfOneSubject_MayHaveAPatternAsItsName()
    {
        await using var owner = await ConnectAsync();
        await using var guest = await ConnectAsync("guest");
        var (news, requests) = (guest.Connection.Subscribe("news.any"), owner.Connection.Subscribe("help"));
        await owner.Connection.RoundTripAsync();
        guest.Send("ask.any.thing", "question");
        Assert.Equal("help", (await requests.NextAsync()).Subject);
        owner.Send("today", "text");
        Assert.Equal("news.*", (await news.NextAsync()).Subject);
    }

    [Theory]
    [InlineData("guest")]
    [InlineData("stranger")]
    public async Task PullThroughImports_WaitsOnlyWhileItsClientListens(string user)
    {
        await using var owner = await CreateAsync("");
        await using var guest = await ConnectAsync(user);
        await owner.PutConsumerAsync(_stream);
        var jobs = guest.Connection.Subscribe($"jobs.{_stream}");
        guest.Send($"next.{_stream}", """{"batch":2}""", replyTo: $"jobs.{_stream}");
        owner.Send($"{_stream}.a", "job");
        Assert.Equal("job", (await jobs.NextAsync()).Text);
        Assert.Equal(1, await CountWaitingAsync());

        guest.Connection.Unsubscribe(jobs);
        await guest.Connection.RoundTripAsync();
        Assert.Equal(0, await CountWaitingAsync());

        async Task<int> CountWaitingAsync() => (await owner.Connection.AskJetStreamAsync($"CONSUMER.INFO.{_stream}.c")).GetProperty("num_waiting").GetInt32();
    }

    [Fact]
    public async Task Info_CountsThePullsThatCameJustBeforeIt()
    {
        await using var client = await CreateAsync("");
        await client.PutConsumerAsync(_stream);
        await client.PublishAsync($"{_stream}.a", "job");
        await client.PullAsync(_stream);
        var inbox = client.Connection.Subscribe(UniqueName.Inbox());
        var pulls = string.Concat(Enumerable.Repeat($"PUB $JS.API.CONSUMER.MSG.NEXT.{_stream}.c {inbox.Subject} 1\r\n1\r\n", 10));

        var sent = Stopwatch.StartNew();
        client.Connection.Send(Encoding.ASCII.GetBytes($"{pulls}PUB $JS.API.CONSUMER.INFO.{_stream}.c {inbox.Subject} 0\r\n\r\n"));

        // The info waits for the pulls for one second, which a stalled machine can use up.
        var count = JsonElement.Parse((await inbox.NextAsync()).Payload).GetProperty("num_waiting").GetInt32();
        Assert.InRange(count, sent.Elapsed < TimeSpan.FromSeconds(0.9) ? 10 : 0, 10);
    }

    [Fact]
    public async Task FastBatch_PassesAServiceImport_WithAllItsAnswers()
    {
        await using var owner = await ConnectAsync();
        await using var guest = await ConnectAsync("guest");
        await owner.Connection.AskJetStreamAsync("STREAM.CREATE.SHARED", $$"""{ {{Batched}}"name":"SHARED","subjects":["shared"]}""");
        var answers = guest.Connection.Subscribe("in.box.>");
        guest.Send("shared", "a", replyTo: "in.box.b.1.fail.1.0.$FI");
        Assert.Equal("""{"type":"ack","seq":0,"msgs":1}""", (await answers.NextAsync()).Text);
        Assert.Equal("""{"type":"ack","seq":1,"msgs":1}""", (await answers.NextAsync()).Text);
        guest.Send("shared", "b", replyTo: "in.box.b.1.fail.2.2.$FI");
        var end = await answers.NextAsync();
        Assert.Equal(("in.box.b.1.fail.2.2.$FI", """{"stream":"SHARED","seq":2,"batch":"b","count":2}"""), (end.Subject, end.Text));
        Assert.Equal([("a", ""), ("b", "")], await owner.ReadAsync("SHARED"));
    }

    [Fact]
    public async Task FastBatch_TakesEveryNumberButTheLargest()
    {
        await using var client = await CreateAsync(Batched);
        var answers = client.Connection.Subscribe($"in.{_stream}.>");
        SendFast(client, "ok.1.0");
        await answers.NextAsync();
        await answers.NextAsync();
        SendFast(client, "ok.18446744073709551614.1");
        Assert.Equal("""{"type":"gap","seq":18446744073709551614,"last_seq":2}""", (await answers.NextAsync()).Text);
        Assert.Equal("""{"type":"ack","seq":18446744073709551614,"msgs":1}""", (await answers.NextAsync()).Text);
        SendFast(client, "ok.18446744073709551615.2");
        Assert.Equal(10206, CodeOf(JsonElement.Parse((await answers.NextAsync()).Payload)));
    }

    [Fact]
    public async Task FastBatchOfDuplicates_EndsWithoutASequence_UnlessItIsASingleMessage()
    {
        const string Id = "NATS/1.0\r\nNats-Msg-Id: 1\r\n\r\n";
        await using var client = await CreateAsync(Batched);
        await client.PublishAsync($"{_stream}.a", "", Id);
        var answers = client.Connection.Subscribe($"in.{_stream}.>");
        SendFast(client, "fail.1.2", block: Id);
        Assert.Equal($$"""{"stream":"{{_stream}}","seq":1,"duplicate":true,"batch":"b","count":1}""", await EndAsync(answers));
        SendFast(client, "fail.1.0", block: Id);
        SendFast(client, "fail.2.1", block: "NATS/1.0\r\nNats-Expected-Last-Sequence: 9\r\n\r\n");
        Assert.Equal($$"""{"stream":"{{_stream}}","seq":0,"batch":"b","count":1}""", await EndAsync(answers));
    }

    [Fact]
    public async Task LimitThatEndsAFastBatch_KeepsOutTheMessagesBehind_ThoughTheyWouldFit()
    {
        await using var client = await CreateAsync(Batched + "\"discard\":\"new\",\"max_bytes\":5000,");
        var answers = client.Connection.Subscribe($"in.{_stream}.>");
        string[] payloads = ["a", "b", new('x', 5000), "c", "d"];
        client.Connection.Send([.. payloads.SelectMany((payload, i) => Operations.Publish(
            $"{_stream}.a", $"in.{_stream}.b.10.fail.{i + 1}.{Math.Min(i, 1)}.$FI", Encoding.UTF8.GetBytes(payload)))]);
        Assert.Equal($$"""{"stream":"{{_stream}}","seq":2,"batch":"b","count":2}""", await EndAsync(answers));
        Assert.Equal(3, (await client.PublishAsync($"{_stream}.a", "later")).GetProperty("seq").GetInt32());
    }

    [Theory]
    [InlineData(40, null)]
    [InlineData(50, "atomic publish batch is too large: 41943040 bytes (jetstream.limits.batch.max_bytes)")]
    public async Task LargeAtomicBatch_IsStored_OrItsCommitNamesTheLimit(int count, string? refusal)
    {
        await using var client = await CreateAsync(Batched);
        var payload = new string('x', 900_000);
        for (var number = 1; number < count; number++)
        {
            client.Send($"{_stream}.a", payload, $"NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: {number}\r\n\r\n");
        }

        var commit = $"NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: {count}\r\nNats-Batch-Commit: 1\r\n\r\n";
        var ack = await client.PublishAsync($"{_stream}.a", payload, commit);
        Assert.Equal(refusal, ack.TryGetProperty("error", out var error) ? error.GetProperty("description").GetString() : null);
        Assert.Equal(refusal is null ? count : 0, ack.GetProperty("seq").GetInt32());
    }

    [Theory]
    [InlineData(ushort.MaxValue, 0, 0)]
    [InlineData(ushort.MaxValue + 1, 0, 10097)]
    [InlineData(20, 32 << 20, 10077)]
    public async Task HeadersAndMessages_MayBeAsLargeAsInNatsServer(int headerBytes, int payloadBytes, int code)
    {
        await using var client = await CreateAsync("");
        var block = "NATS/1.0\r\nA: ".PadRight(headerBytes - 4, 'x') + "\r\n\r\n";
        Assert.Equal(code, CodeOf(await client.PublishAsync($"{_stream}.a", new string('x', payloadBytes), block)));
    }

    [Fact]
    public async Task PublishWithoutAReplyThatTheLeaderRefuses_IsAnnounced()
    {
        await using var client = await CreateAsync("");
        var advisories = client.Connection.Subscribe($"$JS.EVENT.ADVISORY.STREAM.MSG_SET_ASIDE.{_stream}");
        client.Send($"{_stream}.a", "", "NATS/1.0\r\nNats-Expected-Last-Sequence: 9\r\n\r\n");
        Assert.Equal("wrong last sequence: 0", JsonElement.Parse((await advisories.NextAsync()).Payload).GetProperty("reason").GetString());
    }

    [Fact]
    public async Task RefusedPublishes_AreAnnouncedSixtyTimesAMinute()
    {
        await using var client = await CreateAsync("\"max_msg_size\":1,");
        var count = 0;
        client.Connection.Subscribe($"$JS.EVENT.ADVISORY.STREAM.MSG_SET_ASIDE.{_stream}", _ => Interlocked.Increment(ref count));
        for (var i = 0; i < 300; i++)
        {
            client.Send($"{_stream}.a", "large");
        }

        await client.Connection.RoundTripAsync();

        // A minute may end in between.
        Assert.InRange(Volatile.Read(ref count), 60, 120);
    }

    [Fact]
    public async Task PauseAdvisory_HasTheTimeToTheNanosecond()
    {
        const string Until = "2200-01-02T03:04:05.123456789Z";
        await using var client = await CreateAsync("");
        var advisories = client.Connection.Subscribe($"$JS.EVENT.ADVISORY.CONSUMER.PAUSE.{_stream}.c");
        await client.PutConsumerAsync(_stream, $"\"pause_until\":\"{Until}\",");
        Assert.Equal(Until, JsonElement.Parse((await advisories.NextAsync()).Payload).GetProperty("pause_until").GetString());
    }

    [Fact]
    public async Task BackupToAPattern_IsRefused()
    {
        await using var client = await CreateAsync("");
        var answer = await client.Connection.RequestAsync($"$JS.API.STREAM.SNAPSHOT.{_stream}", """{"deliver_subject":"to.*"}"""u8);
        Assert.Equal(10015, CodeOf(JsonElement.Parse(answer.Payload)));
    }

    private static int CodeOf(JsonElement answer) => answer.TryGetProperty("error", out var error) ? error.GetProperty("err_code").GetInt32() : 0;

    /// <summary>The ack that ends a fast batch.</summary>
    private static async Task<string> EndAsync(NatsSubscription answers) =>
        (await answers.NextAsync()).Text is var text && text.StartsWith("{\"type\"", StringComparison.Ordinal) ? await EndAsync(answers) : text;

    private void SendFast(StreamClient client, string tokens, string block = "") => client.Send($"{_stream}.a", "", block, $"in.{_stream}.b.1.{tokens}.$FI");

    private async Task<StreamClient> ConnectAsync(string user = "owner") => new(await NatsConnection.ConnectAsync((await running.GetAsync()).Port, user: user));

    private async Task<StreamClient> CreateAsync(string settings)
    {
        var client = await ConnectAsync();
        await client.CreateAsync(_stream, settings);
        return client;
    }

    public sealed class Server : RunningServer
    {
        protected override string Configuration => """
            max_payload: 33MB
            jetstream { limits { batch { max_bytes: 40MB } } }
            accounts {
              OWNER {
                jetstream: enabled
                users: [ { user: owner, password: owner } ]
                exports: [ { service: shared }, { service: help }, { stream: today }, { service: "$JS.API.CONSUMER.MSG.NEXT.*.c", response_type: stream } ]
              }
              GUEST {
                users: [ { user: guest, password: guest } ]
                imports: [
                  { service: { account: OWNER, subject: shared } }
                  { service: { account: OWNER, subject: help }, to: "ask.>" }
                  { service: { account: OWNER, subject: "$JS.API.CONSUMER.MSG.NEXT.*.c" }, to: "next.*" }
                  { stream: { account: OWNER, subject: today }, to: "news.*" }
                ]
                exports: [ { service: "next.*", response_type: stream } ]
              }
              STRANGER {
                users: [ { user: stranger, password: stranger } ]
                imports: [ { service: { account: GUEST, subject: "next.*" } } ]
              }
            }
            """;
    }
}
