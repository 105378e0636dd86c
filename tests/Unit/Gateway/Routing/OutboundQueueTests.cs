using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Transports;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

public sealed class OutboundQueueTests
{
    private readonly SubjectRouter _router = new();

    [Fact]
    public void FirstAppend_OwesTheFlushAndLaterOnesDoNot()
    {
        using var client = new FakeClient(_router);
        Assert.Equal(AppendResult.FlushOwed, client.Outbound.Append("a"u8));
        Assert.Equal(AppendResult.Queued, client.Outbound.Append("b"u8));
        Assert.Empty(client.Transport.Writes);
        client.Outbound.Flush();
        Assert.Equal(["ab"], client.Transport.Writes);
        Assert.Equal(0, client.Outbound.PendingBytes);
        Assert.Equal(AppendResult.FlushOwed, client.Outbound.Append("c"u8));
    }

    [Fact]
    public void ThousandsOfMessages_AreFewWrites()
    {
        using var client = new FakeClient(_router);
        var message = new byte[100];
        for (var i = 0; i < 5000; i++)
        {
            client.Outbound.Append(message);
        }

        client.Outbound.Flush();
        Assert.Equal(500_000, client.Transport.Writes.Sum(static write => write.Length));
        Assert.InRange(client.Transport.Writes.Count, 1, 8);
    }

    [Fact]
    public Task WriteThatFailsAfterTheClose_IsNoLostFailure() => LostFailures.AssertNoneAsync(static async failure =>
    {
        using var client = new FakeClient(new SubjectRouter());
        client.Transport.Block();
        client.Outbound.Append("a"u8);
        client.Outbound.Flush();
        client.Outbound.Close();
        await client.Outbound.RunAsync();
        client.Transport.Break(failure);
    });

    [Fact]
    public async Task AppendsDuringAWrite_AreWrittenByTheWriter()
    {
        using var client = new FakeClient(_router);
        var running = client.Outbound.RunAsync();
        client.Transport.Block();
        client.Outbound.Append("a"u8);
        client.Outbound.Flush();
        Assert.Equal(AppendResult.Queued, client.Outbound.Append("b"u8));
        client.Outbound.Flush();
        Assert.Equal(["a"], client.Transport.Writes);
        var drained = client.Connection.WaitUntilDrainedAsync(1, TestContext.Current.CancellationToken).AsTask();
        Assert.False(drained.IsCompleted);
        client.Transport.Unblock();
        await drained;
        Assert.Equal(["a", "b"], client.Transport.Writes);
        client.Outbound.Close();
        await running;
    }

    [Fact]
    public void MoreThanTheLimit_IsOverflow()
    {
        using var client = new FakeClient(_router, maxPendingBytes: 10);
        Assert.Equal(AppendResult.FlushOwed, client.Outbound.Append("0123456789"u8));
        Assert.Equal(AppendResult.Overflow, client.Outbound.Append("x"u8));
    }

    [Fact]
    public void SlowConsumer_IsClosedWithoutAnotherByteAndOthersAreServed()
    {
        using var slow = new FakeClient(_router, id: 1, maxPendingBytes: 100);
        using var healthy = new FakeClient(_router, id: 2);
        slow.Transport.Block();
        slow.Subscribe("a");
        healthy.Subscribe("a");
        for (var i = 0; i < 20; i++)
        {
            healthy.Publish("a", "0123456789");
        }

        Assert.True(slow.Transport.IsAborted);
        Assert.Equal(ClosedReason.SlowConsumerPendingBytes, slow.Connection.ClosedReason);
        Assert.Single(slow.Transport.Writes);
        Assert.Equal(20, healthy.Outbound.DeliveredMessageCount);
    }

    [Fact]
    public async Task WriteThatOutlastsTheDeadline_ClosesTheConnection()
    {
        using var client = new FakeClient(_router);
        var running = client.Outbound.RunAsync();
        client.Transport.Block();
        client.Outbound.Append("a"u8);
        client.Outbound.Flush();
        while (client.Connection.ClosedReason is null)
        {
            // The deadline starts on the writer's own thread, which may not have come so far.
            client.Time.Advance(TimeSpan.FromSeconds(11));
            await Task.Yield();
        }

        Assert.Equal(ClosedReason.SlowConsumerWriteDeadline, client.Connection.ClosedReason);
        client.Transport.Break();
        await Assert.ThrowsAsync<IOException>(() => running);
    }

    [Fact]
    public void DeadlineOfAYear_IsAsGoodAsAnyOther()
    {
        var time = new FakeTimeProvider();
        var isOver = false;
        using var deadline = new WriteDeadline(time, TimeSpan.FromDays(365), () => isOver = true);
        deadline.Start();
        time.Advance(TimeSpan.FromDays(30));
        Assert.False(isOver);
        Assert.Equal(TimeSpan.FromDays(30), deadline.Elapsed);
    }

    /// <summary>Waiting publishers continue as room appears, and not only when the whole write is done.</summary>
    [Fact]
    public async Task PartOfWhatIsPending_CountsNoMoreOnceItIsWritten()
    {
        using var client = new FakeClient(_router);
        var running = client.Outbound.RunAsync();
        client.Transport.Block();
        for (var i = 0; i < 100; i++)
        {
            client.Outbound.Append(new byte[10_000]);
        }

        client.Outbound.Flush();
        var someRoom = client.Connection.WaitUntilDrainedAsync(1_000_000, TestContext.Current.CancellationToken).AsTask();
        client.Transport.LetOneThrough();
        await someRoom;
        Assert.InRange(client.Outbound.PendingBytes, 1, 999_999);
        client.Transport.Break();
        await Assert.ThrowsAsync<IOException>(() => running);
    }

    [Fact]
    public async Task Close_EndsTheWaitForTheQueueToDrain()
    {
        using var client = new FakeClient(_router);
        client.Outbound.Append("a"u8);
        var drained = client.Connection.WaitUntilDrainedAsync(1, TestContext.Current.CancellationToken).AsTask();
        client.Connection.Close(ClosedReason.ServerShutdown);
        await drained;
        Assert.Equal(AppendResult.Refused, client.Outbound.Append("b"u8));
        Assert.Equal(0, client.Connection.PendingBytes);
    }

    [Fact]
    public void AutoUnsubscribe_DeliversExactlyTheMaximum()
    {
        using var client = new FakeClient(_router);
        var subscription = client.Subscribe("a");
        client.Publish("a");
        Assert.False(client.Outbound.EndSubscription(subscription, 3));
        for (var i = 0; i < 5; i++)
        {
            client.Publish("a");
        }

        Assert.Equal(3, client.Outbound.DeliveredMessageCount);
        Assert.Equal(0, client.Connection.Subscriptions.Count);
        Assert.Equal(0, client.Publish("a").ReceiverCount);
    }

    [Fact]
    public void MaximumAlreadyReached_EndsAtOnce()
    {
        using var client = new FakeClient(_router);
        var subscription = client.Subscribe("a");
        client.Publish("a");
        client.Publish("a");
        Assert.True(client.Outbound.EndSubscription(subscription, 2));
    }
}
