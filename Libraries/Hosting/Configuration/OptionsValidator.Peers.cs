using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration.Language;
using NATS.NKeys;

namespace Bayou.Hosting.Configuration;

/// <summary>Other servers: the cluster, leaves and regions, and the role of this one among them.</summary>
internal sealed partial class OptionsValidator
{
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

        if (gateway.Operator.IsUsed && leaves.Users.Count > 0)
        {
            report.AddWarning(
                report.LocationOf("leafnodes"),
                "the users of leafnodes.authorization let leaves in, in place of the operator: no leaf can log in with a JWT. Remove them");
        }

        if (gateway.Operator.IsUsed && leaves.Account != AccountNames.Global)
        {
            report.AddWarning(
                report.LocationOf("leafnodes.authorization.account"),
                "leafnodes.authorization.account has no effect with operator: a leaf joins the account of its JWT");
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
}
