namespace Bayou.Gateway.Settings;

/// <summary>
/// The external NATS system that this server joins as a client, instead of being a NATS server itself: NATS Streaming's <c>nats_server_url</c> and
/// related options.
/// </summary>
public sealed record UplinkOptions
{
    /// <summary>The port of a URL without one.</summary>
    public const int DefaultPort = 4222;

    /// <summary>Servers of that system, of which any will do (<c>nats_server_url</c>, <c>-ns</c>); empty where this server has clients of its own.</summary>
    public IReadOnlyList<RouteUrl> Urls { get; init; } = [];

    /// <summary>Whether an external NATS system is configured.</summary>
    public bool IsUsed => Urls.Count > 0;

    /// <summary>User to log in as (<c>username</c>); empty for none. Credentials in a URL take precedence.</summary>
    public string User { get; init; } = "";

    /// <summary>Password of <see cref="User"/> (<c>password</c>).</summary>
    public string Password { get; init; } = "";

    /// <summary>Token to log in with (<c>token</c>); empty for none.</summary>
    public string Token { get; init; } = "";

    /// <summary>File with a JWT and the key that it goes with (<c>credentials</c>); empty for none.</summary>
    public string CredentialsFile { get; init; } = "";

    /// <summary>File with the private key of a user (<c>nkey_seed_file</c>); empty for none.</summary>
    public string KeySeedFile { get; init; } = "";

    /// <summary>Whether to refuse an unencrypted connection (<c>secure</c>). Default false: the remote server decides.</summary>
    public bool IsTlsRequired { get; init; }

    /// <summary>File with the client certificate and its intermediates; empty for none (<c>tls { client_cert }</c>).</summary>
    public string CertificateFile { get; init; } = "";

    /// <summary>File with the key of that certificate (<c>tls { client_key }</c>).</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>
    /// File with the roots that the other side's certificate must come from; empty for those that the system trusts (<c>tls { client_ca }</c>).
    /// </summary>
    public string CaFile { get; init; } = "";

    /// <summary>Name that the other side's certificate must be for; empty for that of the URL (<c>tls { server_name }</c>).</summary>
    public string ServerName { get; init; } = "";

    /// <summary>Take any certificate (<c>tls { skip_verify }</c>). Default false.</summary>
    public bool SkipVerify { get; init; }

    /// <summary>Returns only the type name, because the options contain secrets.</summary>
    public override string ToString() => nameof(UplinkOptions);
}
