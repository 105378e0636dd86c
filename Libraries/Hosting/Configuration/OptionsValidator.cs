using System.Buffers;
using System.Net;
using System.Net.Security;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Hosting.Configuration.Language;
using Bayou.Records;
using NATS.NKeys;

namespace Bayou.Hosting.Configuration;

/// <summary>The rules that concern more than one setting, or a setting's meaning rather than its type.</summary>
internal sealed class OptionsValidator(ConfigReport report, IDatabaseDriver? databases)
{
    private static readonly string[] BrokenCiphers = ["RC4", "DES", "NULL"];

    private static readonly SearchValues<char> NotInSubjects = SearchValues.Create(" \t\r\n");

    /// <summary>Checks every rule; violations go to the report.</summary>
    public void Validate(ServerOptions options)
    {
        ValidateGateway(options.Gateway);
        ValidateMonitoring(options);
        ValidateSystemAccount(options);
        ValidateCluster(options);
        ValidateLeaves(options);
        ValidateSuperCluster(options);
        ValidateStreaming(options.Streaming);
        ValidatePeers(options);
        ValidateRole(options);
        ValidateFaultTolerance(options);
        ValidatePostgres(options);
        ValidateSql(options);
        ValidateLimits(options.Streaming);
        ValidateDeadLetters(options.Streaming);
        ValidatePartitioning(options);
        ValidateMirror(options.Streaming, options.Gateway.JetStream.IsEnabled);
        ValidateTelemetry(options.Telemetry);
    }

    private void ValidateGateway(GatewayOptions gateway)
    {
        if (gateway.MaxPayloadBytes > gateway.MaxPendingBytes)
        {
            Add("max_payload", $"max_payload must be at most max_pending ({gateway.MaxPendingBytes}), not {gateway.MaxPayloadBytes}");
        }

        if (gateway.MonitoringPort is { } monitoring and not 0 && monitoring == gateway.Port)
        {
            Add("http_port", $"port and http_port are both {monitoring}: each needs a port of its own");
        }

        if (gateway.LameDuckGracePeriod >= gateway.LameDuckDuration)
        {
            Add(
                "lame_duck_grace_period",
                $"lame_duck_grace_period must be shorter than lame_duck_duration ({GoDuration.Format(gateway.LameDuckDuration)}), not "
                    + GoDuration.Format(gateway.LameDuckGracePeriod));
        }

        ValidateSecrets(gateway);
        ValidateAccounts(gateway);
        if (gateway.Callout is { } callout)
        {
            ValidateCallout(gateway, callout);
        }

        if (gateway.AllowRemoteAdministration)
        {
            RequireAdministrator("bayou.remote_admin", "remote_admin", gateway);
        }

        ValidateDashboard(gateway);
        if (gateway.Tls is { } tls)
        {
            ValidateTls("tls", tls, gateway.Ocsp);
        }

        ValidateWebSocket(gateway);
        ValidateMqtt(gateway);
        RequirePositive("ping_interval", gateway.PingInterval);
        RequirePositive("write_deadline", gateway.WriteDeadline);
        RequirePositive("authorization.timeout", gateway.AuthTimeout);
    }

    /// <summary>Warns if <c>https_port</c> has no effect.</summary>
    private void ValidateMonitoring(ServerOptions options)
    {
        if (options.SecureMonitoringPort is null || options.Gateway.IsMonitoringEncrypted)
        {
            return;
        }

        var location = report.LocationOf("https_port") is var place && place == SourceLocation.None ? report.LocationOf("https") : place;
        report.AddWarning(location, options.Gateway.Tls is null
            ? "https_port has no effect without tls, whose certificate it uses"
            : "https_port has no effect beside http_port: remove one of them");
    }

    private void ValidateSystemAccount(ServerOptions options)
    {
        if (options is { HasNoSystemAccount: true, Gateway.SystemAccount: AccountNames.System }
            && options.Gateway.Users.Any(static user => user.Account == AccountNames.System))
        {
            Add("no_system_account", $"no_system_account excludes users in {AccountNames.System}, who would be administrators");
        }
    }

