using System.Reflection;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.MirrorsAndSources;
using Bayou.Records.Jobs;
using Bayou.Unit.Grains.Consumers;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using Fake = Bayou.Unit.Grains.Streams.RepeatedDeletionTests.Fake;

namespace Bayou.Unit.Grains.MirrorsAndSources;

public sealed class FeedJobTests
{
    [Fact]
    public async Task FeedThatReadsAndCannotStore_StandsSinceItsFirstFailure()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var stream = fixture.Channel.Stream! with { Sources = [new StreamSource { Name = "Q" }] };
        await fixture.Channel.Replica.QueryAsync(() =>
        {
            fixture.Channel.Follow(stream);
            return true;
        });

        // Each read notes since when the job stands. The test's origin gives a message that no feed can convert.
        var (standing, times) = (new StandingJobs(), System.Threading.Channels.Channel.CreateUnbounded<DateTimeOffset?>());
        var grains = DispatchProxy.Create<IGrainFactory, Origin>();
        ((Origin)grains).OnRead = () => times.Writer.TryWrite(standing.List().SingleOrDefault()?.Since);
        var remote = Fake.Of<IRemoteStreams>(static (_, _) => 0UL);
        var services = new FeedServices(fixture.Host, grains, Protocols: [], remote, fixture.Time, NullLogger.Instance);
        var job = new FeedJob(fixture.Channel, stream, stream.Sources[0], place: 0, isElsewhere: false, services);
        using var stopping = new CancellationTokenSource();
        var running = new JobSupervisor(standing, fixture.Time, jitter: null).RunAsync(() => [job], nextChange: null, stopping.Token);
        while (times.Reader.Count < 3)
        {
            ConsumerFixture.Cancellation.ThrowIfCancellationRequested();
            fixture.Time.Advance(TimeSpan.FromMilliseconds(1));
            await Task.Yield();
        }

        await stopping.CancelAsync();
        await running;
        Assert.Null(await times.Reader.ReadAsync(ConsumerFixture.Cancellation));
        var since = await times.Reader.ReadAsync(ConsumerFixture.Cancellation);
        Assert.NotNull(since);
        Assert.Equal(since, await times.Reader.ReadAsync(ConsumerFixture.Cancellation));
    }

    /// <summary>Stands for the grain factory, the grain of all streams, and the grain of the origin.</summary>
    public class Origin : DispatchProxy
    {
        internal Action? OnRead { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            switch (targetMethod!.Name)
            {
                case nameof(IStreamsGrain.FindAsync):
                    return Task.FromResult<StreamSettings?>(new StreamSettings { Name = "Q", Channel = "*Q" });
                case nameof(IStreamGrain.CopyAsync):
                    OnRead!();
                    return Task.FromResult<StreamExcerpt?>(new StreamExcerpt([null!], Last: 1, PendingCount: 0));
                default:
                    var grain = (Origin)Create(targetMethod.ReturnType, typeof(Origin));
                    grain.OnRead = OnRead;
                    return grain;
            }
        }
    }
}
