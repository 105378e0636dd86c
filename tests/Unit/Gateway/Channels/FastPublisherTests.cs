using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>Clients that publish to a stream faster than it is stored, through a gateway without sockets.</summary>
public sealed class FastPublisherTests : IAsyncDisposable
{
    /// <summary>So large that no other message fits into the same batch.</summary>
    private const int PayloadBytes = 33 * 1024;

    private readonly InProcessGateway _gateway = new();

    /// <summary>More than any queue takes: the store answers nothing before the client has sent all.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task PublishesFasterThanTheStore_AreAllStored(bool isStan)
    {
        const int Count = 1100;
        await using var client = await _gateway.ConnectAsync();
        var sending = InProcessGateway.SendAsync(client, Publishes(Count, isStan));
        await _gateway.Channel.AnswerUntilAsync(Count);
        await sending;
        Assert.Equal(0, _gateway.Backlog.RefusedCount);
        Assert.Empty(_gateway.Log.Lines);
    }

    [Fact]
    public async Task ClientThatIsAheadOfTheStore_IsNotReadUntilItHasCaughtUp_AndOthersAre()
    {
        await using var fast = await _gateway.ConnectAsync();
        await using var other = await _gateway.ConnectAsync();
        await InProcessGateway.SendAsync(fast, Publishes(10));
        await _gateway.Channel.NextCallAsync();
        await InProcessGateway.SendAsync(fast, "PING\r\n");
        await InProcessGateway.SendAsync(other, Publishes(1) + "PING\r\n");
        await InProcessGateway.ReadUntilAsync(other, "PONG\r\n");

        var answering = InProcessGateway.ReadUntilAsync(fast, "PONG\r\n");
        await Assert.ThrowsAsync<TimeoutException>(() => answering.WaitAsync(Timeouts.Silence, TestContext.Current.CancellationToken));
        await _gateway.Channel.AnswerUntilAsync(11);
        await answering.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task ClientThatLeavesWhileItIsHeldBack_IsGoneAtOnce()
    {
        var registry = _gateway.Registry;
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        registry.Closed += _ => closed.TrySetResult();
        await using (var client = await _gateway.ConnectAsync())
        {
            await InProcessGateway.SendAsync(client, Publishes(10));
            await _gateway.Channel.NextCallAsync();
        }

        await closed.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
        Assert.Equal(0, registry.OpenCount);
    }

    /// <summary>Stalling the publisher would not help. A publish without a reply subject gets no error, so only the log shows the refusal.</summary>
    [Fact]
    public async Task StoreThatRefuses_DoesNotStallThePublisher_AndIsInTheLogOnce()
    {
        await using var client = await _gateway.ConnectAsync();
        _gateway.Channel.Refusal = "the disk is full";
        await InProcessGateway.SendAsync(client, "SUB r 1\r\nPUB s r 0\r\n\r\n");
        await _gateway.Channel.AnswerUntilAsync(1);
        await InProcessGateway.ReadUntilAsync(client, "the disk is full");

        for (var i = 0; i < 2; i++)
        {
            await InProcessGateway.SendAsync(client, Publishes(20) + "PING\r\n");
            await InProcessGateway.ReadUntilAsync(client, "PONG\r\n");
        }

        // Two of them are on their way, to see whether the store takes something again.
        Assert.Equal(1 + 40 - 2, _gateway.Backlog.RefusedCount);
        Assert.Equal(["Publishes to stream S are refused: the disk is full (1 in all since the last such line)"], _gateway.Log.Lines);
    }

    /// <summary>Like a route, the server's own publisher has no client that could be read more slowly.</summary>
    [Fact]
    public void PublisherThatCannotBeHeldBack_IsRefusedOnceTooMuchWaits_AndLogAndMetricSaySo()
    {
        const int Count = 1100;
        var publisher = _gateway.Router.CreatePublisher();
        var payload = new byte[PayloadBytes];
        for (var i = 0; i < Count; i++)
        {
            publisher.Publish("s"u8, replyTo: [], payload);
        }

        // 1,024 batches wait, one is open, and up to 16 are on their way.
        Assert.InRange(_gateway.Backlog.RefusedCount, Count - 1025 - 16, Count - 1025);
        Assert.Equal(
            ["Publishes to stream S are refused: more waits to be stored than the server keeps (1 in all since the last such line)"], _gateway.Log.Lines);
    }

    public ValueTask DisposeAsync() => _gateway.DisposeAsync();

    private static string Publishes(int count, bool isStan = false)
    {
        var data = new string('x', PayloadBytes);
        var message = isStan ? Field(1, "me") + Field(2, "guid") + Field(3, "foo") + Field(5, data) : data;
        return string.Concat(Enumerable.Repeat($"PUB {(isStan ? "_STAN.pub.foo" : "s")} {message.Length}\r\n{message}\r\n", count));
    }

    /// <summary>A field of a protobuf message.</summary>
    private static string Field(int number, string value) =>
        $"{(char)((number << 3) | 2)}{(char)((value.Length & 0x7f) | 0x80)}{(char)(((value.Length >> 7) & 0x7f) | 0x80)}{(char)(value.Length >> 14)}{value}";
}
