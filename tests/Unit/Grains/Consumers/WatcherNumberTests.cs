using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>A volatile consumer gets its number when its note is applied, and any other before it is proposed.</summary>
public sealed class WatcherNumberTests
{
    /// <summary>Readers of so much are noted at once, so that many of the notes are under way when the next number is chosen.</summary>
    [Fact]
    public async Task ConsumerThatIsMadeWhileAWatcherIsNoted_GetsAnotherNumber()
    {
        const int Rounds = 200;
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync([.. Enumerable.Repeat("s.1", 10_000)]);
        fixture.Inboxes["to"].Rest = 0;
        for (var i = 0; i < Rounds; i++)
        {
            var durable = new ConsumerSettings { Name = $"c{i}", Stream = "S", Protocol = 1 };
            await fixture.CreateAsync(durable with { Name = $"w{i}", Address = "to", Acks = ConsumerAcks.None, IsVolatile = true });
            await fixture.CreateAsync(durable);
        }

        await fixture.UntilAsync(() => fixture.Channel.QueryAsync(static machine => machine.Consumers.Count == 2 * Rounds));
    }

    [Fact]
    public void LogThatHasOneNumberForBoth_KeepsTheLastingConsumer()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(new ChannelCommand { CreateSubscription = new() { DurableName = "w", Consumer = new() { IsVolatile = true } } });
        machine.Apply(new ChannelCommand { CreateSubscription = new() { DurableName = "c", Number = 1, Consumer = new() } });
        Assert.Equal(("c", 1), (Assert.Single(machine.Consumers).DurableName, machine.LastingConsumerCount));
    }
}
