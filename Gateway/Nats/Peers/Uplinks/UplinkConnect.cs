using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Peers.Uplinks;

/// <summary>How this server logs in as a client: the JSON of CONNECT.</summary>
internal sealed record UplinkConnect
{
    [JsonPropertyName("verbose")]
    public bool Verbose { get; init; }

    [JsonPropertyName("pedantic")]
    public bool Pedantic { get; init; }

    /// <summary>Always false: messages that this server publishes are for others.</summary>
    [JsonPropertyName("echo")]
    public bool Echo { get; init; }

    [JsonPropertyName("headers")]
    public bool Headers { get; init; } = true;

    /// <summary>Lets this server tell a client that is gone from one that is slow.</summary>
    [JsonPropertyName("no_responders")]
    public bool NoResponders { get; init; } = true;

    [JsonPropertyName("protocol")]
    public int Protocol { get; init; } = 1;

    [JsonPropertyName("lang")]
    public string Language { get; init; } = "bayou";

    [JsonPropertyName("version")]
    public string Version { get; init; } = ServerIdentity.BayouVersion;

    [JsonPropertyName("name")]
    public string? Name { get; init; }

    [JsonPropertyName("tls_required")]
    public bool TlsRequired { get; init; }

    [JsonPropertyName("user")]
    public string? User { get; init; }

    [JsonPropertyName("pass")]
    public string? Password { get; init; }

    [JsonPropertyName("auth_token")]
    public string? Token { get; init; }

    [JsonPropertyName("jwt")]
    public string? Jwt { get; init; }

    [JsonPropertyName("nkey")]
    public string? Key { get; init; }

    [JsonPropertyName("sig")]
    public string? Signature { get; init; }

    /// <summary>Builds the login from the URL's credentials, or else from the options. In client URLs, a user name without a password is a token.</summary>
    public static UplinkConnect For(RouteUrl url, UplinkOptions options) => url switch
    {
        { User: { } token, Password: null } => new UplinkConnect { Token = token },
        { User: { } user } => new UplinkConnect { User = user, Password = url.Password },
        _ when options.User.Length > 0 => new UplinkConnect { User = options.User, Password = options.Password },
        _ => new UplinkConnect { Token = options.Token.Length > 0 ? options.Token : null },
    };

    public byte[] ToLine() => [.. "CONNECT "u8, .. JsonSerializer.SerializeToUtf8Bytes(this, UplinkJson.Default.UplinkConnect), .. "\r\n"u8];
}