    private void ValidateWebSocket(GatewayOptions gateway)
    {
        if (gateway.WebSocket is not { Port: { } port } webSocket)
        {
            return;
        }

        if (port != 0 && (port == gateway.Port || port == gateway.MonitoringPort))
        {
            Add("websocket.port", $"websocket.port {port} is also port or http_port: each needs a port of its own");
        }

        if (webSocket.Tls is { } tls)
        {
            ValidateTls("websocket.tls", tls, gateway.Ocsp);
        }
        else if (!webSocket.NoTls)
        {
            Add("websocket", "websocket needs a tls block, or no_tls: true for connections without encryption");
        }

        ValidateLogin(gateway, "websocket", webSocket.User, webSocket.Password, webSocket.AuthToken, webSocket.NoAuthUser);
        if (webSocket.JwtCookie is not null && !gateway.Operator.IsUsed)
        {
            Add("websocket.jwt_cookie", "websocket.jwt_cookie needs an operator, whose accounts sign such users");
        }

        RequirePositive("websocket.ping_interval", webSocket.PingInterval ?? gateway.PingInterval);
        RequirePositive("websocket.authorization.timeout", webSocket.AuthTimeout ?? gateway.AuthTimeout);
    }

    private void ValidateMqtt(GatewayOptions gateway)
    {
        if (gateway.Mqtt is not { Port: { } port } mqtt)
        {
            return;
        }

        if (port != 0 && (port == gateway.Port || port == gateway.MonitoringPort || port == gateway.WebSocket.Port))
        {
            Add("mqtt.port", $"mqtt.port {port} is also port, http_port or websocket.port: each needs a port of its own");
        }

        if (mqtt.Tls is { } tls)
        {
            ValidateTls("mqtt.tls", tls, gateway.Ocsp);
        }

        ValidateLogin(gateway, "mqtt", mqtt.User, mqtt.Password, mqtt.AuthToken, mqtt.NoAuthUser);
        RequirePositive("mqtt.authorization.timeout", mqtt.AuthTimeout ?? gateway.AuthTimeout);
    }

    /// <summary>Checks the credentials that the clients of one port give in place of those of other clients.</summary>
    private void ValidateLogin(GatewayOptions gateway, string port, string? user, string? password, string? token, string? guest)
    {
        var block = $"{port}.authorization";
        if (token == "" || password == "")
        {
            Add(block, $"password or token of {block} is empty");
        }

        if (user is null && password is not null)
        {
            Add(block, $"{block} needs a user for its password");
        }

        if (user is not null && token is not null)
        {
            Add(block, $"{block} can have user or token, not both");
        }

        if (gateway.Users.Count > 0 && (user ?? token) is not null)
        {
            Add(block, $"{block} cannot have user or token beside the users of authorization or accounts");
        }

        if (guest is not null && !gateway.Users.Any(known => known.Name == guest))
        {
            Add($"{port}.no_auth_user", $"{port}.no_auth_user must be a user of authorization or accounts, not \"{guest}\"");
        }
    }

    /// <summary>Refuses empty secrets, which would let everybody in. A start script with an unset variable produces them.</summary>
    private void ValidateSecrets(GatewayOptions gateway)
    {
        if (gateway.AuthToken is "")
        {
            Add("authorization.token", "authorization.token is empty, and everybody could connect");
        }

        if (gateway.Password is "")
        {
            Add("authorization.password", "authorization.password is empty");
        }

        // The no_auth_user may have an empty password: clients without credentials log in as that user, so its password protects nothing.
        if (gateway.Tls is not { MapUsers: true } && gateway.Users.FirstOrDefault(user => user.Password is "" && user.Name != gateway.NoAuthUser) is { } open)
        {
            Add("authorization.users", $"password of user \"{open.Name}\" is empty");
        }

        if (gateway.Users.GroupBy(static user => user.Name).FirstOrDefault(static group => group.Count() > 1)?.First() is { } twice)
        {
            Add("accounts", $"{(twice.IsKey ? "nkey" : "user")} \"{twice.Name}\" is defined twice");
        }

        if (gateway is { NoAuthUser: { } guest, Operator.IsUsed: false } && !gateway.Users.Any(user => user.Name == guest))
        {
            Add("no_auth_user", $"no_auth_user: \"{guest}\" " + (gateway.Users.Count == 0
                ? "present, but users/nkeys are not defined"
                : "not present as user or nkey in authorization block or account configuration"));
        }

        if (gateway is { IsLoginRequired: false, Password: not null })
        {
            report.AddWarning(report.LocationOf("authorization.password"), "authorization.password has no effect without user, and everybody can connect");
        }
    }

