using System.Text.Json.Serialization;

namespace Bayou.Grains.Interfaces.Administration;

/// <summary>The keys of a cluster's messages.</summary>
/// <param name="State">Whether the answering server's key is in force.</param>
/// <param name="Streams">Each stream and channel that has messages.</param>
public sealed record KeyUsage(KeyState State, IReadOnlyList<StreamKeyUsage> Streams);

/// <summary>The messages of a stream or channel: under the answering server's key, under other keys, and in plain.</summary>
public sealed record StreamKeyUsage(string Name, long Current, long Former, long Plain);

[JsonConverter(typeof(EnumWord<KeyState>))]
public enum KeyState
{
    /// <summary>The server has no key.</summary>
    None,

    /// <summary>Some server lacks the key, so new messages are stored as before.</summary>
    Waiting,

    InForce,
}
