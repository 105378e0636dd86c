using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Records;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>Describes this server to the servers at the other end of its leaf connections.</summary>
internal sealed class LeafDescription(
    CurrentSettings settings, ServerIdentity identity, AdvertisedAddresses addresses, ClientUrls clientUrls, ConnectionLedger ledger,
    RouteMesh? mesh = null, StreamingOptions? streaming = null)
{
    private const int NonceBytes = 11;
    private const int MarkBytes = 12;

    private HostPort? _address;

    public StreamingOptions? Streaming => streaming;

    /// <summary>The name of this server's cluster. As in nats-server, a leaf without a cluster uses its server name; null for a hub without one.</summary>
    public string? Cluster => mesh?.ClusterName ?? (settings.Options.Leaves.Remotes.Count == 0 ? null : Origin);

    /// <summary>This side as the other knows it in <see cref="LeafTerms.Origin"/>.</summary>
    public string Origin => mesh?.ClusterName ?? (LeafTerms.IsWord(identity.Name) ? identity.Name : identity.Id);

    /// <summary>The address that leaves are told. Known once the server listens.</summary>
    public HostPort Address => _address ??= addresses.FindLeafAddress();

    /// <summary>The addresses of this server and of the others in its cluster.</summary>
    public string[] Urls =>
    [
        Address.ToString(),
        .. (mesh?.Routes ?? []).SelectMany(static route => route.Remote?.LeafUrls ?? []).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal),
    ];

    /// <inheritdoc cref="LeafPeer.ServiceGroup"/>
    public byte[]? ServiceGroup => mesh is null ? null : Encoding.ASCII.GetBytes($"_bayou_{Hash($"{mesh.ClusterName} {streaming?.ClusterId}")}");

    /// <summary>How this server's <see cref="LoopMarks"/> in an account begin. The number of the connection follows.</summary>
    public byte[] MarkStartOf(Account account) => Encoding.ASCII.GetBytes(LoopMarks.Prefix + Hash($"{identity.Id} {account.Name}"));

    /// <summary>The first INFO for a server that has dialed this one, with a new number and nonce.</summary>
    public LeafInfo Greet(bool isWebSocket = false) => Describe() with
    {
        ClientId = ledger.NextId().Value,
        Nonce = Base64Url.EncodeToString(Chance.SecretBytes(NonceBytes)),

        // Over a WebSocket nats-server would compress the frames themselves, which no proxy can read. The WebSocket has a compression of its own.
        Compression = isWebSocket ? null : LeafHandshake.NameOf(settings.Options.Leaves.Compression),
    };

    /// <summary>The INFO that this server sends to every server that dials it.</summary>
    public LeafInfo Describe()
    {
        var options = settings.Options;
        return new LeafInfo
        {
            ServerId = identity.Id,
            ServerName = identity.Name,
            Version = ServerIdentity.NatsVersion,
            Proto = LeafInfo.TracingProtocol,
            Host = Address.Host,
            Port = Address.Port,
            Headers = !options.NoHeaderSupport,
            AuthRequired = true,
            TlsRequired = options.Leaves.Tls is not null,
            TlsVerify = options.Leaves.Tls is { AsksForCertificate: true },
            MaxPayload = options.MaxPayloadBytes,
            Jetstream = options.JetStream.IsEnabled,
            Cluster = Cluster,
            Domain = options.JetStream.Domain,
            LeafnodeUrls = Urls,
            WsConnectUrls = clientUrls.WebSockets?.All,
            InfoOnConnect = true,
        };
    }

    /// <summary>An INFO for a server that has dialed this one and has logged in.</summary>
    public LeafInfo Describe(LeafConnection leaf) =>
        Describe() with { RemoteAccount = leaf.Account.Name, MaxPayload = leaf.OfferPayload(settings.Options) };

    /// <summary>This server's CONNECT for a remote, without credentials.</summary>
    public LeafConnect Introduce(LeafRemote remote) => new()
    {
        Version = ServerIdentity.NatsVersion,
        ServerId = identity.Id,
        Name = identity.Name,
        Cluster = Cluster,
        Domain = settings.Options.JetStream.Domain,
        Headers = !settings.Options.NoHeaderSupport,
        Jetstream = settings.Options.JetStream.IsEnabled,
        AsksApi = remote.Forward is not null && settings.Options.DefaultDomains.GetValueOrDefault(remote.Account) is not "",
        IsHub = remote.IsHub,
        DenyPub = remote.DeniedImports.Count > 0 ? remote.DeniedImports : null,
        Isolate = remote.RequestsIsolation,
        RemoteAccount = remote.Account,
        Protocol = LeafInfo.TracingProtocol,
    };

    private static string Hash(string text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, MarkBytes);
}
