using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>The server does not obey the messages that it sends to a subject of a client's choice.</summary>
public sealed class ServerMessageTests(ServerMessageTests.Server server) : IClassFixture<ServerMessageTests.Server>
{
    private readonly string _own = UniqueName.Next("OWN");
    private readonly string _queue = UniqueName.Next("QUEUE");

    [Theory]
    [InlineData("$JS.API.STREAM.PURGE.{0}", "ann")]
    [InlineData("other.API.STREAM.PURGE.{0}", "bob")]
    [InlineData("purge", "bob")]
    [InlineData("$JS.ACK.{0}.worker.1.1.1.1.0", "ann")]
    public async Task Snapshot_is_neither_a_request_nor_an_ack(string form, string user)
    {
        await using var ann = await ConnectAsync("ann");
        await using var owner = await ConnectAsync(user);
        var job = await TakeJobAsync(owner);
        await ann.AskJetStreamAsync("STREAM.CREATE." + _own, $$"""{"name":"{{_own}}"}""");

        // A chunk of blanks is an empty request.
        await ann.RequestAsync(_own, Encoding.ASCII.GetBytes(new string(' ', 4096)));
        var chunks = ann.Subscribe(form.Replace("{0}", _queue, StringComparison.Ordinal));
        var ends = ann.Subscribe("$JS.EVENT.ADVISORY.STREAM.SNAPSHOT_COMPLETE." + _own);
        await ann.AskJetStreamAsync("STREAM.SNAPSHOT." + _own, $$"""{"deliver_subject":"{{chunks.Subject}}","chunk_size":1024}""");
        await ends.NextAsync();

        await AssertKeptAsync(owner, job);
    }

