using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Gateway.Logins;

/// <summary>An immutable snapshot of the server's options and the objects built from them. Replaced as a whole.</summary>
public sealed record GatewaySettings
{
    /// <summary>TLS for the connections to those clusters that have a block of their own.</summary>
    private readonly Dictionary<string, TlsHandshake> _clusterTls;

    private GatewaySettings(GatewayOptions options, ClientAuthenticators authenticators, OperatorAccounts? accounts = null)
    {
        Accounts = accounts;
        Options = options;
        Authenticators = authenticators;
        Tls = options.Tls is { } tls ? new TlsHandshake(tls, cluster: null, options.Ocsp) : null;
        WebSocketTls = options.WebSocket.Tls is { } webSockets ? new TlsHandshake(webSockets, cluster: null, options.Ocsp) : null;
        MqttTls = options.Mqtt.Tls is { } mqtt ? new TlsHandshake(mqtt, cluster: null, options.Ocsp) : null;
        LeafTls = options.Leaves is { Port: not null, Tls: { } leaves } ? new TlsHandshake(leaves, cluster: null, options.Ocsp) : null;
        DashboardTls = options.DashboardTls is { } dashboard ? new TlsHandshake(dashboard, cluster: null, options.Ocsp) : null;
        MonitoringTls = options.IsMonitoringEncrypted ? Tls?.ForAnybody() : null;
        RouteTls = options.Cluster is { Tls: { } routes } cluster ? new TlsHandshake(routes with { VerifyClients = true }, cluster, options.Ocsp) : null;

        // Certificates name the servers of other clusters as they name those on routes: by the user, or by a configured host.
        var others = options.SuperCluster;
        var known = new ClusterOptions { User = others.User, Routes = [.. others.Clusters.SelectMany(static other => other.Urls)] };
        SuperClusterTls = others is { IsUsed: true, Tls: { } tlss } ? OfRegions(tlss with { VerifyClients = true }) : null;
        _clusterTls = others.Clusters.Where(other => others.IsUsed && other.Tls is not null)
            .ToDictionary(static other => other.Name, other => OfRegions(other.Tls!), StringComparer.Ordinal);

        TlsHandshake OfRegions(TlsOptions block) => new(block, known, options.Ocsp, isOfRegions: true);
    }

    /// <summary>The options. In operator mode, <see cref="Accounts"/> are the accounts that the operator has signed.</summary>
    public GatewayOptions Options { get; private init; }

    /// <summary>Authenticators of the current users; reused while the users do not change.</summary>
    internal ClientAuthenticators Authenticators { get; private init; }

    /// <summary>Accounts that operators have signed; null where there is no operator.</summary>
    internal OperatorAccounts? Accounts { get; private init; }

    /// <summary>Where these accounts are kept; null if the resolver has no directory.</summary>
    internal AccountDirectory? Directory { get; private init; }

    /// <summary>How many times the settings have been replaced.</summary>
    internal int Version { get; private init; }

    /// <summary>TLS for client connections; null for no encryption.</summary>
    internal TlsHandshake? Tls { get; }

    /// <summary>TLS for WebSocket connections; null for no encryption.</summary>
    internal TlsHandshake? WebSocketTls { get; }

    /// <summary>TLS for the MQTT port; null for no encryption.</summary>
    internal TlsHandshake? MqttTls { get; }

    /// <summary>TLS for the port of leaves; null for no encryption.</summary>
    internal TlsHandshake? LeafTls { get; }

    /// <summary>TLS for the port of other clusters; null for no encryption.</summary>
    internal TlsHandshake? SuperClusterTls { get; }

    /// <summary>TLS for the dashboard; null for no encryption.</summary>
    internal TlsHandshake? DashboardTls { get; }

    /// <summary>TLS for the monitoring pages; null for no encryption.</summary>
    internal TlsHandshake? MonitoringTls { get; }

    /// <summary>TLS between the servers of the cluster; null for no encryption.</summary>
    public TlsHandshake? RouteTls { get; }

    /// <inheritdoc cref="ClusterOptions.CallsWithTls"/>
    public bool CallsWithTls => Options.Cluster is { CallsWithTls: true };

    /// <inheritdoc cref="ClusterOptions.RequiresTls"/>
    public bool RequiresRouteTls => Options.Cluster is { RequiresTls: true };

    /// <summary>Whether a configured user may not subscribe to a channel of NATS Streaming. An auth callout may give that name other rights.</summary>
    public bool DeniesChannel(string account, string user, string clusterId, string channel) => Options.Callout is null
        && Authenticators.For(isWebSocket: false).FindRules(user) is var (own, rules) && !ChannelRights.Allow(rules.Publish, clusterId, channel)
        && (own == account || Options.Accounts.Any(one => one.Name == own && one.Imports.Any(import => import.IsService && import.Account == account)));

