using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Reads null as the value that a missing field has: some clients write all their fields.</summary>
internal abstract class OrNull<T>(JsonConverter<T> inner, T ofNull) : JsonConverter<T>
{
    public override bool HandleNull => true;

    public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.Null ? ofNull : inner.Read(ref reader, typeToConvert, options);

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => inner.Write(writer, value, options);
}

internal sealed class BooleanOrNull() : OrNull<bool>(JsonMetadataServices.BooleanConverter, false);

internal sealed class Int32OrNull() : OrNull<int>(JsonMetadataServices.Int32Converter, 0);

internal sealed class Int64OrNull() : OrNull<long>(JsonMetadataServices.Int64Converter, 0);

internal sealed class UInt64OrNull() : OrNull<ulong>(JsonMetadataServices.UInt64Converter, 0);

internal sealed class StringOrNull() : OrNull<string>(JsonMetadataServices.StringConverter!, "")
{
    public override string ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetString()!;

    public override void WriteAsPropertyName(Utf8JsonWriter writer, string value, JsonSerializerOptions options) => writer.WritePropertyName(value);
}

/// <summary>Reads and writes an enumeration by name, and refuses numbers.</summary>
internal sealed class EnumName<T>() : JsonStringEnumConverter<T>(JsonNamingPolicy.SnakeCaseLower, allowIntegerValues: false)
    where T : struct, Enum;

internal sealed class Nanoseconds : JsonConverter<TimeSpan>
{
    public override bool HandleNull => true;

    /// <summary>Rounded away from zero, since 0 has a meaning of its own.</summary>
    public override TimeSpan Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var (ticks, rest) = Math.DivRem(reader.TokenType == JsonTokenType.Null ? 0 : reader.GetInt64(), TimeSpan.NanosecondsPerTick);
        return TimeSpan.FromTicks(ticks + Math.Sign(rest));
    }

    public override void Write(Utf8JsonWriter writer, TimeSpan value, JsonSerializerOptions options) =>
        writer.WriteNumberValue(GoFormat.Nanoseconds(value));
}

internal sealed class Rfc3339 : JsonConverter<DateTimeOffset>
{
    private const int TickDigits = 7;

    /// <summary>
    /// Refuses a time without a zone, which is ambiguous. Fractions of a tick are rounded up, so that a message just before the time is not included.
    /// </summary>
    public static DateTimeOffset Read(ref Utf8JsonReader reader) =>
        reader.GetString() is { Length: >= 20 } text && (text[^1] == 'Z' || text[^6] is '+' or '-')
            ? RoundUp(reader.GetDateTimeOffset(), text)
            : throw new JsonException();

    /// <summary>The digits of a time beyond those of a tick, without zeros at their end.</summary>
    public static string PartOfTick(string text) =>
        text.IndexOf('.') is > 0 and var point ? string.Concat(text.Skip(point + 1).TakeWhile(char.IsAsciiDigit).Skip(TickDigits)).TrimEnd('0') : "";

    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => Read(ref reader);

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.UtcDateTime);

    /// <summary>Rounds up, except at the end of the year 9999, which clients use for "never" and which has no next tick.</summary>
    private static DateTimeOffset RoundUp(DateTimeOffset time, string text) =>
        PartOfTick(text).Length > 0 && Math.Max(time.Ticks, time.UtcTicks) < DateTime.MaxValue.Ticks ? time.AddTicks(1) : time;
}

/// <summary>A time that is answered to the nanosecond, since Go clients compare it with the time that they sent.</summary>
/// <param name="Time">The time in UTC, rounded up to a tick.</param>
/// <param name="PartOfTick">The digits that were rounded.</param>
[JsonConverter(typeof(Converter))]
internal readonly record struct ExactTime(DateTimeOffset Time, string? PartOfTick = null)
{
    internal sealed class Converter : JsonConverter<ExactTime>
    {
        public override ExactTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(Rfc3339.Read(ref reader).ToUniversalTime(), Rfc3339.PartOfTick(reader.GetString()!));

        public override void Write(Utf8JsonWriter writer, ExactTime value, JsonSerializerOptions options) => writer.WriteStringValue(
            string.IsNullOrEmpty(value.PartOfTick)
                ? GoFormat.Time(value.Time)
                : string.Create(CultureInfo.InvariantCulture, $"{value.Time.AddTicks(-1):yyyy-MM-dd'T'HH:mm:ss.fffffff}{value.PartOfTick}Z"));
    }
}
