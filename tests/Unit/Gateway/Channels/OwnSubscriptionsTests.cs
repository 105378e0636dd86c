using Bayou.Gateway.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

public sealed class OwnSubscriptionsTests
{
    private static readonly ChannelName Channel = new("foo");
    private static readonly ClientId Me = new("me");

    private readonly OwnSubscriptions _subscriptions = new();

    [Fact]
    public void SubscriptionsThatEnded_AreListedNoMore()
    {
        Add(1, Me);
        Add(2, Me);
        Add(3, new ClientId("other"));
        Assert.Equal(3, _subscriptions.To(Channel).Length);
        _subscriptions.Remove(Channel, Id(1));
        Assert.Equal([Id(2), Id(3)], _subscriptions.To(Channel));
        _subscriptions.Remove(Me);
        Assert.Equal([Id(3)], _subscriptions.To(Channel));
        _subscriptions.Remove(Channel, subscription: null);
        Assert.Empty(_subscriptions.To(Channel));
    }

    [Fact]
    public void OneOfManySubscriptions_ChangesWithoutACopyOfTheOthers()
    {
        for (var i = 1ul; i <= 10_000; i++)
        {
            Add(i, Me);
        }

        var before = GC.GetAllocatedBytesForCurrentThread();
        _subscriptions.Remove(Channel, Id(5));
        Add(5, Me);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1000);
    }

    private void Add(ulong number, ClientId client) => _subscriptions.Add(Channel, Id(number), client);

    private static SubscriptionId Id(ulong number) => new(new GroupId(1), number);
}