    /// <summary>Checks the auth callout. As with nats-server, a missing account or user of the service is only a warning.</summary>
    private void ValidateCallout(GatewayOptions gateway, CalloutOptions callout)
    {
        const string Block = "authorization.auth_callout";
        if (gateway.Operator.IsUsed)
        {
            Add(Block, "auth_callout cannot be used with operator, whose accounts have it in their JWTs");
            return;
        }

        if (callout.AllowedAccounts.FirstOrDefault(name => !HasAccount(gateway, name)) is { } unknown)
        {
            Add($"{Block}.allowed_accounts", $"allowed_accounts must be some of the accounts, not \"{unknown}\"");
        }

        if (callout.Account is not (AccountNames.Global or AccountNames.System) && !HasAccount(gateway, callout.Account))
        {
            report.AddWarning(report.LocationOf($"{Block}.account"), $"auth_callout lets nobody in: there is no account \"{callout.Account}\"");
        }

        foreach (var user in callout.AuthUsers.Where(name => name != gateway.User && !gateway.Users.Any(user => user.Name == name)))
        {
            report.AddWarning(report.LocationOf($"{Block}.auth_users"), $"auth_users has \"{user}\", who is no user of authorization or accounts");
        }
    }

    private static bool HasAccount(GatewayOptions gateway, string name) => gateway.Accounts.Any(account => account.Name == name);

    private void ValidateAccounts(GatewayOptions gateway)
    {
        if (gateway.Operator.IsUsed)
        {
            foreach (var problem in OperatorRules.Check(gateway))
            {
                Add("operator", problem);
            }

            return;
        }

        if (gateway.Operator.Sentinel is not null)
        {
            report.AddWarning(report.LocationOf("default_sentinel"), "default_sentinel has no effect without operator");
        }

        if (gateway.SystemAccount != AccountNames.System && !gateway.Accounts.Any(account => account.Name == gateway.SystemAccount))
        {
            Add("system_account", $"system_account must be one of the accounts, not \"{gateway.SystemAccount}\"");
        }

        foreach (var problem in AccountRules.Check(gateway.Accounts))
        {
            Add("accounts", problem);
        }

        foreach (var problem in AccountRules.CheckMappings(gateway.Mappings))
        {
            Add("mappings", problem);
        }
    }

    private void ValidateTls(string block, TlsOptions tls, OcspMode ocsp)
    {
        RequirePositive($"{block}.timeout", tls.Timeout);
        if (tls is { ChecksRevocation: true, VerifyClients: false, MapUsers: false })
        {
            Add($"{block}.ocsp_peer", $"{block}.ocsp_peer needs verify: true");
        }

        if (tls is { Store.Location: not null, IsStoreUsed: false })
        {
            report.AddWarning(report.LocationOf($"{block}.cert_store"), $"{block}.cert_store has no effect beside certificates in files");
        }

        if (!HasCertificate(block, tls))
        {
            return;
        }

        try
        {
            WarnAboutStapling(block, TlsCertificates.Load(tls), ocsp);
            WarnAboutCiphers(block, tls);
        }
        catch (InvalidDataException e)
        {
            Add(block, e.Message);
        }
    }

    private bool HasCertificate(string block, TlsOptions tls)
    {
        if (tls.IsStoreUsed)
        {
            if (!OperatingSystem.IsWindows())
            {
                Add($"{block}.cert_store", $"{block}.cert_store is for Windows: use cert_file and key_file");
            }

            return OperatingSystem.IsWindows();
        }

        if (tls is { CertificateFile: "", KeyFile: "", MoreCertificates.Count: > 0 })
        {
            return true;
        }

        if (tls.CertificateFile.Length == 0)
        {
            Add(block, $"{block}.cert_file is missing");
        }

        if (tls.KeyFile.Length == 0)
        {
            Add(block, $"{block}.key_file is missing");
        }

        return tls.CertificateFile.Length > 0 && tls.KeyFile.Length > 0;
    }

    private void WarnAboutStapling(string block, TlsCertificates certificates, OcspMode ocsp)
    {
        foreach (var (certificate, chain) in certificates.Own)
        {
            var isDemanded = Revocation.IsStapleDemanded(certificate);
            var problem = (ocsp, isDemanded) switch
            {
                (OcspMode.Never, true) => "demands OCSP stapling, and clients may refuse it without: set ocsp: true",
                (OcspMode.Never, _) or (not OcspMode.Always, false) => null,
                _ when !Revocation.HasResponder(certificate) => "names no OCSP responder, so ocsp has no effect on it",
                _ when Revocation.FindRoot(certificate, [.. chain, .. certificates.Roots ?? []]) is null =>
                    "comes without its issuer, so ocsp has no effect on it: add that to cert_file or ca_file",
                _ => null,
            };
            if (problem is not null)
            {
                report.AddWarning(report.LocationOf(block), $"the certificate \"{certificate.Subject}\" of {block} {problem}");
            }
        }
    }

