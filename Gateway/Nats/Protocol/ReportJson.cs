using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Writes the server's reports and events, and escapes only what JSON requires. The layout is set on the writer, so that a context needs only
/// <c>JsonSourceGenerationMode.Serialization</c>: that code is small, but is not used with options that have an encoder or converters.
/// </summary>
public static class ReportJson
{
    private static readonly JsonWriterOptions Compact = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static byte[] Write<T>(T content, JsonTypeInfo<T> type) => Write(content, type, Compact).ToArray();

    /// <summary>The indented form, for a page.</summary>
    /// <param name="content">An instance of <paramref name="type"/>.</param>
    /// <param name="type">The type in its context.</param>
    /// <param name="newLine">The end of a line; null for that of the system.</param>
    public static string Indent(object? content, JsonTypeInfo type, string? newLine = null) =>
        Encoding.UTF8.GetString(Write(content, type, Compact with { Indented = true, NewLine = newLine ?? Environment.NewLine }));

    private static ReadOnlySpan<byte> Write(object? content, JsonTypeInfo type, JsonWriterOptions layout)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer, layout);
        JsonSerializer.Serialize(writer, content, type);
        return buffer.WrittenSpan;
    }
}
