using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Letters that meet the limits and the other messages of a stream, on their way out and back.</summary>
public sealed class ResendTests
{
    private static readonly ConsumerSettings Lettered = new()
    {
        Name = "c",
        Stream = "S",
        Protocol = 1,
        Address = "to",
        AckWait = TimeSpan.FromDays(1),
        DeadLetters = "DEAD",
    };

    [Theory]
    [InlineData(StreamRetention.WorkQueue, 2, null)]
    [InlineData(StreamRetention.Interest, 2, null)]
    [InlineData(StreamRetention.WorkQueue, 1, "its subject has max_msgs_per_subject messages, and a copy would push out the oldest")]
    public async Task Copy_NeedsRoomInItsSubject(StreamRetention retention, int limit, string? refusal)
    {
        await using var fixture = await ConsumerFixture.StartAsync(retention);
        await fixture.ChangeAsync(stream => stream with { MaxMessagesPerSubject = limit });
        var dead = await MakeLettersAsync(fixture, ["s.a"], 1);
        await fixture.AssertMessagesAsync();
        await fixture.PublishAsync("s.a");

        Assert.Equal(refusal, await ResendAsync(fixture, dead, 1));
        await fixture.AssertMessagesAsync(refusal is null ? [2, 3] : [2]);
    }

    [Fact]
    public async Task Copy_FollowsOlderMessagesOfItsSubject_AndNoNewerOneThatAnotherCopyHides()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await MakeLettersAsync(fixture, ["s.a", "s.a", "s.a", "s.a"], 1, 3, 4);
        await MessageRemoval.RemoveAsync(fixture.Channel, [1, 3, 4], isErasure: false);

        Assert.Null(await ResendAsync(fixture, dead, 2));
        Assert.Null(await ResendAsync(fixture, dead, 3));
        Assert.EndsWith("a newer message", await ResendAsync(fixture, dead, 1), StringComparison.Ordinal);
        await fixture.AssertMessagesAsync(2, 5, 6);
    }

    [Fact]
    public async Task Original_ThatTheConsumerWillPassOver_IsNotCalledSent()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await MakeLettersAsync(fixture, ["s.a"], 1);
        await fixture.Consumers.DeleteAsync("c");
        await fixture.CreateAsync(Lettered with { Filters = ["s.b"] });

        Assert.Contains("filter", await ResendAsync(fixture, dead, 1), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s.>", 2UL)]
    [InlineData("s.a", 1UL)]
    [InlineData("s.c", 0UL)]
    public async Task ConsumerThatBeginsWithTheLastMessage_LooksBehindCopiesForOthers(string filter, ulong last)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await MakeLettersAsync(fixture, ["s.a", "s.b", "s.a", "s.c"], 3, 4);
        await MessageRemoval.RemoveAsync(fixture.Channel, [3, 4], isErasure: false);
        Assert.Null(await ResendAsync(fixture, dead, 1));
        Assert.Null(await ResendAsync(fixture, dead, 2));
        await fixture.AssertMessagesAsync(1, 2, 5, 6);

        var late = Lettered with { Name = "late", Address = "late", Start = ConsumerStart.Last, Filters = [filter] };
        var created = (await fixture.Consumers.PutAsync(late, ConsumerIntent.Create)).Consumer!;

        Assert.Equal(last, created.PendingCount == 0 ? 0 : (await fixture.Inboxes["late"].ReceiveAsync(1))[0].Sequence);
    }

    /// <summary>The message would wait for its key, the key for room for another letter, and that room for the ack of the message.</summary>
    [Theory]
    [InlineData(0, false)]
    [InlineData(100, true)]
    public async Task LetterWhoseRoomIsWaitedFor_IsKeptOnlyIfALimitCouldDropItsMessage(long maxMessages, bool isKept)
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue, maxMessages: maxMessages);
        var dead = await fixture.CreateDeadAsync(static dead => dead with { MaxMessages = 1 });
        var consumer = await fixture.CreateAsync(Lettered with { OrderBy = "subject" });
        await fixture.PublishAsync("s.a", "s.a");
        foreach (var sequence in (int[])[1, 2])
        {
            await fixture.Inboxes["to"].ReceiveAsync(sequence);
            await consumer.AcknowledgeAsync([new ConsumerAck((ulong)sequence, AckMeaning.Ended)], isConfirmed: true);
        }

        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeadLetters!.Refusal is not null);
        await fixture.AssertMessagesAsync(2);

        var change = await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, 1)!, isDropped: false, deletesLetter: true);

        Assert.Equal((ConsumerOutcome.Done, isKept), (change.Outcome, change.DeletesLetter));
        await fixture.AssertMessagesAsync(2, 3);
    }

    [Fact]
    public async Task LetterThatIsLargerThanItsStream_IsRefused()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var dead = await fixture.CreateDeadAsync(static dead => dead with { MaxBytes = 100, DiscardsNew = false });
        await fixture.CreateAsync(Lettered);
        await fixture.PublishAsync("s.a");

        var outcome = await new ConsumerDeadLetters(fixture.Channel, fixture, fixture.Host.Registry.Streams.Find)
            .StoreAsync(Lettered, [new DeadLetter(1, Deliveries: 1, IsTerminated: true, Reason: null)]);

        Assert.EndsWith("more than max_bytes", outcome.Refusal, StringComparison.Ordinal);
        Assert.Equal(0UL, dead.LastSequence);
    }

    /// <summary>Publishes the stream's first messages, terminates some, and returns the stream that has their letters.</summary>
    private static async Task<ChannelReplica> MakeLettersAsync(ConsumerFixture fixture, string[] subjects, params ulong[] terminated)
    {
        var dead = await fixture.CreateDeadAsync();
        var consumer = await fixture.CreateAsync(Lettered);
        await fixture.PublishAsync(subjects);
        await fixture.Inboxes["to"].ReceiveAsync(subjects.Length);
        await consumer.AcknowledgeAsync([.. terminated.Select(static sequence => new ConsumerAck(sequence, AckMeaning.Ended))], isConfirmed: true);
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeadLetters!.UnstoredCount == 0);
        await consumer.AcknowledgeAsync([], isConfirmed: true);
        await dead.QueryAsync(static _ => true);
        return dead;
    }

    /// <summary>Null, or why the letter is refused.</summary>
    private static async Task<string?> ResendAsync(ConsumerFixture fixture, ChannelReplica dead, ulong letter) =>
        await fixture.Consumers.SettleLetterAsync("c", MessageLookup.Read(dead, letter)!, isDropped: false) is { Outcome: not ConsumerOutcome.Done } refused
            ? refused.Reason
            : null;
}
