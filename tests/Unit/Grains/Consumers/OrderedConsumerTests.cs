using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Consumers that are ordered by key or have dead letters, on a real log.</summary>
public sealed class OrderedConsumerTests
{
    private static readonly ConsumerSettings Plain = new() { Name = "c", Stream = "S", Protocol = 1, MaxPending = 100, Address = "to" };
    private static readonly ConsumerSettings Ordered = Plain with { OrderBy = "subject" };

    [Fact]
    public async Task BusyKey_HoldsUpNoOther_AndItsMessagesStayInAWorkQueue()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        await fixture.PublishAsync("s.a", "s.a", "s.b", "s.a", "s.c");
        var consumer = await fixture.CreateAsync(Ordered);
        await ReceiveAsync(fixture, 1, 3, 5);
        await AckAsync(consumer, 3, 5);
        await fixture.AssertMessagesAsync(1, 2, 4);
        var stats = await consumer.InspectAsync();
        Assert.Equal((2UL, 1, 0UL), (stats.PendingCount, stats.AckPendingCount, stats.AckFloor));
        Assert.Equal(("s.a", 1UL, 2UL), stats.Order!.Blocked.Select(static key => (key.Key, key.Sequence, key.HeldCount)).Single());

        await AckAsync(consumer, 1);
        Assert.Equal(1U, (await ReceiveAsync(fixture, 1, 3, 5, 2))[^1].Deliveries);
        stats = await consumer.InspectAsync();
        Assert.Equal((1UL, 1UL), (stats.AckFloor, stats.ShownFloor!.Value.Sequence));
    }

    [Fact]
    public async Task NewLeader_LeavesTheMessageUnderWayToItsWorker_AndCountsNoFailureForHeldOnes()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a", "s.a", "s.a", "s.b");
        var consumer = await fixture.CreateAsync(Ordered with { MaxDeliveries = 1 });
        await ReceiveAsync(fixture, 1, 4);
        await AckAsync(consumer, 4);

        // The log learns with the next regular report that a message is under way. The repeated ack waits for that one.
        fixture.Time.Advance(Ordered.AckWait / 2);
        await AckAsync(consumer, 4);
        consumer = await LeadAsync(fixture);
        await fixture.PublishAsync("s.b");
        await ReceiveAsync(fixture, 1, 4, 5);
        await AckAsync(consumer, 5);

        fixture.Time.Advance(Ordered.AckWait);
        Assert.Equal(1U, (await ReceiveAsync(fixture, 1, 4, 5, 2))[^1].Deliveries);
        Assert.Equal([(1UL, 1U)], fixture.Inboxes.GivenUp);
    }

    [Fact]
    public async Task HeldMessages_ComeAsFirstDeliveries_WhenTheOrderIsSwitchedOff()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a", "s.a", "s.a", "s.b");
        await fixture.CreateAsync(Ordered);
        await ReceiveAsync(fixture, 1, 4);
        await fixture.Consumers.PutAsync(Plain, ConsumerIntent.Update);
        Assert.All(await ReceiveAsync(fixture, 1, 4, 2, 3), static arrival => Assert.Equal(1U, arrival.Deliveries));
    }

    [Fact]
    public async Task ConsumerOfAnInterestStream_ExpiresOnlyWhenItsLettersAreStored()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.Interest);
        var consumer = await fixture.CreateAsync(Plain with { Address = "", DeadLetters = "DEAD", InactiveThreshold = TimeSpan.FromMinutes(1) });
        await fixture.PublishAsync("s.a");
        await consumer.PullAsync(new PullOrder("to", Batch: 1, MaxBytes: 0, Expires: default, HasToWait: true, Heartbeat: default));
        await ReceiveAsync(fixture, 1);
        await consumer.AcknowledgeAsync([new(1, AckMeaning.Ended)], isConfirmed: true);
        fixture.Time.Advance(TimeSpan.FromMinutes(5));
        Assert.False(await consumer.IsAbandonedAsync());

        var dead = await fixture.CreateDeadAsync();
        await fixture.UntilAsync(async () => await fixture.Consumers.FindAsync("c") is null, stepMilliseconds: 1000);
        Assert.Equal(1UL, dead.LastSequence);
    }

    [Fact]
    public async Task FullOrder_ReadsOnOnceItsMessagesArePurged()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.1", "s.b", "s.1", "s.c");
        var consumer = await fixture.CreateAsync(Ordered with { MaxHeld = 1 });
        await ReceiveAsync(fixture, 1, 3);
        Assert.True((await consumer.InspectAsync()).Order!.IsFull);
        await fixture.Channel.RemoveAsync(static stream => stream.Purge(new("s.1"u8.ToArray()), before: 0, keep: 0));
        await fixture.Consumers.PassPurgedAsync("s.1", 5);
        await ReceiveAsync(fixture, 1, 3, 5);
        Assert.Equal(0UL, (await consumer.InspectAsync()).PendingCount);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task KeyThatHasGoneOn_IsNotStoppedByAFullOrder(bool isPublishedFirst)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync(isPublishedFirst ? ["s.a", "s.a", "s.b", "s.b"] : ["s.a", "s.a", "s.b"]);
        var consumer = await fixture.CreateAsync(Ordered with { MaxHeld = 1 });
        await ReceiveAsync(fixture, 1, 3);
        await AckAsync(consumer, 3);
        await fixture.PublishAsync(isPublishedFirst ? ["s.c"] : ["s.b", "s.c"]);
        await ReceiveAsync(fixture, 1, 3, 4, 5);
    }

    [Fact]
    public async Task OrderThatIsSwitchedOnAndOff_RepeatsNothingAndLosesNothing()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a", "s.a");
        await fixture.CreateAsync(Plain);
        await ReceiveAsync(fixture, 1, 2);
        await fixture.Consumers.PutAsync(Ordered, ConsumerIntent.Update);
        await fixture.PublishAsync("s.a", "s.a", "s.b");
        await ReceiveAsync(fixture, 1, 2, 5);
        var change = await fixture.Consumers.PutAsync(Plain, ConsumerIntent.Update);
        await ReceiveAsync(fixture, 1, 2, 5, 3, 4);
        Assert.Null(change.Consumer!.Order);
    }

    [Fact]
    public async Task ResetToTheFloor_GoesOnBeforeHeldMessages()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a", "s.a", "s.b");
        var consumer = await fixture.CreateAsync(Ordered);
        await ReceiveAsync(fixture, 1, 3);
        fixture.Inboxes["to"].Rest = 0;
        await AckAsync(consumer, 1, 3);
        Assert.Equal(1UL, (await consumer.ResetAsync(0)).LastDelivered);
    }

    [Fact]
    public async Task GivenUpMessage_LeavesAWorkQueueOnlyWhenItsLetterIsStored()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        await fixture.PublishAsync("s.a", "s.a");
        var consumer = await fixture.CreateAsync(Ordered with { DeadLetters = "DEAD", MaxDeliveries = 1 });
        await ReceiveAsync(fixture, 1);
        await consumer.AcknowledgeAsync([new(1, AckMeaning.Again, Deliveries: 1)], isConfirmed: true);
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeadLetters == new DeadLetterStats(1, "there is no such stream"));
        await fixture.AssertMessagesAsync(1, 2);

        consumer = await LeadAsync(fixture);
        var dead = await fixture.CreateDeadAsync();
        await fixture.UntilAsync(() => Task.FromResult(fixture.Channel.IsDeleted(1)));
        await ReceiveAsync(fixture, 1, 2);
        var origin = DeadLetterHeaders.Read(MessageLookup.Read(dead, 1)!.Headers)!;
        Assert.Equal(("S", "c", 1UL, 1U, "max_deliver"), (origin.Stream, origin.Consumer, origin.Sequence, origin.Deliveries, origin.Reason));

        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false);
        await AckAsync(consumer, 2);
        await ReceiveAsync(fixture, 1, 2, 3);
        Assert.Equal(1UL, dead.LastSequence);
    }

    [Fact]
    public async Task MessagesThatANewFilterLeavesOut_StayInAStreamOfInterestUntilTheirLettersAreStored()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.Interest);
        var dead = await fixture.CreateDeadAsync();
        var settings = Ordered with { DeadLetters = "DEAD", AckWait = TimeSpan.FromDays(1) };
        var consumer = await fixture.CreateAsync(settings);
        var other = await fixture.CreateAsync(Plain with { Name = "other", Address = "other" });
        await fixture.PublishAsync("s.a", "s.a", "s.b");
        await Task.WhenAll(ReceiveAsync(fixture, 1, 3), fixture.Inboxes["other"].ReceiveAsync(3));
        await fixture.Consumers.PutAsync(settings with { Filters = ["s.b"], Config = [1] }, ConsumerIntent.Update);
        await AckAsync(other, 1, 2, 3);
        await AckAsync(consumer, 3);
        await fixture.AssertMessagesAsync(1, 2);

        await TerminateAsync(fixture, consumer, 1);
        await ReceiveAsync(fixture, 1, 3, 2);
        await TerminateAsync(fixture, consumer, 2);
        await fixture.UntilAsync(() => Task.FromResult(dead.LastSequence == 2));
        await fixture.AssertMessagesAsync();
    }

    [Fact]
    public async Task WaitingKey_OutlastsALeader_AndGoesOnInOrderWithItsLetter()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        var dead = await fixture.CreateDeadAsync();
        await fixture.PublishAsync("s.a", "s.a");
        var consumer = await fixture.CreateAsync(Ordered with { DeadLetters = "DEAD", KeyWaits = true });
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);
        consumer = await LeadAsync(fixture);
        await fixture.PublishAsync("s.b");
        await ReceiveAsync(fixture, 1, 3);
        var origin = DeadLetterHeaders.Read(MessageLookup.Read(dead, 1)!.Headers)!;
        Assert.Equal(("terminated", "bad  price"), (origin.Reason, origin.Detail));
        Assert.True((await consumer.InspectAsync()).Order!.Blocked.Single().IsGivenUp);

        // The second letter must not be taken for a repetition of the first.
        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false);
        await ReceiveAsync(fixture, 1, 3, 1);
        await TerminateAsync(fixture, consumer, 1);
        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 2)!, isDropped: true);
        await ReceiveAsync(fixture, 1, 3, 1, 2);
        await fixture.AssertMessagesAsync(2, 3);
    }

    [Theory]
    [InlineData(StreamRetention.Limits, 1UL)]
    [InlineData(StreamRetention.Interest, 2UL)]
    public async Task Letter_IsSentAgainToItsConsumerAlone(StreamRetention retention, ulong resent)
    {
        await using var fixture = await ConsumerFixture.StartAsync(retention);
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD" });
        var other = await fixture.CreateAsync(Plain with { Name = "other", Address = "other" });
        await fixture.PublishAsync("s.a");
        await Task.WhenAll(ReceiveAsync(fixture, 1), fixture.Inboxes["other"].ReceiveAsync(1));
        await AckAsync(other, 1);
        await TerminateAsync(fixture, consumer, 1);

        var change = await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false);
        Assert.Equal(ConsumerOutcome.Done, change.Outcome);
        await ReceiveAsync(fixture, 1, resent);
        await fixture.PublishAsync("s.b");
        Assert.Equal([1UL, resent + 1], (await fixture.Inboxes["other"].ReceiveAsync(2)).Select(static arrival => arrival.Sequence));
        await ReceiveAsync(fixture, 1, resent, resent + 1);
        await AckAsync(consumer, resent + 1);
        Assert.Equal(1, (await (await LeadAsync(fixture)).InspectAsync()).AckPendingCount);
    }

    [Theory]
    [InlineData(StreamRetention.Interest, "s.b", "no longer matches")]
    [InlineData(StreamRetention.Limits, "s.a", "newer message")]
    public async Task LetterWhoseCopyWouldBeLostOrHideAnother_IsNotSentAgain(StreamRetention retention, string filter, string reason)
    {
        await using var fixture = await ConsumerFixture.StartAsync(retention);
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD" });
        await fixture.PublishAsync("s.a", "s.a");
        await ReceiveAsync(fixture, 1, 2);
        await TerminateAsync(fixture, consumer, 1);

        var letters = new ConsumerDeadLetters(fixture.Channel, fixture, static _ => null);
        var (_, refusal) = await letters.ResendAsync(consumer.Settings with { Filters = [filter] }, MessageLookup.Read(dead, 1)!, static _ => true);
        Assert.Contains(reason, refusal, StringComparison.Ordinal);
        Assert.Equal(2UL, fixture.Channel.LastSequence);
    }

    /// <summary>With its headers the copy needs the room of several messages.</summary>
    [Theory]
    [InlineData(2UL, true)]
    [InlineData(20UL, false)]
    public async Task CopyInAStreamThatIsFullByBytes_PushesOutOnlyFinishedMessages(ulong finishedTo, bool isRefused)
    {
        await using var fixture = await ConsumerFixture.StartAsync(maxBytes: 20 * 40);
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD" });
        await fixture.PublishAsync("s.a");
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);
        await fixture.PublishAsync([.. Enumerable.Repeat("s.b", 20)]);
        await fixture.AssertMessagesAsync([.. Enumerable.Range(2, 20).Select(static sequence => (ulong)sequence)]);

        var letters = new ConsumerDeadLetters(fixture.Channel, fixture, static _ => null);
        var (_, refusal) = await letters.ResendAsync(consumer.Settings, MessageLookup.Read(dead, 1)!, sequence => sequence > finishedTo);

        Assert.Equal(isRefused ? "its stream is full, and a copy would push out a message that is not finished" : null, refusal);
    }

    [Fact]
    public async Task JobWhoseKeyWaits_StaysInTheFilter_AndIsNotSentAgainOnceTheFilterHasDroppedIt()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        var dead = await fixture.CreateDeadAsync();
        var settings = Ordered with { DeadLetters = "DEAD", KeyWaits = true };
        var consumer = await fixture.CreateAsync(settings);
        await fixture.PublishAsync("s.b");
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);
        var narrow = settings with { Filters = ["s.a"], Config = [1] };
        var refused = await fixture.Consumers.PutAsync(narrow, ConsumerIntent.Update);
        Assert.Equal(ConsumerOutcome.Unavailable, refused.Outcome);
        Assert.Contains("dead letter of job 1", refused.Reason, StringComparison.Ordinal);

        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false);
        await ReceiveAsync(fixture, 1, 1);
        Assert.Equal(ConsumerOutcome.Done, (await fixture.Consumers.PutAsync(narrow, ConsumerIntent.Update)).Outcome);
        var change = await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false);
        Assert.Equal(ConsumerOutcome.Unavailable, change.Outcome);
        Assert.Contains("no longer matches", change.Reason, StringComparison.Ordinal);
        await fixture.AssertMessagesAsync(1);
    }

    [Theory]
    [InlineData(0UL)]
    [InlineData(1UL)]
    public async Task Reset_WaitsForTheLetterOfAMessageThatTheFilterHasDropped(ulong sequence)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var settings = Plain with { DeadLetters = "DEAD" };
        var consumer = await fixture.CreateAsync(settings);
        await fixture.PublishAsync("s.b");
        await ReceiveAsync(fixture, 1);
        await consumer.AcknowledgeAsync([new(1, AckMeaning.Ended)], isConfirmed: true);
        await fixture.Consumers.PutAsync(settings with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        Assert.Equal(ConsumerOutcome.Unavailable, (await fixture.Consumers.ResetAsync("c", sequence)).Outcome);

        await fixture.CreateDeadAsync();
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeadLetters!.UnstoredCount == 0);
        Assert.Equal(ConsumerOutcome.Done, (await fixture.Consumers.ResetAsync("c", sequence)).Outcome);
    }

    [Fact]
    public async Task LetterThatIsSentAgain_StaysUntilItsAck_AlsoUnderANewLeader()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD" });
        await fixture.PublishAsync("s.a");
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);

        var change = await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false, deletesLetter: true);
        Assert.True(change.DeletesLetter);
        await ReceiveAsync(fixture, 1, 1);
        consumer = await LeadAsync(fixture);
        Assert.Equal(1UL, Assert.Single((await consumer.InspectAsync()).DeadLetters!.ResentLetters!));
        Assert.False(dead.IsDeleted(1));

        await AckAsync(consumer, 1);
        await fixture.UntilAsync(async () => dead.IsDeleted(1) && (await consumer.InspectAsync()).DeadLetters!.ResentLetters is null);
    }

    [Fact]
    public async Task LetterWhoseOriginalIsAcknowledgedAtOnce_IsDeleted()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD" });
        await fixture.PublishAsync("s.a");
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);

        fixture.Inboxes["to"].Answer = sequence => _ = AckAsync(consumer, sequence);
        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false, deletesLetter: true);

        await fixture.UntilAsync(() => Task.FromResult(dead.IsDeleted(1)));
    }

    /// <summary>The worker is away while the letters are sent again, and one delivery is all that a message gets.</summary>
    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task OriginalsThatAreSentAgain_WaitForRoom_AndUseUpNoDeliveryMeanwhile(bool hasNewLeader, bool deletesLetter)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD", MaxPending = 1, MaxDeliveries = 1, AckWait = TimeSpan.FromDays(1) });
        await fixture.PublishAsync("s.a", "s.b");
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);
        await ReceiveAsync(fixture, 1, 2);
        await TerminateAsync(fixture, consumer, 2);
        fixture.Inboxes["to"].Rest = 0;
        foreach (var letter in (ulong[])[1, 2])
        {
            await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, letter)!, isDropped: false, deletesLetter);
        }

        if (hasNewLeader)
        {
            consumer = await LeadAsync(fixture);
            fixture.Time.Advance(TimeSpan.FromDays(2));
            await AckAsync(consumer);
            Assert.Empty(fixture.Inboxes.GivenUp);
        }

        fixture.Inboxes["to"].Subscribe();
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeliveryCount > 2);
        await AckAsync(consumer);
        await ReceiveAsync(fixture, 1, 2, 1);
        await AckAsync(consumer, 1);
        await ReceiveAsync(fixture, 1, 2, 1, 2);
    }

    [Fact]
    public async Task OriginalThatIsSentAgainToItsWaitingKey_UsesUpNoDeliveryInAnUpdate()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await fixture.CreateDeadAsync();
        var settings = Ordered with { DeadLetters = "DEAD", KeyWaits = true, MaxDeliveries = 1, AckWait = TimeSpan.FromDays(1) };
        var consumer = await fixture.CreateAsync(settings);
        await fixture.PublishAsync("s.a", "s.a");
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);
        fixture.Inboxes["to"].Rest = 0;
        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false, deletesLetter: true);

        await fixture.Consumers.PutAsync(settings with { MaxHeld = 10 }, ConsumerIntent.Update);
        consumer = (await fixture.Consumers.FindAsync("c"))!;
        fixture.Time.Advance(TimeSpan.FromDays(2));
        await AckAsync(consumer);

        Assert.Empty(fixture.Inboxes.GivenUp);
        fixture.Inboxes["to"].Subscribe();
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeliveryCount > 1);
        await ReceiveAsync(fixture, 1, 1);
    }

    /// <summary>The next try would be taken for a duplicate, and the key would wait for a letter that is gone.</summary>
    [Fact]
    public async Task LetterThatIsDroppedBeforeItsConsumerKnowsOfIt_LetsItsKeyGoOn()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Ordered with { DeadLetters = "DEAD", KeyWaits = true });
        await fixture.PublishAsync("s.a", "s.a");
        await ReceiveAsync(fixture, 1);
        fixture.LosesAnswers = true;
        await consumer.AcknowledgeAsync([new(1, AckMeaning.Ended)], isConfirmed: true);
        await fixture.UntilAsync(() => Task.FromResult(dead.LastSequence == 1));

        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: true);

        await ReceiveAsync(fixture, 1, 2);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task LetterWhoseAnswerIsLost_IsStoredOnce_ThoughAnotherIsSentAgainMeanwhile(bool changesLeader, bool isLevelRaised)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        Assert.Null(await fixture.Host.RequireLevelAsync(isLevelRaised ? FormatLevels.ResentLetters : FormatLevels.KeysAndLetters));
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Ordered with { DeadLetters = "DEAD", KeyWaits = true });
        await fixture.PublishAsync("s.a", "s.b");
        await ReceiveAsync(fixture, 1, 2);
        await TerminateAsync(fixture, consumer, 1);
        fixture.LosesAnswers = true;
        await consumer.AcknowledgeAsync([new(2, AckMeaning.Ended)], isConfirmed: true);
        await fixture.UntilAsync(() => Task.FromResult(dead.LastSequence == 2));

        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false);
        var restarted = await fixture.Channel.QueryAsync(static machine => ChannelStateMachine.Restore(machine.Save()).Consumers.Single());
        consumer = changesLeader ? await LeadAsync(fixture) : consumer;
        fixture.LosesAnswers = false;
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeadLetters!.UnstoredCount == 0);

        Assert.Equal(2UL, dead.LastSequence);
        Assert.Equal((isLevelRaised ? 0UL : 1, 1UL), (restarted.LetterRevivalsOf(2), restarted.LetterRevivalsOf(1)));
    }

    /// <summary>The id of the earlier letter must not be used again, or the new one would count as a duplicate.</summary>
    [Fact]
    public async Task MessageThatFailsAgain_GetsANewLetter_ThoughTheAnswerToItsFirstWasLost()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Ordered with { DeadLetters = "DEAD", KeyWaits = true });
        await fixture.PublishAsync("s.a");
        await ReceiveAsync(fixture, 1);
        fixture.LosesAnswers = true;
        await consumer.AcknowledgeAsync([new(1, AckMeaning.Ended)], isConfirmed: true);
        await fixture.UntilAsync(() => Task.FromResult(dead.LastSequence == 1));

        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false);
        fixture.LosesAnswers = false;
        await ReceiveAsync(fixture, 1, 1);
        await TerminateAsync(fixture, consumer, 1);
        Assert.Equal(2UL, dead.LastSequence);
    }

    [Fact]
    public async Task MessageThatFailsAgain_GetsANewLetter_AfterAResetWhileItsConsumerHadNoLetters()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        Assert.Null(await fixture.Host.RequireLevelAsync(FormatLevels.KeysAndLetters));
        var dead = await fixture.CreateDeadAsync();
        var settings = Plain with { DeadLetters = "DEAD" };
        var consumer = await fixture.CreateAsync(settings);
        await fixture.PublishAsync("s.a");
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);

        await fixture.Consumers.PutAsync(Plain, ConsumerIntent.Update);
        Assert.Equal(ConsumerOutcome.Done, (await fixture.Consumers.ResetAsync("c", sequence: 1)).Outcome);
        await ReceiveAsync(fixture, 1, 1);
        await fixture.Consumers.PutAsync(settings, ConsumerIntent.Update);
        await TerminateAsync(fixture, (await fixture.Consumers.FindAsync("c"))!, 1);

        Assert.Equal(2UL, dead.LastSequence);
    }

    /// <summary>The leader is lost before the log knows that the message stays given up under the higher limit. Its first letter is deleted next.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task MessageThatFailsAgain_GetsANewLetter_ThoughItWasPendingWhenItsFirstWasSentAgainOrDropped(bool isDropped)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD", MaxDeliveries = 1 });
        await fixture.PublishAsync("s.a");
        await ReceiveAsync(fixture, 1);
        fixture.LosesAnswers = true;
        await consumer.AcknowledgeAsync([new(1, AckMeaning.Again, Deliveries: 1)], isConfirmed: true);
        await fixture.UntilAsync(() => Task.FromResult(dead.LastSequence == 1));
        var number = await fixture.Channel.QueryAsync(static machine => machine.Consumers.Single().Number);
        await consumer.LogSettingsAsync(number, consumer.Settings with { MaxDeliveries = 5 });
        consumer = await LeadAsync(fixture);
        fixture.LosesAnswers = false;

        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped);
        Assert.Equal(1U, await fixture.Channel.QueryAsync(static machine => machine.Consumers.Single().Failed.GetValueOrDefault(1UL)));
        await TerminateAsync(fixture, consumer, 1);

        Assert.Equal(2UL, dead.LastSequence);
    }

    [Fact]
    public async Task StreamForLetters_CannotChangeWhileAKeyWaitsForOne()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        var dead = await fixture.CreateDeadAsync();
        var settings = Ordered with { DeadLetters = "DEAD", KeyWaits = true };
        var consumer = await fixture.CreateAsync(settings);
        await fixture.PublishAsync("s.a");
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);

        var refused = await fixture.Consumers.PutAsync(settings with { DeadLetters = "OTHER" }, ConsumerIntent.Update);
        Assert.Equal(ConsumerOutcome.Unavailable, refused.Outcome);
        Assert.Contains("in the stream DEAD", refused.Reason, StringComparison.Ordinal);

        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: true);
        Assert.Equal(ConsumerOutcome.Done, (await fixture.Consumers.PutAsync(settings with { DeadLetters = "OTHER" }, ConsumerIntent.Update)).Outcome);
    }

    [Fact]
    public async Task NewStreamForLetters_GetsThoseOfWaitingKeys_ThoughTheLeaderChangesMeanwhile()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        var dead = await fixture.CreateDeadAsync();
        var other = await fixture.CreateDeadAsync(static stream => stream with { Name = "OTHER", Channel = "*OTHER", Subjects = ["other"] });
        var settings = Ordered with { DeadLetters = "DEAD", KeyWaits = true };
        var consumer = await fixture.CreateAsync(settings);
        await fixture.PublishAsync("s.a");
        await ReceiveAsync(fixture, 1);
        await TerminateAsync(fixture, consumer, 1);
        await consumer.ReportAsync();
        var next = await dead.QueryAsync(static machine => machine.NextNumber);
        await dead.ProposeAsync(new ChannelCommand { End = new End { NextNumber = next, WithMessages = true } });
        await fixture.UntilAsync(() => Task.FromResult(fixture.Host.Registry.Streams.Find("DEAD") is null));

        fixture.FailsScans = true;
        await fixture.Consumers.PutAsync(settings with { DeadLetters = "OTHER" }, ConsumerIntent.Update);
        await fixture.LeadAsync();
        fixture.FailsScans = false;

        Assert.Equal(ConsumerOutcome.Done, (await fixture.Consumers.PutAsync(settings with { DeadLetters = "OTHER" }, ConsumerIntent.Update)).Outcome);
        (await fixture.Consumers.FindAsync("c"))!.Resume();
        await fixture.UntilAsync(() => Task.FromResult(other.LastSequence == 1));
    }

    /// <summary>The first letter is purged within the duplicate window, so the new one needs another id.</summary>
    [Theory]
    [InlineData(StreamRetention.WorkQueue, "subject")]
    [InlineData(StreamRetention.Interest, "")]
    public async Task EndOfWaiting_StoresTheLettersThatAreGone_AndNoOthers(StreamRetention retention, string order)
    {
        await using var fixture = await ConsumerFixture.StartAsync(retention);
        var dead = await fixture.CreateDeadAsync();
        var settings = Ordered with { DeadLetters = "DEAD", KeyWaits = true };
        var consumer = await fixture.CreateAsync(settings);
        await fixture.PublishAsync("s.a", "s.b", "s.c");
        await ReceiveAsync(fixture, 1, 2, 3);
        foreach (var sequence in (ulong[])[1, 2, 3])
        {
            await TerminateAsync(fixture, consumer, sequence);
        }

        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 2)!, isDropped: true);
        Assert.True(await dead.PurgeAsync(3));

        await fixture.Consumers.PutAsync(settings with { OrderBy = order, KeyWaits = false }, ConsumerIntent.Update);

        await fixture.UntilAsync(() => Task.FromResult(fixture.Channel.MessageCount == 0));
        Assert.Equal(4UL, dead.LastSequence);
        Assert.Equal(1UL, DeadLetterHeaders.Read(MessageLookup.Read(dead, 4)!.Headers)!.Sequence);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task MessageThatFailsAgain_KeepsItsEarlierLetter_IfANewOneHasNoRoom(bool keyWaits)
    {
        // Without a limit that could drop the message, its letter would make room for the other one.
        await using var fixture = await ConsumerFixture.StartAsync(maxMessages: 100);
        var dead = await fixture.CreateDeadAsync(static dead => dead with { MaxMessages = 1 });
        var consumer = await fixture.CreateAsync(Ordered with { DeadLetters = "DEAD", KeyWaits = keyWaits });
        await fixture.PublishAsync("s.a", "s.b");
        await ReceiveAsync(fixture, 1, 2);
        await TerminateAsync(fixture, consumer, 2);
        await consumer.AcknowledgeAsync([new(1, AckMeaning.Ended)], isConfirmed: true);
        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false, deletesLetter: true);
        await ReceiveAsync(fixture, 1, 2, 2);

        await consumer.AcknowledgeAsync([new(2, AckMeaning.Ended)], isConfirmed: true);

        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeadLetters is { UnstoredCount: 1, ResentLetters: null });
        Assert.Equal((1UL, false), (dead.LastSequence, dead.IsDeleted(1)));
        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false, deletesLetter: true);
        await ReceiveAsync(fixture, 1, 2, 2, 2);
    }

    [Theory]
    [InlineData("Nats-Msg-Id: order-7\r\n", "order-7")]
    [InlineData("Shop: north\r\n", "of-the-copy")]
    public void CopyOfALetter_HasTheIdOfItsPublisher_IfThereWasOne(string line, string id)
    {
        var letter = new DeadLetterHeaders("S", "c", 1, 1, 1, IsTerminated: true, Detail: null).AddTo(HeaderBlock.Rewrite([], line), "of-the-letter");
        Assert.Equal(id, HeaderBlock.FindText(DeadLetterHeaders.Remove(letter, "of-the-copy"), "Nats-Msg-Id"u8));
    }

    [Fact]
    public void Letter_DoesNotVouchForTheSenderOfItsOriginal()
    {
        var letter = new DeadLetterHeaders("S", "c", 1, 1, 1, IsTerminated: true, Detail: null).AddTo(SenderHeader.OfServer.Block, "id");
        Assert.True(HeaderBlock.Find(letter, "Bayou-Sender"u8).IsEmpty);
        Assert.False(HeaderBlock.Find(letter, "Unverified-Bayou-Sender"u8).IsEmpty);
    }

    [Fact]
    public async Task WaitingPull_GoesOnWithWhatIsLeftOfIt_WhenItsConsumerGetsLetters()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var puller = Plain with { Address = "", AckWait = TimeSpan.FromDays(1) };
        var consumer = await fixture.CreateAsync(puller);
        await fixture.PublishAsync("s.a");
        await consumer.PullAsync(new PullOrder("to", 3, MaxBytes: 0, TimeSpan.FromSeconds(30), HasToWait: true, Heartbeat: TimeSpan.Zero));
        await ReceiveAsync(fixture, 1);
        await ConsumerFixture.EndTurnAsync(consumer);
        fixture.Time.Advance(TimeSpan.FromSeconds(20));

        var changed = await fixture.Consumers.PutAsync(puller with { DeadLetters = "DEAD", Config = [1] }, ConsumerIntent.Update);
        Assert.Equal(1, changed.Consumer!.WaitingCount);
        await fixture.PublishAsync("s.b");
        await ReceiveAsync(fixture, 1, 2);
        await ConsumerFixture.EndTurnAsync((await fixture.Consumers.FindAsync("c"))!);
        fixture.Time.Advance(TimeSpan.FromSeconds(10));

        Assert.Equal(new Arrival(0, 0, ReceiverNotice.Expired, PendingMessages: 1), (await ReceiveAsync(fixture, 1, 2, 0))[^1]);
    }

    [Fact]
    public async Task AckWait_BeginsAgainWithTheLeader_AndNotWithTheFirstPull()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Plain with { Address = "", AckWait = TimeSpan.FromSeconds(4) });
        await fixture.PublishAsync("s.a");
        var order = new PullOrder("to", 1, MaxBytes: 0, Expires: TimeSpan.Zero, HasToWait: false, Heartbeat: TimeSpan.Zero);
        await consumer.PullAsync(order);
        await ReceiveAsync(fixture, 1);
        await AckAsync(consumer);

        await fixture.LeadAsync();
        await fixture.Consumers.ResumeAsync();
        fixture.Time.Advance(TimeSpan.FromSeconds(4));
        await (await fixture.Consumers.FindAsync("c"))!.PullAsync(order);

        await ReceiveAsync(fixture, 1, 1);
    }

    [Fact]
    public async Task FullStreamOfLetters_SaysWhy()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        await fixture.CreateDeadAsync(static dead => dead with { MaxMessages = 1 });
        await fixture.PublishAsync("s.a", "s.b");
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD" });
        await ReceiveAsync(fixture, 1, 2);
        await consumer.AcknowledgeAsync([new(1, AckMeaning.Ended), new(2, AckMeaning.Ended)], isConfirmed: true);
        await fixture.UntilAsync(async () =>
            (await consumer.InspectAsync()).DeadLetters == new DeadLetterStats(1, "maximum messages exceeded") && fixture.Channel.IsDeleted(1));
        await fixture.AssertMessagesAsync(2);
    }

    [Fact]
    public async Task ConsumerThatHasABucketForItsLetters_SaysSoBeforeTheFirstOne()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.CreateDeadAsync(static dead => dead with { Subjects = ["$KV.dead.>"] });
        var consumer = await fixture.CreateAsync(Plain with { DeadLetters = "DEAD" });
        Assert.Equal(new DeadLetterStats(0, "it is a bucket"), (await consumer.InspectAsync()).DeadLetters);
    }

    private static async Task<Arrival[]> ReceiveAsync(ConsumerFixture fixture, params ulong[] sequences)
    {
        var arrivals = await fixture.Inboxes["to"].ReceiveAsync(sequences.Length);
        Assert.Equal(sequences, arrivals.Select(static arrival => arrival.Sequence));
        return arrivals;
    }

    private static Task<bool> AckAsync(ConsumerDelivery consumer, params ulong[] sequences) =>
        consumer.AcknowledgeAsync([.. sequences.Select(static sequence => new ConsumerAck(sequence))], isConfirmed: true);

    private static async Task TerminateAsync(ConsumerFixture fixture, ConsumerDelivery consumer, ulong sequence)
    {
        await consumer.AcknowledgeAsync([new(sequence, AckMeaning.Ended, Reason: "bad\r\nprice")], isConfirmed: true);
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeadLetters!.UnstoredCount == 0);
        await AckAsync(consumer);
    }

    private static async Task<ConsumerDelivery> LeadAsync(ConsumerFixture fixture)
    {
        await fixture.LeadAsync();
        await fixture.Consumers.ResumeAsync();
        return (await fixture.Consumers.FindAsync("c"))!;
    }
}
