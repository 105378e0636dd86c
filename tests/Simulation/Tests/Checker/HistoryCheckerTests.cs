using Bayou.Checker;
using Xunit;

namespace Bayou.Simulation.Tests.Checker;

public sealed class HistoryCheckerTests
{
    [Theory]
    [MemberData(nameof(BadHistories.All), MemberType = typeof(BadHistories))]
    public void BadHistory_IsCalledByItsName(string title, Anomaly expected, string history)
    {
        var report = HistoryText.Check(history);
        Assert.True(report.Anomalies.SequenceEqual([expected]), $"{title}: {report}");
        Assert.All(report.Findings, finding => Assert.NotEmpty(finding.What));
    }

    [Theory]
    [InlineData("redeliver s1/1 1=a1\ndeliver s1/1 1=a1", true)]
    [InlineData("deliver s1/1 2=a2\ndeliver s1/1 1=a1", true)]
    [InlineData("deliver s1/1 1=a1\ndeliver s1/1 1=a1", false)]
    [InlineData("deliver s1/1 1=a1\ndeliver s1/2 1=a1", false)]
    public void DeliveriesOfASuspendedLeader_MayComeLate_ButNoMessageTwiceAsNew(string deliveries, bool isGood) =>
        Assert.Equal(isGood, HistoryText.Check($"publish a1\npublish a2\nsubscribe s1 group\n{deliveries}", mayOvertake: true).IsGood);

    [Fact]
    public void EveryAnomaly_HasABadHistory()
    {
        // The first is found in a trace of the disk, the others by clients of the chaos runs, which know what they wait for.
        Anomaly[] foundElsewhere = [Anomaly.NotDurable, Anomaly.AcknowledgedMissing, Anomaly.CameBack, Anomaly.LateAnswer];
        var shown = BadHistories.All.Select(row => row.Data.Item2).Concat(TimerBookTests.BadStreams.Select(row => row.Data.Item2));
        Assert.Empty(Enum.GetValues<Anomaly>().Except(shown).Except(foundElsewhere));
    }

