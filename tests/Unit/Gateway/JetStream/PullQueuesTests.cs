using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Consumers;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class PullQueuesTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly StreamingConnection _client = new();
    private readonly TaskCompletionSource<int> _first = new();

    [Fact]
    public async Task APull_WaitsOnlyForItsClientsPullsOfTheSameConsumer()
    {
        var queues = new PullQueues(_time);
        var first = queues.RunAsync(_client, "a", () => _first.Task);
        var second = queues.RunAsync(_client, "a", static () => Task.FromResult(2));
        Assert.Equal(3, await queues.RunAsync(_client, "b", static () => Task.FromResult(3)));
        Assert.Equal(4, await queues.RunAsync(new StreamingConnection(), "a", static () => Task.FromResult(4)));
        Assert.False(second.IsCompleted);

        _first.SetResult(1);
        Assert.Equal((1, 2, 0), (await first, await second, queues.Count));
    }

    [Fact]
    public async Task APullWithoutAnAnswer_HoldsTheNextOneUpForASecond()
    {
        var queues = new PullQueues(_time);
        _ = queues.RunAsync(_client, "a", () => _first.Task);
        var second = queues.RunAsync(_client, "a", static () => Task.FromResult(2));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(2, await second);
    }
}