    private void WarnAboutCiphers(string block, TlsOptions tls)
    {
        if (!tls.AllowsInsecureCipherSuites && tls.CipherSuites.Where(IsInsecure).ToList() is [var first, ..])
        {
            report.AddWarning(
                report.LocationOf($"{block}.cipher_suites"),
                $"{block}.cipher_suites has {first}, which is insecure: remove it, or set allow_insecure_cipher_suites: true");
        }

        if (tls.Curves.Count > 0 && CurveProbe.FindOthers(new TlsHandshake(tls), tls.Curves) is { Count: > 0 } others)
        {
            report.AddWarning(
                report.LocationOf($"{block}.curve_preferences"),
                $"{block}.curve_preferences does not have {string.Join(", ", others)}, which the TLS library of the system takes all the same: remove them in "
                    + "its configuration, on Linux from Groups in openssl.cnf");
        }
    }

    /// <summary>Whether a suite of TLS 1.2 lacks forward secrecy or has a broken cipher.</summary>
    private static bool IsInsecure(TlsCipherSuite suite) => suite.ToString() is var name && name.Contains("_WITH_", StringComparison.Ordinal)
        && (!name.Contains("DHE_", StringComparison.Ordinal) || Array.Exists(BrokenCiphers, cipher => name.Contains(cipher, StringComparison.Ordinal)));

    private void RequireAdministrator(string path, string what, GatewayOptions gateway)
    {
        if (AdministratorCredentials.AnybodyHas(gateway))
        {
            return;
        }

        Add(path, gateway.IsLoginRequired
            ? $"{what} needs an administrator: a user without restrictions in authorization.users"
            : $"{what} needs an authorization block: administrators log in with its user or token");
    }

    private void ValidateDashboard(GatewayOptions gateway)
    {
        if (gateway is { Dashboard: { } dashboard, DashboardViewer: null } && !IPAddress.IsLoopback(dashboard.Address))
        {
            RequireAdministrator("bayou.dashboard", $"a dashboard on {dashboard.Address}", gateway);
        }

        if (gateway.DashboardViewer is { User: "" } or { Password: "" })
        {
            Add("bayou.dashboard_viewer", "dashboard_viewer needs a user and a password");
        }

        if (gateway.DashboardTls is { } tls)
        {
            ValidateTls("bayou.dashboard_tls", tls, gateway.Ocsp);
        }
    }

    private void ValidateCluster(ServerOptions options)
    {
        if (options.Cluster.Routes.Count > 0 && options is { ClusterPort: null, Gateway.Cluster: null })
        {
            var location = report.LocationOf("cluster.routes");
            if (location.Source.StartsWith("flag ", StringComparison.Ordinal))
            {
                report.AddError(location, "routes need an address for other servers: add --cluster nats://host:port");
            }
            else
            {
                report.AddWarning(location, "cluster.routes has no effect without cluster.listen or cluster.port");
            }
        }

        if (options.ClusterPort is { } port and not 0 && (port == options.Gateway.Port || port == options.Gateway.MonitoringPort))
        {
            Add("cluster.port", $"cluster.port {port} is also port or http_port: each needs a port of its own");
        }

        if (options.Cluster.Password is "")
        {
            Add("cluster.authorization.password", "cluster.authorization.password is empty");
        }

        if (options.Cluster.Tls is { Mode: not ClusterTlsMode.Require } and ({ MapUsers: true } or { ChecksKnownUrls: true }))
        {
            Add("cluster.tls.mode", "certificates can be the login of servers only with cluster.tls.mode require: a call in plain has none");
        }

        RequirePositive("cluster.authorization.timeout", options.Cluster.AuthTimeout);
        if (options.Cluster.Tls is { } tls)
        {
            ValidateTls("cluster.tls", tls with { VerifyClients = true }, options.Gateway.Ocsp);
        }
    }

