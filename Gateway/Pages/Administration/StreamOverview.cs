using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>A stream or channel as <c>/bayou/streams</c> shows it. The figures are missing while no server with a replica answers.</summary>
internal sealed record StreamOverview
{
    private const int MaxSubjects = 4;

    public static ListOrder<StreamOverview, StreamColumn> Order { get; } = new(
        static row => row.Subjects.Prepend(row.Name),
        (StreamColumn.Name, static row => row.Name),
        (StreamColumn.Subjects, static row => row.Subjects is [var first, ..] ? first : null),
        (StreamColumn.Messages, static row => row.Messages),
        (StreamColumn.Bytes, static row => row.Bytes),
        (StreamColumn.Rate, static row => row.Rate),
        (StreamColumn.Replicas, static row => row.Replicas),
        (StreamColumn.Leader, static row => row.Leader),
        (StreamColumn.Consumers, static row => row.Consumers),
        (StreamColumn.Stalled, static row => row.Stalled),
        (StreamColumn.MaxLag, static row => row.MaxLag),
        (StreamColumn.Pending, static row => row.Pending));

    public required string Name { get; init; }

    /// <summary>The first few of its subjects.</summary>
    public required IReadOnlyList<string> Subjects { get; init; }

    public long? Messages { get; init; }

    public long? Bytes { get; init; }

    public ulong? FirstSeq { get; init; }

    public ulong? LastSeq { get; init; }

    /// <summary>Messages stored per second; known where the server has a dashboard.</summary>
    public double? Rate { get; init; }

    public required int Replicas { get; init; }

    public string? Leader { get; init; }

    public required bool Quorum { get; init; }

    /// <summary>Whether a fault has stopped it, on too many servers for a leader.</summary>
    public required bool Stopped { get; init; }

    /// <summary>Number of consumers and subscriptions.</summary>
    public required int Consumers { get; init; }

    /// <summary>How many of them are stalled.</summary>
    public required int Stalled { get; init; }

    public required ulong MaxLag { get; init; }

    public required long Pending { get; init; }

    public static StreamOverview Of(CountedChannel channel, StreamHistory? history) => new()
    {
        Name = channel.Name,
        Subjects = channel.Subjects.Count > MaxSubjects ? [.. channel.Subjects.Take(MaxSubjects)] : channel.Subjects,
        Messages = channel.Count?.Messages,
        Bytes = channel.Count?.Bytes,
        FirstSeq = channel.Count?.FirstSequence,
        LastSeq = channel.Count?.LastSequence,
        Rate = history?.RateOf(channel.Channel),
        Replicas = channel.Replicas,
        Leader = channel.Count?.Leader,
        Quorum = channel.Count is { HasQuorum: true },
        Stopped = channel.Count is { IsStopped: true },
        Consumers = channel.Readers.Count,
        Stalled = channel.Readers.Count(static reader => reader.IsStalled),
        MaxLag = channel.Readers.Max(static reader => (ulong?)reader.Lag) ?? 0,
        Pending = channel.Readers.Sum(static reader => (long)reader.Pending),
    };
}

/// <summary>A consumer or subscription as <c>/bayou/consumers</c> shows it.</summary>
internal sealed record ConsumerOverview
{
    public static ListOrder<ConsumerOverview, ConsumerColumn> Order { get; } = new(
        static row => [row.Stream, row.Name, row.QueueGroup, row.ClientId, .. row.Filters],
        (ConsumerColumn.Stream, static row => $"{row.Stream} {row.Name}"),
        (ConsumerColumn.Name, static row => row.Name),
        (ConsumerColumn.Filters, static row => row.Filters is [var first, ..] ? first : null),
        (ConsumerColumn.Members, static row => row.Members),
        (ConsumerColumn.State, static row => (row.State, row.Lag + row.Pending)),
        (ConsumerColumn.LastSent, static row => row.LastSent),
        (ConsumerColumn.Lag, static row => row.Lag),
        (ConsumerColumn.Pending, static row => row.Pending));

    /// <summary>The stream or channel.</summary>
    public required string Stream { get; init; }

