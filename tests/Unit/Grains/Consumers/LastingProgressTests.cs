using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Google.Protobuf;
using Xunit;
using Range = Bayou.Grains.Channels.Log.Range;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>A consumer's delays, counts, times and keys outlast its leader, and come back from a backup.</summary>
public sealed class LastingProgressTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly ConsumerSettings Plain = new() { Name = "c", Stream = "S", Protocol = 1, MaxPending = 100, Address = "to", AckWait = 10 * Minute };
    private static readonly ConsumerSettings Ordered = Plain with { OrderBy = "subject" };

    [Theory]
    [InlineData(2, false)]
    [InlineData(60, false)]
    [InlineData(60, true)]
    public async Task DelayOfANak_OutlastsItsLeader_AndUsesUpNoDelivery(int minutes, bool isOrdered)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a");
        var consumer = await fixture.CreateAsync(isOrdered ? Ordered : Plain);
        await ReceiveAsync(fixture, 1);
        await PutOffAsync(consumer, 1, minutes * Minute);
        Assert.Equal(FormatLevels.ConsumerTimes, fixture.Host.Level);
        Assert.NotNull((await ReadCheckpointAsync(fixture)).Failed.Single().Wait);

        fixture.Time.Advance(Minute);
        consumer = await LeadAsync(fixture);
        Assert.Equal(1UL, await CountAfterAsync(fixture, consumer, (minutes - 1.1) * Minute));
        Assert.Equal(2UL, await CountAfterAsync(fixture, consumer, 0.2 * Minute));
        Assert.Equal(2U, (await ReceiveAsync(fixture, 1, 1))[^1].Deliveries);

        // The delay is used up: the next leader leaves the message to its worker.
        await AckAsync(consumer);
        Assert.Equal(2UL, await CountAfterAsync(fixture, await LeadAsync(fixture), Minute));
    }

    [Fact]
    public async Task DelayOfANak_DoesNotGrowUnderLeadersWhoseClocksAreBehind()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a");
        var consumer = await fixture.CreateAsync(Plain);
        await ReceiveAsync(fixture, 1);
        await PutOffAsync(consumer, 1, 60 * Minute);

        // The second leader delivers and takes an ack, so the last activity in the log is by its clock too.
        fixture.Time.AdjustTime(fixture.Time.GetUtcNow() - (600 * Minute));
        consumer = await LeadAsync(fixture);
        await fixture.PublishAsync("s.b");
        await ReceiveAsync(fixture, 1, 2);
        await AckAsync(consumer, 2);

        consumer = await LeadAsync(fixture);
        Assert.Equal(2UL, await CountAfterAsync(fixture, consumer, 59 * Minute));
        Assert.Equal(3UL, await CountAfterAsync(fixture, consumer, 2 * Minute));
    }

    [Fact]
    public async Task BesideAnOlderServer_TimesOutlastTheirLeader_AndStayOutOfCheckpointsUntilItIsUpgraded()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        fixture.HasOlderServer = true;
        await fixture.PublishAsync("s.a", "s.b", "s.c", "s.d");
        var consumer = await fixture.CreateAsync(Plain);
        await ReceiveAsync(fixture, 1, 2, 3, 4);
        await AckAsync(consumer, 1, 3, 4);
        await PutOffAsync(consumer, 2, 60 * Minute);
        var before = await consumer.InspectAsync();

        consumer = await LeadAsync(fixture);
        Assert.Equal(4UL, await CountAfterAsync(fixture, consumer, 30 * Minute));
        var after = await consumer.InspectAsync();
        Assert.NotEqual(0, before.LastAckTime);
        Assert.Equal((before.LastDeliveryTime, before.LastAckTime, 1UL), (after.LastDeliveryTime, after.LastAckTime, after.AckFloorCount));
        var saved = await ReadCheckpointAsync(fixture);
        Assert.Equal((null, null), (saved.Activity, saved.Failed.Single().Wait));

        fixture.HasOlderServer = false;
        fixture.Time.Advance(Minute);
        await PutOffAsync(consumer, 2, 60 * Minute);
        saved = await ReadCheckpointAsync(fixture);
        Assert.Equal((before.LastAckTime, true), (saved.Activity.LastAck, saved.Failed.Single().Wait.IsSaved));
    }

    [Fact]
    public async Task Backoff_GoesOnUnderTheNextLeader()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a");
        var consumer = await fixture.CreateAsync(Plain with { Backoff = [Minute, 60 * Minute] });
        await ReceiveAsync(fixture, 1);
        await ConsumerFixture.EndTurnAsync(consumer);
        Assert.Equal(2UL, await CountAfterAsync(fixture, consumer, 1.1 * Minute));
        await AckAsync(consumer);

        fixture.Time.Advance(50 * Minute);
        consumer = await LeadAsync(fixture);
        Assert.Equal(2UL, await CountAfterAsync(fixture, consumer, 9 * Minute));
        Assert.Equal(3UL, await CountAfterAsync(fixture, consumer, 2 * Minute));
        Assert.Equal(3U, (await ReceiveAsync(fixture, 1, 1, 1))[^1].Deliveries);
    }

    /// <summary>A worker has the second delivery, and gets its whole time from each new leader.</summary>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Redelivery_CountsUnderTheNextLeaders(int limit)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a");
        var consumer = await fixture.CreateAsync(Plain with { MaxDeliveries = limit });
        await ReceiveAsync(fixture, 1);
        await PutOffAsync(consumer, 1, TimeSpan.Zero);
        await ReceiveAsync(fixture, 1, 1);
        for (var leader = 0; leader < 2; leader++)
        {
            Assert.Equal(2UL, await CountAfterAsync(fixture, consumer, 9 * Minute));
            consumer = await LeadAsync(fixture);
        }

        Assert.Equal(2UL, await CountAfterAsync(fixture, consumer, 9 * Minute));
        Assert.Empty(fixture.Inboxes.GivenUp);
        await CountAfterAsync(fixture, consumer, 2 * Minute);
        Assert.Equal((ulong)limit, await CountAfterAsync(fixture, consumer, 11 * Minute));
        Assert.Single(fixture.Inboxes.GivenUp);
    }

    /// <summary>The files of nats-server show a delay only as an ack wait that begins late, so its message comes over as one that a worker has.</summary>
    [Fact]
    public async Task DelayOfARedelivery_OutlastsATakeover()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a");
        var hour = (long)(60 * Minute).TotalMilliseconds;
        var wait = new RedeliveryWait { DueAt = fixture.Time.GetUtcNow().ToUnixTimeMilliseconds() + hour, Length = hour, IsSent = true };
        var taken = new SubscriptionRecord
        {
            LastSent = 1,
            Deliveries = 2,
            Pending = { new Range { First = 1, Last = 1 } },
            Failed = { new FailedMessage { Sequence = 1, Deliveries = 1, Wait = wait } },
        };

        var consumer = await fixture.CreateAsync(Plain with { StartProgress = taken.ToByteArray() });

        Assert.Equal(2UL, await CountAfterAsync(fixture, consumer, 59 * Minute));
        Assert.Equal(3UL, await CountAfterAsync(fixture, consumer, 2 * Minute));
    }

    /// <summary>A new leader queues what its predecessor sent last, and only then reads the worker's answer.</summary>
    [Fact]
    public void MessageThatIsDue_CanStillBePutOff()
    {
        var plan = new ConsumerPlan(Plain, state: null, startAfter: 0, now: 1);
        plan.Inherit(1);
        plan.Take(new ConsumerAck(1, AckMeaning.Again, Minute, Deliveries: 1), now: 1);
        Assert.Equal((0, 1 + Minute.Ticks, 1U), (plan.DueCount, plan.NextDeadline, plan.Failed.CountOf(1)));
    }

    [Fact]
    public async Task RestoredConsumer_HasItsAcksCountsDelaysAndHeldMessages()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a", "s.b", "s.a", "s.c");
        var consumer = await fixture.CreateAsync(Ordered);
        await ReceiveAsync(fixture, 1, 2, 4);
        await PutOffAsync(consumer, 1, 60 * Minute);
        await consumer.AcknowledgeAsync([new(2), new(4)], isConfirmed: false);
        var progress = (await fixture.Consumers.InspectAsync(name: null, withProgress: true)).Single().Progress;
        await fixture.Consumers.DeleteAsync("c");

        consumer = await fixture.CreateAsync(Ordered with { StartProgress = progress });
        Assert.Equal(3UL, await CountAfterAsync(fixture, consumer, 59 * Minute));
        Assert.Equal(4UL, await CountAfterAsync(fixture, consumer, 2 * Minute));
        await AckAsync(consumer, 1);
        Assert.Equal([2U, 1U], (await ReceiveAsync(fixture, 1, 2, 4, 1, 3))[^2..].Select(static arrival => arrival.Deliveries));
    }

    /// <summary>An older server would take held messages for delivered ones, so beside it the consumer goes on at its ack floor.</summary>
    [Theory]
    [InlineData(false, new ulong[] { 3 })]
    [InlineData(true, new ulong[] { 1, 2, 3, 4 })]
    public async Task RestoredConsumerWhoseOrderWasSwitchedOff_GetsOnlyItsHeldMessages(bool hasOlderServer, ulong[] expected)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        fixture.HasOlderServer = hasOlderServer;
        await fixture.PublishAsync("s.a", "s.b", "s.a", "s.c");
        var consumer = await fixture.CreateAsync(Ordered);
        await ReceiveAsync(fixture, 1, 2, 4);
        await AckAsync(consumer, 2, 4);
        fixture.Inboxes["to"].Rest = 0;
        await fixture.Consumers.PutAsync(Plain, ConsumerIntent.Update);
        var progress = (await fixture.Consumers.InspectAsync(name: null, withProgress: true)).Single().Progress;
        await fixture.Consumers.DeleteAsync("c");

        await fixture.CreateAsync(Plain with { Address = "restored", StartProgress = progress });
        Assert.Equal(expected, (await fixture.Inboxes["restored"].ReceiveAsync(expected.Length)).Select(static arrival => arrival.Sequence));
        Assert.Equal(hasOlderServer, fixture.Host.Level < FormatLevels.KeysAndLetters);
    }

    [Fact]
    public async Task ProgressOfABackup_NamesOnlyMessagesThatAreThere_AndIsRefusedIfDamaged()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a", "s.b");
        var change = await fixture.Consumers.PutAsync(Plain with { StartProgress = [0xFF] }, ConsumerIntent.Create);
        Assert.Equal(ConsumerOutcome.Unavailable, change.Outcome);

        var (all, endless) = (new Range { Last = ulong.MaxValue }, new RedeliveryWait { DueAt = long.MaxValue, Length = long.MaxValue });
        var wild = new SubscriptionRecord
        {
            LastSent = ulong.MaxValue,
            Pending = { all, all },
            Failed = { new FailedMessage { Sequence = 9 }, new FailedMessage { Sequence = 1, Deliveries = 1, Wait = endless, LetterRevivals = 1 } },
        };
        var consumer = await fixture.CreateAsync(Plain with { StartProgress = wild.ToByteArray() });
        Assert.False((await ReadCheckpointAsync(fixture)).Failed.Single().HasLetterRevivals);
        Assert.Equal(2, (await consumer.InspectAsync()).AckPendingCount);
        Assert.Equal(1UL, await CountAfterAsync(fixture, consumer, 11 * Minute));
        await ReceiveAsync(fixture, 2);
    }

    [Fact]
    public async Task Key_GoesOnWhenItsMessageThatWasPutOffIsGone()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.1");
        var consumer = await fixture.CreateAsync(Ordered);
        await ReceiveAsync(fixture, 1);
        await PutOffAsync(consumer, 1, 60 * Minute);
        await fixture.RemoveAsync(1, "deleted");
        await ConsumerFixture.EndTurnAsync(consumer);
        fixture.Time.Advance(TimeSpan.FromSeconds(2));
        await ReceiveAsync(fixture, 1, 2);
    }

    [Fact]
    public async Task NarrowedConsumerOfAWorkQueue_LeavesItsHeldJobsToAnother_OrTakesThemBack()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        await fixture.PublishAsync("s.a", "s.a", "s.b", "s.b", "s.c", "s.c");
        await fixture.CreateAsync(Ordered);
        await ReceiveAsync(fixture, 1, 3, 5);
        await AckAsync(await FilterAsync("s.c"), 1, 3, 5);
        await ReceiveAsync(fixture, 1, 3, 5, 6);
        await fixture.AssertMessagesAsync(2, 4, 6);

        var other = await fixture.CreateAsync(Ordered with { Name = "other", Address = "other", Filters = ["s.a"] });
        Assert.Equal(2UL, (await fixture.Inboxes["other"].ReceiveAsync(1)).Single().Sequence);
        await AckAsync(other, 2);
        await fixture.AssertMessagesAsync(4, 6);
        await FilterAsync("s.b", "s.c");
        await ReceiveAsync(fixture, 1, 3, 5, 6, 4);

        async Task<ConsumerDelivery> FilterAsync(params string[] filters)
        {
            await fixture.Consumers.PutAsync(Ordered with { Filters = filters, Config = [(byte)filters.Length] }, ConsumerIntent.Update);
            return (await fixture.Consumers.FindAsync("c"))!;
        }
    }

    [Fact]
    public async Task Reset_PassesNoMessageWhoseLetterIsOwed()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a", "s.b");
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD" });
        await ReceiveAsync(fixture, 1, 2);
        await consumer.AcknowledgeAsync([new(1, AckMeaning.Ended), new(2)], isConfirmed: true);
        Assert.Equal(0UL, (await consumer.InspectAsync()).ShownFloor!.Value.Sequence);
        Assert.Equal(ConsumerOutcome.Unavailable, (await fixture.Consumers.ResetAsync("c", sequence: 2)).Outcome);
        Assert.Equal(0UL, (await fixture.Consumers.ResetAsync("c", sequence: 0)).Consumer!.LastDelivered);
    }

    private static async Task<Arrival[]> ReceiveAsync(ConsumerFixture fixture, params ulong[] sequences)
    {
        var arrivals = await fixture.Inboxes["to"].ReceiveAsync(sequences.Length);
        Assert.Equal(sequences, arrivals.Select(static arrival => arrival.Sequence));
        return arrivals;
    }

    private static Task<bool> AckAsync(ConsumerDelivery consumer, params ulong[] sequences) =>
        consumer.AcknowledgeAsync([.. sequences.Select(static sequence => new ConsumerAck(sequence))], isConfirmed: true);

    private static Task<bool> PutOffAsync(ConsumerDelivery consumer, ulong sequence, TimeSpan delay) =>
        consumer.AcknowledgeAsync([new(sequence, AckMeaning.Again, delay, Deliveries: 1)], isConfirmed: true);

    /// <summary>Lets time pass, runs a turn of the consumer, and counts its deliveries.</summary>
    private static async Task<ulong> CountAfterAsync(ConsumerFixture fixture, ConsumerDelivery consumer, TimeSpan time)
    {
        fixture.Time.Advance(time);
        await AckAsync(consumer);
        return (await consumer.InspectAsync()).DeliveryCount;
    }

    private static async Task<SubscriptionRecord> ReadCheckpointAsync(ConsumerFixture fixture) =>
        ChannelState.Parser.ParseFrom(await fixture.Channel.QueryAsync(static machine => machine.Save())).Consumers.Single();

    private static async Task<ConsumerDelivery> LeadAsync(ConsumerFixture fixture)
    {
        await fixture.LeadAsync();
        await fixture.Consumers.ResumeAsync();
        return (await fixture.Consumers.FindAsync("c"))!;
    }
}
