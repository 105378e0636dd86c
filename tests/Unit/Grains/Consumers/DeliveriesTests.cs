using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Leaders;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using SubscriptionRecord = Bayou.Grains.Channels.Log.SubscriptionRecord;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>
/// A server that gives up a channel, which has a subscription of NATS Streaming and a consumer. Its time stands still, so that no ack comes into the log by
/// itself.
/// </summary>
public sealed class DeliveriesTests : IAsyncDisposable
{
    private const ulong Secret = 7;

    private readonly MemoryDisk _disk = new();
    private readonly SiloStore _store;
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly ReplicaHost _host;
    private readonly Inboxes _inboxes = new();
    private readonly SiloDeliveries _deliveries;

    public DeliveriesTests()
    {
        _store = SiloStore.Open(_disk, new StorageOptions(), static exception => Assert.Fail($"{exception}"));
        _host = new ReplicaHost(
            _store, new StreamingOptions(), new ReplicationOptions(), ClusterSettings.Alone, ReplicaEnvironment.Of(network: null, _time),
            NullLogger<ReplicaHost>.Instance, static exception => Assert.Fail($"{exception}"));
        _deliveries = new SiloDeliveries(_host, _inboxes, new NoChannels(), NullLogger<SiloDeliveries>.Instance);
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AcksThatWereTaken_AreInTheLog_WhenAServerAloneStops_AndLaterOnesAreRefused()
    {
        var (channel, subscription) = await BeginAsync();
        var consumer = (await _deliveries.ConsumersOf(channel.Group)!.FindAsync("consumer"))!;
        subscription.Acknowledge(new AckBatch(Secret, [new(1, 2)]));
        await consumer.AcknowledgeAsync([new ConsumerAck(1), new ConsumerAck(3)], isConfirmed: false);
        await _deliveries.EndAsync();
        Assert.Equal([[new(3, 3)], [new(2, 2)]], await UnacknowledgedAsync(channel));
        Assert.Throws<ReplicaUnavailableException>(() => subscription.Acknowledge(new AckBatch(Secret, [new(3, 3)])));
        await Assert.ThrowsAsync<ReplicaUnavailableException>(() => consumer.AcknowledgeAsync([new ConsumerAck(2)], isConfirmed: false));
        await Assert.ThrowsAsync<ReplicaUnavailableException>(() => _deliveries.FindAsync(new SubscriptionId(channel.Group, 1)));
    }

    [Fact]
    public async Task AcksThatWereTaken_AreInTheLog_BeforeAnotherServerIsToLead_AndDeliveriesGoOnIfNoneDoes()
    {
        var (channel, subscription) = await BeginAsync();
        subscription.Acknowledge(new AckBatch(Secret, [new(1, 2)]));
        var transfer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        channel.Replica.Post(new WorkerAction(_ => channel.Replica.HandOver(_ => transfer.SetResult())));
        await transfer.Task.WaitAsync(Cancellation);
        Assert.Equal([new(3, 3)], (await UnacknowledgedAsync(channel))[0]);

        _time.Advance(_host.Services.Options.Tick);
        var again = (await _inboxes["subscriber"].ReceiveAsync(4))[3];
        Assert.Equal((3UL, 2U), (again.Sequence, again.Deliveries));
    }

    [Fact]
    public async Task SubscriptionThatCannotStartAtFirst_GoesOnWithoutItsClient()
    {
        var (channel, _) = await BeginAsync();
        _inboxes.FailsToStartOnce = true;
        channel.Replica.Post(new WorkerAction(_ => channel.Replica.HandOver(static _ => { })));

        for (var tries = 0; _inboxes.FailsToStartOnce || _inboxes["subscriber"].MessageCount < 6; tries++)
        {
            Assert.True(tries < 2000);
            _time.Advance(TimeSpan.FromMilliseconds(10));
            await Task.Delay(5, Cancellation);
        }
    }

    /// <summary>An import, a restore and a live migration create durables without a member.</summary>
    [Fact]
    public async Task DurableThatCameWithoutAMember_KeepsItsPosition_WhenItsFirstMemberIsUndone()
    {
        var (channel, _) = await BeginAsync();
        var (client, number) = (new ClientId("client"), await channel.QueryAsync(static machine => machine.NextNumber));
        await channel.ProposeSubscriptionAsync(new SubscriptionRecord { Number = number, DurableName = "d", ClientId = client.Value, LastSent = 2 });
        var changes = new SubscriptionChanges(channel, _deliveries, replaceDurable: false, _time);
        await changes.SubscribeAsync(new SubscribeRequest
        {
            Client = client,
            Session = new SessionEpoch(1),
            Inbox = "returned",
            DurableName = "d",
            MaxInFlight = 10,
            AckWait = TimeSpan.FromSeconds(30),
            StartPosition = StartPosition.NewOnly,
            AckSecret = Secret + 1,
        });
        Assert.Null(await changes.UnsubscribeAsync(new UnsubscribeRequest { Client = client, Inbox = "returned", Remove = false, Undoes = true }));
        Assert.Equal(2UL, await channel.QueryAsync(machine => machine.Find(number)?.LastSent));
    }

    /// <summary>A capital is a worker that joins. A small letter is that worker's refusal, and after a dash its close, which shows that it was told.</summary>
    [Theory]
    [InlineData("A a", false)]
    [InlineData("A B a b", false)]
    [InlineData("A B b a", false)]
    [InlineData("A B b C a c", false)]
    [InlineData("A B a C b c", false)]
    [InlineData("A B -b a", true)]
    [InlineData("A B -b C a c", true)]
    [InlineData("A B -b C c a", true)]
    [InlineData("A B a C -c b", true)]
    [InlineData("A B a C -c D b d", true)]
    [InlineData("A -a B b", true)]
    public async Task NewQueueDurable_IsRemoved_OnlyIfAllWorkersThatItEverHadWereRefused(string steps, bool stays)
    {
        var (channel, _) = await BeginAsync();
        var changes = new SubscriptionChanges(channel, _deliveries, replaceDurable: false, _time, new UndoneMembers());
        foreach (var step in steps.Split(' '))
        {
            var worker = step[^1..].ToUpperInvariant();
            var error = char.IsUpper(step[0])
                ? (await changes.SubscribeAsync(new SubscribeRequest
                {
                    Client = new ClientId(worker),
                    Session = new SessionEpoch(1),
                    Inbox = worker,
                    DurableName = "d",
                    QueueGroup = "g",
                    MaxInFlight = 10,
                    AckWait = TimeSpan.FromSeconds(30),
                    StartPosition = StartPosition.NewOnly,
                    AckSecret = Secret + worker[0],
                })).Error
                : await changes.UnsubscribeAsync(new() { Client = new ClientId(worker), Inbox = worker, Remove = false, Undoes = step[0] != '-' });
            Assert.Null(error);
        }

        Assert.Equal(stays, await channel.QueryAsync(static machine => machine.Subscriptions.Any(static one => one.IsQueueGroup)));
    }

    public async ValueTask DisposeAsync()
    {
        _deliveries.Dispose();
        await _host.DisposeAsync();
        _store.Dispose();
        _disk.Dispose();
    }

    /// <summary>A channel whose three messages have arrived at the subscriber, and at the client of the consumer.</summary>
    private async Task<(ChannelReplica Channel, SubscriptionDelivery Subscription)> BeginAsync()
    {
        _host.Start();
        await _host.ReadyAsync(Cancellation);
        _deliveries.Start();
        var channel = (await _host.OpenChannelAsync(new ChannelName("foo"), maxChannels: 0)).Channel!;
        var batch = new RecordBatchBuilder(RecordEncryption.None);
        for (var i = 0; i < 3; i++)
        {
            batch.Add(NewRecord.Of([], [], [], [], "message"u8));
        }

        Assert.Null((await channel.AppendAsync(new BatchBytes(batch.Build(0, 0)))).Error);

        var welcome = await new SubscriptionChanges(channel, _deliveries, replaceDurable: false, _time).SubscribeAsync(new SubscribeRequest
        {
            Client = new ClientId("client"),
            Session = new SessionEpoch(1),
            Inbox = "subscriber",
            MaxInFlight = 10,
            AckWait = TimeSpan.FromSeconds(30),
            StartPosition = StartPosition.First,
            AckSecret = Secret,
        });
        var subscription = (await _deliveries.FindAsync(new SubscriptionId(channel.Group, 1)))!;
        subscription.Start(new MemberId(welcome.MemberId));
        await _inboxes["subscriber"].ReceiveAsync(3);

        var settings = new ConsumerSettings { Name = "consumer", Protocol = 1, Address = "consumer", AckWait = TimeSpan.FromSeconds(30) };
        await _deliveries.ConsumersOf(channel.Group)!.PutAsync(settings, ConsumerIntent.Create);
        await _inboxes["consumer"].ReceiveAsync(3);
        return (channel, subscription);
    }

    /// <summary>Delivered but unacknowledged messages of the subscription and of the consumer, according to the log.</summary>
    private static Task<SequenceRange[][]> UnacknowledgedAsync(ChannelReplica channel) => channel.QueryAsync(static machine =>
        machine.Subscriptions.Concat(machine.Consumers).Select(static subscription => subscription.Pending.Ranges.ToArray()).ToArray());

    private sealed class NoChannels : IPublishPort
    {
        public Task<PublishResult> PublishAsync(ChannelName channel, BatchBytes batch) => throw new NotSupportedException();

        public Task DeleteAsync(ChannelName channel, ulong sequence, long timestamp) => throw new NotSupportedException();
    }
}
