using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Gateway.Uplinks;

/// <summary>
/// Description of a NATS server for its clients, as far as it matters here: the JSON of INFO. The properties can be set, since the reader that the compiler
/// makes would replace the defaults of others by nothing.
/// </summary>
internal sealed record UplinkInfo
{
    [JsonPropertyName("server_id")]
    public string ServerId { get; set; } = "";

    [JsonPropertyName("max_payload")]
    public int MaxPayloadBytes { get; set; } = int.MaxValue;

    [JsonPropertyName("tls_required")]
    public bool TlsRequired { get; set; }

    /// <summary>Whether the server encrypts for those who want it.</summary>
    [JsonPropertyName("tls_available")]
    public bool TlsAvailable { get; set; }

    /// <summary>Other servers of that system, each as <c>host:port</c>.</summary>
    [JsonPropertyName("connect_urls")]
    public IReadOnlyList<string> Others { get; set; } = [];

    /// <summary>Nonce that clients with a key sign; empty if the server accepts no such logins.</summary>
    [JsonPropertyName("nonce")]
    public string Nonce { get; set; } = "";

    /// <exception cref="IOException">It is something else.</exception>
    public static UplinkInfo Read(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, UplinkJson.Default.UplinkInfo) ?? throw new JsonException("null");
        }
        catch (JsonException e)
        {
            throw new IOException("what answers is no NATS server", e);
        }
    }
}
