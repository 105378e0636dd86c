using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces.Messages;

/// <summary>Result of an operator's action on a channel, or of a dry run.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ChannelChange")]
public sealed record ChannelChange
{
    /// <summary>Neither the channel nor what was asked for in it is there.</summary>
    public static ChannelChange None { get; } = new() { Outcome = ChannelChangeOutcome.Gone };

    [Id(0)] public ChannelChangeOutcome Outcome { get; init; }

    /// <summary>Sequence of the oldest message that is left; one more than the newest where none is.</summary>
    [Id(1)] public ulong FirstSequence { get; init; }

    [Id(2)] public ulong LastSequence { get; init; }

    /// <summary>Durables that go, or that may have been meant.</summary>
    [Id(3)] public IReadOnlyList<DurableKey> Durables { get; init; } = [];

    /// <summary>Ids of the clients that receive; once for each subscription.</summary>
    [Id(4)] public IReadOnlyList<string> Receivers { get; init; } = [];

    /// <summary>Sequences among the others whose messages a database has lost, in order.</summary>
    [Id(5)] public IReadOnlyList<SequenceRange> Lost { get; init; } = [];

    /// <summary>Messages that a durable was sent, and will be sent again.</summary>
    [Id(6)] public ulong Again { get; init; }

    /// <summary>Messages that a durable has not acknowledged, and will not be sent any more.</summary>
    [Id(7)] public ulong Skipped { get; init; }
}

/// <summary>Whether an operator's action on a channel was taken.</summary>
public enum ChannelChangeOutcome
{
    Done,

    /// <summary>The object of the action is not there, or not any more.</summary>
    Gone,

    /// <summary>Clients receive, and were not to be disturbed.</summary>
    InUse,

    /// <summary>More than one durable has that name.</summary>
    Ambiguous,

    /// <summary>A limit is reached.</summary>
    TooMany,
}
