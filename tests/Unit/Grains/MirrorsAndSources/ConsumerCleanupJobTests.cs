using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.MirrorsAndSources;
using Bayou.Unit.Grains.Consumers;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using Fake = Bayou.Unit.Grains.Streams.RepeatedDeletionTests.Fake;

namespace Bayou.Unit.Grains.MirrorsAndSources;

public sealed class ConsumerCleanupJobTests
{
    /// <summary>A list for each former consumer would take a search of all sources for each.</summary>
    [Fact]
    public async Task SuccessorsAtOneOrigin_AreListedOnce()
    {
        const int Count = 100;
        await using var fixture = await ConsumerFixture.StartAsync();
        var lists = new List<string[]>();
        var remote = Fake.Of<IRemoteStreams>((method, arguments) =>
        {
            if (method == nameof(IRemoteStreams.NumberSite))
            {
                return 0UL;
            }

            if (method == nameof(IRemoteStreams.NameConsumers))
            {
                return new OriginConsumers("owner", Used: Consumers("new"), Idle: [], Former: Consumers("old"));
            }

            lists.Add((string[])arguments[2]!);
            return Task.FromResult(true);
        });
        var services = new FeedServices(fixture.Host, Grains: null!, Protocols: [], remote, fixture.Time, NullLogger.Instance);
        var job = new ConsumerCleanupJob(fixture.Channel, fixture.Channel.Stream!, elsewhereCount: 0, services);

        Assert.True(await job.TryAsync(status: null!, ConsumerFixture.Cancellation));
        Assert.Equal((Count, Count), (lists.Count, lists.Distinct().Sum(static successors => successors.Length)));

        static OriginConsumer[] Consumers(string name) =>
            [.. Enumerable.Range(0, Count).Select(number => new OriginConsumer("$JS.hub.API", "SALES", $"{name}{number}"))];
    }
}
