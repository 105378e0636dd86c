using System.Text;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>
/// <c>/gatewayz</c>: the connections to other clusters; with <c>?gw_name=</c> those of one, with <c>?accs=1</c> or <c>?acc_name=</c> their interest by account,
/// and with <c>?subs=1</c> its subjects.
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
        var connections = (mesh?.Connections ?? []).Where(one => name.Length == 0 || one.Terms.Cluster == name).OrderBy(static one => one.Id.Value).ToList();
        return new GatewayzReport
        {
            ServerId = identity.Id,
            Now = GoFormat.Time(now.Utc),
            Name = mesh?.Name,
            Host = mesh is null ? null : settings.Options.SuperCluster.Host.ToString(),
            Port = endpoints.SuperCluster?.Port,
            OutboundGateways = connections.Where(static one => one.IsOutbound).ToDictionary(static one => one.Terms.Cluster, Describe, StringComparer.Ordinal),
            InboundGateways = connections.Where(static one => !one.IsOutbound).GroupBy(static one => one.Terms.Cluster, StringComparer.Ordinal)
                .ToDictionary(static group => group.Key, group => group.Select(Describe).ToArray(), StringComparer.Ordinal),
            Disconnected = clusters.FindAll(static cluster => !cluster.IsInReach) is [_, ..] absent
                ? absent.ConvertAll(static cluster => new AbsentCluster(cluster.Name, cluster.Problem))
                : null,
        };

        GatewayReport Describe(ClusterConnection connection) => new(
            connection.IsOutbound && clusters.Exists(cluster => cluster.Name == connection.Terms.Cluster && cluster.IsConfigured),
            ClusterConnectionReport.Of(connection, now),
            withAccounts && connection.IsOutbound ? AccountInterest.Of(connection, account, withSubjects) : null);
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

    public required Dictionary<string, GatewayReport> OutboundGateways { get; init; }

    public required Dictionary<string, GatewayReport[]> InboundGateways { get; init; }

    public IReadOnlyList<AbsentCluster>? Disconnected { get; init; }
}

/// <summary>A cluster that is out of reach, with the reason.</summary>
internal sealed record AbsentCluster(string Name, string? Error);

internal sealed record GatewayReport(bool Configured, ClusterConnectionReport Connection, IReadOnlyList<AccountInterest>? Accounts);

/// <summary>One connection in <c>/gatewayz</c>. The properties from <see cref="ServerName"/> on are Bayou's own.</summary>
internal sealed record ClusterConnectionReport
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

    public static ClusterConnectionReport Of(ClusterConnection connection, Moment now)
    {
        var (totals, address) = (ConnectionTotals.Of(connection), connection.RemoteEndPoint?.Address);
        return new ClusterConnectionReport
        {
            Cid = connection.Id.Value,
            Ip = (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "",
            Port = connection.RemoteEndPoint?.Port ?? 0,
            Start = GoFormat.Time(connection.Statistics.Start.Utc),
            LastActivity = GoFormat.Time(connection.LastActivity.Utc),
            Rtt = GoFormat.Duration(connection.Statistics.RoundTripTime),
            Uptime = GoFormat.Uptime(now - connection.Statistics.Start),
            Idle = GoFormat.Uptime(now - connection.LastActivity),
            PendingBytes = connection.PendingBytes,
            InMsgs = totals.InMessageCount,
            OutMsgs = totals.OutMessageCount,
            InBytes = totals.InBytes,
            OutBytes = totals.OutBytes,
            Subscriptions = connection.Subscriptions.Count,
            Name = connection.Terms.ServerId,
            ServerName = connection.Terms.ServerName,
            DroppedMsgs = connection.DroppedCount,
        };
    }
}

/// <summary>The interest that another cluster has in one account.</summary>
internal sealed record AccountInterest(string Name, int NumSubs, int NumQueueSubs, IReadOnlyList<string>? SubscriptionsList)
{
    public string InterestMode { get; } = "Interest-Only";

    /// <summary>Lists the accounts of a connection, or the one with a name.</summary>
    public static AccountInterest[] Of(ClusterConnection connection, string name, bool withSubjects) =>
    [
        .. from subscription in connection.Subscriptions.Snapshot()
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
    public static ClusterStats[]? Of(ClusterConnection[] connections) => !Array.Exists(connections, static connection => connection.IsOutbound) ? null :
    [
        .. from connection in connections
           where connection.IsOutbound
           let inbound = Array.FindAll(connections, other => !other.IsOutbound && other.Terms.Cluster == connection.Terms.Cluster)
           let received = inbound.Aggregate(default(ConnectionTotals), static (sum, other) => sum.Add(ConnectionTotals.Of(other)))
           select new ClusterStats(
                connection.Id.Value, connection.Terms.Cluster, DataStats.Sent(ConnectionTotals.Of(connection)), DataStats.Received(received), inbound.Length),
    ];
}
