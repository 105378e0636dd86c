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

    private static long BytesForEach(int count)
    {
        var subscriptions = Enumerable.Range(0, count).Select(static number =>
        {
            var filter = string.Join('/', Enumerable.Range(0, Levels).Select(level => (number & (1 << level)) == 0 ? "a" : "+"));
            return new SessionSubscription(new SubscriptionRecord { Filter = filter, Qos = 1, Identifier = number + 1 }, TopicFilter.Parse(filter)!);
        }).ToArray();
        var message = new StoredMessage(1, 0, string.Join('.', Enumerable.Repeat("a", Levels)), [], []);

        var before = GC.GetAllocatedBytesForCurrentThread();
        var first = Session.Match(subscriptions, "session", message)!;
        var bytes = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.Equal(count, first.Copies.Append(first).Sum(static copy => copy.Identifiers.Length));
        return bytes / count;
    }
}