    private void ValidateLeaves(ServerOptions options)
    {
        var (gateway, leaves) = (options.Gateway, options.Gateway.Leaves);
        if (gateway.Uplink.IsUsed && report.LocationOf("leafnodes") is var block && block != SourceLocation.None)
        {
            report.AddWarning(block, "leafnodes has no effect beside nats_server_url: this server is a client of that system");
        }

        RequireOwnPort("leafnodes", leaves.Host, leaves.Port, options);
        if (leaves is { Port: not null, Tls: { } tls })
        {
            ValidateTls("leafnodes.tls", tls, gateway.Ocsp);
        }

        var named = leaves.Users.Select(static user => user.Account).Concat(leaves.Remotes.Select(static remote => remote.Account)).Append(leaves.Account);
        foreach (var name in named.Where(name => !gateway.Operator.IsUsed && !IsKnown(name)).Distinct(StringComparer.Ordinal))
        {
            Add("leafnodes", $"leafnodes names the account \"{name}\", which is none of the accounts");
        }

        if (gateway.Operator.IsUsed && leaves.Remotes.Any(static remote => UserKey.TryParse(remote.Account, PrefixByte.Account) is null))
        {
            Add("leafnodes.remotes", "with operator, each remote needs an account: the public key of one, which begins with A");
        }

        if (!gateway.JetStream.IsEnabled && leaves.Remotes.Any(static remote => remote.Forward is not null))
        {
            Add("leafnodes.remotes", "forward keeps its messages in a stream: enable jetstream");
        }

        foreach (var remote in leaves.Remotes.Where(static remote => remote.Forward is not null))
        {
            var account = gateway.Accounts.FirstOrDefault(known => known.Name == remote.Account && known.Name != AccountNames.Global);
            if (account is { Storage: null or [] })
            {
                Add("leafnodes.remotes", $"forward keeps its messages in a stream: enable jetstream in the account \"{account.Name}\"");
            }
            else if (account?.Storage is [{ MaxFileBytes: > 0 and var room }] && remote.Forward!.MaxBytes > room)
            {
                Add("leafnodes.remotes", $"forward needs a max_bytes of at most {room}, the max_file of the account \"{account.Name}\"");
            }
        }

        foreach (var name in gateway.DefaultDomains.Keys.Where(name => name == gateway.SystemAccount || (!gateway.Operator.IsUsed && !IsKnown(name))))
        {
            Add("default_js_domain", $"default_js_domain names \"{name}\", which is the system account or none of the accounts");
        }

        bool IsKnown(string name) => name is AccountNames.Global or AccountNames.System || HasAccount(gateway, name);
    }

    private void ValidateSuperCluster(ServerOptions options)
    {
        var own = options.Gateway.SuperCluster;
        if (!own.IsUsed)
        {
            if (own.Name.Length > 0)
            {
                Add("gateway", $"gateway needs a port: write port: {SuperClusterOptions.DefaultPort} into it");
            }
            else if (report.LocationOf("gateway") is var block && block != SourceLocation.None)
            {
                report.AddWarning(block, $"gateway has no effect {(options.Gateway.Uplink.IsUsed ? "beside nats_server_url" : "without name and port")}");
            }

            return;
        }

        if (!SuperClusterMesh.IsName(own.Name))
        {
            Add("gateway", $"gateway needs the name of this cluster, without spaces: write name: {options.Cluster.Name ?? "east"} into it");
        }
        else if (options.Cluster.Name is { } cluster && cluster != own.Name)
        {
            Add("gateway.name", $"gateway.name must be the name of the cluster: write name: {cluster}");
        }

        RequireOwnPort("gateway", own.Host, own.Port, options, (options.Gateway.Leaves.Host, options.Gateway.Leaves.Port));
        if (own is { User: not null, Password: null or "", Tls: not { MapUsers: true } } or { User: null, Password: not null })
        {
            Add("gateway.authorization", "gateway.authorization needs a user and a password that is not empty");
        }

        if (own.Tls is { } tls)
        {
            ValidateTls("gateway.tls", tls with { VerifyClients = true }, options.Gateway.Ocsp);
        }

        foreach (var other in own.Clusters)
        {
            if (!SuperClusterMesh.IsName(other.Name) || other.Urls.Count == 0)
            {
                Add("gateway.gateways", "each of the gateways needs a name without spaces and a URL: { name: west, url: \"nats://host:7222\" }");
            }
            else if (other.Tls is { } called)
            {
                ValidateTls("gateway.gateways.tls", called with { VerifyClients = true }, options.Gateway.Ocsp);
            }
        }
    }

    private void RequireOwnPort(string block, IPAddress host, int? port, ServerOptions options, params (IPAddress Host, int? Port)[] more)
    {
        var gateway = options.Gateway;
        (IPAddress Host, int? Port)[] others =
        [
            (gateway.Host, gateway.Port), (gateway.MonitoringHost ?? gateway.Host, gateway.MonitoringPort), (gateway.WebSocket.Host, gateway.WebSocket.Port),
            (gateway.Cluster?.Host ?? IPAddress.Any, options.ClusterPort), .. more,
        ];
        if (port is not (null or 0)
            && Array.Exists(others, other => other.Port == port && (other.Host.Equals(host) || other.Host.Equals(IPAddress.Any) || host.Equals(IPAddress.Any))))
        {
            Add(block, $"{block}.port {port} is also another port of this server: each needs one of its own");
        }
    }

