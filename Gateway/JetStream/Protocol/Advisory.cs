using System.Text.Json.Serialization;
using Bayou.Gateway.Accounts;

namespace Bayou.Gateway.JetStream.Protocol;

[JsonConverter(typeof(EnumName<AdvisoryAction>))]
internal enum AdvisoryAction
{
    Create,
    Modify,
    Delete,
}

/// <summary>An advisory. Each kind has only some of the optional fields.</summary>
internal sealed record Advisory
{
    public required string Type { get; init; }

    public required string Id { get; init; }

    public required DateTimeOffset Timestamp { get; init; }

    public string? Stream { get; init; }

    public string? Consumer { get; init; }

    public AdvisoryAction? Action { get; init; }

    public string? Account { get; init; }

    public bool? Paused { get; init; }

    public ExactTime? PauseUntil { get; init; }

    public string? Group { get; init; }

    public string? PinnedId { get; init; }

    public string? Batch { get; init; }

    public string? Origin { get; init; }

    public int? Count { get; init; }

    public string? Reason { get; init; }

    public ulong? ConsumerSeq { get; init; }

    public ulong? StreamSeq { get; init; }

    public ulong? Deliveries { get; init; }

    public string? Server { get; init; }

    public string? ServerId { get; init; }

    public string? Cluster { get; init; }

    public string? Leader { get; init; }

    public IReadOnlyList<PeerInfo>? Replicas { get; init; }

    public RequestInfo? Client { get; init; }

    public string? Subject { get; init; }

    public string? Request { get; init; }

    public string? Response { get; init; }

    public StreamState? State { get; init; }

    public DateTimeOffset? Start { get; init; }

    public DateTimeOffset? End { get; init; }

    public long? Bytes { get; init; }

    public string? Domain { get; init; }
}
