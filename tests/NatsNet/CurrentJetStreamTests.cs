using Bayou.Testing;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Client.KeyValueStore;
using Xunit;

namespace Bayou.NatsNet;

/// <summary>Features that JetStream has got since nats-server 2.11, as NATS.Net uses them.</summary>
public sealed class CurrentJetStreamTests(JetStreamTests.Connected server) : IClassFixture<JetStreamTests.Connected>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private NatsJSContext JetStream => new(server.Connection);

    [Fact]
    public async Task Key_ends_with_its_ttl_and_watchers_are_told()
    {
        var bucket = await new NatsKVContext(JetStream).CreateStoreAsync(new NatsKVConfig("locks") { LimitMarkerTTL = TimeSpan.FromMinutes(1) }, Token);
        await bucket.CreateAsync("printer", "ann", TimeSpan.FromSeconds(1), cancellationToken: Token);
        var end = await bucket.WatchAsync<string>(cancellationToken: Token).FirstAsync(static entry => entry.Operation != NatsKVOperation.Put, Token);
        Assert.Equal((NatsKVOperation.Purge, 2UL), (end.Operation, end.Revision));
    }

    [Fact]
    public async Task Schedule_publishes_its_copy()
    {
        var stream = await JetStream.CreateStreamAsync(new StreamConfig("PLANS", ["plans.*"]) { AllowMsgSchedules = true }, Token);
        await PublishAsync("plans.daily", "report", new() { ["Nats-Schedule"] = "@every 1s", ["Nats-Schedule-Target"] = "plans.due" });
        var consumer = await stream.CreateOrUpdateConsumerAsync(new ConsumerConfig("reader") { FilterSubject = "plans.due" }, Token);
        var copy = await consumer.NextAsync<string>(cancellationToken: Token);
        Assert.Equal(("report", "plans.daily"), (copy!.Data, copy.Headers!["Nats-Scheduler"].ToString()));
    }

    [Fact]
    public async Task Atomic_batch_changes_two_counters()
    {
        var stream = await JetStream.CreateStreamAsync(
            new StreamConfig("MONEY", ["money.*"]) { AllowAtomicPublish = true, AllowMsgCounter = true, AllowDirect = true }, Token);
        await server.Connection.PublishAsync(
            "money.ann", "", new NatsHeaders { ["Nats-Batch-Id"] = "b", ["Nats-Batch-Sequence"] = "1", ["Nats-Incr"] = "-5" }, cancellationToken: Token);
        var ack = await PublishAsync(
            "money.ben", "", new() { ["Nats-Batch-Id"] = "b", ["Nats-Batch-Sequence"] = "2", ["Nats-Batch-Commit"] = "1", ["Nats-Incr"] = "5" });
        Assert.Equal((2UL, "5"), (ack.Seq, ack.Value));
        var total = await stream.GetDirectAsync<string>(new StreamMsgGetRequest { LastBySubj = "money.ann" }, cancellationToken: Token);
        Assert.Equal("""{"val":"-5"}""", total.Data);
    }

    [Fact]
    public async Task Settings_allow_unknown_fields_and_make_ack_subjects_long()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("server.conf");
        await File.WriteAllTextAsync(file, "jetstream { strict: false, domain: hub }\nfeature_flags { js_ack_fc_v2: true }", Token);
        await using var lenient = await BayouTestServer.StartAsync("-c", file);
        await using var connection = new NatsConnection(new NatsOpts { Url = lenient.Url.ToString() });
        await connection.RequestAsync<string, string>("$JS.API.STREAM.CREATE.S", """{"name":"S","unknown":1}""", cancellationToken: Token);
        var jetStream = new NatsJSContext(connection);
        var consumer = await jetStream.CreateOrUpdateConsumerAsync("S", new ConsumerConfig("c"), Token);
        await jetStream.PublishAsync("S", "one", cancellationToken: Token);

        var message = (await consumer.NextAsync<string>(cancellationToken: Token))!;
        Assert.Equal(("hub", "S", 1UL), (message.Metadata!.Value.Domain, message.Metadata.Value.Stream, message.Metadata.Value.Sequence.Stream));
        await message.AckAsync(new AckOpts { DoubleAck = true }, Token);
        await consumer.RefreshAsync(Token);
        Assert.Equal(1UL, consumer.Info.AckFloor.StreamSeq);
    }

    [Fact]
    public async Task Consumer_is_paused_pinned_and_reset()
    {
        var stream = await JetStream.CreateStreamAsync(new StreamConfig("JOBS", ["jobs"]), Token);
        var consumer = await stream.CreateOrUpdateConsumerAsync(
            new ConsumerConfig("worker") { PriorityPolicy = ConsumerConfigPriorityPolicy.PinnedClient, PriorityGroups = ["main"] }, Token);
        await PublishAsync("jobs", "one", []);
        Assert.True((await JetStream.PauseConsumerAsync("JOBS", "worker", DateTimeOffset.UtcNow.AddHours(1), Token)).IsPaused);
        Assert.True(await JetStream.ResumeConsumerAsync("JOBS", "worker", Token));

        var options = new NatsJSConsumeOpts { MaxMsgs = 1, PriorityGroup = new NatsJSPriorityGroupOpts { Group = "main" } };
        var message = await consumer.ConsumeAsync<string>(opts: options, cancellationToken: Token).FirstAsync(Token);
        await message.AckAsync(new AckOpts { DoubleAck = true }, Token);
        await consumer.RefreshAsync(Token);
        Assert.Equal(message.Headers!["Nats-Pin-Id"].ToString(), Assert.Single(consumer.Info.PriorityGroups!).PinnedClientId);
        await consumer.UnpinAsync("main", Token);

        await JetStream.PauseConsumerAsync("JOBS", "worker", DateTimeOffset.UtcNow.AddHours(1), Token);
        var reset = await JetStream.ResetConsumerAsync("JOBS", "worker", 1, Token);
        Assert.Equal((1UL, 1UL), (reset.ResetSeq, reset.NumPending));
    }

    private async Task<PubAckResponse> PublishAsync(string subject, string text, NatsHeaders headers)
    {
        var ack = await JetStream.PublishAsync(subject, text, headers: headers, cancellationToken: Token);
        ack.EnsureSuccess();
        return ack;
    }
}
