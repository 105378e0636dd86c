using Bayou.Gateway.Accounts;
using Bayou.Gateway.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.JetStream;

/// <summary><c>/jsz</c> of a server with JetStream: lists the streams of the whole cluster by account, whichever server is asked.</summary>
internal sealed class JetStreamPage(
    Func<string, JetStreamApi> find, StreamCatalog catalog, IGrainFactory grains, JetStreamOptions options, ApiCounts counts, ServerIdentity identity,
    Func<bool> lacksCluster, TimeProvider time) : IJetStreamReports
{
    private const int DefaultLimit = 1024;

    private static readonly TimeSpan SummaryPatience = TimeSpan.FromMilliseconds(500);

    public bool LacksCluster => lacksCluster();

    private JetStreamLimitsReport Limits => new(options.MaxMemoryBytes ?? -1, options.MaxFileBytes ?? -1, options.StoreDirectory, options.IsStrict);

    private JetStreamTotals Totals => new() { Accounts = catalog.AccountCount, Api = counts.Current };

    public async Task<object> SummarizeAsync()
    {
        var storage = 0L;
        try
        {
            storage = (await SumAsync().WaitAsync(SummaryPatience, time)).Bytes;
        }
        catch (Exception)
        {
            // No silo answers at the moment; that is logged elsewhere.
        }

        return new JetStreamSummary(Limits, Totals with { Storage = storage });
    }

    public async Task<byte[]> BuildAsync(IQueryCollection query)
    {
        var (hasAccounts, hasStreams, hasConsumers) = (query.GetBool("accounts"), query.GetBool("streams"), query.GetBool("consumers"));
        var hasConfig = query.GetBool("config");
        var (offset, limit) = (Math.Max(0, query.GetInt("offset")), query.GetInt("limit"));

        // These options are parsed but ignored: every server answers for the whole cluster, whether or not it is a leader.
        query.GetBool("leader-only");
        query.GetBool("raft");
        query.GetBool("stream-leader-only");

        return ApiJson.Write(await ReportAsync(hasAccounts, hasStreams, hasConsumers, hasConfig, offset, limit > 0 ? limit : DefaultLimit));
    }

    public async Task<byte[]> BuildAsync(Account account, IQueryCollection query)
    {
        var (hasStreams, hasConsumers, hasConfig) = (query.GetBool("streams"), query.GetBool("consumers"), query.GetBool("config"));
        var streams = (await grains.GetGrain<IStreamsGrain>(0).ListAsync()).Where(stream => ChannelKey.Parse(stream.Name).Account == account.Name);
        return ApiJson.Write(await DescribeAsync(
            account.Name, hasStreams ? (api, stream) => DetailAsync(api, stream, hasConsumers, hasConfig) : null, streams.Select(AccountStreams.Shown)));
    }

    public async Task<string> BuildMetricsAsync() => JetStreamMetrics.Write(
        await ReportAsync(hasAccounts: true, hasStreams: true, hasConsumers: true, hasConfig: true, offset: 0, limit: int.MaxValue), identity.Name);

    private Task<StreamingTotals> SumAsync() => grains.GetGrain<IMonitoringGrain>(0).GetTotalsAsync();

    private async Task<JetStreamReport> ReportAsync(bool hasAccounts, bool hasStreams, bool hasConsumers, bool hasConfig, int offset, int limit)
    {
        var sums = await SumAsync();
        var totals = Totals;
        var areShown = hasStreams || hasConsumers;
        return new JetStreamReport
        {
            ServerId = identity.Id,
            Now = time.GetUtcNow(),
            Config = Limits,
            Storage = sums.Bytes,
            Accounts = totals.Accounts,
            Api = totals.Api,
            Streams = sums.Channels,
            Consumers = sums.Consumers,
            Messages = sums.Messages,
            Bytes = sums.Bytes,
            AccountDetails = hasAccounts || areShown
                ? await DescribeAsync(areShown ? (account, stream) => DetailAsync(account, stream, hasConsumers, hasConfig) : null, offset, limit)
                : null,
        };
    }

    private static async Task<StreamDetail> DetailAsync(JetStreamApi account, StreamSettings stream, bool hasConsumers, bool hasConfig)
    {
        var info = await account.Streams.DescribeAsync(stream);
        return new StreamDetail
        {
            Name = info.Config.Name,
            Created = info.Created,
            Cluster = info.Cluster,
            Config = hasConfig ? info.Config : null,
            State = info.State,
            ConsumerDetail = hasConsumers ? await account.Consumers.DescribeAllAsync(stream) : null,
            Mirror = info.Mirror,
            Sources = info.Sources,
        };
    }

    /// <summary>Describes the global account and the accounts that have streams, with one page of the streams if they are shown.</summary>
    private async Task<IReadOnlyList<JetStreamAccount>> DescribeAsync(Func<JetStreamApi, StreamSettings, Task<StreamDetail>>? detail, int offset, int limit)
    {
        var streams = await grains.GetGrain<IStreamsGrain>(0).ListAsync();
        var shown = streams.Skip(offset).Take(limit).ToLookup(static stream => ChannelKey.Parse(stream.Name).Account, AccountStreams.Shown);
        var names = streams.Select(static stream => ChannelKey.Parse(stream.Name).Account).Prepend(ChannelKey.Global).Distinct();
        return await Task.WhenAll(names.Select(name => DescribeAsync(name, detail, shown[name])));
    }

    private async Task<JetStreamAccount> DescribeAsync(
        string name, Func<JetStreamApi, StreamSettings, Task<StreamDetail>>? detail, IEnumerable<StreamSettings> streams)
    {
        var account = find(name);
        var info = await account.Streams.DescribeAccountAsync();
        return new JetStreamAccount
        {
            Name = name,
            Storage = info.Storage,
            Api = info.Api,
            Limits = info.Tiers is null ? info.Limits : null,
            Tiers = info.Tiers,
            StreamDetail = detail is null ? null : await Task.WhenAll(streams.Select(stream => detail(account, stream))),
        };
    }
}

/// <summary>Totals of JetStream.</summary>
internal record JetStreamTotals
{
    /// <summary>Always 0: all streams are counted in <see cref="Storage"/>.</summary>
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
    public required string ServerId { get; init; }

    public required DateTimeOffset Now { get; init; }

    public required JetStreamLimitsReport Config { get; init; }

    public int Streams { get; init; }

    public int Consumers { get; init; }

    public long Messages { get; init; }

    public long Bytes { get; init; }

    public IReadOnlyList<JetStreamAccount>? AccountDetails { get; init; }
}

internal sealed record JetStreamSummary(JetStreamLimitsReport Config, JetStreamTotals Stats);

/// <summary>Negative for no limit.</summary>
internal sealed record JetStreamLimitsReport(long MaxMemory, long MaxStorage, string? StoreDir, bool Strict);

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

    public OriginInfo? Mirror { get; init; }

    public IReadOnlyList<OriginInfo>? Sources { get; init; }
}
