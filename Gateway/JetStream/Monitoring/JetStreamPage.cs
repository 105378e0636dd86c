using System.Text.Json;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.JetStream.Monitoring;

/// <summary>
/// <c>/jsz</c> of a server with JetStream. It shows the streams that have a replica on this server, so that sums over servers are those of nats-server; only
/// the page of metrics shows the whole cluster.
/// </summary>
internal sealed class JetStreamPage(
    Func<string, JetStreamApi> find, StreamCatalog catalog, IGrainFactory grains, IServerReplicas? replicas, JetStreamHealth health, CurrentSettings settings,
    StreamingOptions streaming, ApiCounts counts, ServerIdentity identity, TimeProvider time) : IJetStreamReports
{
    private const int DefaultLimit = 1024;

    private JetStreamOptions Own => settings.Options.JetStream;

    private JetStreamLimitsReport Config => new(Own.MaxMemoryBytes ?? -1, Own.MaxFileBytes ?? -1, Own.StoreDirectory ?? Store, Own.IsStrict)
    {
        Domain = Own.Domain,
    };

    /// <summary>Where the streams are without <c>store_dir</c>. Tools take a server that names no place for one without JetStream.</summary>
    private string Store => replicas is null ? "none" : streaming.Store switch
    {
        StoreKind.Memory => "memory",
        StoreKind.Sql => "database",
        _ => Path.GetFullPath(streaming.Directory),
    };

    private ServerLimits Limits => new(Own.Limits.MaxAckPending, Own.Limits.MaxRequestBatch, Own.Limits.DuplicateWindow);

    private TimeSpan SummaryTimeout => CallTimes.Of(time).StepTimeout / 2;

    public Task<IReadOnlyList<HealthProblem>> CheckAsync(HealthQuestion question) => health.CheckAsync(question);

    public async Task<JsonElement> SummarizeAsync()
    {
        // Probes read this page, so it does not wait long for workers that wait for a disk or a database.
        var (listing, meta) = (ListAsync(), DescribeMetaAsync());
        await Task.WhenAll(listing, meta).WaitAsync(SummaryTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var totals = Sum(listing.IsCompleted ? await listing : []);
        return JsonElement.Parse(ApiJson.Write(new JetStreamSummary(RoomOf(totals), totals, meta.IsCompleted ? await meta : null, Limits)));
    }

    public async Task<byte[]?> BuildAsync(IQueryCollection query)
    {
        using var deadline = BeginDeadline();
        var (options, isForLeader) = (JszOptions.Of(query), query.GetBool("leader-only"));
        var (offset, limit) = (Math.Max(0, query.GetInt("offset")), query.GetInt("limit") is > 0 and var given ? given : DefaultLimit);
        var hasAccounts = query.GetBool("accounts") || options.HasStreams;
        var meta = await DescribeMetaAsync();
        if (isForLeader && (replicas is null || meta is { Replicas: null }))
        {
            return null;
        }

        var here = await ListAsync();
        var byAccount = here.ToLookup(static replica => ChannelKey.Parse(replica.Stream.Name).Account, StringComparer.Ordinal);
        var names = catalog.Accounts.Union(byAccount.Select(static account => account.Key), StringComparer.Ordinal).Order(StringComparer.Ordinal).ToList();
        string[]? shown = query["acc"].ToString() is { Length: > 0 } one ? catalog.HasJetStream(one) || names.Contains(one) ? [one] : []
            : hasAccounts ? [.. names.Skip(offset).Take(limit)]
            : null;
        var led = options.HasGroups ? here.Where(static replica => replica.IsLeading).ToList() : null;
        var totals = Sum(here);
        return ApiJson.Write(Report(totals) with
        {
            Config = RoomOf(totals),
            Streams = here.Count,
            StreamsLeader = led?.Count,
            Consumers = here.Sum(static replica => replica.Stats.ConsumerCount),
            ConsumersLeader = led?.Sum(static replica => replica.Stats.ConsumerCount),
            Messages = here.Sum(static replica => replica.Stats.Messages),
            MetaCluster = meta,
            AccountDetails = shown is null ? null : await Task.WhenAll(shown.Select(name => DescribeAsync(name, [.. byAccount[name]], options))),
            Total = names.Count,
        });
    }

    public async Task<byte[]> BuildAsync(Account account, IQueryCollection query)
    {
        using var deadline = BeginDeadline();
        var here = (await ListAsync()).Where(replica => ChannelKey.Parse(replica.Stream.Name).Account == account.Name);
        return ApiJson.Write(await DescribeAsync(account.Name, [.. here], JszOptions.Of(query)));
    }

    public async Task<string> BuildMetricsAsync()
    {
        var sums = await grains.GetGrain<IMonitoringGrain>(0).GetTotalsAsync();
        var everything = new JszOptions(HasStreams: true, HasConsumers: true, HasConfig: true, HasGroups: false, IsLedOnly: false);
        var accounts = (await grains.GetGrain<IStreamsGrain>(0).ListAsync())
            .GroupBy(static stream => ChannelKey.Parse(stream.Name).Account, StringComparer.Ordinal);
        return JetStreamMetrics.Write(
            Report(new JetStreamTotals { Storage = sums.Bytes }) with
            {
                Streams = sums.Channels,
                Consumers = sums.Consumers,
                Messages = sums.Messages,
                AccountDetails = await Task.WhenAll(accounts.Select(async account => new JetStreamAccount
                {
                    Name = account.Key,
                    StreamDetail = [.. (await Task.WhenAll(account.Select(stream => TryAskAsync(account.Key, stream)))).OfType<StreamDetail>()],
                })),
            },
            identity.Name);

        // A stream whose leader does not answer is left out, so that it does not take the figures of all others with it.
        Task<StreamDetail?> TryAskAsync(string account, StreamSettings stream) =>
            TryAsync(() => AskLeaderAsync(find(account), AccountStreams.Shown(stream), everything));
    }

    private static async Task<StreamDetail> AskLeaderAsync(JetStreamApi account, StreamSettings stream, JszOptions options) =>
        StreamDetail.Of(await account.Streams.DescribeAsync(stream), options.HasConsumers ? await account.Consumers.DescribeAllAsync(stream) : null, options);

    private static long BytesOf(IEnumerable<StreamReplica> here, bool isInMemory) =>
        here.Where(replica => replica.Stream.IsInMemory() == isInMemory).Sum(static replica => (long)replica.Stats.Bytes);

    private static long ReservedBy(IEnumerable<StreamReplica> here, bool isInMemory) => StorageRules.Sum(
        here.Where(replica => replica.Stream.IsCapturing && replica.Stream.IsInMemory() == isInMemory).Select(static replica => replica.Stream.MaxBytes));

    /// <summary>A stream whose leader has not answered by the deadline is shown as this server's replica has it.</summary>
    private RequestDeadline? BeginDeadline() => RequestDeadline.BeginRequest(catalog.ServerCount > 1, streaming.RequestTimeout, time);

    private JetStreamReport Report(JetStreamTotals totals) => new(totals) { ServerId = identity.Id, Now = time.GetUtcNow(), Config = Config, Limits = Limits };

    /// <summary>The limits, or the machine's room where none is set: dashboards divide by these numbers.</summary>
    private JetStreamLimitsReport RoomOf(JetStreamTotals totals) => Config with
    {
        MaxMemory = Own.MaxMemoryBytes ?? GC.GetGCMemoryInfo().TotalAvailableMemoryBytes,
        MaxStorage = Own.MaxFileBytes ?? (replicas?.FreeBytes is { } free ? Math.Min(free, long.MaxValue - totals.Storage) + totals.Storage : -1),
    };

    private async Task<IReadOnlyList<StreamReplica>> ListAsync() => replicas is null ? [] : await replicas.ListAsync();

    private JetStreamTotals Sum(IReadOnlyList<StreamReplica> here) => new()
    {
        Memory = BytesOf(here, isInMemory: true),
        Storage = BytesOf(here, isInMemory: false),
        ReservedMemory = ReservedBy(here, isInMemory: true),
        ReservedStorage = ReservedBy(here, isInMemory: false),
        Accounts = catalog.Accounts.Count(),
        HaAssets = here.Count(static replica => replica.Stream.Replicas > 1),
        Api = counts.Current,
    };

    /// <summary>Describes the group of the metadata; null for a gateway or a server alone.</summary>
    private async Task<MetaClusterInfo?> DescribeMetaAsync()
    {
        var group = replicas is null ? null : await replicas.DescribeAsync(channel: null);
        var size = group is null ? 0 : group.Followers.Length + (group.Leader is null ? 0 : 1);

        // Tools find the leader by comparing this name with the server's, which may differ from its node id.
        var leader = group?.Leader is { } name && name == replicas!.Name ? identity.Name : group?.Leader;
        return size < 2 ? null : new MetaClusterInfo(settings.Options.Cluster?.Name, leader, group!.Reign is null ? null : PeerInfo.Of(group), size);
    }

    private async Task<JetStreamAccount> DescribeAsync(string name, IReadOnlyList<StreamReplica> here, JszOptions options)
    {
        var account = find(name);
        var details = options.HasStreams
            ? Task.WhenAll(here.Where(replica => replica.IsLeading || !options.IsLedOnly).Select(replica => DescribeAsync(account, replica, options)))
            : null;
        var info = await TryAsync(() => account.Streams.DescribeAccountAsync(withOtherClusters: false));
        return new JetStreamAccount
        {
            Name = name,
            Memory = info?.Memory ?? BytesOf(here, isInMemory: true),
            Storage = info?.Storage ?? BytesOf(here, isInMemory: false),
            ReservedMemory = info?.ReservedMemory ?? ReservedBy(here, isInMemory: true),
            ReservedStorage = info?.ReservedStorage ?? ReservedBy(here, isInMemory: false),
            Api = account.Counts.Current,
            Limits = info?.Tiers is null ? info?.Limits : null,
            Tiers = info?.Tiers,
            StreamDetail = details is null ? null : await details,
        };
    }

    private async Task<StreamDetail> DescribeAsync(JetStreamApi account, StreamReplica replica, JszOptions options)
    {
        var stream = AccountStreams.Shown(replica.Stream);
        var detail = await TryAsync(() => AskLeaderAsync(account, stream, options)) ?? StreamDetail.Of(
            account.Streams.Describe(stream, replica.Stats with { Group = await replicas!.DescribeAsync(stream.Channel) }), consumers: null, options);

        // As with nats-server, only the leader counts what is still to be delivered: dashboards add it up over all servers.
        return detail.Cluster?.Replicas?.Any(follower => follower.Name == replicas!.Name) != true ? detail : detail with
        {
            ConsumerDetail = detail.ConsumerDetail?.Select(static consumer => consumer with { PendingCount = 0, WaitingCount = 0 }).ToList(),
        };
    }

    /// <summary>Asks the cluster; null if it cannot answer now. An operator needs the page most when leaders are missing.</summary>
    private static async Task<T?> TryAsync<T>(Func<Task<T>> ask)
        where T : class
    {
        try
        {
            return await ask();
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return null;
        }
    }
}