    private void ValidateStreaming(StreamingOptions streaming)
    {
        if (streaming.ClusterId.Length == 0)
        {
            Add("streaming.cluster_id", "cluster_id is empty");
        }
        else if (!IsLiteralSubject(streaming.ClusterId))
        {
            Add("streaming.cluster_id", $"cluster_id must be a name without spaces, '/' and wildcards, not \"{streaming.ClusterId}\"");
        }

        if (!IsLiteralSubject(streaming.DiscoverPrefix))
        {
            Add("streaming.discover_prefix", $"discover_prefix must be a subject without wildcards, not \"{streaming.DiscoverPrefix}\"");
        }

        if (streaming.Store == StoreKind.File && streaming.Directory.Length == 0)
        {
            Add("streaming.dir", "dir is empty: a store of type FILE needs a directory");
        }

        if (streaming.Encrypt && streaming.EncryptionKey.Length == 0)
        {
            Add("streaming.encrypt", $"encrypt needs a key: encryption_key, or {ServerConfiguration.KeyVariable} in the environment");
        }

        RequirePositive("streaming.hb_interval", streaming.HeartbeatInterval);
        RequirePositive("streaming.hb_timeout", streaming.HeartbeatTimeout);
        RequirePositive("bayou.request_timeout", streaming.RequestTimeout);
        RequirePositive("bayou.majority_timeout", streaming.MajorityTimeout);
    }

    private void ValidatePeers(ServerOptions options)
    {
        if (options.Replicas % 2 == 0)
        {
            Add("bayou.replicas", $"replicas must be 1, 3 or 5, not {options.Replicas}");
        }

        if (options.Peers is not { } peers)
        {
            return;
        }

        if (options.Streaming.Store == StoreKind.Memory)
        {
            Add("streaming.store", "store must be FILE in a cluster, not MEMORY");
        }

        if (peers.NodeId.Length == 0 && peers.Peers.Count > 0)
        {
            Add("streaming.cluster", "node_id is missing: a cluster with peers needs the name of this server");
        }
        else if (peers.NodeId.Length > byte.MaxValue)
        {
            Add("streaming.cluster.node_id", $"node_id must have at most {byte.MaxValue} characters, not {peers.NodeId.Length}");
        }

        if (peers.Peers.GroupBy(peer => peer, StringComparer.Ordinal).FirstOrDefault(group => group.Count() > 1) is { } twice)
        {
            Add("streaming.cluster.peers", $"peers has \"{twice.Key}\" twice");
        }

        if (peers.Peers.Any(peer => peer.Length == 0))
        {
            Add("streaming.cluster.peers", "peers has an empty name");
        }

        if (peers.Bootstrap && peers.Peers.Count > 0)
        {
            Add("streaming.cluster.bootstrap", "a cluster can have bootstrap or peers, not both: remove bootstrap");
        }

        if (options.Cluster.Tls is { CaFile: "", PinnedKeys.Count: 0 })
        {
            Add("cluster.tls",
                "cluster.tls needs ca_file or pinned_certs: with the certificate authorities of the system any server could join");
        }

        (string Name, int Port)[] ports =
            [("peer_port", options.PeerPort), ("silo_port", options.SiloPort), ("gateway_port", options.GatewayPort), ("cluster", options.ClusterPort ?? 0)];
        if (ports.Where(static port => port.Port > 0).GroupBy(static port => port.Port).FirstOrDefault(static group => group.Count() > 1) is { } shared)
        {
            var names = string.Join(" and ", shared.Select(static port => port.Name));
            Add($"bayou.{shared.First().Name}", $"{names} are both {shared.Key}: each needs a port of its own");
        }

        if (options.Gateway.Cluster is null && peers.Peers.Count > 0)
        {
            Add("streaming.cluster.peers",
                "peers cannot be reached: add a cluster block with listen and routes beside streaming, or streaming.nats_server_url");
        }
    }

