using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces.Messages;

/// <summary>Result of an operator's action on a channel, or of a dry run.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ChannelChange")]
public sealed record ChannelChange
{
    /// <summary>The result when the channel, or the requested item in it, does not exist.</summary>
    public static ChannelChange None { get; } = new() { Outcome = ChannelChangeOutcome.Gone };

    [Id(0)] public ChannelChangeOutcome Outcome { get; init; }

    /// <summary>Sequence of the oldest remaining message; the last sequence plus one if none remains.</summary>
    [Id(1)] public ulong FirstSequence { get; init; }

    [Id(2)] public ulong LastSequence { get; init; }

    /// <summary>The affected durables, or the candidates if the name was ambiguous.</summary>
    [Id(3)] public IReadOnlyList<DurableKey> Durables { get; init; } = [];

    /// <summary>Ids of the subscribed clients, listed once per subscription.</summary>
    [Id(4)] public IReadOnlyList<string> Receivers { get; init; } = [];

    /// <summary>Sequences in the channel's range whose messages a database has lost, in order.</summary>
    [Id(5)] public IReadOnlyList<SequenceRange> Lost { get; init; } = [];

    /// <summary>Messages that a durable was sent, and will be sent again.</summary>
    [Id(6)] public ulong Again { get; init; }

    /// <summary>Messages that a durable has not acknowledged, and will not be sent any more.</summary>
    [Id(7)] public ulong Skipped { get; init; }

    /// <summary>The messages that a purge or a deletion takes, without the gaps between them; null from a leader before 0.5.0.</summary>
    [Id(8)] public ulong? Messages { get; init; }

    /// <summary>The oldest sequence that the purge which was asked about leaves; null from a leader before 0.5.0.</summary>
    [Id(9)] public ulong? FirstToStay { get; init; }
}

/// <summary>Outcomes of an operator's action on a channel.</summary>
public enum ChannelChangeOutcome
{
    Done,

    /// <summary>The target of the action does not exist, or no longer does.</summary>
    Gone,

    /// <summary>Clients are subscribed, and the action was not forced.</summary>
    InUse,

    /// <summary>More than one durable has that name.</summary>
    Ambiguous,

    /// <summary>A limit is reached.</summary>
    TooMany,
}
