using System.Text.Json.Serialization;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary><c>STREAM.SNAPSHOT</c>.</summary>
internal sealed record SnapshotRequest
{
    public string DeliverSubject { get; init => field = value ?? ""; } = "";

    public bool NoConsumers { get; init; }

    /// <summary>Bytes of a chunk; 0 for the server's default.</summary>
    public int ChunkSize { get; init; }

    /// <summary>Bytes that may be sent and not yet acknowledged; 0 for the server's default.</summary>
    public long WindowSize { get; init; }

    /// <summary>Asks to verify all checksums first. Every message is verified when it is read anyway.</summary>
    [JsonPropertyName("jsck")]
    public bool ChecksMessages { get; init; }
}

internal sealed record SnapshotResult(StreamConfig Config, StreamState State);

/// <summary><c>STREAM.RESTORE</c>: the configuration and state from the answer to the snapshot request.</summary>
internal sealed record RestoreRequest
{
    public StreamConfig Config { get; init => field = value ?? new(); } = new();

    public StreamState State { get; init => field = value ?? new(); } = new();
}

internal sealed record RestoreResult(string DeliverSubject);