    [Theory]
    [InlineData("nothing happened", "")]
    [InlineData("everybody sees the same", "publish a1\nack a1 @1\npublish b1\nack b1 @2\nreplay n1: 1=a1 2=b1\nreplay n2: 1=a1 2=b1")]
    [InlineData("an unanswered publish is stored", "publish a1\nabandon a1\nreplay n1: 1=a1")]
    [InlineData("an unanswered publish is not stored", "publish a1\nabandon a1\npublish a2\nack a2\nreplay n1: 1=a2")]
    [InlineData("a refused publish is not stored", "publish a1\nrefuse a1\nreplay n1:")]
    [InlineData("concurrent publishes in either order", "publish a1\npublish b1\nack a1\nack b1\nreplay n1: 1=b1 2=a1")]
    [InlineData("a client sent it twice", "publish a1\nresend a1\nack a1\nreplay n1: 1=a1 2=a1")]
    [InlineData("a replay that began before the ack shows nothing", "publish a1\nglimpse n1:\nack a1\nreplay n1: 1=a1")]
    [InlineData("a follower's view may stop short", "publish a1\nack a1\npublish a2\nack a2\nglimpse n2: 1=a1\nreplay n1: 1=a1 2=a2")]
    [InlineData("retention", "publish a1\nack a1\npublish a2\nack a2\npublish a3\nack a3\nlimit 2\nreplay n1: 2=a2 3=a3\nreplay n2: 2=a2 3=a3")]
    [InlineData("retention, and a replay that broke off",
        "publish a1\nack a1\npublish a2\nack a2\npublish a3\nack a3\nlimit 2\nglimpse n1: 2=a2 !\nreplay n1: 2=a2 3=a3")]
    [InlineData("retention by a trim", "publish a1\nack a1 @1\npublish a2\nack a2 @2\ntrim 2\nreplay n1: 2=a2")]
    [InlineData("everything is trimmed that nobody read", "publish a1\nack a1\npublish a2\nack a2\npublish a3\nack a3\ntrim 3\nreplay n1: 3=a3")]
    [InlineData("a trim that is applied once more",
        "publish a1\nack a1 @1\npublish a2\nack a2 @2\ntrim 2\nglimpse n1: 2=a2\nrestart n1\nglimpse n1: 1=a1 2=a2\nreplay n1: 2=a2")]
    [InlineData("everything has expired", "publish a1\nack a1 @1\npublish a2\nack a2 @2\nlimit 0\nglimpse n1: 2=a2\nreplay n1: 3-")]
    [InlineData("two channels", "publish a1\nack a1\npublish a2 > d\nack a2 > d\nreplay n1: 1=a1\nreplay n1 > d: 1=a2")]
    [InlineData("a subscription",
        "publish a1\nack a1\npublish a2\nack a2\nsubscribe s1\ndeliver s1 1=a1\nconsume s1 1\ndeliver s1 2=a2\nconsume s1 2\ndrained s1")]
    [InlineData("redelivery", "publish a1\nack a1\nsubscribe s1\ndeliver s1 1=a1\nredeliver s1 1=a1\nconsume s1 1\ndrained s1")]
    [InlineData("a flagged first delivery after a failover",
        "publish a1\nack a1\npublish a2\nack a2\nsubscribe s1\nredeliver s1 1=a1\ndeliver s1 2=a2\nconsume s1 1\nconsume s1 2\ndrained s1")]
    [InlineData("a queue group",
        "publish a1\npublish a2\npublish a3\nsubscribe s1 group\ndeliver s1/1 1=a1\ndeliver s1/2 3=a3\ndeliver s1/1 2=a2\nconsume s1 1\nconsume s1 "
            + "2\nconsume s1 3\ndrained s1")]
    [InlineData("what was sent to a member first arrives last",
        "publish a1\nsubscribe s1 group\nredeliver s1/2 1=a1\ndeliver s1/1 1=a1\nconsume s1 1\ndrained s1")]
    [InlineData("a queue group takes over", "publish a1\nsubscribe s1 group\ndeliver s1/1 1=a1\nredeliver s1/2 1=a1\nconsume s1 1\ndrained s1")]
    [InlineData("a subscription over what was dropped", "publish a1\npublish a2\npublish a3\nsubscribe s1\ndrop 3\ndeliver s1 3=a3\nconsume s1 3\ndrained s1")]
    [InlineData("a subscription over a trim", "publish a1\npublish a2\npublish a3\nsubscribe s1\ndeliver s1 1=a1\ntrim 3\ndeliver s1 3=a3")]
    [InlineData("a confirmed ack", "publish a1\nsubscribe s1\ndeliver s1 1=a1\nconsume s1 1\nconfirm s1 1\ndrained s1")]
    [InlineData("deliveries that are counted over a failover", "subscribe s1\nsend s1/1 1=1\nsend s1/1 1=2\nsend s1/2 1=2\nsend s1/2 1=3\nsend s1/3 1=5")]
    [InlineData("one wins over each revision",
        "publish a1\nkey a1 4\nexpect a1 4 0\nack a1 @1\npublish b1\nkey b1 4\nexpect b1 4 0\nrefuse b1\npublish b2\nkey b2 4\nexpect b2 4 1\nack b2 @2")]
    [InlineData("a reader who asked before sees either",
        "publish a1\nkey a1 4\nask n1 4\nack a1 @1\nanswer n1 4 0=?\nask n1 4\nanswer n1 4 1=a1")]
    [InlineData("replaced revisions are gone",
        "sparse 1\npublish a1\nkey a1 4\nack a1 @1\npublish a2\nkey a2 5\nack a2 @2\npublish a3\nkey a3 4\nack a3 @3\nreplay n1: 2=a2 3=a3")]
    [InlineData("replicas come together", "publish a1\ndigest n1 5 9\ndigest n2 5 9\ndigest n1 6 8\nheal 10\naccept 19\nsettle n1 7 30\nsettle n2 7 69")]
    public void GoodHistory_Passes(string title, string history)
    {
        var report = HistoryText.Check(history);
        Assert.True(report.IsGood, $"{title}: {report}");
    }

    [Fact]
    public void WhatOthersFound_IsReported()
    {
        var history = new History();
        var channel = history.Names.AddChannel("orders");
        history.Add(Anomaly.NotDurable, channel, "a1 at 1");
        Assert.Equal([new Finding(Anomaly.NotDurable, "orders", "a1 at 1")], history.Finish().Findings);
    }

    [Fact]
    public void Counts_SayHowMuchWasChecked()
    {
        var report = HistoryText.Check("publish a1\nack a1\npublish a2\nabandon a2\nreplay n1: 1=a1\nglimpse n2: 1=a1");
        Assert.Equal((1, 1, 2), (report.AcknowledgedCount, report.CompleteReplayCount, report.ObservedCount));
    }
}
