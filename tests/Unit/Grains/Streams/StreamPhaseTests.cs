using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Storage;
using Bayou.TestKit;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>The phases that stored settings stand for, and what they keep out of a stream.</summary>
public sealed class StreamPhaseTests
{
    private static readonly StreamSettings Orders =
        new() { Name = "ORDERS", Channel = "*ORDERS", Subjects = ["orders"], Replicas = 1, DuplicateWindow = TimeSpan.FromMinutes(2) };

    [Fact]
    public void StoredFields_StandForOnePhase()
    {
        var move = new StreamMove { Id = "1", Cluster = "west" };
        var given = Orders with { Move = move with { Stage = MoveStage.Given } };
        Assert.Equal(StreamPhase.Open, Orders.Phase);
        Assert.Equal(StreamPhase.Open, (Orders with { Subjects = [], Mirror = new StreamSource { Name = "OTHER" } }).Phase);
        Assert.Equal(StreamPhase.Open, (Orders with { Subjects = [], Sources = [new StreamSource { Name = "OTHER" }] }).Phase);
        Assert.Equal(StreamPhase.Open, (Orders with { Subjects = [], IsPromoted = true }).Phase);
        Assert.Equal(StreamPhase.Restoring, Orders.ForRestore().Phase);
        Assert.Equal(StreamPhase.Migrating, Orders.ForMove().Phase);
        Assert.Equal(StreamPhase.Arriving, (Orders.ForMove() with { IsArriving = true, Move = move }).Phase);
        Assert.Equal(StreamPhase.Leaving, (Orders with { Move = move }).Phase);
        Assert.Equal(StreamPhase.Held, (Orders with { Move = move with { Stage = MoveStage.Held } }).Phase);
        Assert.Equal(StreamPhase.Held, given.Phase);
        Assert.Equal(StreamPhase.Left, (given with { MovedTo = "west" }).Phase);
    }

    [Fact]
    public void NoPhase_LetsBothALoaderAndClientsWrite() => Assert.DoesNotContain(
        Enum.GetValues<StreamPhase>(), static phase => phase.Allows(StreamUse.Load) && (phase.Allows(StreamUse.Store) || phase.Allows(StreamUse.Change)));

    [Fact]
    public async Task Leader_TakesNoPublish_BeforeDuringOrAfterTheMessagesOfARestore()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        Assert.Null((await fixture.Host.CreateStreamAsync(Orders.ForRestore())).Error);
        var channel = (await fixture.Host.OpenChannelAsync(new ChannelName(Orders.Channel), maxChannels: 0)).Channel!;
        await channel.QueryStreamAsync(static _ => true);
        Assert.Equal(PublishRetry.Elsewhere, (await PublishAsync()).Retry);

        await channel.BeginMirrorAsync(1);
        var refused = await PublishAsync();
        Assert.Equal((Refusals.Restoring, PublishRetry.No), (refused.Error, refused.Retry));

        await channel.ProposeAsync(new() { EndMirror = new() });
        Assert.Equal(PublishRetry.Elsewhere, (await PublishAsync()).Retry);
        Assert.Equal(0UL, channel.LastSequence);

        Task<PublishResult> PublishAsync()
        {
            var batch = new RecordBatchBuilder(RecordEncryption.None);
            batch.Add(NewRecord.Of("orders"u8, [], [], [], "message"u8));
            return ((IPublishPort)fixture).PublishAsync(channel.Name, new BatchBytes(batch.Build(0, 0)));
        }
    }

    [Theory]
    [InlineData(StreamPhase.Restoring)]
    [InlineData(StreamPhase.Migrating)]
    [InlineData(StreamPhase.Held)]
    public async Task StartAfterALoss_Ends_AlthoughAStreamTakesNoPublishes(StreamPhase phase)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var stream = phase switch { StreamPhase.Restoring => Orders.ForRestore(), StreamPhase.Migrating => Orders.ForMove(), _ => Orders };
        Assert.Null((await fixture.Host.CreateStreamAsync(stream)).Error);
        var channel = (await fixture.Host.OpenChannelAsync(new ChannelName(Orders.Channel), maxChannels: 0)).Channel!;
        await channel.QueryStreamAsync(static _ => true);
        if (phase == StreamPhase.Held)
        {
            await channel.Hold.BeginAsync(ulong.MaxValue);
        }

        var recovered = new RecoveredGroup
        {
            Group = channel.Group, HardState = default!, AppliedIndex = 0, AppliedTerm = 0, State = default, Entries = [], LostCount = 3,
        };
        var leaving = new SequenceGaps(channel, fixture.Host.Services, recovered).LeaveOutLostAsync(ConsumerFixture.Cancellation);
        Assert.Equal(phase == StreamPhase.Held ? 3UL : null, (await leaving.WaitAsync(Timeouts.Long, ConsumerFixture.Cancellation))?.Last);
    }

    [Fact]
    public async Task Letter_WaitsForTheRestoreOfItsStream()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1");
        var letters = new ConsumerDeadLetters(fixture.Channel, fixture, static _ => Orders.ForRestore());
        var outcome = await letters.StoreAsync(
            new ConsumerSettings { Name = "c", Protocol = 0, Stream = "S", DeadLetters = Orders.Name },
            [new DeadLetter(1, 1, IsTerminated: true, Reason: null)]);
        Assert.Empty(outcome.Stored);
        Assert.Equal("it is being restored", outcome.Refusal);
    }
}
