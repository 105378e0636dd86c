using System.Text.Json.Serialization;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>The details that a request for <c>/jsz</c> asks for.</summary>
internal sealed record JszOptions(bool HasStreams, bool HasConsumers, bool HasConfig, bool HasGroups, bool IsLedOnly)
{
    public static JszOptions Of(IQueryCollection query) => new(
        query.GetBool("streams") | query.GetBool("consumers"), query.GetBool("consumers"), query.GetBool("config"), query.GetBool("raft"),
        query.GetBool("stream-leader-only"));
}

/// <summary>Totals of JetStream.</summary>
internal record JetStreamTotals
{
    /// <summary>Bytes of the streams with memory storage, which are on disk like the others.</summary>
    public long Memory { get; init; }

    public long Storage { get; init; }

    public long ReservedMemory { get; init; }

    public long ReservedStorage { get; init; }

    public int Accounts { get; init; }

    public int HaAssets { get; init; }

    public RequestCounts Api { get; init; } = new(0, 0);
}

internal sealed record JetStreamReport : JetStreamTotals
{
    public JetStreamReport()
    {
    }

    public JetStreamReport(JetStreamTotals totals)
        : base(totals) => Bytes = totals.Memory + totals.Storage;

    public required string ServerId { get; init; }

    public required DateTimeOffset Now { get; init; }

    public required JetStreamLimitsReport Config { get; init; }

    public ServerLimits? Limits { get; init; }

    public int Streams { get; init; }

    public int? StreamsLeader { get; init; }

    public int Consumers { get; init; }

    public int? ConsumersLeader { get; init; }

    public long Messages { get; init; }

    public long Bytes { get; init; }

    public MetaClusterInfo? MetaCluster { get; init; }

    public IReadOnlyList<JetStreamAccount>? AccountDetails { get; init; }

    /// <summary>Number of accounts, of which <see cref="AccountDetails"/> may be a page.</summary>
    public int Total { get; init; }
}

internal sealed record JetStreamSummary(JetStreamLimitsReport Config, JetStreamTotals Stats, MetaClusterInfo? Meta, ServerLimits Limits);

internal sealed record ServerLimits(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int MaxAckPending,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int MaxRequestBatch,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] TimeSpan MaxDuplicateWindow);

/// <summary>Negative for no limit.</summary>
internal sealed record JetStreamLimitsReport(long MaxMemory, long MaxStorage, string? StoreDir, bool Strict)
{
    public TimeSpan SyncInterval { get; }

    public bool SyncAlways { get; } = true;

    public string? Domain { get; init; }
}

internal sealed record JetStreamAccount : JetStreamTotals
{
    public string Name { get; init; } = ChannelKey.Global;

    public string Id => Name;

    public AccountLimitsInfo? Limits { get; init; }

    public IReadOnlyDictionary<string, AccountTier>? Tiers { get; init; }

    public IReadOnlyList<StreamDetail>? StreamDetail { get; init; }
}

internal sealed record StreamDetail
{
    public required string Name { get; init; }

    public required DateTimeOffset Created { get; init; }

    public ClusterInfo? Cluster { get; init; }

    public StreamConfig? Config { get; init; }

    public required StreamState State { get; init; }

    public IReadOnlyList<ConsumerInfo>? ConsumerDetail { get; init; }

    public SourceInfo? Mirror { get; init; }

    public IReadOnlyList<SourceInfo>? Sources { get; init; }

    /// <summary>For the metrics alone: <c>/jsz</c> keeps the fields of nats-server.</summary>
    internal MoveInfo? Move { get; init; }

    /// <inheritdoc cref="Move"/>
    internal IReadOnlyList<StandingJobInfo>? StandingJobs { get; init; }

    public string? StreamRaftGroup { get; init; }

    /// <summary>Consumers are in the group of their stream. Each gets a name of its own for it, since tools tell consumers apart by that.</summary>
    public IReadOnlyList<ConsumerGroup>? ConsumerRaftGroups { get; init; }

    public static StreamDetail Of(StreamInfo info, IReadOnlyList<ConsumerInfo>? consumers, JszOptions options) => new()
    {
        Name = info.Config.Name,
        Created = info.Created,
        Cluster = info.Cluster,
        Config = options.HasConfig ? info.Config : null,
        State = info.State,
        ConsumerDetail = consumers,
        Mirror = info.Mirror,
        Sources = info.Sources,
        Move = info.Move,
        StandingJobs = info.StandingJobs,
        StreamRaftGroup = options.HasGroups ? info.Cluster?.RaftGroup : null,
        ConsumerRaftGroups = options.HasGroups && info.Cluster?.RaftGroup is { } group
            ? consumers?.Select(consumer => new ConsumerGroup(consumer.Name, $"{group}-{consumer.Name}")).ToList()
            : null,
    };
}

internal sealed record ConsumerGroup(string Name, string RaftGroup);