    [Fact]
    public async Task Deliver_subject_of_a_snapshot_must_fit_into_a_line_of_a_route()
    {
        await using var ann = await ConnectAsync("ann");
        await ann.AskJetStreamAsync("STREAM.CREATE." + _own, $$"""{"name":"{{_own}}"}""");
        var request = Encoding.ASCII.GetBytes($$"""{"deliver_subject":"{{new string('x', 300_000)}}"}""");
        Assert.Contains("deliver subject not valid", (await ann.RequestAsync("$JS.API.STREAM.SNAPSHOT." + _own, request)).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Republished_message_is_no_ack()
    {
        await using var ann = await ConnectAsync("ann");
        var job = await TakeJobAsync(ann);
        var copies = ann.Subscribe(job);
        await ann.AskJetStreamAsync("STREAM.CREATE." + _own, $$$"""{"name":"{{{_own}}}","republish":{"src":"{{{_own}}}","dest":"{{{job}}}"}}""");
        await ann.RequestAsync(_own, []);
        await copies.NextAsync();

        await AssertKeptAsync(ann, job);
    }

    [Fact]
    public async Task Republished_message_is_no_answer_to_flow_control()
    {
        await using var ann = await ConnectAsync("ann");
        var pushed = ann.Subscribe("pushed." + _queue);
        await FillAsync(ann, $$"""{"durable_name":"worker","ack_policy":"flow_control","max_ack_pending":1,"deliver_subject":"{{pushed.Subject}}"}""");
        var (job, question) = ("", "");
        while (job.Length == 0 || !question.StartsWith("$JS.FC.", StringComparison.Ordinal))
        {
            question = (await pushed.NextAsync()).ReplyTo;
            job = question.StartsWith("$JS.ACK.", StringComparison.Ordinal) ? question : job;
        }

        var copies = ann.Subscribe(question);
        await ann.AskJetStreamAsync("STREAM.CREATE." + _own, $$$"""{"name":"{{{_own}}}","republish":{"src":"{{{_own}}}","dest":"{{{question}}}"}}""");
        ann.Send(Encoding.ASCII.GetBytes($"HPUB {_own} 33 33\r\nNATS/1.0\r\nNats-Last-Stream: 1\r\n\r\n\r\n"));
        await copies.NextAsync();

        await AssertKeptAsync(ann, job);
    }

    [Theory]
    [InlineData("ping")]
    [InlineData("$SYS.REQ.ACCOUNT.PING.CONNZ")]
    public async Task Snapshot_is_no_request_for_a_monitoring_page(string subject)
    {
        await using var ann = await ConnectAsync("ann");
        await ann.AskJetStreamAsync("STREAM.CREATE." + _own, $$"""{"name":"{{_own}}"}""");
        var answers = ann.Subscribe($"$JS.SNAPSHOT.ACK.{_own}.>");
        var chunks = ann.Subscribe(subject);
        await ann.AskJetStreamAsync("STREAM.SNAPSHOT." + _own, $$"""{"deliver_subject":"{{subject}}"}""");
        await chunks.NextAsync();

        await ann.RequestAsync(subject, []);
        Assert.Null(await answers.NextOrNullAsync(Timeouts.Silence));
    }

    [Fact]
    public async Task Mirror_acknowledges_at_its_origin_and_not_to_a_namesake_in_its_own_account()
    {
        await using var ann = await ConnectAsync("ann");
        await using var bob = await ConnectAsync("bob");
        var job = await TakeJobAsync(ann);
        await FillAsync(bob, $$"""{"durable_name":"worker","ack_policy":"flow_control","deliver_subject":"copies.{{_queue}}"}""");

        await MirrorAsync(ann, bob, $$$"""
            {"name":"{{{_queue}}}","external":{"api":"other.API"},"consumer":{"name":"worker","deliver_subject":"copies.{{{_queue}}}"}}
            """);

        await AssertKeptAsync(ann, job);
    }

    [Theory]
    [InlineData("$JS.here.API")]
    [InlineData("own.API")]
    public async Task Mirror_acknowledges_in_its_own_account_if_its_prefix_leads_there(string prefix)
    {
        await using var ann = await ConnectAsync("ann");
        await FillAsync(ann, consumer: null);
        await MirrorAsync(ann, ann, $$$"""{"name":"{{{_queue}}}","external":{"api":"{{{prefix}}}"}}""");
    }

    /// <summary>Makes a mirror, and waits until it has emptied its origin.</summary>
    private async Task MirrorAsync(NatsConnection copier, NatsConnection origin, string mirror)
    {
        await copier.AskJetStreamAsync("STREAM.CREATE." + _own, $$"""{"name":"{{_own}}","mirror":{{mirror}}}""");
        await Eventually.HoldsAsync(async () => await CountAsync(origin) == 0);
    }

    private async Task FillAsync(NatsConnection owner, string? consumer)
    {
        await owner.AskJetStreamAsync("STREAM.CREATE." + _queue, $$"""{"name":"{{_queue}}","retention":"workqueue"}""");
        await owner.RequestAsync(_queue, []);
        if (consumer is not null)
        {
            await owner.AskJetStreamAsync($"CONSUMER.CREATE.{_queue}.worker", $$"""{"stream_name":"{{_queue}}","config":{{consumer}}}""");
        }
    }

    /// <summary>Makes a work queue with one pending job, and returns the subject of its ack.</summary>
    private async Task<string> TakeJobAsync(NatsConnection owner)
    {
        await FillAsync(owner, """{"durable_name":"worker","ack_policy":"explicit"}""");
        var jobs = owner.Subscribe(UniqueName.Inbox());
        owner.Publish($"$JS.API.CONSUMER.MSG.NEXT.{_queue}.worker", [], jobs.Subject);
        return (await jobs.NextAsync()).ReplyTo;
    }

    private async Task AssertKeptAsync(NatsConnection owner, string job)
    {
        // Acks are sent on when a client's read ends. A removal would take a moment more.
        await owner.RequestAsync(job, "+WPI"u8);
        await Task.Delay(TimeSpan.FromMilliseconds(500), TestContext.Current.CancellationToken);
        Assert.Equal(1, await CountAsync(owner));
    }

    private async Task<int> CountAsync(NatsConnection owner) =>
        (await owner.AskJetStreamAsync("STREAM.INFO." + _queue)).GetProperty("state").GetProperty("messages").GetInt32();

    private async Task<NatsConnection> ConnectAsync(string user) => await NatsConnection.ConnectAsync((await server.GetAsync()).Port, user: user);

    /// <summary>A server where the account of <c>ann</c> may use and purge the streams of <c>bob</c>.</summary>
    public sealed class Server : RunningServer
    {
        protected override string Configuration =>
            """
            jetstream { domain: here }
            system_account: SYS
            accounts {
              SYS { exports: [ { service: "$JS.API.ACCOUNT.PURGE.OTHER" }, { service: "$SYS.REQ.SERVER.PING" } ], users: [ { user: sys, password: sys } ] }
              OTHER {
                jetstream: enabled
                exports: [ { service: "$JS.API.>" }, { service: "$JS.FC.>" }, { stream: "copies.>" } ]
                users: [ { user: bob, password: bob } ]
              }
              SHOP {
                jetstream: enabled
                exports: [ { service: "$JS.API.>" } ]
                imports: [
                  { service: { account: SHOP, subject: "$JS.API.>" }, to: "own.API.>" }
                  { service: { account: OTHER, subject: "$JS.API.>" }, to: "other.API.>" }
                  { service: { account: OTHER, subject: "$JS.FC.>" } }
                  { stream: { account: OTHER, subject: "copies.>" } }
                  { service: { account: SYS, subject: "$JS.API.ACCOUNT.PURGE.OTHER" }, to: purge }
                  { service: { account: SYS, subject: "$SYS.REQ.SERVER.PING" }, to: ping }
                ]
                users: [ { user: ann, password: ann } ]
              }
            }
            """;
    }
}
