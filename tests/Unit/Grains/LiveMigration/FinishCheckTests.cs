using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.LiveMigration;
using Bayou.Import;
using Bayou.Import.RunningServer;
using Xunit;

namespace Bayou.Unit.Grains.LiveMigration;

[Trait("Features", "J3")]
public sealed class FinishCheckTests
{
    private static readonly SourceState Quiet = new() { Channels = [new MonitoredChannel { Name = "a", LastSeq = 7, Msgs = 3 }] };

    [Fact]
    public void NothingStandsInTheWay_WhenAllMessagesAreCopied() => Assert.Empty(Find(Quiet));

    [Fact]
    public void Obstacle_IsNamed()
    {
        Assert.StartsWith("Messages are still to come, in a.", Find(Quiet, last: 6), StringComparison.Ordinal);
        Assert.StartsWith("The other server has lost messages that are here", Find(Quiet, last: 8), StringComparison.Ordinal);
        Assert.StartsWith("Channels of the other server are not copied: b.", Find(Quiet, missing: "b"), StringComparison.Ordinal);
        Assert.EndsWith(": c1, c2, c3, c4, c5 and 2 more.", FinishCheck.FindClients(Quiet with { Clients = ["c1", "c2", "c3", "c4", "c5", "c6", "c7"] }),
            StringComparison.Ordinal);
        Assert.Null(FinishCheck.FindClients(Quiet));
        Assert.StartsWith("No answer: nobody can say", Find(new SourceState { Problem = "No answer" }), StringComparison.Ordinal);
    }

    /// <summary>Expired messages never arrive, and clients could never move.</summary>
    [Fact]
    public void MessagesThatHaveExpired_AreNotWaitedFor() =>
        Assert.Empty(Find(new SourceState { Channels = [new MonitoredChannel { Name = "a", LastSeq = 7 }] }, last: 0));

    /// <summary>An old server with a database, or with its messages in memory, counts 40 bytes less for each.</summary>
    [Theory]
    [InlineData("key", 150, 2, true)]
    [InlineData("key", 150, 1, false)]
    [InlineData("key", 1000, 2, false)]
    [InlineData("key", 250, 2, true)]
    [InlineData("", 150, 2, true)]
    [InlineData("", 150, 1, false)]
    [InlineData("", 184, 2, false)]
    [InlineData("", 1000, 2, true, 1)]
    public void OldestMessagesThatALimitHasPushedOut_AreAnObstacle(string key, long maxBytes, ulong first, bool isObstacle, int maxMessages = 2)
    {
        var source = new SourceState { Channels = [new MonitoredChannel { Name = "a", FirstSeq = 1, LastSeq = 2, Msgs = 2, Bytes = 104 }] };
        var options = new StreamingOptions { EncryptionKey = key, Limits = new ChannelLimits { MaxBytes = maxBytes, MaxMessages = maxMessages } };
        Assert.Equal(isObstacle, FinishCheck.FindObstacles([new ChannelStats("a", 1, 93, first, 2, 0, [])], [], source, options).Any());
    }

    [Fact]
    public void Durables_AreFoundWithTheirNames()
    {
        var channel = new MonitoredChannel
        {
            Name = "a",
            Subscriptions =
            [
                new MonitoredSubscription { ClientId = "ann", DurableName = "d", IsDurable = true, LastSent = 5 },
                new MonitoredSubscription { ClientId = "bob", DurableName = "d", IsDurable = true, LastSent = 6, PendingCount = 2 },
                new MonitoredSubscription { ClientId = "bob", QueueName = "plain", LastSent = 6 },
                new MonitoredSubscription { ClientId = "ann", QueueName = "d:group", IsDurable = true, LastSent = 3, PendingCount = 1 },
                new MonitoredSubscription { ClientId = "bob", QueueName = "d:group", IsDurable = true, LastSent = 4, PendingCount = 1 },
            ],
        };
        Assert.Equal(
            [("ann", "d", "", 5UL, 0, 0), ("bob", "d", "", 6, 2, 1), ("bob", "d", "group", 4, 2, 1)],
            DurableHandover.DurablesOf(channel).Select(static durable =>
                (durable.ClientId, durable.DurableName, durable.QueueGroup, durable.LastSent, durable.PendingCount, durable.Pending.Count)));
    }

    /// <summary>A member that joins would get new messages, and the pending ones would count as acknowledged.</summary>
    [Fact]
    public async Task PendingMessagesOfAGroupWithMembers_AreNotGuessed()
    {
        var member = new MonitoredSubscription { ClientId = "ann", QueueName = "d:group", IsDurable = true, LastSent = 2, PendingCount = 2 };
        var channel = new MonitoredChannel { Name = "a", LastSeq = 10, Subscriptions = [member] };
        var handover = new DurableHandover(new StreamingOptions(), TimeProvider.System);

        var refusal = await Assert.ThrowsAsync<SourceException>(() => handover.ResolveAsync(channel, DurableHandover.DurablesOf(channel).Single()));
        Assert.Contains("still has members", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void CopyThatTheOtherServerDoesNotList_IsAnObstacle() => Assert.Contains("does not list a", Find(new SourceState()), StringComparison.Ordinal);

    private static string Find(SourceState source, ulong last = 7, params string[] missing) =>
        string.Join(' ', FinishCheck.FindObstacles([new ChannelStats("a", 1, 1, 1, last, 0, [])], missing, source, new StreamingOptions()));
}
