using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.MirrorsAndSources;
using Bayou.Unit.Grains.Consumers;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using Fake = Bayou.Unit.Grains.Streams.RepeatedDeletionTests.Fake;

namespace Bayou.Unit.Grains.MirrorsAndSources;

public sealed class SiteMarkTests
{
    /// <summary>An earlier version would read by another consumer, so no way back may be left. An upgrade alone must leave it.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task Mark_ComesWithItsFormatLevel(bool isNew)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var remote = Fake.Of<IRemoteStreams>(
            static (method, _) => method == nameof(IRemoteStreams.NumberSite) ? 7UL : new OriginConsumers("owner", Used: [], Idle: [], Former: []));
        var services = new FeedServices(fixture.Host, Grains: null!, Protocols: [], remote, fixture.Time, NullLogger.Instance);

        var site = await SiteMark.FindAsync(fixture.Channel, fixture.Channel.Stream! with { Created = services.Started + (isNew ? 1 : -1) }, services);

        Assert.Equal((isNew, isNew), (site == 7, fixture.Host.Level >= FormatLevels.SiteMarks));
    }

    [Fact]
    public async Task MarkThatWasLoggedWhileAServerWasAway_GetsItsLevelAfterwards()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var remote = Fake.Of<IRemoteStreams>(static (_, _) => new OriginConsumers("owner", Used: [], Idle: [], Former: []));
        var services = new FeedServices(fixture.Host, Grains: null!, Protocols: [], remote, fixture.Time, NullLogger.Instance);
        await fixture.Channel.LogSourcesAsync(static tail => tail.Sources.Restore([new("\nsite", 7)]));
        Assert.True(fixture.Host.Level < FormatLevels.SiteMarks);

        await new ConsumerCleanupJob(fixture.Channel, fixture.Channel.Stream!, elsewhereCount: 0, services).TryAsync(null!, ConsumerFixture.Cancellation);

        Assert.True(fixture.Host.Level >= FormatLevels.SiteMarks);
    }
}