    /// <summary>When these settings were reloaded; null for the settings from startup.</summary>
    internal DateTimeOffset? LoadTime { get; init; }

    /// <summary>Builds the settings from the options.</summary>
    /// <param name="options">The options.</param>
    /// <param name="time">Clock that decides which account imports have expired.</param>
    /// <param name="files">The file system under the directory of accounts; null for one that syncs nothing.</param>
    /// <param name="standby">The settings of this process before it took over. Their certificates stay, since the files may be half renewed by now.</param>
    /// <exception cref="InvalidDataException">A certificate or an account cannot be read; the message is for an operator.</exception>
    public static GatewaySettings Of(GatewayOptions options, TimeProvider time, AccountFiles? files = null, GatewaySettings? standby = null) =>
        Make(options, time, files, before: null, standby);

    private static GatewaySettings Make(
        GatewayOptions options, TimeProvider time, AccountFiles? files, OperatorAccounts? before, GatewaySettings? standby = null)
    {
        if (!options.Operator.IsUsed)
        {
            return Create(new ClientAuthenticators(options), accounts: null);
        }

        var directory = options.Operator.Directory is { } path ? new AccountDirectory(files ?? new AccountFiles(), path) : null;
        var accounts = OperatorAccounts.Load(options.Operator, time.GetUtcNow().ToUnixTimeSeconds(), before, directory);
        if (accounts.Url is not null && standby is null)
        {
            // The resolver reads these certificates later, when a reload can no longer be refused.
            _ = new TlsHandshake(options.Operator.UrlTls);
        }

        options = accounts.ApplyTo(options);
        return Create(new ClientAuthenticators(options, accounts), accounts) with { Directory = directory };

        GatewaySettings Create(ClientAuthenticators authenticators, OperatorAccounts? accounts) => standby is null
            ? new GatewaySettings(options, authenticators, accounts)
            : standby with { Options = options, Authenticators = authenticators, Accounts = accounts, Version = 0 };
    }

    /// <summary>Builds the next version of the settings from new options.</summary>
    /// <inheritdoc cref="Of" path="/param"/>
    /// <inheritdoc cref="Of" path="/exception"/>
    internal GatewaySettings Next(GatewayOptions options, TimeProvider time, AccountFiles? files = null) =>
        (!options.Operator.IsUsed && HaveSameUsers(options, Options) ? new GatewaySettings(options, Authenticators) : Make(options, time, files, Accounts)) with
        {
            Version = Version + 1,
        };

    /// <summary>TLS for the port at which a client or a leaf has connected; null for no encryption.</summary>
    internal TlsHandshake? FindTls(ConnectOptions client) =>
        client.IsWebSocket ? WebSocketTls : client.IsLeaf ? LeafTls : client.MqttClient is null ? Tls : MqttTls;

    /// <summary>TLS for the connection to a cluster; null for no encryption.</summary>
    internal TlsHandshake? FindClusterTls(string cluster) => _clusterTls.GetValueOrDefault(cluster) ?? SuperClusterTls;

    /// <summary>A copy of these settings with new operator accounts.</summary>
    internal GatewaySettings With(OperatorAccounts accounts)
    {
        var options = accounts.ApplyTo(Options);
        return this with { Options = options, Authenticators = new ClientAuthenticators(options, accounts), Accounts = accounts, Version = Version + 1 };
    }

    private static bool HaveSameUsers(GatewayOptions one, GatewayOptions other) =>
        ReferenceEquals(one.Users, other.Users) && one.User == other.User && one.Password == other.Password && one.AuthToken == other.AuthToken
        && one.NoAuthUser == other.NoAuthUser && one.IsOpen == other.IsOpen && one.Tls is { MapUsers: true } == other.Tls is { MapUsers: true }
        && one.Mqtt.MapsUsers == other.Mqtt.MapsUsers
        && one.WebSocket.MapsUsers == other.WebSocket.MapsUsers && ReferenceEquals(one.Callout, other.Callout)
        && one.Leaves.Users.SequenceEqual(other.Leaves.Users) && one.Leaves.Tls?.MapUsers == other.Leaves.Tls?.MapUsers
        && one.TrustedProxies.SequenceEqual(other.TrustedProxies, StringComparer.Ordinal)
        && (one.Callout is null || NamesOf(one.Accounts).SetEquals(NamesOf(other.Accounts)));

    private static HashSet<string> NamesOf(IEnumerable<AccountOptions> accounts) => [.. accounts.Select(static account => account.Name)];
}
