using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.JetStream.Consumers;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using Fake = Bayou.Unit.Grains.Streams.RepeatedDeletionTests.Fake;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>The pulls that are still remembered are those that get a status when their leader is lost.</summary>
public sealed class PassedPullsTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly SubjectRouter _router = new();
    private readonly Client _client = new();
    private readonly PassedPulls _pulls;
    private volatile int _lossCount;
    private volatile bool _isDeleted;

    public PassedPullsTests()
    {
        var stream = Fake.Of<IStreamGrain>((method, _) => method == nameof(IStreamGrain.PullAsync) ? Task.FromResult<bool?>(true) : InspectAsync());
        var grains = Fake.Of<IGrainFactory>((_, _) => stream);
        var ports = Fake.Of<IChannelPorts>((method, _) => method switch
        {
            nameof(IChannelPorts.Find) => null!,
            nameof(IChannelPorts.IsAbsent) => false,
            _ => _lossCount,
        });
        var channels = new ChannelClient(grains, ports, _time, NullLogger<ChannelClient>.Instance);
        _pulls = new PassedPulls(grains, channels, new InternalPublishers(_router), _time, TestContext.Current.CancellationToken);
        _router.Subscribe("inbox.*"u8, _client);
    }

    [Theory]
    [InlineData(1, 512)]
    [InlineData(600, 600)]
    public async Task TooManyPulls_LeaveTheNewest_AndThoseWithASubscriptionOfTheirOwn(int maxWaiting, int room)
    {
        _router.Subscribe("own"u8, _client);
        string[] inboxes = ["own", .. Enumerable.Range(1, (2 * room) - 1).Select(static i => $"inbox.{i}")];
        foreach (var inbox in inboxes)
        {
            await PullAsync(inbox, maxWaiting: maxWaiting);
            _time.Advance(TimeSpan.FromMicroseconds(1));
        }

        Assert.Equal((1, room), _pulls.Count);
        await LoseLeaderAsync([.. inboxes.TakeLast(room - 1), "own"]);
    }

    [Theory]
    [InlineData("inbox.expired", 1)]
    [InlineData("unheard", 0)]
    public async Task PullThatHasEnded_IsForgotten_AndOneThatWaitsIsNot(string inbox, int seconds)
    {
        _router.Subscribe(">"u8, new Client());
        await PullAsync(inbox, seconds);
        await PullAsync("inbox.waits");
        await UntilAsync(() => _pulls.Count == (1, 1));
        await LoseLeaderAsync("inbox.waits");
    }

    [Fact]
    public async Task DeletedConsumer_LeavesNothingBehind_AndItsSuccessorIsWatched()
    {
        await PullAsync("inbox.1");
        _isDeleted = true;
        await UntilAsync(() => _pulls.Count == (0, 0));

        _isDeleted = false;
        await PullAsync("inbox.2");
        await LoseLeaderAsync("inbox.2");
    }

    private async Task PullAsync(string inbox, int seconds = 0, int maxWaiting = 512) => Assert.True(await _pulls.PassAsync(
        new ChannelName("*S"), "c", new PullOrder(inbox, 1, 0, TimeSpan.FromSeconds(seconds), HasToWait: true, TimeSpan.Zero), maxWaiting));

    private Task<ConsumerStats[]?> InspectAsync()
    {
        var group = new GroupStats(1, "leader", []) { Reign = _lossCount > 0 ? TimeSpan.Zero : TimeSpan.FromDays(100) };
        return Task.FromResult<ConsumerStats[]?>(_isDeleted ? [] : [new() { Settings = new() { Name = "c", Protocol = 1 }, Group = group }]);
    }

    private async Task LoseLeaderAsync(params string[] told)
    {
        _lossCount = 1;
        await UntilAsync(() => _pulls.Count == (0, 0) && _client.Told.Count >= told.Length);
        Assert.Equal(told.Order(StringComparer.Ordinal), _client.Told.Order(StringComparer.Ordinal));
    }

    private async Task UntilAsync(Func<bool> isReached)
    {
        using var patience = new CancellationTokenSource(Timeouts.Long);
        while (!isReached())
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            await Task.Delay(1, patience.Token);
        }
    }

    private sealed class Client : IInternalSubscriber
    {
        public ConcurrentQueue<string> Told { get; } = new();

        public bool IsReceiver => true;

        public void OnMessage(in PublishedMessage message) => Told.Enqueue(Encoding.UTF8.GetString(message.Subject));

        public void OnReadCompleted(IPublisher publisher)
        {
        }
    }
}
