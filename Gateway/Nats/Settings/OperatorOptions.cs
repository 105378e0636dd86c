namespace Bayou.Gateway.Settings;

/// <summary>
/// Operator mode, which replaces the accounts and users in the configuration. Operators sign account JWTs, and accounts sign user JWTs.
/// </summary>
public sealed record OperatorOptions
{
    /// <summary>JWTs of the operators (<c>operator</c>).</summary>
    public IReadOnlyList<string> Operators { get; init; } = [];

    /// <summary>Public keys of operators that are trusted without a JWT (<c>trusted_keys</c>).</summary>
    public IReadOnlyList<string> TrustedKeys { get; init; } = [];

    /// <summary>Whether an account resolver is configured (<c>resolver</c>).</summary>
    public bool HasResolver { get; init; }

    /// <summary>Directory that keeps the JWTs of accounts (<c>resolver { type: full }</c>); null for none.</summary>
    public string? Directory { get; init; }

    /// <summary>
    /// Whether the directory keeps only the accounts of this server's clients, while other servers of the cluster have all (<c>resolver { type: cache }</c>).
    /// Default false.
    /// </summary>
    public bool IsCache { get; init; }

    /// <summary>Maximum number of stored accounts (<c>limit</c>). Default: no limit; 1,000 for a cache.</summary>
    public int? MaxAccounts { get; init; }

    /// <summary>How often servers compare their accounts (<c>interval</c>). Default 1 minute.</summary>
    public TimeSpan SyncInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long other servers may take to answer whether they know an account (<c>timeout</c>). Default 1.9 seconds.</summary>
    public TimeSpan LookupTimeout { get; init; } = TimeSpan.FromSeconds(1.9);

    /// <summary>How long a cache keeps an unused account (<c>ttl</c>); zero, the default, for as long as there is room.</summary>
    public TimeSpan CacheTime { get; init; }

    /// <summary>
    /// URL of an HTTP server that has the JWT of each account under its public key (<c>resolver: URL(…)</c>); null for none. If no resolver is configured, the
    /// operator's JWT may name such a server.
    /// </summary>
    public string? Url { get; init; }

    /// <summary>TLS settings for the HTTP account server (<c>resolver_tls</c>): the roots to trust, and the client certificate to present.</summary>
    public TlsOptions UrlTls { get; init; } = new();

    /// <summary>Whether the operator may delete accounts from the directory over NATS (<c>allow_delete</c>). Default false.</summary>
    public bool AllowDelete { get; init; }

    /// <summary>Whether a deleted account's file is removed rather than renamed (<c>hard_delete</c>). Default false; a cache always removes it.</summary>
    public bool DeletesForGood { get; init; }

    /// <summary>Account JWTs in addition to those in the directory (<c>resolver_preload</c>). If an account has two JWTs, the newer one wins.</summary>
    public IReadOnlyList<string> Accounts { get; init; } = [];

    /// <summary>Accounts whose users may log in, beside the system account; empty for all (<c>resolver_pinned_accounts</c>).</summary>
    public IReadOnlyList<string> PinnedAccounts { get; init; } = [];

    /// <summary>JWT of the bearer user that clients without a JWT become (<c>default_sentinel</c>); null to refuse such clients.</summary>
    public string? Sentinel { get; init; }

    /// <summary>Whether there are operators.</summary>
    public bool IsUsed => Operators.Count > 0 || TrustedKeys.Count > 0;
}
