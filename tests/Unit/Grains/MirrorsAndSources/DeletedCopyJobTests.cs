using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.MirrorsAndSources;
using Bayou.Unit.Grains.Consumers;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using Fake = Bayou.Unit.Grains.Streams.RepeatedDeletionTests.Fake;

namespace Bayou.Unit.Grains.MirrorsAndSources;

public sealed class DeletedCopyJobTests
{
    private int _removalCount;

    [Fact]
    public async Task StreamOfTheSameNameInAnotherRegion_KeepsItsConsumer()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var job = await DeleteCopyAsync(fixture, isElsewhere: true);

        await job.TryAsync(status: null!, ConsumerFixture.Cancellation);

        Assert.Equal(0, _removalCount);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task ConsumerThatCannotBeDeleted_IsForgottenAfterTwoWeeks_AcrossChangesOfLeader(bool isElsewhere)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var job = await DeleteCopyAsync(fixture, isElsewhere);
        await job.TryAsync(status: null!, ConsumerFixture.Cancellation);

        fixture.Time.Advance(TimeSpan.FromDays(13));
        await job.TryAsync(status: null!, ConsumerFixture.Cancellation);
        job = CreateJob(fixture, isElsewhere);
        await job.TryAsync(status: null!, ConsumerFixture.Cancellation);
        Assert.Single(fixture.Host.Metadata.Consumers.Streams);

        fixture.Time.Advance(TimeSpan.FromDays(1));
        await job.TryAsync(status: null!, ConsumerFixture.Cancellation);
        Assert.Empty(fixture.Host.Metadata.Consumers.Streams);
    }

    /// <summary>Leaves the row of a copy whose origin is away.</summary>
    private async Task<DeletedCopyJob> DeleteCopyAsync(ConsumerFixture fixture, bool isElsewhere)
    {
        Assert.True(await ConsumerRows.TryWriteAsync(fixture.Host.Metadata, "ALL", version: 0, "owner", [new("$JS.shop.API", "SALES", "JS_SRC_1")]));
        return CreateJob(fixture, isElsewhere);
    }

    private DeletedCopyJob CreateJob(ConsumerFixture fixture, bool isElsewhere)
    {
        var remote = Fake.Of<IRemoteStreams>((method, _) => method switch
        {
            nameof(IRemoteStreams.IsElsewhere) => isElsewhere,
            nameof(IRemoteStreams.NameConsumers) => new OriginConsumers("owner", Used: [], Idle: [], Former: []),
            _ => Task.FromException<bool>(new IOException($"no answer to removal {++_removalCount}")),
        });
        return new DeletedCopyJob("ALL", new FeedServices(fixture.Host, Grains: null!, Protocols: [], remote, fixture.Time, NullLogger.Instance));
    }
}
