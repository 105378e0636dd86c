using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Storage.Subjects;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Messages and notices that clients of a consumer get.</summary>
public sealed class ConsumerDeliveryTests
{
    private static readonly ConsumerSettings Puller = new() { Name = "puller", Protocol = 1, AckWait = TimeSpan.FromSeconds(5) };

    [Theory]
    [InlineData("")]
    [InlineData("to.client")]
    public async Task ClientThatEndsItsSubscription_IsSentWhatWasWrittenForIt(string address)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.2", "s.3", "s.4", "s.5");
        var client = fixture.Inboxes[address.Length > 0 ? address : "inbox"];
        client.Rest = 3;
        var consumer = await fixture.CreateAsync(Puller with { Address = address });
        if (address.Length == 0)
        {
            await consumer.PullAsync(Order("inbox", batch: 10));
        }

        Assert.Equal([1UL, 2, 3], (await client.ReceiveAsync(3)).Select(static arrival => arrival.Sequence));
        Assert.Equal(3, (await consumer.InspectAsync()).AckPendingCount);
    }

    /// <summary>Where clients are connected to another server, a request may overtake the subscription to its inbox on the way here.</summary>
    [Theory]
    [InlineData(true, null)]
    [InlineData(false, ReceiverNotice.NoMessages)]
    public async Task RequestWhoseInboxHasNoSubscriberYet_IsAnsweredOnceItHasOne(bool hasMessage, ReceiverNotice? notice)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var client = fixture.Inboxes["inbox"];
        client.Rest = 0;
        var consumer = await fixture.CreateAsync(Puller);
        if (hasMessage)
        {
            await fixture.PublishAsync("s.1");
        }

        await consumer.PullAsync(Order("inbox", batch: 1, expires: 0, hasToWait: false));
        Assert.Equal((0, 0), await CountAsync(consumer));
        client.Rest = 10;
        fixture.Time.Advance(TimeSpan.FromMilliseconds(5));
        Assert.Equal(notice, Assert.Single(await client.ReceiveAsync(1)).Notice);
    }

    [Fact]
    public async Task NoWaitPullThatOvertakesItsInbox_GetsNoMessages_AlthoughNoMorePullsMayWait()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var client = fixture.Inboxes["hasty"];
        client.Rest = 0;
        var consumer = await fixture.CreateAsync(Puller with { MaxWaiting = 1 });
        await consumer.PullAsync(Order("patient", batch: 1));
        await consumer.PullAsync(Order("hasty", batch: 1, expires: 0, hasToWait: false));
        Assert.Equal((1, 0), await CountAsync(consumer));
        client.Rest = 10;
        fixture.Time.Advance(TimeSpan.FromMilliseconds(5));
        Assert.Equal(ReceiverNotice.NoMessages, Assert.Single(await client.ReceiveAsync(1)).Notice);
    }

    [Theory]
    [InlineData(0, 10)]
    [InlineData(30, 30)]
    public async Task RequestWhoseClientIsGone_HoldsNoMessages_AndIsForgotten(int expires, int lastsFor)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Puller);
        await consumer.PullAsync(Order("gone", batch: 10, expires: expires));
        await consumer.PullAsync(Order("there", batch: 2));
        Assert.Equal((2, 0), await CountAsync(consumer));
        fixture.Inboxes["gone"].Rest = 0;
        await fixture.PublishAsync("s.1", "s.2");
        Assert.Equal([1UL, 2], (await fixture.Inboxes["there"].ReceiveAsync(2)).Select(static arrival => arrival.Sequence));
        Assert.Equal((0, 2), await CountAsync(consumer));

        // It is looked for again and again, and then no more.
        for (var second = 0; second <= lastsFor; second++)
        {
            fixture.Time.Advance(TimeSpan.FromSeconds(1));
            await CountAsync(consumer);
        }

        fixture.Inboxes["gone"].Rest = 10;
        fixture.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(0, (await CountAsync(consumer)).Waiting);
    }

    /// <summary>Clients add up what is left of their requests, to ask for as much again. The messages here have ten bytes.</summary>
    [Theory]
    [InlineData(5, 0, 3, ReceiverNotice.Expired, 2, 0)]
    [InlineData(5, 5_000_000_000, 3, ReceiverNotice.Expired, 2, 4_999_999_970)]
    [InlineData(3, 100, 3, ReceiverNotice.BatchCompleted, 0, 70)]
    [InlineData(5, 25, 2, ReceiverNotice.MessageTooLarge, 3, 5)]
    [InlineData(5, 30, 3, null, 0, 0)]
    [InlineData(3, 0, 3, null, 0, 0)]
    public async Task RequestThatIsOver_IsToldWhatIsLeftOfIt(int batch, long maxBytes, int delivered, ReceiverNotice? notice, long messages, long bytes)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Puller);
        await fixture.PublishAsync("s.1", "s.2", "s.3");
        await consumer.PullAsync(Order("inbox", batch, maxBytes, expires: 1));
        await fixture.Inboxes["inbox"].ReceiveAsync(delivered);
        await ConsumerFixture.EndTurnAsync(consumer);
        fixture.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((0, delivered), await CountAsync(consumer));
        Assert.Equal(
            notice is { } end ? [new Arrival(0, 0, end, messages, bytes)] : [], (await fixture.Inboxes["inbox"].ReceiveAsync(delivered)).Skip(delivered));
    }

    [Theory]
    [InlineData("deleted")]
    [InlineData("purged")]
    [InlineData("trimmed")]
    public async Task MessageThatIsGone_DoesNotGoOutAgain(string how)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Puller);
        await fixture.PublishAsync("s.1", "s.2");
        await consumer.PullAsync(Order("first", batch: 2));
        await fixture.Inboxes["first"].ReceiveAsync(2);
        await fixture.RemoveAsync(1, how);
        await fixture.RemoveAsync(2, how);
        await fixture.PublishAsync("s.3");
        await consumer.AcknowledgeAsync([new ConsumerAck(1, AckMeaning.Again), new ConsumerAck(2, AckMeaning.Again)], isConfirmed: false);
        await consumer.PullAsync(Order("second", batch: 2));
        Assert.Equal(3UL, (await fixture.Inboxes["second"].ReceiveAsync(1))[0].Sequence);
        Assert.Equal((1, 1), await CountAsync(consumer));
    }

    [Fact]
    public async Task NewestOfItsSubject_StaysChosenUnderANewLeader_AlthoughItHasASuccessor()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.2", "s.1", "s.2");
        await fixture.CreateAsync(Puller with { Start = ConsumerStart.LastPerSubject, Filters = ["s.>"] });
        await fixture.PublishAsync("s.1");
        await fixture.LeadAsync();
        var consumer = (await fixture.Consumers.FindAsync(Puller.Name))!;
        Assert.Equal(3UL, (await consumer.InspectAsync()).PendingCount);
        await consumer.PullAsync(Order("inbox", batch: 3));
        Assert.Equal([3UL, 4UL, 5UL], (await fixture.Inboxes["inbox"].ReceiveAsync(3)).Select(static arrival => arrival.Sequence));
    }

    /// <summary>Those who read a bucket once stop at the message behind which nothing is said to come.</summary>
    [Theory]
    [InlineData("deleted")]
    [InlineData("trimmed")]
    public async Task NewestOfItsSubject_IsNotAwaitedWhenItIsGone(string how)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.2", "s.3");
        var consumer = await fixture.CreateAsync(Puller with { Start = ConsumerStart.LastPerSubject, Filters = ["s.>"] });
        var gone = how == "trimmed" ? 1UL : 3;
        await fixture.RemoveAsync(gone, how);
        await consumer.PullAsync(Order("inbox", batch: 3));
        var arrivals = await fixture.Inboxes["inbox"].ReceiveAsync(2);
        Assert.DoesNotContain(arrivals, arrival => arrival.Sequence == gone);
        Assert.Equal(0, arrivals[1].PendingMessages);
        Assert.Equal(0UL, (await consumer.InspectAsync()).PendingCount);
    }

    [Theory]
    [InlineData(StreamRetention.WorkQueue, ConsumerAcks.Explicit)]
    [InlineData(StreamRetention.Interest, ConsumerAcks.Explicit)]
    [InlineData(StreamRetention.Interest, ConsumerAcks.All)]
    public async Task MessageThatWasGivenUp_StaysUntilItIsAcknowledged(StreamRetention retention, ConsumerAcks acks)
    {
        await using var fixture = await ConsumerFixture.StartAsync(retention);
        var consumer = await fixture.CreateAsync(Puller with { MaxDeliveries = 1, MaxPending = 1, Acks = acks });
        await fixture.PublishAsync("s.1", "s.2", "s.3");
        await consumer.PullAsync(Order("inbox", batch: 3));
        await fixture.Inboxes["inbox"].ReceiveAsync(1);
        await ConsumerFixture.EndTurnAsync(consumer);
        fixture.Time.Advance(Puller.AckWait);

        // It makes room for the next one, whose ack does not hold for it.
        Assert.Equal(2UL, (await fixture.Inboxes["inbox"].ReceiveAsync(2))[1].Sequence);
        Assert.Equal((1UL, 1U), Assert.Single(fixture.Inboxes.GivenUp));
        await consumer.AcknowledgeAsync([new ConsumerAck(2)], isConfirmed: true);
        Assert.Equal(3UL, (await fixture.Inboxes["inbox"].ReceiveAsync(3))[2].Sequence);
        await fixture.AssertMessagesAsync(1, 3);

        // The next leader knows of it, and says nothing.
        await fixture.LeadAsync();
        consumer = (await fixture.Consumers.FindAsync(Puller.Name))!;
        consumer.Resume();
        Assert.Equal((0, 1), await CountAsync(consumer));
        fixture.Time.Advance(Puller.AckWait - TimeSpan.FromSeconds(1));
        Assert.Equal((0, 1), await CountAsync(consumer));
        Assert.Single(fixture.Inboxes.GivenUp);
        await consumer.AcknowledgeAsync([new ConsumerAck(1)], isConfirmed: true);
        await fixture.AssertMessagesAsync(3);
    }

    [Fact]
    public async Task FilteredConsumerWithoutRoom_GoesOn_WhenOtherSubjectsPushOutItsPendingMessage()
    {
        await using var fixture = await ConsumerFixture.StartAsync(maxMessages: 2);
        var consumer = await fixture.CreateAsync(Puller with { Filters = ["s.1"], MaxPending = 1, AckWait = TimeSpan.FromHours(1) });
        await fixture.PublishAsync("s.1", "s.1");
        await consumer.PullAsync(Order("inbox", batch: 2));
        await fixture.Inboxes["inbox"].ReceiveAsync(1);
        await fixture.PublishAsync("s.2");
        fixture.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal([1UL, 2], (await fixture.Inboxes["inbox"].ReceiveAsync(2)).Select(static arrival => arrival.Sequence));
    }

    [Fact]
    public async Task MessageThatWasGivenUp_MayBeDeleted_OrReadByAnotherConsumer()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        var consumer = await fixture.CreateAsync(Puller with { MaxDeliveries = 1 });
        await fixture.PublishAsync("s.1", "s.2", "s.3");
        await consumer.PullAsync(Order("inbox", batch: 3));
        await fixture.Inboxes["inbox"].ReceiveAsync(3);
        await ConsumerFixture.EndTurnAsync(consumer);
        fixture.Time.Advance(Puller.AckWait);
        await consumer.InspectAsync();
        Assert.Equal(3, fixture.Inboxes.GivenUp.Count);
        await fixture.RemoveAsync(2, "deleted");
        Assert.Equal((1UL, 0), ((await consumer.InspectAsync()).FirstGivenUp, (await consumer.InspectAsync()).AckPendingCount));
        Assert.True(await fixture.Consumers.DeleteAsync(Puller.Name));
        consumer = await fixture.CreateAsync(Puller);
        await consumer.PullAsync(Order("again", batch: 3));
        Assert.Equal([1UL, 3], (await fixture.Inboxes["again"].ReceiveAsync(2)).Select(static arrival => arrival.Sequence));
    }

    [Fact]
    public async Task MessagesThatWereGivenUp_AreRememberedUpToALimit_WhereAcksRemoveNothing()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Puller with { MaxDeliveries = 1, MaxPending = 2000 });
        await fixture.PublishAsync([.. Enumerable.Repeat("s.1", 1250)]);
        await consumer.PullAsync(Order("inbox", batch: 1250));
        await fixture.Inboxes["inbox"].ReceiveAsync(1250);
        await ConsumerFixture.EndTurnAsync(consumer);
        fixture.Time.Advance(Puller.AckWait);
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).FirstGivenUp > 1);
        var figures = await consumer.InspectAsync();
        Assert.Equal((0, 1250UL, 251UL), (figures.AckPendingCount, figures.LastDelivered, figures.FirstGivenUp));
    }

    [Fact]
    public async Task Redelivery_KeepsItsNumber_AfterAHandOver()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Puller);
        await fixture.PublishAsync("s.1");
        await consumer.PullAsync(Order("inbox", batch: 1));
        await fixture.Inboxes["inbox"].ReceiveAsync(1);
        await consumer.AcknowledgeAsync([new ConsumerAck(1, AckMeaning.Again)], isConfirmed: true);
        await consumer.PullAsync(Order("inbox", batch: 1));
        await fixture.Inboxes["inbox"].ReceiveAsync(2);
        await fixture.Consumers.LeaveAsync();
        await fixture.LeadAsync();
        Assert.Equal(2UL, (await (await fixture.Consumers.FindAsync(Puller.Name))!.InspectAsync()).DeliveryCount);
    }

    [Fact]
    public async Task ResetToTheFloor_BringsNothingAcknowledged_AfterAGivenUpMessageIsDeleted()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Puller with { MaxDeliveries = 1 });
        await fixture.PublishAsync("s.1", "s.2");
        await consumer.PullAsync(Order("inbox", batch: 2));
        await fixture.Inboxes["inbox"].ReceiveAsync(2);
        await consumer.AcknowledgeAsync([new ConsumerAck(2), new ConsumerAck(1, AckMeaning.Again)], isConfirmed: true);
        await fixture.RemoveAsync(1, "deleted");
        Assert.Equal(0UL, (await consumer.ResetAsync(sequence: 0)).PendingCount);
    }

    /// <summary>A backup has this number, and the restored consumer counts on from it.</summary>
    [Fact]
    public async Task FloorOfAcks_KeepsItsNumber_AfterALeaderChange()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Puller);
        await fixture.PublishAsync("s.1", "s.2", "s.3");
        await consumer.PullAsync(Order("inbox", batch: 3));
        await fixture.Inboxes["inbox"].ReceiveAsync(3);
        await consumer.AcknowledgeAsync([new ConsumerAck(1), new ConsumerAck(2)], isConfirmed: true);
        await fixture.LeadAsync();
        Assert.Equal(2UL, (await (await fixture.Consumers.FindAsync(Puller.Name))!.InspectAsync()).AckFloorCount);
    }

    [Fact]
    public async Task ConsumerWithAShortThreshold_NoticesSoonThatItsClientIsGone()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Puller with { Address = "to.client", InactiveThreshold = TimeSpan.FromMilliseconds(50) });
        var abandoned = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        consumer.Abandoned = () => abandoned.TrySetResult();
        Assert.True((await consumer.InspectAsync()).IsBound);
        fixture.Inboxes["to.client"].Rest = 0;
        fixture.Time.Advance(TimeSpan.FromMilliseconds(60));
        await abandoned.Task.WaitAsync(TimeSpan.FromSeconds(10), ConsumerFixture.Cancellation);
    }

    [Fact]
    public async Task AckWithoutAnAnswer_TakesItsMessageFromAWorkQueueSoon()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        var consumer = await fixture.CreateAsync(Puller);
        await fixture.PublishAsync("s.1", "s.2");
        await consumer.PullAsync(Order("inbox", batch: 2));
        await fixture.Inboxes["inbox"].ReceiveAsync(2);

        // After this no report is under way that could take the ack along.
        await consumer.AcknowledgeAsync([], isConfirmed: true);
        await consumer.AcknowledgeAsync([new ConsumerAck(1)], isConfirmed: false);
        fixture.Time.Advance(TimeSpan.FromMilliseconds(2));
        await fixture.AssertMessagesAsync(2);
    }

    /// <summary>
    /// The client sees a gap in the sequence numbers and requests the missing messages again. Without a message it would have to wait for heartbeats.
    /// </summary>
    [Fact]
    public async Task ReaderOfMuch_HearsOfTheNextLeader_AlthoughItsConsumerIsGone()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync([.. Enumerable.Repeat("s.1", 10_000)]);
        var reader = Puller with { Address = "to.reader", Acks = ConsumerAcks.None, IsVolatile = true };
        fixture.Inboxes[reader.Address].Rest = 1;
        await fixture.CreateAsync(reader);
        await fixture.Inboxes[reader.Address].ReceiveAsync(1);
        await fixture.LogHasConsumerAsync();
        fixture.Inboxes[reader.Address].Rest = 1;
        await fixture.LeadAsync();
        await fixture.Consumers.ResumeAsync();
        Assert.Equal(10_000UL, (await fixture.Inboxes[reader.Address].ReceiveAsync(2))[1].Sequence);
    }

    [Fact]
    public async Task VolatileConsumerThatTheLogHas_KeepsAChangeUnderANewLeader()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync([.. Enumerable.Repeat("s.1", 10_000)]);
        var reader = Puller with { Address = "to.reader", Acks = ConsumerAcks.None, IsVolatile = true };
        fixture.Inboxes[reader.Address].Rest = 1;
        await fixture.CreateAsync(reader);
        await fixture.LogHasConsumerAsync();
        await fixture.Consumers.PutAsync(reader with { Filters = ["s.2"], Config = [1] }, ConsumerIntent.Update);
        await fixture.LeadAsync();
        Assert.Equal(["s.2"], (await fixture.Consumers.FindAsync(reader.Name))!.Settings.Filters);
    }

    /// <summary>If the sequence numbers started over, a client that had been disconnected would conclude that messages were lost.</summary>
    [Fact]
    public async Task Heartbeats_KeepTheirSequenceNumbers_AfterALeaderChange()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.2");
        var client = fixture.Inboxes["to.client"];
        var consumer = await fixture.CreateAsync(Puller with { Address = "to.client", Heartbeat = TimeSpan.FromSeconds(1) });
        await client.ReceiveAsync(2);
        await consumer.AcknowledgeAsync([new ConsumerAck(1), new ConsumerAck(2)], isConfirmed: true);
        await fixture.LeadAsync();
        await fixture.Consumers.ResumeAsync();
        await (await fixture.Consumers.FindAsync(Puller.Name))!.InspectAsync();
        fixture.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(new Arrival(0, 0, ReceiverNotice.Heartbeat, 2, 2), (await client.ReceiveAsync(3))[2]);
    }

    /// <summary>Each reservation is an entry of the log, for whose way to the disk the consumer waits.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ConsumerWhoseMessagesAreFarApart_WaitsForTheLogNoOftener(bool areOthersDeleted)
    {
        const int count = 64;
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync([.. Enumerable.Repeat("s.dense", count)]);
        var dense = await CountEntriesAsync("dense");
        for (var i = 0; i < count; i++)
        {
            await fixture.PublishAsync(["s.sparse", .. Enumerable.Repeat("s.other", 99)]);
        }

        if (areOthersDeleted)
        {
            await fixture.Channel.RemoveAsync(static stream => stream.Purge(new SubjectFilter("s.other"u8.ToArray()), before: 0, keep: 0));
            await fixture.Channel.RemoveAsync(static stream => stream.Purge(new SubjectFilter("s.dense"u8.ToArray()), before: 0, keep: 0));
        }

        Assert.InRange(await CountEntriesAsync("sparse"), 1UL, dense);

        async Task<ulong> CountEntriesAsync(string subject)
        {
            var settings = Puller with { Name = subject, Filters = areOthersDeleted ? [] : ["s." + subject], Acks = ConsumerAcks.None, MaxPending = 4 };
            var before = await fixture.Channel.Replica.QueryAsync(() => fixture.Channel.Replica.AppliedIndex);
            var consumer = await fixture.CreateAsync(settings);
            await consumer.PullAsync(Order(subject, count));
            await fixture.Inboxes[subject].ReceiveAsync(count);
            await consumer.InspectAsync();
            await fixture.Channel.Replica.ProposeAsync(ReadOnlyMemory<byte>.Empty);
            return await fixture.Channel.Replica.QueryAsync(() => fixture.Channel.Replica.AppliedIndex) - before;
        }
    }

    [Fact]
    public async Task PageOfConsumers_AsksNoOthers()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        foreach (var name in (string[])["e", "b", "d", "a"])
        {
            await fixture.CreateAsync(Puller with { Name = name, Address = $"to.{name}" });
        }

        await fixture.CreateAsync(Puller with { Name = "c", IsVolatile = true });
        Assert.True(await fixture.Consumers.DeleteAsync("a"));
        var (count, page) = await fixture.Consumers.InspectAsync(offset: 1, limit: 2);
        Assert.Equal((4, "c", "d"), (count, page[0].Settings.Name, page[1].Settings.Name));

        // A new leader has none of them at work yet.
        await fixture.LeadAsync();
        var before = fixture.Inboxes.OpenCount;
        (count, page) = await fixture.Consumers.InspectAsync(offset: 1, limit: 1);
        Assert.Equal((3, "d", 1), (count, Assert.Single(page).Settings.Name, fixture.Inboxes.OpenCount - before));
    }

    [Fact]
    public async Task ManyRequests_TakeTurns()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Puller with { MaxWaiting = 100, MaxPending = 1000 });
        for (var i = 0; i < 100; i++)
        {
            await consumer.PullAsync(Order($"{i}", batch: 3, expires: 1 + (i % 2)));
        }

        await fixture.PublishAsync([.. Enumerable.Repeat("s.1", 200)]);
        for (var i = 0; i < 100; i++)
        {
            Assert.Equal([1UL + (ulong)i, 101UL + (ulong)i], (await fixture.Inboxes[$"{i}"].ReceiveAsync(2)).Select(static arrival => arrival.Sequence));
        }

        fixture.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((50, 200), await CountAsync(consumer));
        await fixture.PublishAsync("s.1");
        Assert.Equal(201UL, (await fixture.Inboxes["1"].ReceiveAsync(3))[2].Sequence);
        await ConsumerFixture.EndTurnAsync(consumer);
        fixture.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((0, 201), await CountAsync(consumer));
    }

    private static async Task<(int Waiting, int Unacknowledged)> CountAsync(ConsumerDelivery consumer)
    {
        var figures = await consumer.InspectAsync();
        return (figures.WaitingCount, figures.AckPendingCount);
    }

    private static PullOrder Order(string inbox, int batch, long maxBytes = 0, int expires = 30, bool hasToWait = true) =>
        new(inbox, batch, maxBytes, TimeSpan.FromSeconds(expires), hasToWait, Heartbeat: TimeSpan.Zero);
}
