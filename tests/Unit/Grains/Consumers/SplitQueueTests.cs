using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>A worker has job 1 of a work queue when its consumer is narrowed to <c>s.a</c>, and another consumer takes the job's subject, <c>s.b</c>.</summary>
public sealed class SplitQueueTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly ConsumerSettings Whole = new() { Name = "c", Stream = "S", Protocol = 1, MaxPending = 100, Address = "to", AckWait = 10 * Minute };
    private static readonly ConsumerSettings Other = Whole with { Name = "other", Address = "other", Filters = ["s.b"], AckWait = 600 * Minute };

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("subject", false)]
    [InlineData("subject", true)]
    public async Task JobThatItsWorkerFinishes_IsNotDeliveredAgain_AndNotOvertaken(string order, bool hasNewLeader)
    {
        await using var fixture = await NarrowAsync(order);
        await fixture.PublishAsync("s.b");
        await fixture.CreateAsync(Other with { OrderBy = order });
        if (hasNewLeader)
        {
            await fixture.LeadAsync();
        }

        Assert.Equal((1UL, 0UL), await CountAfterAsync(fixture, 9 * Minute));
        await AnswerAsync(fixture, new(1, AckMeaning.Progress));
        Assert.Equal((1UL, 0UL), await CountAfterAsync(fixture, 9 * Minute));
        await AnswerAsync(fixture, new(1));
        await CountAfterAsync(fixture, Minute);
        Assert.Equal(2UL, (await fixture.Inboxes["other"].ReceiveAsync(1)).Single().Sequence);
        await fixture.AssertMessagesAsync(2);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("subject", false)]
    [InlineData("subject", true)]
    public async Task JobThatItsWorkerDoesNotFinish_GoesToTheOtherConsumerAlone(string order, bool isRefused)
    {
        await using var fixture = await NarrowAsync(order);
        await fixture.CreateAsync(Other);
        Assert.Equal((1UL, 0UL), await CountAfterAsync(fixture, Minute));
        if (isRefused)
        {
            await AnswerAsync(fixture, new(1, AckMeaning.Again, Deliveries: 1));
        }

        await CountAfterAsync(fixture, isRefused ? Minute : 10 * Minute);
        Assert.Equal(1UL, (await fixture.Inboxes["other"].ReceiveAsync(1)).Single().Sequence);
        Assert.Equal((1UL, 1UL), await CountAfterAsync(fixture, 20 * Minute));

        await fixture.LeadAsync();
        await CountAfterAsync(fixture, Minute);
        Assert.Equal((1UL, 1UL), await CountAfterAsync(fixture, 20 * Minute));
        await fixture.AssertMessagesAsync(1);
    }

    [Fact]
    public async Task Ack_RemovesTheJobThoughTheOtherConsumerHasNotComeToIt()
    {
        await using var fixture = await NarrowAsync(order: "");
        await fixture.CreateAsync(Other with { Address = "" });
        await AnswerAsync(fixture, new(1));
        await fixture.AssertMessagesAsync();
    }

    [Theory]
    [InlineData("")]
    [InlineData("subject")]
    public async Task JobThatWasLeftToOthers_ComesAgainIfTheFilterIsPutBack(string order)
    {
        await using var fixture = await NarrowAsync(order);
        await AnswerAsync(fixture, new(1, AckMeaning.Again, Deliveries: 1));
        await fixture.Consumers.PutAsync(Whole with { OrderBy = order, Config = [2] }, ConsumerIntent.Update);
        await ConsumerFixture.EndTurnAsync((await fixture.Consumers.FindAsync("c"))!);
        fixture.Time.Advance(11 * Minute);
        Assert.Equal([1UL, 1UL], (await fixture.Inboxes["to"].ReceiveAsync(2)).Select(static arrival => arrival.Sequence));
    }

    [Fact]
    public async Task JobThatWasLeftToOthers_TakesALateAck()
    {
        await using var fixture = await NarrowAsync(order: "");
        await AnswerAsync(fixture, new(1, AckMeaning.Again, Deliveries: 1));
        await AnswerAsync(fixture, new(1));
        await fixture.AssertMessagesAsync();
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("subject", false)]
    [InlineData("subject", true)]
    public async Task JobThatFailsItsLastDelivery_GoesToTheOtherConsumer_AndIsNoDeadLetterToo(string order, bool isRefused)
    {
        await using var fixture = await NarrowAsync(Whole with { OrderBy = order, MaxDeliveries = 1, DeadLetters = "DEAD" });
        await fixture.CreateAsync(Other);
        if (isRefused)
        {
            await AnswerAsync(fixture, new(1, AckMeaning.Again, Deliveries: 1));
        }

        await CountAfterAsync(fixture, 11 * Minute);
        Assert.Equal(1UL, (await fixture.Inboxes["other"].ReceiveAsync(1)).Single().Sequence);
        Assert.Empty(fixture.Inboxes.GivenUp);

        await fixture.LeadAsync();
        Assert.Equal((1UL, 1UL), await CountAfterAsync(fixture, 11 * Minute));
        Assert.Empty(fixture.Inboxes.GivenUp);
        Assert.Equal(0, (await (await fixture.Consumers.FindAsync("c"))!.InspectAsync()).DeadLetters!.UnstoredCount);
    }

    [Theory]
    [InlineData("", "before")]
    [InlineData("subject", "before")]
    [InlineData("", "after")]
    [InlineData("subject", "after")]
    [InlineData("", "under a new leader")]
    public async Task JobThatIsTerminatedAndHasNoLetterYet_GoesToTheOtherConsumer_AndGetsNone(string order, string when)
    {
        var whole = Whole with { OrderBy = order, DeadLetters = "DEAD" };
        var terminated = new ConsumerAck(1, AckMeaning.Ended);
        await using var fixture = await NarrowAsync(whole, when == "before" ? terminated : null);
        await fixture.CreateAsync(Other);
        if (when == "under a new leader")
        {
            await fixture.LeadAsync();
        }

        if (when != "before")
        {
            await AnswerAsync(fixture, terminated);
        }

        await CountAfterAsync(fixture, Minute);
        Assert.Equal(1UL, (await fixture.Inboxes["other"].ReceiveAsync(1)).Single().Sequence);
        var dead = await fixture.CreateDeadAsync();
        await SettleLettersAsync(fixture);
        await fixture.LeadAsync();
        await SettleLettersAsync(fixture);
        Assert.Equal(0UL, dead.LastSequence);
        await fixture.AssertMessagesAsync(1);
    }

    [Fact]
    public async Task JobThatWasGivenUpBeforeTheSplit_GetsNoLetterWhenItsFirstConsumerIsGivenAStreamForThem()
    {
        var whole = Whole with { MaxDeliveries = 1 };
        await using var fixture = await NarrowAsync(whole, new(1, AckMeaning.Again, Deliveries: 1));
        var dead = await fixture.CreateDeadAsync();
        await fixture.CreateAsync(Other);
        await fixture.Inboxes["other"].ReceiveAsync(1);

        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], DeadLetters = "DEAD", Config = [2] }, ConsumerIntent.Update);
        await SettleLettersAsync(fixture);
        Assert.Equal(0UL, dead.LastSequence);
        await fixture.AssertMessagesAsync(1);
    }

    [Fact]
    public async Task OwedLetter_WaitsForTheOtherConsumersWorker_IfTheFilterIsPutBack()
    {
        var whole = Whole with { DeadLetters = "DEAD" };
        await using var fixture = await NarrowAsync(whole, new(1, AckMeaning.Ended));
        var other = await fixture.CreateAsync(Other);
        await fixture.Inboxes["other"].ReceiveAsync(1);
        var dead = await fixture.CreateDeadAsync();
        await fixture.Consumers.PutAsync(Other with { Filters = ["s.c"], Config = [1] }, ConsumerIntent.Update);
        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a", "s.b"], Config = [2] }, ConsumerIntent.Update);
        await CountAfterAsync(fixture, Minute);
        await CountAfterAsync(fixture, Minute);
        Assert.Equal(0UL, dead.LastSequence);

        await other.AcknowledgeAsync([new(1, AckMeaning.Again, Deliveries: 1)], isConfirmed: true);
        await SettleLettersAsync(fixture);
        Assert.Equal(1UL, dead.LastSequence);
    }

    [Theory]
    [InlineData("", false, false)]
    [InlineData("", true, false)]
    [InlineData("", true, true)]
    [InlineData("subject", false, false)]
    [InlineData("subject", true, true)]
    public async Task JobThatFails_GoesToAConsumerThatHadPassedItOver(string order, bool hasFailedBefore, bool hasNewLeader)
    {
        await using var fixture = await NarrowAsync(order);
        var other = Other with { OrderBy = order, Filters = ["s.c"], MaxDeliveries = 1 };
        await fixture.PublishAsync("s.c");
        var consumer = await fixture.CreateAsync(other);
        await fixture.Inboxes["other"].ReceiveAsync(1);
        await consumer.AcknowledgeAsync([new(2)], isConfirmed: true);
        if (hasFailedBefore)
        {
            await AnswerAsync(fixture, new(1, AckMeaning.Again, Deliveries: 1));
        }

        if (hasNewLeader)
        {
            await fixture.LeadAsync();
        }

        await fixture.Consumers.PutAsync(other with { Filters = ["s.b", "s.c"], Config = [1] }, ConsumerIntent.Update);
        if (!hasFailedBefore)
        {
            Assert.Equal((1UL, 1UL), await CountAfterAsync(fixture, 9 * Minute));
        }

        await CountAfterAsync(fixture, 11 * Minute);
        Assert.Equal([2UL, 1UL], (await fixture.Inboxes["other"].ReceiveAsync(2)).Select(static arrival => arrival.Sequence));
        await (await fixture.Consumers.FindAsync("other"))!.AcknowledgeAsync([new(1)], isConfirmed: true);
        await fixture.AssertMessagesAsync();
    }

    /// <summary>A gateway checks this too, but another request can take the subject between its check and its update.</summary>
    [Fact]
    public async Task FilterThatIsPutBack_IsRefusedWhileAnotherConsumerHasTheSubject()
    {
        await using var fixture = await NarrowAsync(order: "");
        await fixture.CreateAsync(Other);
        Assert.Equal(ConsumerOutcome.FiltersTaken, (await fixture.Consumers.PutAsync(Whole with { Config = [2] }, ConsumerIntent.Update)).Outcome);

        var wider = Whole with { Filters = ["s.a", "s.c"], Config = [3] };
        Assert.Equal(ConsumerOutcome.Done, (await fixture.Consumers.PutAsync(wider, ConsumerIntent.Update)).Outcome);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("subject", false)]
    [InlineData("subject", true)]
    public async Task JobThatALostLeaderSentLast_StaysWithItsWorker(string order, bool hasThirdLeader)
    {
        var whole = Whole with { OrderBy = order, Address = "" };
        await using var fixture = await LoseLeaderAfterOneJobAsync(whole, "s.b");
        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        await fixture.CreateAsync(Other);
        if (hasThirdLeader)
        {
            await fixture.LeadAsync();
        }

        Assert.Equal(0UL, (await CountAfterAsync(fixture, 9 * Minute)).Other);
        await AnswerAsync(fixture, new(1, AckMeaning.Progress));
        Assert.Equal(0UL, (await CountAfterAsync(fixture, 9 * Minute)).Other);
        await AnswerAsync(fixture, new(1));
        Assert.Equal(0UL, (await CountAfterAsync(fixture, 20 * Minute)).Other);
        await fixture.AssertMessagesAsync();
    }

    [Theory]
    [InlineData("", "progress")]
    [InlineData("", "later ack")]
    [InlineData("", "two steps")]
    [InlineData("subject", "progress")]
    [InlineData("subject", "later ack")]
    [InlineData("subject", "two steps")]
    public async Task JobThatALostLeaderSentLast_StaysWithItsWorker_WhateverComesBeforeTheSplit(string order, string before)
    {
        var whole = Whole with { OrderBy = order, Address = "" };
        await using var fixture = await LoseLeaderAfterOneJobAsync(whole, "s.b", "s.c");
        await fixture.Consumers.FindAsync("c");
        fixture.Time.Advance(5 * Minute);
        await (before == "two steps"
            ? fixture.Consumers.PutAsync(whole with { Filters = ["s.a", "s.b"], Config = [2] }, ConsumerIntent.Update)
            : AnswerAsync(fixture, before == "progress" ? new(1, AckMeaning.Progress) : new(2)));
        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        await fixture.CreateAsync(Other);
        Assert.Equal(0UL, (await CountAfterAsync(fixture, (before == "progress" ? 9 : 4) * Minute)).Other);
        await CountAfterAsync(fixture, 2 * Minute);
        Assert.Equal(1UL, (await fixture.Inboxes["other"].ReceiveAsync(1)).Single().Sequence);
    }

    [Theory]
    [InlineData("")]
    [InlineData("subject")]
    public async Task JobThatALostLeaderSentLast_LeavesTheQueueWithItsAck(string order)
    {
        var whole = Whole with { OrderBy = order, Address = "" };
        await using var fixture = await LoseLeaderAfterOneJobAsync(whole, "s.b");
        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        await AnswerAsync(fixture, new(1));
        await fixture.LeadAsync();
        await fixture.AssertMessagesAsync();
    }

    [Theory]
    [InlineData("")]
    [InlineData("subject")]
    public async Task JobThatALostLeaderSentLast_KeepsTheTimeOfItsProgressUnderTheNextLeader(string order)
    {
        var whole = Whole with { OrderBy = order, Address = "" };
        await using var fixture = await LoseLeaderAfterOneJobAsync(whole, "s.b");
        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        await fixture.CreateAsync(Other);
        await CountAfterAsync(fixture, 9 * Minute);
        await AnswerAsync(fixture, new(1, AckMeaning.Progress));
        await fixture.LeadAsync();
        Assert.Equal(0UL, (await CountAfterAsync(fixture, 9 * Minute)).Other);
        Assert.Equal(1UL, (await CountAfterAsync(fixture, 2 * Minute)).Other);
        Assert.Equal(["s.a"], (await fixture.Consumers.FindAsync("c"))!.Settings.Filters);
    }

    /// <summary>The record lists all such jobs, which may be thousands.</summary>
    [Fact]
    public async Task JobsThatALostLeaderSentLast_ShareOneRecordForTheirProgress_WhichCoversEach()
    {
        var whole = Whole with { Address = "" };
        await using var fixture = await LoseLeaderAfterOneJobAsync(whole, "s.b", "s.b");
        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        await fixture.CreateAsync(Other);
        await CountAfterAsync(fixture, Minute);
        await AnswerAsync(fixture, new(2, AckMeaning.Progress));
        var record = await fixture.Channel.QueryAsync(static machine => machine.FindConsumer("c")!.Consumer);

        await CountAfterAsync(fixture, 8 * Minute);
        await AnswerAsync(fixture, new(1, AckMeaning.Progress));

        Assert.Same(record, await fixture.Channel.QueryAsync(static machine => machine.FindConsumer("c")!.Consumer));
        await fixture.LeadAsync();
        Assert.Equal(0UL, (await CountAfterAsync(fixture, 9 * Minute)).Other);
    }

    [Fact]
    public async Task JobThatALostLeaderSentLast_IsNotWaitedForAgainByEachLaterLeader()
    {
        var whole = Whole with { Address = "" };
        await using var fixture = await LoseLeaderAfterOneJobAsync(whole, "s.b");
        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        fixture.Time.Advance(11 * Minute);
        await fixture.LeadAsync();
        await fixture.CreateAsync(Other);
        Assert.Equal(1UL, (await CountAfterAsync(fixture, Minute)).Other);
    }

    [Theory]
    [InlineData("", 0, 11)]
    [InlineData("", 11, 0)]
    [InlineData("subject", 0, 11)]
    [InlineData("subject", 11, 0)]
    public async Task JobThatALostLeaderSentLast_GoesOnAfterOneAckWait(string order, int minutesBefore, int minutesAfter)
    {
        var whole = Whole with { OrderBy = order, Address = "" };
        await using var fixture = await LoseLeaderAfterOneJobAsync(whole, "s.b");
        await fixture.Consumers.FindAsync("c");
        fixture.Time.Advance(minutesBefore * Minute);
        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        await fixture.CreateAsync(Other);
        await CountAfterAsync(fixture, minutesAfter * Minute);
        Assert.Equal(1UL, (await fixture.Inboxes["other"].ReceiveAsync(1)).Single().Sequence);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("subject", false)]
    public async Task JobsThatALostLeaderHadOnlyReserved_TakeNoPlaces_AndDoNotFail(string order, bool hasThirdLeader)
    {
        var whole = Whole with { OrderBy = order, Address = "", MaxDeliveries = 1, MaxPending = 3 };
        await using var fixture = await LoseLeaderAfterOneJobAsync(whole, "s.b", "s.c", "s.a");
        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        if (hasThirdLeader)
        {
            await fixture.LeadAsync();
        }

        Assert.Equal(0, (await (await fixture.Consumers.FindAsync("c"))!.InspectAsync()).AckPendingCount);
        await fixture.Consumers.PutAsync(whole with { Config = [2] }, ConsumerIntent.Update);
        var consumer = (await fixture.Consumers.FindAsync("c"))!;
        fixture.Time.Advance(11 * Minute);
        await consumer.PullAsync(Pull("next", batch: 10));
        Assert.Equal([1UL, 2UL, 3UL], (await fixture.Inboxes["next"].ReceiveAsync(3)).Select(static arrival => arrival.Sequence));
        Assert.Empty(fixture.Inboxes.GivenUp);
        Assert.InRange(fixture.Host.Level, 0, FormatLevels.KeysAndLetters);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task TakenJob_UsesUpNoDeliveryBeforeItIsPulled_UnderANewLeaderOrAfterARestore(bool isRestored)
    {
        await using var fixture = await NarrowAsync(Whole, answerBefore: new(1, AckMeaning.Again, Minute, Deliveries: 1));
        var other = Other with { Address = "", Filters = ["s.c"], MaxDeliveries = 1 };
        await fixture.PublishAsync("s.c");
        var consumer = await fixture.CreateAsync(other);
        await consumer.PullAsync(Pull("first", batch: 1));
        await fixture.Inboxes["first"].ReceiveAsync(1);
        await consumer.AcknowledgeAsync([new(2)], isConfirmed: true);
        other = other with { Filters = ["s.b", "s.c"], Config = [1] };
        await fixture.Consumers.PutAsync(other, ConsumerIntent.Update);
        if (isRestored)
        {
            var progress = (await fixture.Consumers.InspectAsync("other", withProgress: true)).Single().Progress;
            await fixture.Consumers.DeleteAsync("other");
            await fixture.CreateAsync(other with { StartProgress = progress });
        }

        await fixture.LeadAsync();
        await CountAfterAsync(fixture, 601 * Minute);

        Assert.Empty(fixture.Inboxes.GivenUp);
        await (await fixture.Consumers.FindAsync("other"))!.PullAsync(Pull("next", batch: 1));
        Assert.Equal(1UL, (await fixture.Inboxes["next"].ReceiveAsync(1)).Single().Sequence);
        await CountAfterAsync(fixture, Minute);
        await fixture.LeadAsync();
        await CountAfterAsync(fixture, 601 * Minute);
        Assert.Single(fixture.Inboxes.GivenUp);
    }

    /// <summary>The log has the reservation of all jobs, but not that the first went out: the time for that report does not pass.</summary>
    private static async Task<ConsumerFixture> LoseLeaderAfterOneJobAsync(ConsumerSettings whole, params string[] subjects)
    {
        var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        await fixture.PublishAsync(subjects);
        await (await fixture.CreateAsync(whole)).PullAsync(Pull("first", batch: 1));
        await fixture.Inboxes["first"].ReceiveAsync(1);
        await fixture.LeadAsync();
        Assert.Equal(0UL, await fixture.Channel.QueryAsync(static machine => machine.FindConsumer("c")!.LastSent));
        return fixture;
    }

    private static PullOrder Pull(string inbox, int batch) => new(inbox, batch, MaxBytes: 0, Expires: default, HasToWait: true, Heartbeat: default);

    private static Task<ConsumerFixture> NarrowAsync(string order) => NarrowAsync(Whole with { OrderBy = order });

    private static async Task<ConsumerFixture> NarrowAsync(ConsumerSettings whole, ConsumerAck? answerBefore = null)
    {
        var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        await fixture.PublishAsync("s.b");
        await fixture.CreateAsync(whole);
        await fixture.Inboxes["to"].ReceiveAsync(1);
        if (answerBefore is { } ack)
        {
            await AnswerAsync(fixture, ack);
        }

        await fixture.Consumers.PutAsync(whole with { Filters = ["s.a"], Config = [1] }, ConsumerIntent.Update);
        return fixture;
    }

    /// <summary>Lets time pass until the first consumer owes no letter.</summary>
    private static async Task SettleLettersAsync(ConsumerFixture fixture)
    {
        var consumer = (await fixture.Consumers.FindAsync("c"))!;
        consumer.Resume();
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeadLetters!.UnstoredCount == 0);
    }

    private static async Task AnswerAsync(ConsumerFixture fixture, ConsumerAck ack) =>
        await (await fixture.Consumers.FindAsync("c"))!.AcknowledgeAsync([ack], isConfirmed: true);

    /// <summary>Lets time pass, and counts the deliveries of both consumers.</summary>
    private static async Task<(ulong First, ulong Other)> CountAfterAsync(ConsumerFixture fixture, TimeSpan time)
    {
        await CountAsync("other");
        await CountAsync("c");
        fixture.Time.Advance(time);
        return (await CountAsync("c"), await CountAsync("other"));

        async Task<ulong> CountAsync(string name)
        {
            // The first turn asks the log for a reservation, which the second one can use.
            var consumer = (await fixture.Consumers.FindAsync(name))!;
            consumer.Resume();
            await consumer.AcknowledgeAsync([], isConfirmed: true);
            await consumer.AcknowledgeAsync([], isConfirmed: true);
            return (await consumer.InspectAsync()).DeliveryCount;
        }
    }
}
