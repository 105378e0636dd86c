using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.JetStream;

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
    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.GetString() is { Length: >= 20 } text && (text[^1] == 'Z' || text[^6] is '+' or '-')
            ? reader.GetDateTimeOffset().AddTicks(HasPartOfTick(text) ? 1 : 0)
            : throw new JsonException();

    private static bool HasPartOfTick(string text) =>
        text.IndexOf('.') is > 0 and var point && text.Skip(point + 1).TakeWhile(char.IsAsciiDigit).Skip(TickDigits).Any(static digit => digit != '0');

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WriteStringValue(GoFormat.Time(value));
}
