using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/varz</c>: the server as a whole.</summary>
internal sealed class VarzPage(
    ReloadableSettings settings,
    ServerIdentity identity,
    GatewayEndpoints endpoints,
    ConnectionRegistry registry,
    AccountTable accounts,
    ClientUrls urls,
    RouteMesh? mesh,
    RequestCounter requests,
    IProcessUsage usage,
    IJetStreamReports? jetStream, TimeProvider time,
    LeafRegistry? leaves = null, SuperClusterMesh? clusters = null)
{
    private static readonly TlsOptions DefaultTls = new();

    public async Task<VarzReport> BuildAsync() => jetStream is null ? Build() : Build() with { Jetstream = await jetStream.SummarizeAsync() };

    /// <summary>The part of the page that the server publishes in the system account.</summary>
    public async Task<SystemStats> MeasureAsync()
    {
        var (clients, routes) = registry.GetTotalsByKind();
        var totals = clients.Add(routes);
        return new SystemStats
        {
            Start = GoFormat.Time(identity.Start.Utc),
            Mem = usage.MemoryBytes,
            Cores = Environment.ProcessorCount,
            Gomaxprocs = Environment.ProcessorCount,
            Cpu = usage.MeasureCpu(),
            Connections = registry.OpenCount,
            TotalConnections = registry.TotalCount,
            ActiveAccounts = accounts.Own.Count(static account => account.ClientCount > 0),
            Subscriptions = accounts.All.Sum(static account => account.Router.Tree.Count),
            Sent = DataStats.Sent(totals),
            SentToClients = DataStats.Sent(clients),
            Received = DataStats.Received(totals),
            ReceivedFromClients = DataStats.Received(clients),
            SlowConsumers = totals.SlowConsumerCount,
            SlowConsumerStats = CountByKind(clients, static some => some.SlowConsumerCount),
            StaleConnections = totals.StaleCount,
            Routes = mesh?.Routes is [_, ..] all ? Array.ConvertAll(all, RouteStats.Of) : null,
            Gateways = ClusterStats.Of(clusters?.Connections ?? []),
            ActiveServers = 1 + (mesh?.Routes.Length ?? 0),
            Jetstream = jetStream is null ? null : await jetStream.SummarizeAsync(),
        };
    }

    private VarzReport Build()
    {
        var current = settings.Now;
        var options = current.Options;
        var now = Moment.Now(time);
        var (ofClients, ofRoutes) = registry.GetTotalsByKind();
        var totals = ofClients.Add(ofRoutes);
        var routes = mesh?.Routes.Length ?? 0;
        return new VarzReport
        {
            ServerId = identity.Id,
            ServerName = identity.Name,
            Version = ServerIdentity.NatsVersion,
            BayouVersion = ServerIdentity.BayouVersion,
            Go = ServerIdentity.Runtime,
            Host = options.Host.ToString(),
            Port = endpoints.Client.Port,
            ConnectUrls = mesh is null || options.Cluster!.NoAdvertise ? null : urls.All,
            WsConnectUrls = mesh is null || options.Cluster!.NoAdvertise ? null : urls.WebSockets?.All,
            AuthRequired = options.IsLoginRequired ? true : null,
            TlsRequired = options.Tls is null ? null : true,
            TlsVerify = options.Tls is { AsksForCertificate: true } ? true : null,
            TlsTimeout = (options.Tls ?? DefaultTls).Timeout.TotalSeconds,
            SystemAccount = accounts.System.Name,
            MaxConnections = options.MaxConnections,
            MaxSubscriptions = options.MaxSubscriptions > 0 ? options.MaxSubscriptions : null,
            PingInterval = GoFormat.Nanoseconds(options.PingInterval),
            PingMax = options.MaxPingsOut,
            HttpHost = (options.MonitoringHost ?? options.Host).ToString(),
            HttpPort = options.IsMonitoringEncrypted ? 0 : endpoints.Monitoring?.Port ?? 0,
            HttpsPort = options.IsMonitoringEncrypted ? endpoints.Monitoring?.Port ?? 0 : 0,
            AuthTimeout = options.AuthTimeout.TotalSeconds,
            MaxControlLine = options.MaxControlLineBytes,
            MaxPayload = options.MaxPayloadBytes,
            MaxPending = options.MaxPendingBytes,
            Cluster = DescribeCluster(),
            Gateway = VarzGateway.Of(options.SuperCluster, endpoints.SuperCluster?.Port),
            Websocket = WebSocketReport.Of(options.WebSocket, endpoints.WebSocket?.Port),
            Mqtt = MqttReport.Of(options.Mqtt, endpoints.Mqtt?.Port),
            WriteDeadline = GoFormat.Nanoseconds(options.WriteDeadline),
            Start = GoFormat.Time(identity.Start.Utc),
            Now = GoFormat.Time(now.Utc),
            Uptime = GoFormat.Uptime(now - identity.Start),
            Mem = usage.MemoryBytes,
            Cores = Environment.ProcessorCount,
            Gomaxprocs = Environment.ProcessorCount,
            Cpu = usage.MeasureCpu(),
            Connections = registry.OpenCount,
            TotalConnections = registry.TotalCount,
            Routes = routes,
            Remotes = routes,
            Leafnodes = leaves?.Open.Length ?? 0,
            Leaf = VarzLeaf.Of(options.Leaves, endpoints.Leaves?.Port),
            InMsgs = totals.InMessageCount,
            OutMsgs = totals.OutMessageCount,
            InBytes = totals.InBytes,
            OutBytes = totals.OutBytes,
            SlowConsumers = totals.SlowConsumerCount,
            SlowConsumerStats = CountByKind(ofClients, static some => some.SlowConsumerCount),
            StaleConnections = totals.StaleCount,
            StaleConnectionStats = CountByKind(ofClients, static some => some.StaleCount),
            InClientMsgs = ofClients.InMessageCount,
            InClientBytes = ofClients.InBytes,
            OutClientMsgs = ofClients.OutMessageCount,
            OutClientBytes = ofClients.OutBytes,
            Tags = options.Tags.Count > 0 ? options.Tags : null,
            FeatureFlags = new(options.JetStream.HasLongAckSubjects is true),
            Subscriptions = accounts.All.Sum(static account => account.Router.Tree.Count),
            HttpReqStats = requests.Snapshot(),
            ConfigLoadTime = GoFormat.Time(current.LoadTime ?? identity.Start.Utc),
        };
    }

    private CountsByKind CountByKind(ConnectionTotals clients, Func<ConnectionTotals, long> count)
    {
        return new(count(clients), Of(ConnectionKind.Route) + Of(ConnectionKind.Uplink), Of(ConnectionKind.SuperCluster), Of(ConnectionKind.Leaf));

        long Of(ConnectionKind kind) => count(registry.Ledger.GetPeerTotals(kind));
    }

    private VarzCluster DescribeCluster() => settings.Options.Cluster is not { } cluster
        ? new VarzCluster()
        : new VarzCluster
        {
            Name = mesh!.ClusterName,
            Addr = cluster.Host.ToString(),
            ClusterPort = endpoints.Cluster?.Port,
            AuthTimeout = cluster.AuthTimeout.TotalSeconds,
            Urls = cluster.Routes.Count > 0 ? [.. cluster.Routes.Select(static url => url.Address)] : null,
            TlsTimeout = (cluster.Tls ?? DefaultTls).Timeout.TotalSeconds,
            TlsRequired = cluster.Tls is null ? null : true,
            TlsVerify = cluster.Tls is null ? null : true,
            PoolSize = 1,
        };
}

/// <summary>The cluster in <c>/varz</c>; <c>{}</c> where there is none.</summary>
internal sealed record VarzCluster
{
    public string? Name { get; init; }
    public string? Addr { get; init; }
    public int? ClusterPort { get; init; }
    public double? AuthTimeout { get; init; }
    public IReadOnlyList<string>? Urls { get; init; }
    public double? TlsTimeout { get; init; }
    public bool? TlsRequired { get; init; }
    public bool? TlsVerify { get; init; }
    public int? PoolSize { get; init; }
}
