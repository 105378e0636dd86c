using System.Text.Json.Serialization;

namespace Bayou.Grains.Interfaces.Administration;

/// <summary>The channels that are being mirrored, were mirrored, or are waiting to be.</summary>
public sealed record MirrorSummary
{
    public required IReadOnlyList<MirroredChannel> Channels { get; init; }

    public IReadOnlyList<MirroredStream> Streams { get; init; } = [];

    /// <summary>Why the other server's monitoring gives no figures; null if it gives them.</summary>
    public string? Problem { get; init; }
}

/// <summary>A channel here and on the other server.</summary>
public sealed record MirroredChannel
{
    public required string Name { get; init; }

    /// <summary>The stage; none if copying has not begun, or if the channel has messages of its own and is left alone.</summary>
    public required MirrorStage Stage { get; init; }

    /// <summary>Sequence of the newest message here; 0 for none.</summary>
    public required ulong LastSeq { get; init; }

    /// <summary>Sequence of the newest message on the other server; null if its monitoring does not report it.</summary>
    public ulong? SourceLastSeq { get; init; }

    /// <summary>Number of messages still to be copied; null if unknown, or if the channel does not follow the other server.</summary>
    public ulong? Lag { get; init; }
}

/// <summary>A stream here and on the other server.</summary>
public sealed record MirroredStream
{
    /// <summary>The name, with its account in front; <c>*</c> stands for all streams of an account that cannot be listed.</summary>
    public required string Name { get; init; }

    /// <summary>The stage; none if copying has not begun, or if a stream of this name was here before.</summary>
    public required MirrorStage Stage { get; init; }

    /// <summary>The last sequence here; 0 for none.</summary>
    public required ulong LastSeq { get; init; }

    /// <summary>Number of messages here.</summary>
    public required ulong Messages { get; init; }

    /// <summary>The last sequence on the other server; null if it is unknown.</summary>
    public ulong? SourceLastSeq { get; init; }

    /// <summary>Number of messages on the other server; null if it is unknown.</summary>
    public ulong? SourceMessages { get; init; }

    /// <summary>Number of sequences still to be copied; null if unknown, or if the stream does not follow the other server.</summary>
    public ulong? Lag { get; init; }

    /// <summary>Why the stream is not being copied; null if nothing keeps it from that.</summary>
    public string? Problem { get; init; }
}

/// <summary>Whether a channel mirrors one on another server. The numbers are stored in channel logs.</summary>
[JsonConverter(typeof(EnumWord<MirrorStage>))]
public enum MirrorStage
{
    /// <summary>The channel is not a mirror, or mirroring has not begun yet.</summary>
    None = 0,

    /// <summary>The channel follows the other server. Clients receive here, but publish on the other server.</summary>
    Copying = 1,

    /// <summary>The channel was a mirror. Clients publish here.</summary>
    Finished = 2,
}
