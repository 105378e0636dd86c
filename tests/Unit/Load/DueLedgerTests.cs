using Bayou.Load.Logs;
using Bayou.Load.Reporting;
using Xunit;

namespace Bayou.Unit.Load;

public sealed class DueLedgerTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Stall_CountsForEveryMessageThatFellDueInIt(bool blocksTheSender)
    {
        var (ledger, sent) = (new DueLedger(rate: 1000, count: 10_000), new List<long>());

        // The server answers at once, except from 5.0 to 5.5 s.
        for (var now = 0; now < 10_000; now++)
        {
            var isStalled = now is >= 5000 and < 5500;
            sent.AddRange(isStalled && blocksTheSender ? [] : Take(ledger, now));
            if (!isStalled)
            {
                sent.ForEach(number => ledger.Acknowledge(number, At(now)));
                sent.Clear();
            }
        }

        var result = new RunResult(ledger.ToMetrics(At(10_000)));
        Assert.True(ledger.IsComplete);
        Assert.Equal(0, result["p50"]);
        Assert.InRange(result["p99"], 400_000, 404_000);
        Assert.InRange(result["p99.9"], 490_000, 495_000);
        Assert.Equal(500_000, result["max"]);
    }

    [Fact]
    public void OpenPublishes_AreRepeatedInOrderAfterALostConnection_AndKeepTheirDueTimes()
    {
        var ledger = new DueLedger(rate: 1000, count: 3);
        Assert.Equal([0, 1, 2], Take(ledger, 2));
        ledger.Acknowledge(1, At(3));

        ledger.RepeatOpen(At(700));

        Assert.Equal([0, 2], Take(ledger, 700));
        ledger.Acknowledge(0, At(701));
        ledger.Acknowledge(2, At(701));
        ledger.Acknowledge(0, At(900));
        var result = new RunResult(ledger.ToMetrics(At(900)));
        Assert.Equal((701_000, 2, 0), (result["max"], result["repeated"], result["unanswered"]));
    }

    [Fact]
    public void RefusedPublish_IsRepeatedSoonerThanOneWithoutAnAnswer()
    {
        var ledger = new DueLedger(rate: 1000, count: 2);
        Take(ledger, 1);

        ledger.Refuse(1, At(10));

        Assert.Equal(At(260), ledger.NextSend());
        Assert.Empty(Take(ledger, 259));
        Assert.Equal([1], Take(ledger, 260));
        Assert.Empty(Take(ledger, 1000));
        Assert.Equal([0], Take(ledger, 1001));
        Assert.Equal(1, new RunResult(ledger.ToMetrics(At(1001)))["refused"]);
    }

    [Fact]
    public void PublishThatWaitsInLine_IsRepeatedOnlyWhenOvertakenOrTheServerIsSilent()
    {
        var ledger = new DueLedger(rate: 1000, count: 3);
        Take(ledger, 2);

        ledger.Acknowledge(1, At(900));

        Assert.Equal([0], Take(ledger, 1002));
        Assert.Equal([0, 2], Take(ledger, 2002));
    }

    [Fact]
    public void PublishesThatWereNeverAnsweredOrSent_CountWithTheirWait()
    {
        var ledger = new DueLedger(rate: 1000, count: long.MaxValue);
        Take(ledger, 1);
        ledger.Acknowledge(0, At(1));

        ledger.EndAt(At(9));

        var result = new RunResult(ledger.ToMetrics(At(2001)));
        Assert.False(ledger.IsComplete);
        Assert.Equal((10, 9, 2_000_000), (result["due"], result["unanswered"], result["max"]));
        Assert.InRange(result["p50"], 1_995_000, 2_000_000);
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private static List<long> Take(DueLedger ledger, int now)
    {
        List<long> numbers = [];
        while (ledger.TryTake(At(now), out var number))
        {
            numbers.Add(number);
        }

        return numbers;
    }
}
