using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>A consumer whose stream for letters comes from a policy, and refuses them.</summary>
public sealed class PolicyLetterTests
{
    private static readonly ConsumerSettings ByPolicy = new()
    {
        Name = "c",
        Stream = "S",
        Protocol = 1,
        Address = "to",
        AckWait = TimeSpan.FromDays(1),
        DeadLetters = "DEAD",
        DeadLettersChoice = LetterChoice.Policy,
    };

    [Theory]
    [InlineData(LetterChoice.Policy, 1101UL)]
    [InlineData(LetterChoice.Client, 1100UL)]
    public async Task RefusedLetters_StopOnlyAConsumerWhoseClientAskedForThem(LetterChoice choice, ulong deliveries)
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        var consumer = await fixture.CreateAsync(ByPolicy with { DeadLettersChoice = choice });
        await TerminateAsync(fixture, consumer, Enumerable.Repeat("s.a", 1100));
        await fixture.PublishAsync("s.a");

        // The first turn asks the log for a reservation, which the second one can use.
        await consumer.AcknowledgeAsync([], isConfirmed: true);
        await consumer.AcknowledgeAsync([], isConfirmed: true);
        Assert.Equal(deliveries, (await consumer.InspectAsync()).DeliveryCount);
    }

    /// <summary>A restore into a new store numbers the groups again, while the stream for letters remembers the ids from before.</summary>
    [Fact]
    public async Task LettersOfTwoStreamsWithTheSameNumbers_AreNoDuplicates()
    {
        await using var before = await ConsumerFixture.StartAsync();
        await using var after = await ConsumerFixture.StartAsync();
        var dead = await before.CreateDeadAsync();
        Assert.Equal(before.Channel.Group, after.Channel.Group);
        foreach (var fixture in (ConsumerFixture[])[before, after])
        {
            await fixture.PublishAsync("s.a");
            await fixture.CreateAsync(ByPolicy);
            await new ConsumerDeadLetters(fixture.Channel, before, before.Host.Registry.Streams.Find)
                .StoreAsync(ByPolicy, [new DeadLetter(1, Deliveries: 1, IsTerminated: true, Reason: null)]);
        }

        Assert.Equal(2UL, await dead.QueryAsync(static machine => machine.LastSequence));
    }

    [Fact]
    public async Task RefusedLetter_HoldsUpNoKey_AlsoUnderANewLeader()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(ByPolicy with { OrderBy = "subject" });
        await TerminateAsync(fixture, consumer, ["s.a"]);
        await fixture.PublishAsync("s.a");
        await fixture.Inboxes["to"].ReceiveAsync(2);
        await consumer.AcknowledgeAsync([new(2)], isConfirmed: true);

        await fixture.LeadAsync();
        await fixture.Consumers.ResumeAsync();
        await fixture.PublishAsync("s.a");
        Assert.Equal([1UL, 2UL, 3UL], (await fixture.Inboxes["to"].ReceiveAsync(3)).Select(static arrival => arrival.Sequence));
    }

    [Theory]
    [InlineData(StreamRetention.WorkQueue, 0)]
    [InlineData(StreamRetention.Limits, 50)]
    public async Task ManyRefusedLetters_AreStoredLater_ExceptTheOldestOfAStreamThatKeepsItsMessages(StreamRetention retention, int skipped)
    {
        const int Count = 10_050;
        await using var fixture = await ConsumerFixture.StartAsync(retention);
        var consumer = await fixture.CreateAsync(ByPolicy);
        await TerminateAsync(fixture, consumer, Enumerable.Repeat("s.a", Count));
        await fixture.UntilAsync(async () =>
            (await consumer.InspectAsync()).DeadLetters == new DeadLetterStats(Count - skipped, "there is no such stream") { SkippedCount = skipped });

        var dead = await fixture.CreateDeadAsync();
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeadLetters!.UnstoredCount == 0, stepMilliseconds: 100);
        Assert.Equal((ulong)(Count - skipped), dead.LastSequence);
    }

    [Fact]
    public async Task LetterBehindThousandsOfRefusedOnes_IsStored()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.WorkQueue);
        await fixture.CreateDeadAsync(static dead => dead with { MaxMessagesPerSubject = 1, DiscardsNewPerSubject = true });
        var consumer = await fixture.CreateAsync(ByPolicy);
        await TerminateAsync(fixture, consumer, Enumerable.Repeat("s.a", 4200).Append("s.b"));
        await fixture.UntilAsync(() => Task.FromResult(fixture.Channel.IsDeleted(4201)));
    }

    [Fact]
    public async Task FilterInAStreamOfInterest_LeavesAMessageOutOnlyOnceItsLetterIsStored()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.Interest);
        var consumer = await fixture.CreateAsync(ByPolicy);
        await TerminateAsync(fixture, consumer, ["s.a"]);
        Assert.Equal(ConsumerOutcome.Done, await FilterAsync("s.a", "s.b"));
        Assert.Equal(ConsumerOutcome.Unavailable, await FilterAsync("s.b"));

        var dead = await fixture.CreateDeadAsync();
        await fixture.UntilAsync(async () => await FilterAsync("s.b") == ConsumerOutcome.Done, stepMilliseconds: 100);
        Assert.Equal(1UL, await dead.QueryAsync(static machine => machine.LastSequence));

        async Task<ConsumerOutcome> FilterAsync(params string[] filters) =>
            (await fixture.Consumers.PutAsync(ByPolicy with { Filters = filters, Config = [(byte)filters.Length] }, ConsumerIntent.Update)).Outcome;
    }

    [Fact]
    public async Task Choice_OutlastsAnUpdateThatKeepsTheStream_AndABackup()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.CreateAsync(ByPolicy);
        var sentBack = ByPolicy with { DeadLettersChoice = LetterChoice.Client, Config = [1] };
        Assert.Equal(LetterChoice.Policy, await UpdateAsync(sentBack));

        var progress = (await fixture.Consumers.InspectAsync(name: null, withProgress: true)).Single().Progress;
        await fixture.Consumers.DeleteAsync("c");
        var restored = await fixture.CreateAsync(ByPolicy with { DeadLettersChoice = LetterChoice.Unchecked, StartProgress = progress });
        Assert.Equal(LetterChoice.Policy, restored.Settings.DeadLettersChoice);
        Assert.Equal(LetterChoice.Client, await UpdateAsync(sentBack with { DeadLetters = "OWN" }));

        async Task<LetterChoice> UpdateAsync(ConsumerSettings settings) =>
            (await fixture.Consumers.PutAsync(settings, ConsumerIntent.Update)).Consumer!.Settings.DeadLettersChoice;
    }

    /// <summary>Publishes the stream's first messages, and terminates them once all are delivered.</summary>
    private static async Task TerminateAsync(ConsumerFixture fixture, ConsumerDelivery consumer, IEnumerable<string> subjects)
    {
        await fixture.PublishAsync([.. subjects]);
        var arrivals = await fixture.Inboxes["to"].ReceiveAsync((int)fixture.Channel.LastSequence);
        await consumer.AcknowledgeAsync([.. arrivals.Select(static arrival => new ConsumerAck(arrival.Sequence, AckMeaning.Ended))], isConfirmed: true);
    }
}
