using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Gateway.Peers.Uplinks;

/// <summary>The fields of a NATS server's INFO that the uplink needs.</summary>
internal sealed record UplinkInfo
{
    [JsonPropertyName("server_id")]
    public string ServerId { get; init; } = "";

    [JsonPropertyName("max_payload")]
    public int MaxPayloadBytes { get; init; } = int.MaxValue;

    [JsonPropertyName("tls_required")]
    public bool TlsRequired { get; init; }

    /// <summary>Whether the server offers optional TLS.</summary>
    [JsonPropertyName("tls_available")]
    public bool TlsAvailable { get; init; }

    /// <summary>Other servers of that system, each as <c>host:port</c>.</summary>
    [JsonPropertyName("connect_urls")]
    public IReadOnlyList<string> Others { get; init; } = [];

    /// <summary>Nonce that clients with a key sign; empty if the server accepts no such logins.</summary>
    [JsonPropertyName("nonce")]
    public string Nonce { get; init; } = "";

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
