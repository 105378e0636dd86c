using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Unit.Grains.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

/// <summary>Which streams of two messages need a leader without a request.</summary>
public sealed class ChannelDutiesTests
{
    private const long Now = 1000;

    private static readonly StreamSettings Plain = new() { Name = "ORDERS", Subjects = ["orders.>"] };

    private static readonly Dictionary<string, ConsumerRecord> Consumers = new()
    {
        ["pull"] = new(),
        ["push"] = new() { Address = "to" },
        ["beating"] = new() { Address = "to", Heartbeat = 1 },
        ["watching"] = new() { Address = "to", IsVolatile = true },
        ["expiring"] = new() { InactiveThreshold = 1 },
        ["paused"] = new() { PausedUntil = Now + 1 },
        ["resumed"] = new() { PausedUntil = Now - 1 },
        ["limited"] = new() { MaxDeliveries = 3 },
    };

    [Theory]
    [InlineData("pull", 0, 0, false)]
    [InlineData("pull", 2, 1, true)]
    [InlineData("pull", 1, 1, false)]
    [InlineData("push", 1, 1, true)]
    [InlineData("push", 2, 1, true)]
    [InlineData("push", 2, 2, false)]
    [InlineData("beating", 2, 2, true)]
    [InlineData("watching", 2, 2, true)]
    [InlineData("expiring", 2, 2, true)]
    [InlineData("paused", 2, 2, true)]
    [InlineData("resumed", 2, 2, false)]
    [InlineData("limited", 2, 1, true)]
    [InlineData("limited", 1, 1, false)]
    public void Consumer_NeedsALeaderOnlyWhileItIsOwedSomething_AndIsResumedThen(string kind, ulong sent, ulong acknowledged, bool isOwed)
    {
        using var stream = With(Consumers[kind], sent, acknowledged);
        Assert.Equal(isOwed, AreOwed(stream, Plain));
        Assert.True(!isOwed || ChannelDuties.RunsUnasked(Assert.Single(stream.Machine.Consumers)));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void WorkQueue_NeedsALeaderForAJobThatIsAcknowledgedAndStillThere(ulong acknowledged, bool isOwed)
    {
        using var stream = With(Consumers["pull"], sent: acknowledged, acknowledged);
        Assert.Equal(isOwed, AreOwed(stream, Plain with { Retention = StreamRetention.WorkQueue }));
    }

    [Fact]
    public void FeedsAndTimers_NeedALeader()
    {
        using var stream = With(Consumers["pull"], sent: 0, acknowledged: 0);
        var origin = new StreamSource { Name = "OTHER" };
        StreamSettings[] owing =
            [Plain with { Mirror = origin }, Plain with { Sources = [origin] }, Plain with { AllowsSchedules = true }, Plain with { AllowsTtl = true }];
        Assert.All(owing, settings => Assert.True(AreOwed(stream, settings)));
    }

    private static bool AreOwed(StreamFixture stream, StreamSettings settings) =>
        ChannelDuties.AreOwed(stream.Machine, settings, new ChannelLimits(), ChannelPolicy.Default.Retention, Now);

    private static StreamFixture With(ConsumerRecord consumer, ulong sent, ulong acknowledged)
    {
        var stream = new StreamFixture(Plain);
        stream.Publish(["orders.a", "orders.b"]);
        var record = new SubscriptionRecord { Number = 1, DurableName = "c", Consumer = consumer, LastSent = sent };
        if (acknowledged < sent)
        {
            record.Pending.Add(new Bayou.Grains.Channels.Log.Range { First = acknowledged + 1, Last = sent });
        }

        stream.Apply(new ChannelCommand { CreateSubscription = record });
        return stream;
    }
}
