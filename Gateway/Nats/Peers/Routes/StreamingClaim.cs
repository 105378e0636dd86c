using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>
/// Says that a server takes the NATS Streaming clients of all routes: as a member of a fault-tolerant group for every channel, or as a partition for some.
/// Only such a server has this service, and names it in its INFO. Interest in its subjects would not tell, since any client may subscribe to those.
/// </summary>
public sealed record StreamingClaim
{
    /// <summary>Half of the longest line that a route takes.</summary>
    private const int MaxChannelBytes = 128 * 1024;

    /// <summary>Null for a partition.</summary>
    [JsonPropertyName("group")]
    public string? Group { get; init; }

    /// <summary>Whether it only waits for its store, which a server outside the group may hold.</summary>
    [JsonPropertyName("standby")]
    public bool IsStandby { get; init; }

    [JsonPropertyName("store")]
    public StoreMark? Store { get; init; }

    /// <summary>The names and patterns of a partition; null for a group, and in the first INFO, which any caller can read.</summary>
    [JsonPropertyName("channels")]
    public IReadOnlyList<string>? Channels { get; init; }

    /// <summary>The claim of a partition, with as many of its channels as an INFO has room for.</summary>
    public static StreamingClaim OfPartition(IEnumerable<string> channels)
    {
        var bytes = 0;
        return new() { Channels = [.. channels.TakeWhile(name => (bytes += JsonEncodedText.Encode(name).EncodedUtf8Bytes.Length + 3) <= MaxChannelBytes)] };
    }
}

/// <summary>Tells stores apart. A server with a store has this service.</summary>
/// <param name="Id">Stays with the store; empty if a standby cannot read it.</param>
/// <param name="IsInDatabase">Known also without the id.</param>
public sealed record StoreMark([property: JsonPropertyName("id")] Guid Id, [property: JsonPropertyName("sql")] bool IsInDatabase);
