using System.CommandLine.Parsing;
using System.Globalization;
using Bayou.Records;

namespace Bayou.Silo.Commands;

/// <summary>Reads the values of options as people write them, and reports those that it cannot read.</summary>
internal static class OptionValues
{
    private const string Units = "KMGT";

    private static readonly TimeSpan LongestTimeout = TimeSpan.FromDays(1);

    public static ulong? Number(ArgumentResult argument) =>
        ulong.TryParse(argument.Tokens[0].Value, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : Refuse<ulong>(argument, "number such as 0 or 1000");

    /// <summary>A duration such as <c>1h30m</c> or <c>7d</c>.</summary>
    public static TimeSpan? Duration(ArgumentResult argument) =>
        argument.Tokens[0].Value is var text && GoDuration.TryParse(text, out var time) ? time
        : text is [.. var days, 'd'] && ushort.TryParse(days, NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? TimeSpan.FromDays(count)
        : Refuse<TimeSpan>(argument, "duration such as 30s, 90m or 7d");

    /// <summary>Seconds, or a duration.</summary>
    public static TimeSpan? Timeout(ArgumentResult argument) =>
        (GoDuration.TryParse(argument.Tokens[0].Value + "s", out var time) && argument.Tokens[0].Value is [.., >= '0' and <= '9'])
        || GoDuration.TryParse(argument.Tokens[0].Value, out time)
            ? time > TimeSpan.Zero && time <= LongestTimeout ? time : Refuse<TimeSpan>(argument, "time between a moment and a day")
            : Refuse<TimeSpan>(argument, "number of seconds, and no duration such as 500ms");

    /// <summary>A limit such as <c>1000</c>, or -1 for none.</summary>
    public static long? Limit(ArgumentResult argument) =>
        long.TryParse(argument.Tokens[0].Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && number >= -1
            ? number
            : Refuse<long>(argument, "number such as 1000, or -1 for no limit");

    /// <summary>Bytes such as <c>500MB</c> or <c>2GiB</c>, where each unit is 1,024 of the one before; -1 for no limit.</summary>
    public static long? Size(ArgumentResult argument)
    {
        var text = argument.Tokens[0].Value.ToUpperInvariant().TrimEnd('B').TrimEnd('I');
        var power = text.Length == 0 ? 0 : Units.IndexOf(text[^1], StringComparison.Ordinal) + 1;
        return text == "-1" ? -1
            : double.TryParse(power == 0 ? text : text[..^1], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)
                ? long.CreateSaturating(number * Math.Pow(1024, power))
                : Refuse<long>(argument, "size such as 500MB, or -1 for no limit");
    }

    /// <summary>A time, or a duration before now.</summary>
    public static DateTimeOffset? Moment(ArgumentResult argument, TimeProvider clock) =>
        GoDuration.TryParse(argument.Tokens[0].Value, out var age) ? clock.GetUtcNow().Add(-age)
        : DateTimeOffset.TryParse(argument.Tokens[0].Value, CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal, out var time) ? time
        : Refuse<DateTimeOffset>(argument, "time such as 2026-01-31T14:00Z, and no duration such as 90m");

    private static T? Refuse<T>(ArgumentResult argument, string wanted)
        where T : struct
    {
        argument.AddError($"\"{argument.Tokens[0].Value}\" is no {wanted}.");
        return null;
    }
}