    /// <summary>Checks a gateway's options. It has clients but no store, so settings for channels belong to the servers behind it.</summary>
    private void ValidateRole(ServerOptions options)
    {
        if (options.Role != ServerRole.Gateway)
        {
            return;
        }

        if (options.Gateway.Cluster is not { Routes.Count: > 0 })
        {
            Add("bayou.role", "a gateway needs a cluster block with listen and routes, to reach its servers");
        }

        if (options.Peers is not null)
        {
            Add("streaming.cluster", "a gateway stores no channels: remove streaming.cluster");
        }

        if (options.Streaming.IsPartitioned)
        {
            Add("streaming.partitioning", "a gateway stores no channels: remove partitioning");
        }

        if (options.Streaming.Mirror is not null)
        {
            Add("bayou.mirror", "a gateway stores no channels: move bayou.mirror to its servers");
        }

        if (options.Gateway.Uplink.IsUsed)
        {
            Add("streaming.nats_server_url", "a gateway cannot serve the clients of other NATS servers: remove nats_server_url");
        }

        if (options.Streaming.FaultToleranceGroup.Length > 0)
        {
            Add("streaming.ft_group", "a gateway stores no channels: remove ft_group");
        }

        if (options.Gateway.Dashboard is not null)
        {
            Add("bayou.dashboard", "a gateway has no dashboard: move bayou.dashboard to its servers");
        }
    }

    private void ValidateSql(ServerOptions options)
    {
        if (options.Streaming.Store != StoreKind.Sql)
        {
            return;
        }

        if (options.Sql.Driver != "postgres")
        {
            Add("streaming.sql.driver", $"driver must be postgres, not \"{options.Sql.Driver}\"");
        }

        if (options.Peers is not null)
        {
            Add("streaming.store",
                "store must be FILE in a cluster, not SQL; for standby servers on one database, use ft_group instead of a cluster");
        }

        if (options.Sql.Source.Length == 0)
        {
            Add("streaming.sql.source", $"a store of type SQL needs a database: sql.source, or {ServerConfiguration.PostgresVariable} in the environment");
        }
        else if (databases?.FindMistakeInSource(options.Sql.Source) is { } mistake)
        {
            Add("streaming.sql.source", mistake);
        }
    }

    private void ValidatePostgres(ServerOptions options)
    {
        if (!options.UsesPostgres)
        {
            return;
        }

        if (options.Peers is null)
        {
            Add("bayou.metadata", "metadata: postgres needs a cluster: add streaming.cluster, or remove metadata");
        }

        if (options.Postgres.Length == 0)
        {
            Add("bayou.metadata",
                $"metadata: postgres needs a connection string: bayou.postgres, or {ServerConfiguration.PostgresVariable} in the environment");
        }
        else if (databases?.FindMistakeInConnection(options.Postgres) is { } mistake)
        {
            Add("bayou.postgres", $"postgres is not a valid connection string: {mistake}");
        }
    }

    private void ValidateFaultTolerance(ServerOptions options)
    {
        if (options.Streaming.FaultToleranceGroup.Length == 0)
        {
            return;
        }

        if (options.Streaming.Store == StoreKind.Memory)
        {
            Add("streaming.ft_group", "store must be FILE or SQL with ft_group, not MEMORY");
        }

        if (options.Peers is not null)
        {
            Add("streaming.ft_group",
                "ft_group cannot be used in a streaming cluster, which has its own failover: remove ft_group");
        }

        if (options.Streaming.IsPartitioned)
        {
            Add("streaming.ft_group", "ft_group cannot be used with partitioning");
        }
    }

    private void ValidateLimits(StreamingOptions streaming)
    {
        RequireNotNegative("streaming.store_limits.max_age", streaming.Limits.MaxAge);
        RequireNotNegative("streaming.store_limits.max_inactivity", streaming.Limits.MaxInactivity);
        foreach (var name in streaming.ChannelLimits.Keys.Where(name => !IsChannelName(name, allowWildcards: true)))
        {
            Add($"channels {name}", InvalidChannel(name));
        }

        foreach (var name in streaming.ChannelPolicies.Keys.Where(name => !IsChannelName(name, allowWildcards: true)))
        {
            Add($"bayou.channels {name}", InvalidChannel(name));
        }

        var literals = streaming.ChannelLimits.Keys.Count(name => IsChannelName(name, allowWildcards: false));
        if (streaming.MaxChannels > 0 && literals > streaming.MaxChannels)
        {
            Add(
                "streaming.store_limits.channels",
                $"channels names {literals} channels, but max_channels is {streaming.MaxChannels}");
        }
    }

    private void ValidateDeadLetters(StreamingOptions streaming)
    {
        foreach (var (name, policy) in streaming.ChannelPolicies)
        {
            if (policy.DeadLetters is not { Value: var target })
            {
                continue;
            }

            var path = $"bayou.channels {name}";
            if (policy.MaxDeliveries == 0)
            {
                Add(path, $"dead_letters of \"{name}\" needs max_deliveries");
            }
            else if (!IsChannelName(target, allowWildcards: false))
            {
                Add(path, $"dead_letters of \"{name}\" must be the name of one channel, not \"{target}\"");
            }
            else if (streaming.IsPartitioned && !streaming.ChannelLimits.Keys.Any(pattern => Wildcards.Covers(pattern, target)))
            {
                Add(path, $"dead_letters of \"{name}\" must be a channel of this server in store_limits.channels, not \"{target}\"");
            }
            else if (FindReturn(streaming, policy) is { } channel)
            {
                Add(path,
                    $"dead_letters of \"{name}\" come back to it through \"{channel}\": add an entry \"{channel}\" without dead_letters");
            }
        }
    }

