using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Consumers;
using Bayou.Replication.Peers;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class RelayOrderMessagesTests
{
    [Fact]
    public void AnOrder_NamesTheMessagesInTheirOrder()
    {
        (ulong Sequence, uint RedeliveryCount)[] messages = [(5, 0), (6, 0), (7, 1), (8, 1), (3, 1), (9, 0)];
        var order = new Relay();
        foreach (var (sequence, redeliveryCount) in messages)
        {
            RelayOrderMessages.Add(order, sequence, redeliveryCount);
        }

        Assert.Equal(4, order.Runs.Count);
        Assert.Equal(9ul, RelayOrderMessages.LastOf(order));

        var missing = new List<ulong>();
        var relayed = new RelayOrderMessages(order, missing);
        var read = new List<(ulong, uint)>();
        while (relayed.TryPeek(out var sequence, out var redeliveryCount))
        {
            read.Add((sequence, redeliveryCount));
            if (sequence == 8)
            {
                relayed.Drop();
            }
            else
            {
                relayed.Take();
            }
        }

        Assert.Equal(messages, read);
        Assert.Equal([8ul], missing);
        Assert.Equal(6u, relayed.Count);
    }

    [Fact]
    public void AnOrderThatComesTwice_CountsOnceAndIsAnsweredAgain()
    {
        var orders = new RecentOrders(TimeSpan.FromSeconds(1));
        var (one, other) = (new SiloNumber(1), new SiloNumber(2));
        Assert.True(orders.TryBegin(one, 1, now: 0));
        Assert.True(orders.TryBegin(other, 1, now: 0));
        Assert.False(orders.TryBegin(one, 1, now: TimeSpan.TicksPerSecond));
        Assert.True(orders.TryFind(one, 1, out var answer));
        Assert.Null(answer);
        var sent = new Relayed { Count = 3 };
        orders.End(one, 1, sent);

        // A request that is still being carried out stays for as long as that takes.
        for (var turn = 2; turn < 5; turn++)
        {
            Assert.True(orders.TryBegin(one, (ulong)turn, now: 2 * turn * TimeSpan.TicksPerSecond));
        }

        Assert.True(orders.TryFind(other, 1, out answer));
        Assert.Null(answer);
        Assert.False(orders.TryFind(one, 1, out _));
    }
}
