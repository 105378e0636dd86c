using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>Describes this server to those of other clusters, and reads their descriptions.</summary>
internal sealed class ClusterDescription(
    CurrentSettings settings, ServerIdentity identity, AdvertisedAddresses addresses, RouteMesh? mesh = null, StreamingOptions? streaming = null)
{
    private HostPort? _address;

    public StreamingOptions? Streaming => streaming;

    /// <summary>The address that other clusters are told. Known once the server listens.</summary>
    public HostPort Address => _address ??= addresses.FindSuperClusterAddress();

    /// <summary>The addresses of this server and of the others in its cluster.</summary>
    public string[] Urls =>
    [
        .. (mesh?.Routes ?? []).Select(static route => route.Remote?.GatewayUrl).OfType<string>().Append(Address.ToString())
            .Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal),
    ];

    private SuperClusterOptions Own => settings.Options.SuperCluster;

    private bool HasJetStream => settings.Options.JetStream.IsEnabled && streaming is not { FaultToleranceGroup.Length: > 0 };

    public ClusterInfo Describe() => new()
    {
        ServerId = identity.Id,
        ServerName = identity.Name,
        Version = ServerIdentity.NatsVersion,
        Proto = ClusterInfo.TracingProtocol,
        Host = Address.Host,
        Port = Address.Port,
        Headers = !settings.Options.NoHeaderSupport,
        AuthRequired = Own.User is not null,
        TlsRequired = Own.Tls is not null,
        TlsVerify = Own.Tls is not null,
        MaxPayload = settings.Options.MaxPayloadBytes,
        Gateway = Own.Name,
        GatewayUrl = Address.ToString(),
        GatewayUrls = Urls,
        GatewayNrp = true,
        GatewayIom = true,
        Bayou = new(ServerIdentity.BayouVersion, HasJetStream, settings.Options.JetStream.Domain, streaming?.ClusterId),
    };

    /// <summary>This server's CONNECT, with the credentials of a URL or else its own.</summary>
    public ClusterConnect Introduce(RouteUrl? login, bool isEncrypted) => new()
    {
        Gateway = Own.Name,
        Name = identity.Id,
        User = login is null ? Own.User : login.User,
        Pass = login is null ? Own.Password : login.Password,
        TlsRequired = isEncrypted,
    };

    /// <summary>The INFO that names a third cluster.</summary>
    public ClusterInfo Name(string cluster, IReadOnlyList<string> urls) =>
        new() { ServerId = identity.Id, GatewayCmd = ClusterInfo.Gossip, Gateway = cluster, GatewayUrls = urls };

    /// <summary>Why the server of an INFO cannot be joined; null if it can.</summary>
    public string? FindMismatch(ClusterInfo info) =>
        !info.GatewayIom || !info.GatewayNrp ? "it is older than nats-server 2.9, and expects messages that it has not asked for"
        : info.Gateway == Own.Name ? $"it is of this server's own cluster \"{Own.Name}\": give each cluster a gateway.name of its own"
        : info.ServerName == identity.Name || Array.Exists(mesh?.Routes ?? [], route => route.RemoteName is { } name && name == info.ServerName)
            ? "a server of this cluster has the same name: give each server of the super-cluster a server_name of its own"
        : null;

    public ClusterTerms TermsOf(ClusterInfo info) => new()
    {
        Cluster = info.Gateway!,
        ServerId = info.ServerId ?? "",
        ServerName = info.ServerName ?? info.ServerId ?? "",
        IsBayou = info.Bayou is not null,
        IsOlder = ServerIdentity.IsBeforeLevel5(info.Bayou?.Version),
        HasJetStream = info.Bayou is { Jetstream: true },
        Domain = info.Bayou?.Domain ?? "",
        StreamingId = info.Bayou?.StreamingId,
        SharesJetStream = HasJetStream && info.Bayou is { Jetstream: true } && IsOfOwnDomain(info),
        BorrowsJetStream = HasJetStream && info.Bayou is { Jetstream: false } && IsOfOwnDomain(info),
        LendsJetStream = !settings.Options.JetStream.IsEnabled && info.Bayou is null or { Jetstream: true } && IsOfOwnDomain(info),
        TakesHeaders = info.Headers && !settings.Options.NoHeaderSupport,
        TakesTraces = info.Proto >= ClusterInfo.TracingProtocol,
    };

    private bool IsOfOwnDomain(ClusterInfo info) => (info.Bayou?.Domain ?? "") == (settings.Options.JetStream.Domain ?? "");
}
