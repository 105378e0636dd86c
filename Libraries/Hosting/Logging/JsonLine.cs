using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Bayou.Gateway.Protocol;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Logging;

/// <summary>A line of the log as one JSON object, for <c>log_format: json</c>.</summary>
internal static class JsonLine
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Copies the named values of a log message, since the line is written later and on another thread.</summary>
    public static KeyValuePair<string, object?>[] FieldsOf<TState>(TState state) => state is IEnumerable<KeyValuePair<string, object?>> values
        ? [.. values.Where(static value => value.Key != "{OriginalFormat}").DistinctBy(static value => value.Key).Select(Copy)]
        : [];

    public static string Format(in LogLine line, int processId)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Options))
        {
            json.WriteStartObject();
            json.WriteString("time", line.Time.ToString("yyyy-MM-ddTHH:mm:ss.ffffffK", CultureInfo.InvariantCulture));
            json.WriteString("level", Name(line.Level));
            json.WriteNumber("pid", processId);
            json.WriteString("message", line.Text);
            json.WriteStartObject("fields");
            foreach (var (name, value) in line.Fields ?? [])
            {
                json.WritePropertyName(JsonNamingPolicy.SnakeCaseLower.ConvertName(name));
                Write(json, value);
            }

            json.WriteEndObject();
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    private static KeyValuePair<string, object?> Copy(KeyValuePair<string, object?> field) => new(field.Key, field.Value switch
    {
        null or bool => field.Value,
        int or uint or long or ulong => Convert.ToDecimal(field.Value, CultureInfo.InvariantCulture),
        double number when double.IsFinite(number) => number,
        IEnumerable<string> texts => LoggedText.WithoutLogins(string.Join(", ", texts)),
        var other => LoggedText.WithoutLogins(Convert.ToString(other, CultureInfo.InvariantCulture) ?? ""),
    });

    private static void Write(Utf8JsonWriter json, object? value)
    {
        switch (value)
        {
            case bool truth:
                json.WriteBooleanValue(truth);
                break;
            case decimal whole:
                json.WriteNumberValue(whole);
                break;
            case double number:
                json.WriteNumberValue(number);
                break;
            default:
                json.WriteStringValue((string?)value);
                break;
        }
    }

    private static string Name(LogLevel level) => level switch
    {
        LogLevel.Trace => "trace",
        LogLevel.Debug => "debug",
        LogLevel.Information => "info",
        LogLevel.Warning => "warn",
        LogLevel.Error => "error",
        _ => "fatal",
    };
}
