using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

public sealed class OverlappingFilterTests
{
    private const int Levels = 12;

    /// <summary>Memory stands for work here, since it does not depend on the machine.</summary>
    [Fact]
    public void EachMatchingSubscription_CostsTheSameAmongMany()
    {
        var (few, many) = (BytesForEach(100), BytesForEach(1 << Levels));
        Assert.True(many < 2 * few, $"{many} bytes for each of many subscriptions, and {few} for each of a few");
    }

    [Fact]
    public void SubscriptionsThatDoNotMatch_AreNotLookedAt()
    {
        var table = new SubscriptionTable();
        var index = IndexOf(table, Enumerable.Range(0, 1000).Select(static number => $"home/{number}").Prepend("home/#").Prepend("+/7"));
        Assert.Equal(["+/7", "home/#", "home/7"], index.FindCandidates("home.7"u8).ToArray().Select(static one => one.Record.Filter));

        table.Remove(table.Find("home/#")!);
        table.Set(Subscription("+/7", identifier: 9));
        index.Change(table.TakeChanges());
        Assert.Equal([table.Find("+/7")!, table.Find("home/7")!], index.FindCandidates("home.7"u8).ToArray());
    }

    [Fact]
    public void Subscription_IsNotSerializedWhereItsSizeHasNoLimit()
    {
        var (table, subscription) = (new SubscriptionTable(), Subscription(new string('t', 4000), identifier: 1));
        table.Set(Subscription("first", identifier: 1));
        var before = GC.GetAllocatedBytesForCurrentThread();
        table.Set(subscription);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2000);
    }

    private static SessionSubscription Subscription(string filter, int identifier) =>
        new(new SubscriptionRecord { Filter = filter, Qos = 1, Identifier = identifier }, TopicFilter.Parse(filter)!);

    private static SubscriptionIndex IndexOf(SubscriptionTable table, IEnumerable<string> filters)
    {
        foreach (var (number, filter) in filters.Index())
        {
            table.Set(Subscription(filter, number + 1));
        }

        var index = new SubscriptionIndex();
        index.Change(table.TakeChanges());
        return index;
    }

    private static long BytesForEach(int count)
    {
        var subscriptions = IndexOf(new(), Enumerable.Range(0, count)
            .Select(static number => string.Join('/', Enumerable.Range(0, Levels).Select(level => (number & (1 << level)) == 0 ? "a" : "+"))));
        var message = new StoredMessage(1, 0, string.Join('.', Enumerable.Repeat("a", Levels)), [], []);

        var before = GC.GetAllocatedBytesForCurrentThread();
        var first = Session.Match(subscriptions, "session", message)!;
        var bytes = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.Equal(count, first.Copies.Append(first).Sum(static copy => copy.Identifiers.Length));
        return bytes / count;
    }
}