    /// <summary>
    /// Follows dead letters from channel to channel, and returns the first channel to which the same policy applies again; null if there is none.
    /// </summary>
    private static ChannelName? FindReturn(StreamingOptions streaming, ChannelPolicy policy)
    {
        var seen = new HashSet<ChannelName>();
        for (var next = policy.DeadLetters; next is { } channel && seen.Add(channel);)
        {
            var following = ChannelPolicyResolver.Resolve(streaming, channel.Value);
            if (ReferenceEquals(following, policy))
            {
                return channel;
            }

            next = following.DeadLetters;
        }

        return null;
    }

    private void ValidatePartitioning(ServerOptions options)
    {
        if (!options.Streaming.IsPartitioned)
        {
            return;
        }

        if (options.Streaming.ChannelLimits.Count == 0)
        {
            Add("streaming.partitioning", "partitioning needs channels: name them in store_limits.channels");
        }

        if (options.Peers is not null)
        {
            Add("streaming.partitioning", "partitioning cannot be used in a streaming cluster");
        }
    }

    private void ValidateMirror(StreamingOptions streaming, bool hasJetStream)
    {
        if (streaming.Mirror is not { } mirror)
        {
            return;
        }

        if (mirror.Servers.Count == 0)
        {
            Add("bayou.mirror", "mirror.servers is missing");
        }

        if (mirror.CopiesStreams ? !hasJetStream : mirror.Accounts.Count > 0 || mirror.CaFile is not null)
        {
            Add("bayou.mirror", mirror.CopiesStreams
                ? "mirror.jetstream needs JetStream on this server"
                : "mirror.accounts and mirror.ca_file are for streams: add \"jetstream: true\" to the block");
        }

        if (mirror is { CopiesChannels: true, Monitoring: null } && mirror.Channels.Any(static channel => channel.AsSpan().ContainsAny('*', '>')))
        {
            Add("bayou.mirror", "mirror.monitoring is missing: the mirror finds channels for a pattern there");
        }

        if (streaming.IsPartitioned)
        {
            Add("bayou.mirror", "mirror cannot be used with partitioning");
        }
    }

    /// <summary>Checks that OpenTelemetry can count the interval in milliseconds.</summary>
    private void ValidateTelemetry(TelemetryOptions telemetry)
    {
        if (telemetry.Interval < TimeSpan.FromMilliseconds(1) || telemetry.Interval > TimeSpan.FromDays(1))
        {
            Add("bayou.telemetry.interval", $"bayou.telemetry.interval must be between 1ms and 24h, not {GoDuration.Format(telemetry.Interval)}");
        }
    }

    private void RequirePositive(string path, TimeSpan value)
    {
        if (value <= TimeSpan.Zero)
        {
            Add(path, $"{path} must be above zero, not {GoDuration.Format(value)}");
        }
    }

    private void RequireNotNegative(string path, TimeSpan value)
    {
        if (value < TimeSpan.Zero)
        {
            Add(path, $"{path} must be at least 0s, not {GoDuration.Format(value)}");
        }
    }

    private void Add(string path, string message)
    {
        // In a file without a streaming block the streaming keys stand at the top.
        var location = report.LocationOf(path);
        report.AddError(location == SourceLocation.None ? report.LocationOf(path.Replace("streaming.", "", StringComparison.Ordinal)) : location, message);
    }

    private static string InvalidChannel(string name) =>
        $"invalid channel name \"{name}\": it must be tokens separated by dots, without '/'; a wildcard is a whole token, and '>' the last one";

    private static bool IsLiteralSubject(string text) =>
        IsChannelName(text, allowWildcards: false) && !text.AsSpan().ContainsAny(NotInSubjects);

    /// <summary>The rule of NATS Streaming: tokens between dots, no slash; a wildcard is a token of its own, '>' the last.</summary>
    private static bool IsChannelName(string name, bool allowWildcards) =>
        ChannelPattern.IsValid(name) && !name.Contains('/', StringComparison.Ordinal) && (allowWildcards || !name.AsSpan().ContainsAny('*', '>'));
}
