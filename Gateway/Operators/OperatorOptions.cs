using Bayou.Gateway.Tls;

namespace Bayou.Gateway.Operators;

/// <summary>
/// Operators whose accounts this server has, instead of accounts and users in its configuration. They sign the accounts, and accounts sign their users (JWT).
/// </summary>
public sealed record OperatorOptions
{
    /// <summary>JWTs of the operators (<c>operator</c>).</summary>
    public IReadOnlyList<string> Operators { get; init; } = [];

    /// <summary>Public keys of operators of which there is no JWT (<c>trusted_keys</c>).</summary>
    public IReadOnlyList<string> TrustedKeys { get; init; } = [];

    /// <summary>Whether accounts are to be found at all (<c>resolver</c>).</summary>
    public bool HasResolver { get; init; }

    /// <summary>Directory that keeps the JWTs of accounts (<c>resolver { type: full }</c>); null for none.</summary>
    public string? Directory { get; init; }

    /// <summary>
    /// Whether it keeps only accounts of this server's clients, and other servers of the cluster have all (<c>resolver { type: cache }</c>). Default false.
    /// </summary>
    public bool IsCache { get; init; }

    /// <summary>Accounts that may be there (<c>limit</c>). Default: any number; in a cache 1,000.</summary>
    public int? MaxAccounts { get; init; }

    /// <summary>How often servers compare their accounts (<c>interval</c>). Default 1 minute.</summary>
    public TimeSpan SyncInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long other servers may take to answer whether they know an account (<c>timeout</c>). Default 1.9 seconds.</summary>
    public TimeSpan LookupTimeout { get; init; } = TimeSpan.FromSeconds(1.9);

    /// <summary>How long a cache keeps an unused account (<c>ttl</c>); zero, the default, for as long as there is room.</summary>
    public TimeSpan CacheTime { get; init; }

    /// <summary>
    /// URL of an HTTP server that has the JWT of each account under its public key (<c>resolver: URL(…)</c>); null for none. Without any resolver it may
    /// stand in the operator's JWT.
    /// </summary>
    public string? Url { get; init; }

    /// <summary>Certificates for that server (<c>resolver_tls</c>): the roots of its own one, and the one to show it.</summary>
    public TlsOptions UrlTls { get; init; } = new();

    /// <summary>Whether the operator may delete accounts there over NATS (<c>allow_delete</c>). Default false.</summary>
    public bool AllowDelete { get; init; }

    /// <summary>Whether nothing is left of a deleted account there (<c>hard_delete</c>). Default false; a cache never keeps anything.</summary>
    public bool DeletesForGood { get; init; }

    /// <summary>JWTs of accounts beside those of the directory (<c>resolver_preload</c>). Of two for an account the newer one holds.</summary>
    public IReadOnlyList<string> Accounts { get; init; } = [];

    /// <summary>Accounts that clients may be in, beside the system account; empty for all (<c>resolver_pinned_accounts</c>).</summary>
    public IReadOnlyList<string> PinnedAccounts { get; init; } = [];

    /// <summary>Whether there are operators.</summary>
    public bool IsUsed => Operators.Count > 0 || TrustedKeys.Count > 0;
}
