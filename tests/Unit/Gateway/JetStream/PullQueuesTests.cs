using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Consumers;
using Bayou.Gateway.JetStream.Protocol;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class PullQueuesTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly StreamingConnection _client = new();
    private readonly TaskCompletionSource<ApiReply?> _first = new();
    private readonly List<int> _taken = [];

    [Fact]
    public async Task APull_WaitsOnlyForItsClientsPullsOfTheSameConsumer()
    {
        var queues = new PullQueues(_time);
        var first = queues.RunAsync(_client, "a", () => _first.Task);
        var second = queues.RunAsync(_client, "a", Pull(2));
        await queues.RunAsync(_client, "b", Pull(3));
        await queues.RunAsync(new StreamingConnection(), "a", Pull(4));
        _first.SetResult(null);
        await Task.WhenAll(first, second);
        Assert.Equal([3, 4, 2], _taken);
        Assert.Equal(0, queues.Count);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("409 Exceeded MaxRequestBatch of 1")]
    public async Task PullsThatAreHeldUpForLong_KeepTheirOrder(string? status)
    {
        var queues = new PullQueues(_time);
        Task[] pulls = [queues.RunAsync(_client, "a", () => _first.Task), queues.RunAsync(_client, "a", Pull(2)), queues.RunAsync(_client, "a", Pull(3))];
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Empty(_taken);

        _first.SetResult(status is null ? null : ApiReply.Status(status));
        await Task.WhenAll(pulls);
        Assert.Equal([2, 3], _taken);
    }

    [Fact]
    public async Task PullsThatHaveWaitedForASecond_FailWithTheOneBeforeThem()
    {
        var (queues, failure) = (new PullQueues(_time), ApiReply.Status("503"));
        _ = queues.RunAsync(_client, "a", () => _first.Task);
        var early = queues.RunAsync(_client, "a", Pull(2));
        _time.Advance(TimeSpan.FromSeconds(1));
        var late = queues.RunAsync(_client, "a", Pull(3));
        _first.SetResult(failure);
        Assert.Equal((failure, null), (await early, await late));
        Assert.Equal([3], _taken);
    }

    private Func<Task<ApiReply?>> Pull(int number) => () =>
    {
        _taken.Add(number);
        return Task.FromResult<ApiReply?>(null);
    };
}
