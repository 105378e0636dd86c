using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Xunit;
using static Bayou.Unit.Grains.Metadata.SiloChangeTests;

namespace Bayou.Unit.Grains.Metadata;

/// <summary>The entries by which the logs of two clusters agree on one home, in whatever order late and repeated ones come.</summary>
public sealed class MoveStepTests
{
    private static readonly StreamSettings Orders = new() { Name = "ORDERS", Subjects = ["orders"] };
    private static readonly StreamMove Held = new() { Id = "1", Cluster = "west", Stage = MoveStage.Held, HoldCount = 2, Config = [1], Tags = ["ssd"] };

    private MetadataStateMachine _metadata = Founded(1);

    public MoveStepTests() =>
        _metadata.Apply(new MetadataCommand { CreateChannel = new() { Name = StreamChannels.ChannelOf(Orders), Stream = StreamCodec.ToRecord(Orders) } });

    private StreamSettings Stream => _metadata.Channels[StreamChannels.ChannelOf(Orders)].Stream!;

    [Theory]
    [InlineData(MoveStage.Given, MoveStage.Copying)]
    [InlineData(MoveStage.Copying, MoveStage.Given)]
    public void GivingAndReleasingOneHold_OnlyTheFirstCounts(MoveStage first, MoveStage second)
    {
        Assert.Equal(StreamOutcome.Done, Update(Stream with { Move = Held }));
        _metadata = _metadata.Copy();
        var held = Stream;
        Assert.Equivalent(Held, held.Move, strict: true);

        Assert.Equal(StreamOutcome.Done, Update(held with { Move = Held with { Stage = first } }));
        Assert.Equal(StreamOutcome.Changed, Update(held with { Move = Held with { Stage = second } }));
        Assert.Equal(StreamOutcome.Changed, Update(held with { Move = null }));
        Assert.Equal(first, Stream.Move!.Stage);
    }

    [Fact]
    public void UpdateOfAClient_NeitherEndsAMoveNorIsUndoneByOne()
    {
        var read = Stream;
        Assert.Equal(StreamOutcome.Done, Update(Orders with { MaxMessages = 5 }));
        Assert.Equal(StreamOutcome.Changed, Update(read with { Move = Held }));

        Assert.Equal(StreamOutcome.Done, Update(Stream with { Move = Held }));
        Assert.Equal(StreamOutcome.Changed, Update(Orders));
    }

    [Fact]
    public void OpeningThatIsRepeated_DoesNotUndoALaterUpdate()
    {
        Update(Stream with { IsArriving = true, Generation = 1, Move = Held });
        var opening = Orders with { Generation = 1, Version = Stream.Version };
        Assert.Equal(StreamOutcome.Done, Update(opening));
        Assert.Equal(StreamOutcome.Done, Update(Orders with { Generation = 1, MaxMessages = 5 }));
        Assert.Equal(StreamOutcome.Changed, Update(opening));
    }

    [Fact]
    public void HeldChannel_RefusesChangesOfConsumersUntilItIsReleased_AlsoAfterACheckpoint()
    {
        var channel = new ChannelStateMachine("*ORDERS");
        channel.Apply(new ChannelCommand { CreateSubscription = Consumer("billing", lastSent: 0) });
        channel.Apply(new ChannelCommand { SetHold = new SetHold { Hold = 7 } });
        var state = channel.Save();
        channel = ChannelStateMachine.Restore(state);
        ChannelCommand[] changes =
        [
            new() { Progress = new Progress { Subscription = 9, LastSent = 3 } },
            new() { ResetConsumer = new ResetConsumer { Subscription = 9, LastSent = 2 } },
            new() { CreateSubscription = new SubscriptionRecord(Consumer("audit", lastSent: 0)) { Number = 10 } },
            new() { RemoveSubscription = new RemoveSubscription { Subscription = 9 } },
        ];

        Assert.DoesNotContain(changes, channel.Apply);
        Assert.Equal(state, channel.Save());
        channel.Apply(new ChannelCommand { SetHold = new SetHold() });
        Assert.All(changes, change => Assert.True(channel.Apply(change)));
    }

    [Fact]
    public void ConsumersOfALaterHold_ReplaceThoseOfAnEarlierOne_AndNotTheOtherWayRound()
    {
        var channel = new ChannelStateMachine("*ORDERS");
        var early = new ChannelCommand { Adopt = new Adopt { Hold = 5, Consumers = { Consumer("billing", lastSent: 1), Consumer("gone", lastSent: 1) } } };
        var late = new ChannelCommand { Adopt = new Adopt { Hold = 8, Consumers = { Consumer("billing", lastSent: 2) } } };
        channel.Apply(early);
        channel.Apply(late);
        channel.Apply(new ChannelCommand { Progress = new Progress { Subscription = channel.FindConsumer("billing")!.Number, LastSent = 3 } });

        channel = ChannelStateMachine.Restore(channel.Save());
        channel.Apply(late);
        channel.Apply(early);
        Assert.Equal([("billing", 3UL)], channel.Consumers.Select(static consumer => (consumer.DurableName, consumer.LastSent)));
    }

    private static SubscriptionRecord Consumer(string name, ulong lastSent) => new() { Number = 9, DurableName = name, LastSent = lastSent, Consumer = new() };

    private StreamOutcome Update(StreamSettings stream) =>
        _metadata.Apply(new MetadataCommand { UpdateStream = new UpdateStream { Stream = StreamCodec.ToRecord(stream) } }).StreamOutcome;
}
