using System.Globalization;

namespace Bayou.Checker;

/// <summary>
/// Makes up the publishes for a stream with TTLs, schedules and atomic batches, and judges what a reader finds there. A message's subject says what it is:
/// <c>stream.kind.number</c>. One client publishes and reads by turns.
/// </summary>
public sealed class TimerBook(string stream)
{
    private const int BatchSize = 3;

    private static readonly TimeSpan ShortLife = TimeSpan.FromSeconds(1);

    /// <summary>How long a message may be seen after its end: the second that a removal may take, and as much for clocks that differ.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private readonly List<string> _lasting = [];
    private readonly Dictionary<string, DateTimeOffset> _planned = new(StringComparer.Ordinal);
    private readonly List<string> _awaited = [];
    private int _count;

    /// <summary>The schedule that fires every two seconds, until <see cref="EndOfTicker"/> replaces it.</summary>
    public TimedPublish Ticker => Schedule($"{stream}.ticker.0", "@every 2s", $"{stream}.tick.0");

    public TimedPublish EndOfTicker => new($"{stream}.ticker.0", ["Nats-Rollup: sub\r\n"]);

    public TimedPublish Draw(Random random, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(random);
        var number = ++_count;
        switch (random.Next(5))
        {
            case 0:
                return new($"{stream}.short.{number}", ["Nats-TTL: 1s\r\n"]);
            case 1:
                return new($"{stream}.long.{number}", ["Nats-TTL: 24h\r\n"]);
            case 2:
                var (target, time) = ($"{stream}.due.{number}", now.AddSeconds(random.Next(4)));
                _planned[target] = time;
                return Schedule($"{stream}.plan.{number}", $"@at {time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture)}", target);
            case 3:
                return Batch($"{stream}.batch.{number}", "");
            default:
                return Batch(
                    $"{stream}.refused.{number}", $"Nats-Expected-Last-Subject-Sequence: 1\r\nNats-Expected-Last-Subject-Sequence-Subject: {stream}.none\r\n");
        }
    }

    public void OnAcknowledged(TimedPublish publish)
    {
        ArgumentNullException.ThrowIfNull(publish);
        if (KindOf(publish.Subject) is "long" or "batch")
        {
            _lasting.Add(publish.Subject);
        }
        else if (KindOf(publish.Subject) is "plan")
        {
            _awaited.Add(publish.Subject.Replace(".plan.", ".due.", StringComparison.Ordinal));
        }
    }

    /// <summary>Finds the faults in a read of the whole stream that began at <paramref name="asked"/>.</summary>
    public IEnumerable<(Anomaly Anomaly, string What)> Judge(IReadOnlyList<TimedMessage> seen, DateTimeOffset asked)
    {
        var bySubject = seen.ToLookup(static message => message.Subject, StringComparer.Ordinal);
        return _lasting.Where(subject => !bySubject.Contains(subject)).Select(static subject => (Anomaly.AcknowledgedMissing, $"{subject} is not there"))
            .Concat(bySubject.SelectMany(messages => Judge(messages.Key, [.. messages], asked)));
    }

    /// <summary>Finds a change that is still due after the last publish; null for none. <paramref name="stored"/> is the stream's own count.</summary>
    public (Anomaly Anomaly, string What)? FindOpen(IReadOnlyList<TimedMessage> seen, ulong stored) =>
        _awaited.Except(seen.Select(static message => message.Subject), StringComparer.Ordinal).FirstOrDefault() is { } missing
            ? (Anomaly.NeverDelivered, $"{missing} was scheduled and has not come")
        : seen.FirstOrDefault(static message => KindOf(message.Subject) is "short" or "plan") is { } left ? (Anomaly.Outlived, $"{left.Subject} stays")
        : stored > (ulong)seen.Count ? (Anomaly.Outlived, $"{stored - (ulong)seen.Count} messages have ended and are not removed")
        : null;

    /// <summary>TTLs and schedules are promises about the time of day.</summary>
    private static bool IsBefore(DateTimeOffset one, DateTimeOffset other) => one.UtcTicks < other.UtcTicks;

    private static string KindOf(string subject) => subject.Split('.')[1];

    private static TimedPublish Schedule(string subject, string pattern, string target) =>
        new(subject, [$"Nats-Schedule: {pattern}\r\nNats-Schedule-Target: {target}\r\nNats-Rollup: sub\r\n"]);

    private static TimedPublish Batch(string subject, string inLast) => new(subject, [.. Enumerable.Range(1, BatchSize).Select(place =>
        $"Nats-Batch-Id: {subject}\r\nNats-Batch-Sequence: {place}\r\n" + (place == BatchSize ? $"Nats-Batch-Commit: 1\r\n{inLast}" : ""))]);

    private static DateTimeOffset NextOf(TimedMessage copy) => DateTimeOffset.Parse(
        copy.Headers.Split("Nats-Schedule-Next: ")[1].Split('\r')[0], CultureInfo.InvariantCulture);

    private IEnumerable<(Anomaly Anomaly, string What)> Judge(string subject, TimedMessage[] messages, DateTimeOffset asked) => KindOf(subject) switch
    {
        "short" when IsBefore(messages[0].Time + ShortLife + Grace, asked) =>
            [(Anomaly.Outlived, $"{subject} of {messages[0].Time:O} is seen at {asked:O}")],
        "due" when messages.Length > 1 => [(Anomaly.Duplicate, $"{subject} has come {messages.Length} times")],
        "due" when IsBefore(messages[0].Time, _planned[subject]) => [(Anomaly.BeforeItsTime, $"{subject} has come at {messages[0].Time:O}")],
        "tick" => messages.Zip(messages.Skip(1)).Where(static pair => IsBefore(pair.Second.Time, NextOf(pair.First)))
            .Select(static pair => (Anomaly.BeforeItsTime, $"the copy {pair.Second.Sequence} has come before {NextOf(pair.First):O}")),
        "batch" when messages.Length != BatchSize || messages[^1].Sequence - messages[0].Sequence != BatchSize - 1 =>
            [(Anomaly.BatchTorn, $"{subject} is at {string.Join(", ", messages.Select(static message => message.Sequence))}")],
        "refused" => [(Anomaly.BatchTorn, $"{messages.Length} messages of {subject} are stored")],
        _ => [],
    };
}

/// <summary>One message, or an atomic batch, as the lines of each message's headers.</summary>
public sealed record TimedPublish(string Subject, IReadOnlyList<string> Headers);

public sealed record TimedMessage(ulong Sequence, DateTimeOffset Time, string Subject, string Headers);
