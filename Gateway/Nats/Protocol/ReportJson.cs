using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Gateway.Protocol;

/// <summary>JSON of the server's reports and events, as nats-server writes it: names in snake_case, and no nulls.</summary>
internal static class ReportJson
{
    public static readonly JsonSerializerOptions Compact = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static byte[] Write(object content) => JsonSerializer.SerializeToUtf8Bytes(content, Compact);
}
