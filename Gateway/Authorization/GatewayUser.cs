using Bayou.Gateway.Accounts;

namespace Bayou.Gateway.Authorization;

/// <summary>One of several users that clients may be (<c>authorization { users }</c>).</summary>
public sealed record GatewayUser
{
    /// <summary>The name that a client gives in CONNECT; its public key where <see cref="IsKey"/>.</summary>
    public required string Name { get; init; }

    /// <summary>Whether the user is known by a key, and proves by a signature that it has the private one (nkey). Default false.</summary>
    public bool IsKey { get; init; }

    /// <summary>Its password, plain or bcrypt; null for none.</summary>
    public string? Password { get; init; }

    /// <summary>The account whose subjects the user uses (<c>accounts { name { users } }</c>). Default: the global account.</summary>
    public string Account { get; init; } = AccountNames.Global;

    /// <summary>
    /// Whether the user may connect as clients of NATS do, and not through a WebSocket alone (<c>allowed_connection_types</c>). Default true.
    /// </summary>
    public bool MayConnectPlainly { get; init; } = true;

    /// <summary>Whether the user may connect through a WebSocket. Default true.</summary>
    public bool MayUseWebSocket { get; init; } = true;

    /// <summary>Permissions of the user. Default: everything.</summary>
    public UserPermissions Permissions { get; init; } = new();

    /// <summary>The name alone: there are secrets among the rest.</summary>
    public override string ToString() => nameof(GatewayUser);
}
