using System.Reflection;
using System.Threading.Channels;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Interfaces.Streams;
using Bayou.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>How a gateway learns of deleted streams.</summary>
public sealed class StreamCatalogTests
{
    [Fact]
    public async Task Deletions_ComeByName_AndByTheFullListWhereTheNamesDoNotAddUp()
    {
        var grains = DispatchProxy.Create<IGrainFactory, WatchedStreams>();
        var watches = ((WatchedStreams)grains).Watches.Reader;
        using var catalog = new StreamCatalog(
            new AccountTable(new SubjectRouter(), TimeProvider.System), grains, Idle, InterestScope.OwnClients, new ClientGate(default, TimeProvider.System),
            TimeProvider.System, NullLogger.Instance);
        var following = catalog.FollowAsync();
        var watch = await watches.ReadAsync(TestContext.Current.CancellationToken);
        StreamSettings[] streams = [Stream("a", 1), Stream("b", 2), Stream("c", 3)];

        await AnswerAsync(new CatalogUpdate(3, streams, IsComplete: true, Count: 3));
        await AnswerAsync(new CatalogUpdate(3, [], IsComplete: false, Count: 2, Removed: [new("a", 1)]));
        Assert.Equal((2, true), (watch.Count, watch.TakesRemoved));
        Assert.Null(catalog.Find("a"));

        // An earlier stream of that name, whose successor this gateway knows already.
        await AnswerAsync(new CatalogUpdate(3, [], IsComplete: false, Count: 1, Removed: [new("c", 2)]));
        Assert.Equal((2, false), (watch.Count, watch.TakesRemoved));
        Assert.NotNull(catalog.Find("c"));

        await AnswerAsync(new CatalogUpdate(3, streams[2..], IsComplete: true, Count: 1));
        Assert.Equal((1, true), (watch.Count, watch.TakesRemoved));
        Assert.Null(catalog.Find("b"));
        Assert.False(following.IsCompleted);

        async Task AnswerAsync(CatalogUpdate news)
        {
            watch.Answer.SetResult(news);
            watch = await watches.ReadAsync(TestContext.Current.CancellationToken);
        }
    }

    [Fact]
    public async Task WatchThatIsLost_IsRepeatedBeforeItsCallFails()
    {
        var (grains, time) = (DispatchProxy.Create<IGrainFactory, WatchedStreams>(), new FakeTimeProvider());
        var watches = ((WatchedStreams)grains).Watches.Reader;
        using var catalog = new StreamCatalog(
            new AccountTable(new SubjectRouter(), TimeProvider.System), grains, Idle, InterestScope.OwnClients, new ClientGate(default, time), time,
            NullLogger.Instance);
        _ = catalog.FollowAsync();
        (await watches.ReadAsync(TestContext.Current.CancellationToken)).Answer.SetResult(new CatalogUpdate(1, [], IsComplete: true, Count: 0));
        await watches.ReadAsync(TestContext.Current.CancellationToken);

        // The catalog sets its timers on another thread, so time passes in steps that leave room for that.
        var again = watches.ReadAsync(TestContext.Current.CancellationToken).AsTask();
        for (var step = 0; step < 50 && !again.IsCompleted; step++)
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            await Task.WhenAny(again, Task.Delay(20, TestContext.Current.CancellationToken));
        }

        await again.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }

    /// <summary>The streams have no subjects, so their publishers get no message.</summary>
    private static StreamPublisher Idle(StreamSettings stream) => new(stream, domain: null, null!, static _ => true, null!, null!, null!, null!);

    private static StreamSettings Stream(string name, ulong version) => new() { Name = name, Channel = "*" + name, Version = version };

    /// <summary>Stands for the grain factory and the grain of the streams, whose watches the test answers.</summary>
    public class WatchedStreams : DispatchProxy
    {
        internal Channel<(int Count, bool TakesRemoved, TaskCompletionSource<CatalogUpdate> Answer)> Watches { get; private set; } =
            Channel.CreateUnbounded<(int, bool, TaskCompletionSource<CatalogUpdate>)>();

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (args is [ulong, int count, int, bool takesRemoved])
            {
                var answer = new TaskCompletionSource<CatalogUpdate>(TaskCreationOptions.RunContinuationsAsynchronously);
                Assert.True(Watches.Writer.TryWrite((count, takesRemoved, answer)));
                return answer.Task;
            }

            var streams = Create<IStreamsGrain, WatchedStreams>();
            ((WatchedStreams)streams).Watches = Watches;
            return streams;
        }
    }
}
