using System.Text;
using System.Text.Json;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Says what is wrong with a body that cannot be read: the field and its value, or the place at which it stops being JSON.</summary>
internal static class JsonErrors
{
    private const int MaxShownLength = 80;

    public static ApiError Explain(JsonException exception, ReadOnlySpan<byte> body)
    {
        var offset = 0;
        for (var line = 0; line < exception.LineNumber; line++)
        {
            offset += body[offset..].IndexOf((byte)'\n') + 1;
        }

        offset += (int)(exception.BytePositionInLine ?? 0);
        return FindValue(body, offset) is not { } value ? ApiErrors.InvalidJsonBecause($"malformed at or after offset {offset}")
            : exception.Path is ['$', '.', .. var field] ? WrongValue(field, value)
            : ApiErrors.InvalidJsonBecause($"expected an object, not {Shorten(value)}");
    }

    public static ApiError WrongValue(string field, string value) =>
        ApiErrors.InvalidJsonBecause($"can not unmarshal {Shorten(value)} into field \"{Shorten(field)}\"");

    /// <summary>The value whose first token ends at an offset; null if the body is malformed.</summary>
    private static string? FindValue(ReadOnlySpan<byte> body, int offset)
    {
        var reader = new Utf8JsonReader(body);
        string? value = null;
        try
        {
            while (reader.Read())
            {
                if (value is null && reader.BytesConsumed >= offset)
                {
                    var start = (int)reader.TokenStartIndex;
                    reader.Skip();
                    value = Encoding.UTF8.GetString(body[start..(int)reader.BytesConsumed]);
                }
            }

            return value;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string Shorten(string text) => text.Length <= MaxShownLength ? text : $"{string.Concat(text.EnumerateRunes().Take(MaxShownLength))}...";
}
