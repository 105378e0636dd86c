using System.Text;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>
/// <c>/gatewayz</c>: the lines to other clusters; with <c>?gw_name=</c> those of one, with <c>?accs=1</c> or <c>?acc_name=</c> their interest by account, and
/// with <c>?subs=1</c> its subjects.
/// </summary>
internal sealed class GatewayzPage(
    CurrentSettings settings, ServerIdentity identity, GatewayEndpoints endpoints, TimeProvider time, SuperClusterMesh? mesh = null)
{
    public GatewayzReport Build(IQueryCollection query)
    {
        var (name, account, now) = (query["gw_name"].ToString(), query["acc_name"].ToString(), Moment.Now(time));
        var withSubjects = query["subs"] == "detail" || query.GetBool("subs");
        var withAccounts = query.GetBool("accs") || account.Length > 0;
        var clusters = (mesh?.Clusters ?? []).Where(cluster => name.Length == 0 || cluster.Name == name).ToList();
        var lines = (mesh?.Lines ?? []).Where(line => name.Length == 0 || line.Terms.Cluster == name).OrderBy(static line => line.Id.Value).ToList();
        return new GatewayzReport
        {
            ServerId = identity.Id,
            Now = GoFormat.Time(now.Utc),
            Name = mesh?.Name,
            Host = mesh is null ? null : settings.Options.SuperCluster.Host.ToString(),
            Port = endpoints.SuperCluster?.Port,
            OutboundGateways = lines.Where(static line => line.IsOutbound).ToDictionary(static line => line.Terms.Cluster, Describe, StringComparer.Ordinal),
            InboundGateways = lines.Where(static line => !line.IsOutbound).GroupBy(static line => line.Terms.Cluster, StringComparer.Ordinal)
                .ToDictionary(static group => group.Key, group => group.Select(Describe).ToArray(), StringComparer.Ordinal),
            Disconnected = clusters.FindAll(static cluster => !cluster.IsInReach) is [_, ..] absent
                ? absent.ConvertAll(static cluster => new AbsentCluster(cluster.Name, cluster.Problem))
                : null,
        };

        LineReport Describe(ClusterConnection line) => new(
            line.IsOutbound && clusters.Exists(cluster => cluster.Name == line.Terms.Cluster && cluster.IsConfigured),
            LineConnection.Of(line, now),
            withAccounts && line.IsOutbound ? AccountInterest.Of(line, account, withSubjects) : null);
    }
}

/// <summary>The content of <c>/gatewayz</c>. nats-server does not show the clusters that are out of reach.</summary>
internal sealed record GatewayzReport
{
    public required string ServerId { get; init; }

    public required string Now { get; init; }

    public string? Name { get; init; }

    public string? Host { get; init; }

    public int? Port { get; init; }

    public required Dictionary<string, LineReport> OutboundGateways { get; init; }

    public required Dictionary<string, LineReport[]> InboundGateways { get; init; }

    public IReadOnlyList<AbsentCluster>? Disconnected { get; init; }
}

/// <summary>A cluster that is out of reach, with the reason.</summary>
internal sealed record AbsentCluster(string Name, string? Error);

internal sealed record LineReport(bool Configured, LineConnection Connection, IReadOnlyList<AccountInterest>? Accounts);

/// <summary>One line in <c>/gatewayz</c>. The properties from <see cref="ServerName"/> on are Bayou's own.</summary>
internal sealed record LineConnection
{
    public ulong Cid { get; init; }

    public string Kind { get; init; } = "Gateway";

    public required string Ip { get; init; }

    public int Port { get; init; }

    public required string Start { get; init; }

    public required string LastActivity { get; init; }

    public required string Rtt { get; init; }

    public required string Uptime { get; init; }

    public required string Idle { get; init; }

    public long PendingBytes { get; init; }

    public long InMsgs { get; init; }

    public long OutMsgs { get; init; }

    public long InBytes { get; init; }

    public long OutBytes { get; init; }

    public int Subscriptions { get; init; }

    /// <summary>The id of the other server.</summary>
    public required string Name { get; init; }

    public required string ServerName { get; init; }

    public long DroppedMsgs { get; init; }

