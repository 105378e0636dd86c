using System.Globalization;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Xunit;
using static Bayou.Unit.Grains.Streams.StreamFixture;

namespace Bayou.Unit.Grains.Streams;

public sealed class StreamTimersTests
{
    private static readonly StreamSettings Timed = new()
    {
        Name = "ORDERS",
        Channel = "*ORDERS",
        Subjects = ["orders.>"],
        AllowsTtl = true,
        AllowsSchedules = true,
        AllowsRollup = true,
    };

    [Fact]
    public void Messages_EndInTheOrderOfTheirTimes_UnderAnyLeader()
    {
        using var stream = new StreamFixture(Timed);
        foreach (var ttl in (string[])["30", "10s", "never", "20"])
        {
            stream.Publish(["orders.a"], Headers($"Nats-TTL: {ttl}"));
        }

        stream.RunTimers((11 * Second) - 1);
        Assert.Equal([1UL, 2, 3, 4], stream.Messages);
        stream.RunTimers(11 * Second);
        Assert.Equal([1UL, 3, 4], stream.Messages);

        stream.Lead(Timed);
        Assert.Equal(21 * Second, stream.Stream.Timers.NextDue);
        stream.RunTimers(1000 * Second);
        Assert.Equal([3UL], stream.Messages);
    }

    /// <summary>The gateway refuses such a schedule, but earlier versions have stored it, and a backup may bring it.</summary>
    [Fact]
    public void ScheduleWhoseCopyCannotBeStored_IsSetAside_AndHoldsUpNoOther()
    {
        using var stream = new StreamFixture(Timed);
        stream.Publish(["orders.bad"], Headers($"Nats-Schedule: @every 1s\r\nNats-Schedule-Target: orders.{new string('a', 70_000)}"));
        stream.Publish(["orders.good"], Headers("Nats-Schedule: @every 1s\r\nNats-Schedule-Target: orders.due"));
        Assert.Equal(["orders.due"], stream.RunTimers(2 * Second));
        Assert.Equal(["orders.due"], stream.RunTimers(3 * Second));
        Assert.Equal([1UL, 2, 3, 4], stream.Messages);
        Assert.Equal(1UL, Assert.Single(stream.Events).Sequence);
    }

    [Fact]
    public void ScheduleOnTheTargetOfAnother_Fires_AndLeavesTheCopyThere()
    {
        using var stream = new StreamFixture(Timed);
        stream.Publish(["orders.second"], Headers("Nats-Schedule: @at 1970-01-01T00:00:05Z\r\nNats-Schedule-Target: orders.due"));
        stream.Publish(["orders.first"], Headers("Nats-Schedule: @at 1970-01-01T00:00:02Z\r\nNats-Schedule-Target: orders.second"));
        Assert.Equal(["orders.second"], stream.RunTimers(2 * Second));
        Assert.Equal(["orders.due"], stream.RunTimers(5 * Second));
        Assert.Equal([3UL, 4], stream.Messages);
    }

    /// <summary>The second message of the batch finds the first, which cannot be read from the log yet, on the subject that it names.</summary>
    [Fact]
    public void EndOfASchedule_RemovesNoOrdinaryMessage()
    {
        using var stream = new StreamFixture(Timed);
        var verdicts = stream.Publish(["orders.a", "orders.b"], Headers("Nats-Schedule-Next: purge\r\nNats-Scheduler: orders.a"));
        Assert.Equal(1, Assert.Single(verdicts).Place);
        Assert.Equal([1UL], stream.Messages);
    }

    [Fact]
    public void Times_AreFoundInTheIndexesOfSealedSegments()
    {
        using var stream = new StreamFixture(Timed);
        while (stream.Segments.Count < 3)
        {
            stream.Publish([.. Enumerable.Repeat("orders.a", 20)], Headers("Nats-TTL: 5"));
        }

        stream.Settle();
        stream.Lead(Timed);
        Assert.Equal(stream.Messages.Count(), stream.Stream.Timers.Count);
    }

    [Fact]
    public void LastMessageOfASubject_LeavesAMarker_AndTheMarkerNone()
    {
        using var stream = new StreamFixture(Timed with { MarkerTtl = TimeSpan.FromSeconds(60) });
        stream.Publish(["orders.a", "orders.b"], Headers("Nats-TTL: 60"));
        stream.Publish(["orders.b"]);
        Assert.Equal(["orders.a"], stream.RunTimers(61 * Second));
        Assert.Equal([3UL, 4], stream.Messages);
        Assert.Empty(stream.RunTimers(121 * Second));
        Assert.Equal([3UL], stream.Messages);
    }

    [Fact]
    public void RepeatingSchedule_FiresOnceAfterAnOutage_AndNotAgainUnderANewLeader()
    {
        using var stream = new StreamFixture(Timed);
        stream.Publish(["orders.plan"], Headers("Nats-Schedule: @every 10s\r\nNats-Schedule-Target: orders.due"));
        Assert.Empty(stream.RunTimers(10 * Second));
        Assert.Equal(["orders.due"], stream.RunTimers(500 * Second));

        stream.Lead(Timed, 501 * Second);
        Assert.Empty(stream.RunTimers(501 * Second));
        Assert.Equal(["orders.due"], stream.RunTimers(510 * Second));
    }

    [Theory]
    [InlineData("0 30 9 * * *", "Europe/Berlin", "2027-03-28T07:30:00Z")]
    [InlineData("0 30 9 * * *", "asia/kathmandu", "2027-03-28T03:45:00Z")]
    [InlineData("0 30 2 * * *", "Europe/Berlin", "2027-03-28T01:00:00Z")]
    [InlineData("@weekly", null, "2027-03-28T00:00:00Z")]
    [InlineData("@monthly", null, "2027-04-01T00:00:00Z")]
    [InlineData("0 0 0 15 * mon", null, "2027-03-29T00:00:00Z")]
    [InlineData("*/20 * * * * *", null, "2027-03-27T12:00:20Z")]
    [InlineData("@at 2030-01-01T01:00:00+01:00", null, "2030-01-01T00:00:00Z")]
    public void Pattern_NamesItsFirstTime(string pattern, string? zone, string expected)
    {
        var headers = Headers($"Nats-Schedule: {pattern}" + (zone is null ? "" : $"\r\nNats-Schedule-Time-Zone: {zone}"));
        var first = MessageSchedule.Read(System.Text.Encoding.UTF8.GetBytes(headers))!.First(Time("2027-03-27T12:00:00Z"));
        Assert.Equal(Time(expected), first);
    }

    /// <summary>Once a process has loaded a zone, .NET finds it in any case; the next process would not.</summary>
    [Theory]
    [InlineData("Europe/Berlin", true)]
    [InlineData("Local", true)]
    [InlineData("europe/berlin", false)]
    [InlineData("utc", false)]
    [InlineData("", false)]
    public void ZoneOfANewSchedule_IsSpeltAsInTheDatabase(string name, bool isKnown)
    {
        TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin");
        Assert.Equal(isKnown, MessageSchedule.TryFindZone(System.Text.Encoding.UTF8.GetBytes(Headers($"Nats-Schedule-Time-Zone: {name}")), out _));
    }

    private static long Time(string text) => UnixTime.ToNanoseconds(DateTimeOffset.Parse(text, CultureInfo.InvariantCulture));

    private static string Headers(string lines) => $"NATS/1.0\r\n{lines}\r\n\r\n";
}
