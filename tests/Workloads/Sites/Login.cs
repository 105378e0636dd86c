using System.Text.Json.Nodes;

namespace Bayou.Workloads.Sites;

/// <summary>Credentials of a client. They are read from the user's entry at each connect, so clients follow a change of the password.</summary>
public sealed class Login(Account account, JsonObject? entry)
{
    public Account Account => account;

    /// <summary>The user's entry in the configuration; null without a login.</summary>
    public JsonObject? Entry => entry;

    /// <summary>Further lines of the handshake, for clients that speak WebSocket; null for the others.</summary>
    public string? WebSocketHeaders { get; init; }

    /// <summary>Adds further credentials to the CONNECT of a NATS client, which may sign the server's nonce.</summary>
    public Action<JsonObject, string>? Prove { get; init; }

    /// <summary>Whether a NATS client ends with its first connection or refusal. It does not give that connection up for silence.</summary>
    public bool IsForOneTry { get; init; }

    public string? User => (string?)entry?["user"];

    public string? Password => (string?)entry?["password"];

    /// <summary><c>user:password@</c> for a URL; empty without a login.</summary>
    public string InUrl => entry is null ? "" : $"{User}:{Password}@";
}
