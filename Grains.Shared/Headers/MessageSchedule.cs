using System.Globalization;
using System.Text.RegularExpressions;
using Bayou.Records;
using Cronos;

namespace Bayou.Grains.Shared.Headers;

/// <summary>
/// The times at which a stream publishes copies of a message, from its headers <c>Nats-Schedule</c> and <c>Nats-Schedule-Time-Zone</c>: once
/// (<c>@at</c>), at an interval (<c>@every</c>), or by a cron expression with seconds. Times are Unix nanoseconds.
/// </summary>
public sealed partial class MessageSchedule
{
    /// <summary>The next time of a schedule that has ended.</summary>
    public const long Never = long.MaxValue;

    private const long Second = 1_000_000_000;

    private readonly long? _once;
    private readonly TimeSpan _interval;
    private readonly CronExpression[] _expressions = [];
    private readonly TimeZoneInfo _zone = TimeZoneInfo.Utc;

    private MessageSchedule(long once) => _once = once;

    private MessageSchedule(TimeSpan interval) => _interval = interval;

    private MessageSchedule(CronExpression[] expressions, TimeZoneInfo zone) => (_expressions, _zone) = (expressions, zone);

    /// <summary>Beginning of the subjects under which the delayed messages of NATS Streaming clients wait in their channel.</summary>
    public static ReadOnlySpan<byte> DelayPrefix => "$DELAY."u8;

    /// <summary>False for a cron expression whose day never comes, such as the 30th of February.</summary>
    public bool CanFire => First(Second) != Never;

    /// <summary>Whether a message is a NATS Streaming client's and waits for its time. Subscribers and consumers get only the copy.</summary>
    public static bool IsDelayed(in Record message) => IsDelayed(message.Subject, message.Headers);

    /// <inheritdoc cref="IsDelayed(in Record)"/>
    public static bool IsDelayed(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers) =>
        subject.StartsWith(DelayPrefix) && !HeaderBlock.Find(headers, "Nats-Schedule"u8).IsEmpty;

    /// <summary>Reads a message's schedule; null if it has none, or an invalid one.</summary>
    public static MessageSchedule? Read(ReadOnlySpan<byte> headers) =>
        HeaderBlock.FindText(headers, "Nats-Schedule"u8) is { } pattern && (TryFindZone(headers, out var zone) || TryFindMisspeltZone(headers, out zone))
            ? Parse(pattern, zone)
            : null;

    /// <summary>
    /// Finds the time zone that the headers name, null if they name none. False if the name is empty, or unknown on this machine. Case matters: .NET ignores
    /// it only for zones that this process has loaded before.
    /// </summary>
    public static bool TryFindZone(ReadOnlySpan<byte> headers, out TimeZoneInfo? zone)
    {
        var name = HeaderBlock.FindText(headers, "Nats-Schedule-Time-Zone"u8);
        zone = name == "Local" ? TimeZoneInfo.Local : null;
        return name is null
            ? HeaderBlock.LinesOf(headers).IndexOf("\r\nNats-Schedule-Time-Zone:"u8) < 0
            : zone is not null || (ZoneName().IsMatch(name) && TimeZoneInfo.TryFindSystemTimeZoneById(name, out zone) && zone.Id == name);
    }

    /// <summary>Parses a time as RFC 3339 writes it, with its zone; null for any other text.</summary>
    public static DateTimeOffset? ParseTime(string text) =>
        Rfc3339().IsMatch(text) && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out var time) ? time : null;

    /// <summary>The first time of a schedule that was stored at <paramref name="timestamp"/>. A single time may lie before that.</summary>
    public long First(long timestamp) => _once ?? After(timestamp);

    /// <summary>The time that follows <paramref name="due"/>. Times that have passed by <paramref name="now"/> are left out.</summary>
    public long Next(long due, long now) => _once is not null ? Never
        : _interval > TimeSpan.Zero && UnixTime.Add(due, _interval) is var next && next > now ? next
        : After(now);

    /// <summary>A released server has stored schedules with a zone in another case.</summary>
    private static bool TryFindMisspeltZone(ReadOnlySpan<byte> headers, out TimeZoneInfo? zone)
    {
        zone = null;
        if (HeaderBlock.FindText(headers, "Nats-Schedule-Time-Zone"u8) is not { } name || !ZoneName().IsMatch(name))
        {
            return false;
        }

        // Once all zones are loaded, they are found in any case.
        TimeZoneInfo.GetSystemTimeZones(skipSorting: true);
        return TimeZoneInfo.TryFindSystemTimeZoneById(name, out zone);
    }

    private static MessageSchedule? Parse(string pattern, TimeZoneInfo? zone)
    {
        if (pattern.StartsWith("@at ", StringComparison.Ordinal))
        {
            return zone is null && ParseTime(pattern["@at ".Length..]) is { } time ? new(UnixTime.ToNanoseconds(time)) : null;
        }

        if (pattern.StartsWith("@every ", StringComparison.Ordinal))
        {
            return zone is null && GoDuration.TryParse(pattern["@every ".Length..], out var interval) && interval.TotalSeconds >= 1 ? new(interval) : null;
        }

        var expressions = Spell(pattern).Select(static text => CronExpression.TryParse(text, CronFormat.IncludeSeconds, out var read) ? read : null).ToArray();
        return expressions.Length > 0 && Array.TrueForAll(expressions, static read => read is not null)
            ? new(expressions!, zone ?? TimeZoneInfo.Utc)
            : null;
    }

    /// <summary>
    /// The cron expressions of a pattern. With days of both the month and the week, nats-server wants either and the library both, so each gets its own.
    /// </summary>
    private static string[] Spell(string pattern) => pattern.Split(' ', StringSplitOptions.RemoveEmptyEntries) switch
    {
        ["@yearly" or "@annually" or "@monthly" or "@weekly" or "@daily" or "@midnight" or "@hourly"] => [pattern],
        [_, _, _, "*" or "?", _, _] or [_, _, _, _, _, "*" or "?"] => [pattern],
        [var second, var minute, var hour, var day, var month, var weekday] =>
            [$"{second} {minute} {hour} {day} {month} *", $"{second} {minute} {hour} * {month} {weekday}"],
        _ => [],
    };

    /// <summary>Neither pattern backtracks. A time limit would make a leader on a busy machine fail at a schedule that it has accepted.</summary>
    [GeneratedRegex(@"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)\z", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Rfc3339();

    /// <summary>A zone's name is a path below the system's time zone database, and must not lead out of it.</summary>
    [GeneratedRegex(@"^[A-Za-z][A-Za-z0-9_+/-]{0,63}\z", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex ZoneName();

    private long After(long time) => _interval > TimeSpan.Zero
        ? UnixTime.Add((time + (Second / 2)) / Second * Second, _interval)
        : _expressions.Min(expression =>
            expression.GetNextOccurrence(UnixTime.FromNanoseconds(time), _zone) is { } next ? UnixTime.ToNanoseconds(next) : Never);
}