    public static LineConnection Of(ClusterConnection line, Moment now)
    {
        var (totals, address) = (ConnectionTotals.Of(line), line.RemoteEndPoint?.Address);
        return new LineConnection
        {
            Cid = line.Id.Value,
            Ip = (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "",
            Port = line.RemoteEndPoint?.Port ?? 0,
            Start = GoFormat.Time(line.Statistics.Start.Utc),
            LastActivity = GoFormat.Time(line.LastActivity.Utc),
            Rtt = GoFormat.Duration(line.Statistics.RoundTripTime),
            Uptime = GoFormat.Uptime(now - line.Statistics.Start),
            Idle = GoFormat.Uptime(now - line.LastActivity),
            PendingBytes = line.PendingBytes,
            InMsgs = totals.InMessageCount,
            OutMsgs = totals.OutMessageCount,
            InBytes = totals.InBytes,
            OutBytes = totals.OutBytes,
            Subscriptions = line.Subscriptions.Count,
            Name = line.Terms.ServerId,
            ServerName = line.Terms.ServerName,
            DroppedMsgs = line.DroppedCount,
        };
    }
}

/// <summary>The interest that another cluster has in one account.</summary>
internal sealed record AccountInterest(string Name, int NumSubs, int NumQueueSubs, IReadOnlyList<string>? SubscriptionsList)
{
    public string InterestMode { get; } = "Interest-Only";

    /// <summary>Lists the accounts of a line, or the one with a name.</summary>
    public static AccountInterest[] Of(ClusterConnection line, string name, bool withSubjects) =>
    [
        .. from subscription in line.Subscriptions.Snapshot()
           group subscription by Encoding.UTF8.GetString(subscription.Router.Account) into account
           where name.Length == 0 || account.Key == name
           select new AccountInterest(
               account.Key, account.Count(), account.Count(static one => one.QueueGroup is not null),
               withSubjects ? [.. account.Select(static one => Encoding.UTF8.GetString(one.Subject))] : null),
    ];
}

/// <summary>The settings for other clusters in <c>/varz</c>; <c>{}</c> where there are none.</summary>
internal sealed record VarzGateway
{
    public string? Name { get; init; }

    public string? Host { get; init; }

    public int? Port { get; init; }

    public double? AuthTimeout { get; init; }

    public double? TlsTimeout { get; init; }

    public bool? TlsRequired { get; init; }

    public bool? TlsVerify { get; init; }

    public string? Advertise { get; init; }

    public int? ConnectRetries { get; init; }

    public IReadOnlyList<VarzRemoteCluster>? Gateways { get; init; }

    public bool? RejectUnknown { get; init; }

    public static VarzGateway Of(SuperClusterOptions options, int? port) => !options.IsUsed ? new() : new()
    {
        Name = options.Name,
        Host = options.Host.ToString(),
        Port = port,
        AuthTimeout = options.AuthTimeout.TotalSeconds,
        TlsTimeout = (options.Tls ?? new TlsOptions()).Timeout.TotalSeconds,
        TlsRequired = options.Tls is null ? null : true,
        TlsVerify = options.Tls is null ? null : true,
        Advertise = options.Advertise,
        ConnectRetries = options.ConnectRetries > 0 ? options.ConnectRetries : null,
        Gateways = options.Clusters.Count > 0
            ? [.. options.Clusters.Select(static cluster => new VarzRemoteCluster(cluster.Name, [.. cluster.Urls.Select(static url => url.Address)]))]
            : null,
        RejectUnknown = options.RejectsUnknown ? true : null,
    };
}

internal sealed record VarzRemoteCluster(string Name, IReadOnlyList<string> Urls);

/// <summary>The traffic with one cluster, in the statistics of the system account.</summary>
internal sealed record ClusterStats(ulong Gwid, string Name, DataStats Sent, DataStats Received, int InboundConnections)
{
    /// <summary>Null without a cluster in reach.</summary>
    public static ClusterStats[]? Of(ClusterConnection[] lines) => !Array.Exists(lines, static line => line.IsOutbound) ? null :
    [
        .. from line in lines
           where line.IsOutbound
           let inbound = Array.FindAll(lines, other => !other.IsOutbound && other.Terms.Cluster == line.Terms.Cluster)
           let received = inbound.Aggregate(default(ConnectionTotals), static (sum, other) => sum.Add(ConnectionTotals.Of(other)))
           select new ClusterStats(line.Id.Value, line.Terms.Cluster, DataStats.Sent(ConnectionTotals.Of(line)), DataStats.Received(received), inbound.Length),
    ];
}
