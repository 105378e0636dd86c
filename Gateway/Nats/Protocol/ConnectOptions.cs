namespace Bayou.Gateway.Protocol;

/// <summary>A client's CONNECT options; the defaults apply until it sends them.</summary>
public sealed record ConnectOptions
{
    public bool Verbose { get; init; } = true;

    public bool Pedantic { get; init; } = true;

    public bool Echo { get; init; } = true;

    public bool Headers { get; init; }

    public bool NoResponders { get; init; }

    public int Protocol { get; init; }

    public string? Name { get; init; }

    public string? Language { get; init; }

    public string? Version { get; init; }

    public string? User { get; init; }

    /// <summary>The client's login name: its public key if it gave one, else its user name.</summary>
    public string? Login => string.IsNullOrEmpty(NKey) ? User : NKey;

    public string? Password { get; init; }

    public string? AuthToken { get; init; }

    /// <summary>The public key that the client claims to own.</summary>
    public string? NKey { get; init; }

    /// <summary>Signature of the server's nonce with the private key, in base64.</summary>
    public string? Signature { get; init; }

    /// <summary>Signature of the server's nonce by a proxy that the client came through, in base64.</summary>
    public string? ProxySignature { get; init; }

    /// <summary>The user JWT, signed by the user's account; null if the client sent none, or if the server has no operator and has dropped it.</summary>
    public string? Jwt { get; init; }

    /// <summary>Whether the client came through a WebSocket; not taken from CONNECT.</summary>
    public bool IsWebSocket { get; init; }

    /// <summary>The id of a client that speaks MQTT, empty until it has given one; null for all others. Not taken from the CONNECT of NATS.</summary>
    public string? MqttClient { get; init; }

    /// <summary>The client's protocol, as monitoring and services name it.</summary>
    public string ClientType => MqttClient is not null ? "mqtt" : IsWebSocket ? "websocket" : "nats";

    /// <summary>Whether the other side is a server that connects as a leaf node; not taken from CONNECT.</summary>
    public bool IsLeaf { get; init; }

    /// <summary>Whether an auth callout has let the client in, so that its name proves no configured user; not taken from CONNECT.</summary>
    public bool IsOfCallout { get; init; }

    /// <summary>The labels in the user's JWT, once that is accepted; not taken from CONNECT.</summary>
    internal UserLabels? Labels { get; init; }

    public string? Account { get; init; }

    public bool NewAccount { get; init; }

    /// <summary>A copy with missing credentials filled in from the other options.</summary>
    public ConnectOptions Or(ConnectOptions others)
    {
        return this with
        {
            User = Pick(User, others.User),
            Password = Pick(Password, others.Password),
            AuthToken = Pick(AuthToken, others.AuthToken),
            Jwt = Pick(Jwt, others.Jwt),
        };

        static string? Pick(string? own, string? other) => string.IsNullOrEmpty(own) ? other : own;
    }
}

/// <summary>The name and tags in a user's JWT, and the key that has signed it. Services may decide by them.</summary>
internal sealed record UserLabels(string Name, IReadOnlyList<string> Tags, string Issuer);
