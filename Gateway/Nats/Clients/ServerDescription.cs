using System.Buffers.Text;
using System.Net;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Clients;

/// <summary>Builds the INFO that clients get when they connect, and again when the server or its cluster changes.</summary>
internal sealed class ServerDescription
{
    private const int NonceBytes = 11;

    private readonly ReloadableSettings _settings;
    private readonly ServerIdentity _identity;
    private readonly AdvertisedAddresses _addresses;
    private readonly ConnectionRegistry _registry;
    private readonly ClientUrls _urls;
    private readonly IClusterName? _cluster;
    private long _version;
    private volatile bool _isLameDuck;

    public ServerDescription(
        ReloadableSettings settings,
        ServerIdentity identity,
        AdvertisedAddresses addresses,
        ConnectionRegistry registry,
        ClientUrls urls,
        IClusterName? cluster)
    {
        _settings = settings;
        _identity = identity;
        _addresses = addresses;
        _registry = registry;
        _urls = urls;
        _cluster = cluster;
        urls.Changed += Announce;
        if (urls.WebSockets is { } webSockets)
        {
            webSockets.Changed += Announce;
        }
    }

    /// <summary>Grows with each change.</summary>
    public long Version => Interlocked.Read(ref _version);

    /// <summary>Builds the first INFO line for a client, with the values that its connection must remember.</summary>
    /// <param name="address">The client's address.</param>
    /// <param name="isEncrypted">Whether the client has already completed its TLS handshake.</param>
    /// <param name="isWebSocket">Whether the client uses WebSocket, and so gets the WebSocket URLs.</param>
    public Greeting Greet(IPEndPoint? address, bool isEncrypted = false, bool isWebSocket = false)
    {
        var id = _registry.Ledger.NextId();
        var version = Version;
        var isSigned = _settings.Now.Authenticators.For(isWebSocket).TakesSignatures || _settings.Options.TrustedProxies.Count > 0;
        var nonce = isSigned ? Base64Url.EncodeToString(Chance.SecretBytes(NonceBytes)) : null;
        return new Greeting(id, version, nonce, LineFor(id, address, nonce, _settings.Options.MaxPayloadBytes, isEncrypted, isWebSocket));
    }

    private byte[] LineFor(
        ConnectionId id, IPEndPoint? address, string? nonce, int maxPayloadBytes, bool isEncrypted, bool isWebSocket, bool isSentAway = false,
        string? account = null)
    {
        var settings = _settings.Now;
        var tls = isWebSocket ? settings.Options.WebSocket.Tls : settings.Options.Tls;
        var mayBePlain = !isWebSocket && !isEncrypted && settings.Options.AllowNonTls;
        var advertised = isWebSocket ? _addresses.WebSocket : _addresses.Client;
        return new ServerInfo
        {
            ServerId = _identity.Id,
            ServerName = _identity.Name,
            Version = ServerIdentity.NatsVersion,
            BayouVersion = ServerIdentity.BayouVersion,
            Runtime = ServerIdentity.Runtime,
            Host = advertised.Host,
            Port = advertised.Port,
            Headers = !settings.Options.NoHeaderSupport,
            AuthRequired = settings.Authenticators.For(isWebSocket).IsAskedFor,
            TlsRequired = tls is not null && !mayBePlain,
            TlsAvailable = tls is not null && (mayBePlain || isWebSocket),
            TlsVerify = tls is { AsksForCertificate: true },
            MaxPayloadBytes = maxPayloadBytes,
            HasJetStream = settings.Options.JetStream.IsEnabled,
            ApiLevel = settings.Options.JetStream.IsEnabled ? ServerIdentity.ApiLevel : 0,
            Domain = settings.Options.JetStream is { IsEnabled: true, Domain: { } domain } ? domain : null,
            ClientId = id.Value,
            ClientIp = address?.Address.ToString(),
            Nonce = nonce,
            Cluster = _cluster?.ClusterName,
            IsClusterDynamic = _cluster is { IsClusterNameDynamic: true },
            ConnectUrls = _cluster is null || settings.Options.Cluster is not { NoAdvertise: false } ? null
                : (isWebSocket ? _urls.WebSockets : _urls)?.All,
            IsLameDuck = _isLameDuck || isSentAway,
            IsConnectInfo = account is not null,
            Account = account,
            IsSystemAccount = account == settings.Options.SystemAccount,
        }.ToLine();
    }

    /// <summary>Sends the new INFO to every client that accepts updates. Clients that have just connected get it as soon as they do.</summary>
    public void Announce()
    {
        Interlocked.Increment(ref _version);
        foreach (var client in _registry.Open)
        {
            Update(client);
        }
    }

    /// <summary>Sends a client that has begun to accept updates the current INFO, with its account.</summary>
    public void Welcome(ClientConnection client)
    {
        client.TryLearn(Version);
        Describe(client, isSentAway: false, client.Account.Name);
    }

    /// <summary>Sends INFO to one client, if it accepts updates and lacks the current version.</summary>
    public void Update(ClientConnection client)
    {
        if (client.TryLearn(Version))
        {
            Describe(client, isSentAway: false);
        }
    }

    /// <summary>Asks one client to move to another server. False if the client does not support INFO updates, or cannot take one yet.</summary>
    public bool SendAway(ClientConnection client)
    {
        if (!client.TakesInfo)
        {
            return false;
        }

        Describe(client, isSentAway: true);
        return true;
    }

    /// <summary>Asks all clients to move to other servers.</summary>
    public void EnterLameDuck()
    {
        _isLameDuck = true;
        _urls.WithdrawOwn();
        _urls.WebSockets?.WithdrawOwn();
        Announce();
    }

    private void Describe(ClientConnection client, bool isSentAway, string? account = null)
    {
        var maxPayloadBytes = client.LimitPayload(_settings.Options.MaxPayloadBytes);
        client.Send(LineFor(
            client.Id, client.RemoteEndPoint, nonce: null, maxPayloadBytes, client.Transport.Encryption is not null, client.IsWebSocket, isSentAway, account));
    }
}
