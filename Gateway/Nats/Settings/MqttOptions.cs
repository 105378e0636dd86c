using System.Net;

namespace Bayou.Gateway.Settings;

/// <summary>Settings for MQTT clients; names and defaults are those of nats-server's <c>mqtt { }</c>, as far as it has them.</summary>
public sealed record MqttOptions
{
    /// <summary>Address to listen on. Default: every address of the machine.</summary>
    public IPAddress Host { get; init; } = IPAddress.Any;

    /// <summary>Port; 0 lets the system choose one, null turns MQTT off, also on the WebSocket port.</summary>
    public int? Port { get; init; }

    /// <summary>TLS settings; null for no encryption.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>
    /// User name that MQTT clients must give (<c>authorization</c>). Setting this, <see cref="AuthToken"/> or <see cref="NoAuthUser"/> overrides all three of
    /// the corresponding settings of other clients.
    /// </summary>
    public string? User { get; init; }

    /// <summary>Password of <see cref="User"/>, plain or bcrypt.</summary>
    public string? Password { get; init; }

    /// <summary>Token that MQTT clients must give as their password.</summary>
    public string? AuthToken { get; init; }

    /// <summary>Which of <see cref="GatewayOptions.Users"/> an MQTT client without credentials logs in as.</summary>
    public string? NoAuthUser { get; init; }

    /// <summary>Time for CONNECT; null for 30 seconds, or <see cref="GatewayOptions.AuthTimeout"/> if that is longer.</summary>
    public TimeSpan? AuthTimeout { get; init; }

    /// <summary>Messages that are sent to a client before it acknowledges one (<c>max_ack_pending</c>). Default 1,024.</summary>
    public int MaxAckPending { get; init; } = 1024;

    /// <summary>Messages that may wait for one session; the oldest are dropped beyond that (<c>max_waiting</c>). Default 100,000.</summary>
    public int MaxWaiting { get; init; } = 100_000;

    /// <summary>Topic filters of one session (<c>max_subscriptions</c>). Default 50,000.</summary>
    public int MaxSubscriptions { get; init; } = 50_000;

    /// <summary>Members of one shared subscription, those that are away included (<c>max_share_members</c>). Default 10,000.</summary>
    public int MaxShareMembers { get; init; } = 10_000;

    /// <summary>Sessions that are away in an account, at which no further one may outlive its connection (<c>max_sessions</c>). Default 1,000,000.</summary>
    public int MaxSessions { get; init; } = 1_000_000;

    /// <summary>Longest time that a session outlives its connection (<c>max_session_expiry</c>); zero for no limit.</summary>
    public TimeSpan MaxSessionExpiry { get; init; }

    /// <summary>Longest keep alive of a client of version 5 (<c>max_keep_alive</c>); 0 for no limit.</summary>
    public int MaxKeepAliveSeconds { get; init; }

    /// <summary>Replicas of the streams that are created for an account (<c>stream_replicas</c>); 0 for one on each server, up to three.</summary>
    public int StreamReplicas { get; init; }

    /// <summary>The JetStream domain of the hub at which a leaf without JetStream keeps the streams (<c>js_domain</c>); null for none.</summary>
    public string? Domain { get; init; }

    /// <summary>A client that publishes with QoS 2 is disconnected (<c>reject_qos2_publish</c>). Default false.</summary>
    public bool RejectsQos2 { get; init; }

    /// <summary>Subscriptions get QoS 1 at most (<c>downgrade_qos2_subscribe</c>). Default false.</summary>
    public bool DowngradesQos2 { get; init; }

    /// <summary>Whether MQTT is on, and its client certificates are mapped to users.</summary>
    internal bool MapsUsers => Port is not null && Tls is { MapUsers: true };

    /// <summary>Builds the login options for MQTT clients by applying these overrides to the options of other clients.</summary>
    internal GatewayOptions OverLoginOf(GatewayOptions others, bool isWebSocket)
    {
        others = others with { Tls = isWebSocket ? others.WebSocket.Tls : Tls };
        return User is null && AuthToken is null && NoAuthUser is null
            ? others
            : others with { User = User, Password = Password, AuthToken = AuthToken, NoAuthUser = NoAuthUser };
    }

    /// <summary>Returns only the type's name, because the properties hold secrets.</summary>
    public override string ToString() => nameof(MqttOptions);
}
