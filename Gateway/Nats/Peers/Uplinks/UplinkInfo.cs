using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Gateway.Peers.Uplinks;

/// <summary>
/// The fields of a NATS server's INFO that the uplink needs. The properties have setters, because the source-generated reader would wipe the defaults
/// of init-only properties.
/// </summary>
internal sealed record UplinkInfo
{
    [JsonPropertyName("server_id")]
    public string ServerId { get; set; } = "";

    [JsonPropertyName("max_payload")]
    public int MaxPayloadBytes { get; set; } = int.MaxValue;

    [JsonPropertyName("tls_required")]
    public bool TlsRequired { get; set; }

    /// <summary>Whether the server offers optional TLS.</summary>
    [JsonPropertyName("tls_available")]
    public bool TlsAvailable { get; set; }

    /// <summary>Other servers of that system, each as <c>host:port</c>.</summary>
    [JsonPropertyName("connect_urls")]
    public IReadOnlyList<string> Others { get; set; } = [];

    /// <summary>Nonce that clients with a key sign; empty if the server accepts no such logins.</summary>
    [JsonPropertyName("nonce")]
    public string Nonce { get; set; } = "";

    /// <exception cref="IOException">The JSON is not a valid INFO.</exception>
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
