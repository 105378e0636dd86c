namespace Bayou.Gateway.Settings;

/// <summary>A configured user that clients can log in as (<c>authorization { users }</c>).</summary>
public sealed record GatewayUser
{
    /// <summary>The name that a client gives in CONNECT; the user's public key if <see cref="IsKey"/>.</summary>
    public required string Name { get; init; }

    /// <summary>Whether the user is identified by a public key, and logs in with a signature (nkey). Default false.</summary>
    public bool IsKey { get; init; }

    /// <summary>The password, plain or bcrypt; null for none.</summary>
    public string? Password { get; init; }

    /// <summary>The account whose subjects the user uses (<c>accounts { name { users } }</c>). Default: the global account.</summary>
    public string Account { get; init; } = AccountNames.Global;

    /// <summary>
    /// Whether the user may use ordinary NATS connections, as opposed to WebSockets (<c>allowed_connection_types</c>). Default true.
    /// </summary>
    public bool MayConnectPlainly { get; init; } = true;

    /// <summary>Whether the user may connect through a WebSocket. Default true.</summary>
    public bool MayUseWebSocket { get; init; } = true;

    /// <summary>Whether the user may connect to the MQTT port. Default true.</summary>
    public bool MayUseMqtt { get; init; } = true;

    /// <summary>Whether the user may speak MQTT through a WebSocket. Default true.</summary>
    public bool MayUseMqttOverWebSocket { get; init; } = true;

    /// <summary>Whether the user must come through a trusted proxy (<c>proxy_required</c>). Default false.</summary>
    public bool NeedsProxy { get; init; }

    /// <summary>Whether the user may connect a leaf node over TCP. Default true.</summary>
    public bool MayBeLeaf { get; init; } = true;

    /// <summary>Whether the user may connect a leaf node through a WebSocket. Default true.</summary>
    public bool MayBeLeafOverWebSocket { get; init; } = true;

    /// <summary>Permissions of the user. Default: everything.</summary>
    public UserPermissions Permissions { get; init; } = new();

    /// <summary>Limits of the user on this server, beside those of its account (<c>limits</c>). Default null: none.</summary>
    public AccountLimits? Limits { get; init; }

    /// <summary>Returns only the type's name, because the properties hold secrets.</summary>
    public override string ToString() => nameof(GatewayUser);
}
