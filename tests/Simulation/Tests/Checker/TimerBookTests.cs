using System.Globalization;
using Bayou.Checker;
using Xunit;

namespace Bayou.Simulation.Tests.Checker;

/// <summary>Messages are written as <c>kind@second</c>, and read at second 10. Each copy of the ticker names second 8 as its next time.</summary>
public sealed class TimerBookTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;

    public static TheoryData<string, Anomaly> BadStreams => new()
    {
        { "short@6", Anomaly.Outlived },
        { "tick@6 tick@7", Anomaly.BeforeItsTime },
        { "due@5 due@6", Anomaly.Duplicate },
        { "batch@1 batch@1", Anomaly.BatchTorn },
        { "batch@1 batch@1 long@1 batch@1", Anomaly.BatchTorn },
        { "refused@1", Anomaly.BatchTorn },
    };

    [Theory]
    [MemberData(nameof(BadStreams))]
    public void Fault_IsFound(string messages, Anomaly expected) =>
        Assert.Equal(expected, Assert.Single(new TimerBook("s").Judge(Read(messages), Start.AddSeconds(10))).Anomaly);

    [Fact]
    public void SoundStream_HasNoFault() =>
        Assert.Empty(new TimerBook("s").Judge(Read("batch@1 batch@1 batch@1 tick@6 tick@8 short@9"), Start.AddSeconds(10)));

    [Fact]
    public void AcknowledgedPublishes_AreAwaited()
    {
        var book = new TimerBook("s");
        book.OnAcknowledged(new TimedPublish("s.long.1", []));
        book.OnAcknowledged(new TimedPublish("s.plan.1", []));
        Assert.Equal(Anomaly.AcknowledgedMissing, Assert.Single(book.Judge([], Start)).Anomaly);
        Assert.Equal(Anomaly.NeverDelivered, book.FindOpen(Read("long@1"), stored: 1)?.Anomaly);
        Assert.Equal(Anomaly.Outlived, book.FindOpen(Read("long@1 due@2"), stored: 3)?.Anomaly);
        Assert.Null(book.FindOpen(Read("long@1 due@2"), stored: 2));
    }

    private static TimedMessage[] Read(string messages) => [.. messages.Split(' ').Select(static message => message.Split('@')).Select(static (parts, place) =>
        new TimedMessage(
            (ulong)place + 1, Start.AddSeconds(int.Parse(parts[1], CultureInfo.InvariantCulture)), $"s.{parts[0]}.1",
            "NATS/1.0\r\nNats-Schedule-Next: 1970-01-01T00:00:08Z\r\n\r\n"))];
}
