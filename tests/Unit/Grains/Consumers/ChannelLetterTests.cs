using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Dead letters of a subscription of NATS Streaming, whose channel for them is a stream.</summary>
public sealed class ChannelLetterTests
{
    private static readonly ChannelPolicy Policy = new() { MaxDeliveries = 1, DeadLetters = new ChannelName("*DEAD") };
    private static readonly StreamingOptions Options = new() { ChannelPolicies = new Dictionary<string, ChannelPolicy> { ["jobs"] = Policy } };

    [Fact]
    public async Task MessageWhoseLetterIsRefused_StaysUntilThereIsRoom()
    {
        await using var fixture = await ConsumerFixture.StartAsync(streaming: Options);
        var dead = await fixture.CreateDeadAsync(static dead => dead with { MaxMessages = 1 });
        var letters = await PublishJobsAsync(fixture, port: fixture, count: 3);

        // Message 1 is removed, so the letters are not at the places of their messages.
        var jobs = fixture.Host.FindChannel(new ChannelName("jobs"))!;
        Assert.True(await jobs.PurgeAsync(2));
        await jobs.Replica.QueryAsync(static () => true);
        Assert.Equal([1UL, 2UL], await letters.EndAsync(GivenUp(1, 2, 3)));
        Assert.Empty(await letters.EndAsync(GivenUp(3)));

        Assert.True(await dead.PurgeAsync(2));
        Assert.Equal([3UL], await letters.EndAsync(GivenUp(3)));
        Assert.Equal(2UL, await dead.QueryAsync(static machine => machine.LastSequence));
    }

    [Fact]
    public async Task LettersThatNeverFit_HoldUpNoOthers()
    {
        await using var fixture = await ConsumerFixture.StartAsync(streaming: Options);
        await fixture.CreateDeadAsync(static dead => dead with { MaxBytes = 10_000 });
        await PublishJobsAsync(fixture, port: fixture, count: 1);
        await PublishJobsAsync(fixture, port: fixture, count: 2, bytes: 70_000);
        var letters = await PublishJobsAsync(fixture, port: fixture, count: 1);
        Assert.Empty(await letters.EndAsync(GivenUp(2, 3, 4)));
        Assert.Empty(await letters.EndAsync(GivenUp(2, 3, 4)));
        Assert.Equal([4UL], await letters.EndAsync(GivenUp(2, 3, 4)));
        Assert.Equal([1UL], await letters.EndAsync(GivenUp(1, 2, 3)));
    }

    /// <summary>A restore into a new store numbers the groups again, while the channel for letters remembers the ids from before.</summary>
    [Fact]
    public async Task LettersOfTwoChannelsWithTheSameNumbers_AreNoDuplicates()
    {
        await using var before = await ConsumerFixture.StartAsync(streaming: Options);
        await using var after = await ConsumerFixture.StartAsync(streaming: Options);
        DeadLetters[] both = [await PublishJobsAsync(before, port: before, count: 1), await PublishJobsAsync(after, port: before, count: 1)];
        var dead = await before.CreateDeadAsync();

        // The second turn is that of new leaders, whose letters are duplicates indeed.
        foreach (var letters in both.Concat(both))
        {
            Assert.Equal([1UL], await letters.EndAsync(GivenUp(1)));
        }

        Assert.Equal(2UL, await dead.QueryAsync(static machine => machine.LastSequence));
    }

    private static FailedDeliveries GivenUp(params ulong[] sequences) =>
        FailedDeliveries.Of(Policy, sequences.ToDictionary(static sequence => sequence, static _ => 1U));

    private static async Task<DeadLetters> PublishJobsAsync(ConsumerFixture fixture, IPublishPort port, int count, int bytes = 3)
    {
        var jobs = (await fixture.Host.OpenChannelAsync(new ChannelName("jobs"), maxChannels: 0)).Channel!;
        for (var i = 0; i < count; i++)
        {
            var batch = new RecordBatchBuilder(RecordEncryption.None);
            batch.Add(NewRecord.Of(subject: [], replyTo: [], messageId: [], headers: [], new byte[bytes]));
            Assert.Null((await jobs.AppendAsync(new BatchBytes(batch.Build(0, 0)))).Error);
        }

        // The publisher is answered a moment before readers can see the messages.
        await jobs.Replica.QueryAsync(static () => true);
        var durable = new SubscriptionSnapshot("d", QueueGroup: "", new ClientId("c"), 0, 0, Pending: [], new Dictionary<ulong, uint>(), Members: []);
        return new DeadLetters(new SubscriptionId(jobs.Group, 1), durable, jobs, port, fixture.Host.Services, NullLogger.Instance);
    }
}
