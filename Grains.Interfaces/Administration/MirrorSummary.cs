namespace Bayou.Grains.Interfaces.Administration;

/// <summary>The channels that are copied, were copied, or are to be.</summary>
public sealed record MirrorSummary
{
    public required IReadOnlyList<MirroredChannel> Channels { get; init; }

    /// <summary>Why the other server's monitoring does not say how far it is; null if it does.</summary>
    public string? Problem { get; init; }
}

/// <summary>A channel here and on the other server.</summary>
public sealed record MirroredChannel
{
    public required string Name { get; init; }

    public required MirrorStage Stage { get; init; }

    /// <summary>Sequence of the newest message here; 0 for none.</summary>
    public required ulong LastSeq { get; init; }

    /// <summary>The same on the other server; null where its monitoring does not say.</summary>
    public ulong? SourceLastSeq { get; init; }

    /// <summary>Messages that are still to come; null where that is not known, or the channel does not follow the other server.</summary>
    public ulong? Lag { get; init; }
}

/// <summary>Whether a channel is a copy of one on another server. The numbers are in the logs of channels.</summary>
public enum MirrorStage
{
    /// <summary>The channel is no mirror, or is to be one and has not begun.</summary>
    None = 0,

    /// <summary>The channel follows the other server. Clients receive here, and publish there.</summary>
    Copying = 1,

    /// <summary>The channel was a mirror. Clients publish here.</summary>
    Finished = 2,
}
