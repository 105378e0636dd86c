using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>The connection to a leaf node of this server, or to its hub, from the end of the handshake on.</summary>
internal sealed class LeafConnection : LeafPeer
{
    /// <summary>The largest answer of a hub that has this server's streams of MQTT: a message with further headers, or a list of subjects.</summary>
    public const int MqttAnswerBytes = 64 << 20;

    public LeafConnection(ConnectionId id, PacedTransport line, OutboundQueue outbound, ConnectionStatistics statistics, LeafTerms terms)
        : base(id, line, outbound, terms.Account.Router, statistics)
    {
        Terms = terms;
        Name(user: null);
        (Origin, IsHub, IsIsolated) = (terms.Origin, terms.IsHub, terms.IsIsolated);
        TakesHeaders = terms.TakesHeaders;
        TakesTraces = terms is { TakesHeaders: true, Protocol: >= LeafInfo.TracingProtocol };
    }

    public LeafTerms Terms { get; }

    public Account Account => Terms.Account;

    /// <summary>The remote that this server has dialed; null if the other server dialed.</summary>
    public LeafRemote? Remote { get; init; }

    /// <inheritdoc cref="HubTurns.KeyOf(LeafTerms)"/>
    public string HubKey => field ??= HubTurns.KeyOf(Terms);

    /// <summary>The key of <see cref="Remote"/> among <see cref="HubTurns"/>; null if the other server dialed.</summary>
    public string? RemoteKey => field ??= Remote is null ? null : HubTurns.KeyOf(Remote, Terms);

    /// <summary>The login of the server that dialed; null if that is this one.</summary>
    public LeafLogin? Login { get; init; }

    /// <summary>Says whether the present settings of TLS accept the other server's certificate.</summary>
    public Func<bool> IsTrusted { get; set; } = static () => true;

    /// <summary>The layer that compresses; null for none.</summary>
    public S2Transport? Compressor { get; init; }

    /// <summary>The name under which this server's cluster went in the handshake; null for none.</summary>
    public string? OwnCluster { get; init; }

    /// <summary>Messages of an outbox that the hub has stored.</summary>
    public long ForwardedCount { get; set; }

    /// <summary>The read loop, once the connection is served.</summary>
    public ConnectionReader? Reader { get; set; }

    /// <summary>A store that is slower than the other side slows the connection down: messages without a reply subject would be lost otherwise.</summary>
    public override IReadControl? ReadControl => Reader;

    /// <summary>The connection stands for the other side's clients, so that none of them can pose as a client of another account.</summary>
    public override ClientDetails? Details => Describe();

    public override UserPermissions? Granted => Terms.Received;

    public override IPublishRights? StreamingRights => Login?.Rights;

    internal override string? RemoteName => Terms.ServerName;

    /// <summary>Sets the user that the other server has logged in as; null for none.</summary>
    public void Name(string? user) => Sender = new SenderHeader("leaf", Account.Name, user);

    /// <summary>Narrows this server's <c>max_payload</c> to the limits of the account and the user.</summary>
    public int LimitPayload(int serverBytes) => Math.Min(Account.LimitPayload(serverBytes), Login?.Limits?.MaxPayloadBytes ?? int.MaxValue);

    /// <summary>The limit that the other server is told, if it has dialed.</summary>
    public int OfferPayload(GatewayOptions options) => Math.Max(LimitPayload(options.MaxPayloadBytes), KeepsMqtt(options) ? MqttAnswerBytes : 0);

    /// <summary>Whether a server that has dialed keeps this one's streams of MQTT: it has their domain, or is the account's only way there.</summary>
    public bool KeepsMqtt(GatewayOptions options) => IsHub && options.Mqtt.Domain is { } domain
        && (Terms.Domain == domain || !options.Leaves.Remotes.Any(remote => remote.Account == Account.Name && !remote.IsHub));

    public ClientDetails Describe() => new(
        Id.Value, Account.Name, RemoteEndPoint?.Address, Login?.Options ?? new ConnectOptions { IsLeaf = true, Name = Terms.ServerName },
        Statistics.Start.Utc, Statistics.RoundTripTime);

    /// <summary>The connection's name in log lines.</summary>
    public override string ToString() => $"{RemoteEndPoint} - lid:{Id}";

    /// <summary>Tells the other server why the connection ends, and ends it. Any thread.</summary>
    public void Reject(string reason, ClosedReason closed)
    {
        Send(PeerHandshake.ErrorLine(reason));
        CloseAfterFlush(closed);
    }

    /// <summary>Ends the connection of a remote that a reload changes or removes. It takes no message from now on. Any thread.</summary>
    public void Drop()
    {
        IsDropped = true;

        // A publish reaches its outbox before its peers, so one that the new settings have stored finds this refusal.
        Outbound.RefuseMessages();
        CloseAfterFlush(Protocol.ClosedReason.ServerShutdown);
        Subscriptions.Clear();
    }

    /// <summary>Checks the other server's login and certificate against the present settings, and closes the connection if one fails. Any thread.</summary>
    public void JudgeAgain()
    {
        Login?.JudgeAgain();
        if (!IsTrusted())
        {
            CloseAfterFlush(Protocol.ClosedReason.CredentialsRevoked);
            Subscriptions.Clear();
        }
    }

    internal override TimeSpan Pace(long messages, long bytes) => Login is null ? TimeSpan.Zero : Account.Pace(messages, bytes);
}
