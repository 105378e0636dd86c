using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>A consumer gives up more messages than it remembers, and then its stream gets interest retention.</summary>
public sealed class ForgottenMessageTests
{
    private static readonly ConsumerSettings Once = new()
    {
        Name = "c",
        Stream = "S",
        Protocol = 1,
        Address = "to",
        AckWait = TimeSpan.FromDays(1),
        MaxDeliveries = 1,
    };

    [Theory]
    [InlineData("")]
    [InlineData("acks of another consumer")]
    [InlineData("update by a new leader")]
    [InlineData("restore")]
    [InlineData("skipped letters")]
    [InlineData("earlier release")]
    public async Task ForgottenMessages_StayUntilTheirConsumerGoes(string beside)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (settings, count, remembered) = beside == "skipped letters"
            ? (Once with { DeadLetters = "DEAD", DeadLettersChoice = LetterChoice.Policy }, 10_050, 10_000)
            : (Once, 1500, 1000);
        await GiveUpAsync(fixture, settings, count, remembered);
        switch (beside)
        {
            case "acks of another consumer":
                await AnswerAsync(fixture, await fixture.CreateAsync(Once with { Name = "other", Address = "other" }), count, AckMeaning.Done);
                break;
            case "update by a new leader":
                await fixture.LeadAsync();
                await fixture.Consumers.PutAsync(settings with { Config = [1] }, ConsumerIntent.Update);
                break;
            case "restore":
                var progress = (await fixture.Consumers.InspectAsync("c", withProgress: true)).Single().Progress;
                await fixture.Consumers.DeleteAsync("c");
                await fixture.CreateAsync(settings with { StartProgress = progress });
                break;
            case "earlier release":
                await RemoveMarkAsync(fixture);
                (await fixture.Consumers.FindAsync("c"))!.Resume();
                await fixture.UntilAsync(() => fixture.Channel.QueryAsync(static machine => machine.FindConsumer("c")!.Consumer!.ForgottenTo > 0));
                break;
        }

        await KeepByInterestAsync(fixture);
        Assert.Equal(count, fixture.Channel.MessageCount);

        await fixture.Consumers.DeleteAsync("c");
        await fixture.AssertMessagesAsync();
    }

    [Fact]
    public async Task ForgottenMessages_GoWithTheirAcksAfterAReset()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await GiveUpAsync(fixture, Once, count: 1500, remembered: 1000);
        await KeepByInterestAsync(fixture);

        await fixture.Consumers.ResetAsync("c", sequence: 3);
        await AnswerAsync(fixture, consumer, 1500 + 1498, AckMeaning.Done);

        await fixture.AssertMessagesAsync(1, 2);
    }

    /// <summary>The acknowledged retention of NATS Streaming removes all before the first unacknowledged message.</summary>
    [Fact]
    public async Task ForgottenMessages_AreUnacknowledgedForTheChannel()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await GiveUpAsync(fixture, Once, count: 1500, remembered: 1000);
        Assert.Equal(1UL, await fixture.Channel.QueryAsync(static machine => machine.FirstUnacknowledged));

        Assert.True(await fixture.Channel.PurgeAsync(501));
        Assert.Equal(501UL, await fixture.Channel.QueryAsync(static machine => machine.FirstUnacknowledged));
    }

    /// <summary>Leaves the log as an earlier release did, for a new leader.</summary>
    private static async Task RemoveMarkAsync(ConsumerFixture fixture)
    {
        await fixture.LeadAsync();
        var change = await fixture.Channel.QueryAsync(static machine =>
            new ChangeConsumer { Subscription = machine.FindConsumer("c")!.Number, Consumer = machine.FindConsumer("c")!.Consumer!.Clone() });
        change.Consumer.ForgottenTo = 0;
        await fixture.Channel.ProposeAsync(new ChannelCommand { ChangeConsumer = change });
        await fixture.LeadAsync();
    }

    private static async Task<ConsumerDelivery> GiveUpAsync(ConsumerFixture fixture, ConsumerSettings settings, int count, int remembered)
    {
        var consumer = await fixture.CreateAsync(settings);
        await fixture.PublishAsync([.. Enumerable.Repeat("s.a", count)]);
        await AnswerAsync(fixture, consumer, count, AckMeaning.Again);
        await fixture.UntilAsync(async () =>
            await fixture.Channel.QueryAsync(static machine => machine.FindConsumer("c")!.Pending.Count) == (ulong)remembered);
        return consumer;
    }

    /// <summary>Waits for some deliveries in all, and answers them. Once the stream was read to its end, it answers only the later ones.</summary>
    private static async Task AnswerAsync(ConsumerFixture fixture, ConsumerDelivery consumer, int count, AckMeaning meaning)
    {
        var arrivals = await fixture.Inboxes[consumer.Settings.Address].ReceiveAsync(count);
        var last = count > (int)fixture.Channel.LastSequence ? arrivals[(int)fixture.Channel.LastSequence..] : arrivals;
        await consumer.AcknowledgeAsync([.. last.Select(arrival => new ConsumerAck(arrival.Sequence, meaning))], isConfirmed: true);
    }

    /// <summary>Changes the retention, and waits until the leader has looked at every message.</summary>
    private static async Task KeepByInterestAsync(ConsumerFixture fixture)
    {
        await fixture.ChangeAsync(static stream => stream with { Retention = StreamRetention.Interest });
        await fixture.UntilAsync(() => fixture.Channel.QueryStreamAsync(static stream => stream.Interest is { IsDue: false }));
        await fixture.Channel.Removals.WhenRemovedAsync();
    }
}