    /// <summary>The name of the consumer or durable; null for another subscription.</summary>
    public string? Name { get; init; }

    public string? QueueGroup { get; init; }

    /// <summary>The client of a subscription that is no queue group.</summary>
    public string? ClientId { get; init; }

    /// <summary>Number of a subscription's clients; null for a consumer.</summary>
    public int? Members { get; init; }

    public required IReadOnlyList<string> Filters { get; init; }

    public required ConsumerHealth State { get; init; }

    public required ulong LastSent { get; init; }

    /// <summary>Messages not delivered yet.</summary>
    public required ulong Lag { get; init; }

    /// <summary>Messages delivered and not acknowledged.</summary>
    public required ulong Pending { get; init; }

    /// <summary>For how long it has had work and finished no message.</summary>
    public required long IdleSeconds { get; init; }

    public static ConsumerOverview Of(CountedChannel channel, ReaderCount reader) => new()
    {
        Stream = reader.IsConsumer ? channel.Stream : channel.Channel,
        Name = reader.Name.Length > 0 ? reader.Name : null,
        QueueGroup = reader.QueueGroup.Length > 0 ? reader.QueueGroup : null,
        ClientId = reader.IsConsumer || reader.QueueGroup.Length > 0 ? null : reader.Client,
        Members = reader.IsConsumer ? null : reader.Members,
        Filters = reader.Filters,
        State = StateOf(reader),
        LastSent = reader.LastSent,
        Lag = reader.Lag,
        Pending = reader.Pending,
        IdleSeconds = (long)reader.Idle.TotalSeconds,
    };

    public static ConsumerHealth StateOf(ReaderCount reader) => reader switch
    {
        { IsPaused: true } => ConsumerHealth.Paused,
        { IsStalled: true } => ConsumerHealth.Stalled,
        { IsConsumer: false, Members: 0 } => ConsumerHealth.Offline,
        { HasWork: false } => ConsumerHealth.Current,
        _ => ConsumerHealth.Behind,
    };
}

/// <summary>The states of a consumer or subscription, the worst last.</summary>
[JsonConverter(typeof(EnumWord<ConsumerHealth>))]
internal enum ConsumerHealth
{
    /// <summary>Every message is finished.</summary>
    Current,
    Paused,

    /// <summary>A durable subscription without a client.</summary>
    Offline,

    /// <summary>Messages wait for it.</summary>
    Behind,

    /// <summary>Messages have waited for a minute, and it has finished none.</summary>
    Stalled,
}

/// <summary>The content of <c>/bayou/streams</c>.</summary>
internal sealed record StreamsReport : PagedReport
{
    public required IReadOnlyList<StreamOverview> Streams { get; init; }

    /// <summary>Nodes that did not answer in time.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
}

/// <summary>The content of <c>/bayou/consumers</c>.</summary>
internal sealed record ConsumersReport : PagedReport
{
    public required IReadOnlyList<ConsumerOverview> Consumers { get; init; }

    /// <summary>Nodes that did not answer in time; the consumers of their streams are missing.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
}

/// <summary>The content of <c>/bayou/summary</c>.</summary>
internal sealed record SummaryReport : Report
{
    public required string ClusterId { get; init; }

    /// <summary>Whether JetStream is enabled.</summary>
    public required bool Jetstream { get; init; }

    public required int Streams { get; init; }

    public required int Channels { get; init; }

    public required long Messages { get; init; }

    public required long Bytes { get; init; }

    public required int Consumers { get; init; }

    public required int Subscriptions { get; init; }

    public required int StalledConsumers { get; init; }

    public required int StalledSubscriptions { get; init; }

    /// <summary>Consumers with keys that are blocked for long, or with given-up messages that wait for their dead letters.</summary>
    public required int StuckConsumers { get; init; }

    /// <summary>The first of the stuck consumers by name; null without one.</summary>
    public ConsumerOverview? FirstStuck { get; init; }

    /// <summary>Streams and channels without figures, without a majority, or stopped by a fault.</summary>
    public required int Unavailable { get; init; }

    /// <summary>A sentence about the servers that are down; null if all are up.</summary>
    public string? Absent { get; init; }
}
