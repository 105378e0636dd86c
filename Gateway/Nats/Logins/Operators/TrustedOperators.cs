using Bayou.Gateway.Settings;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Keys that may sign accounts.</summary>
internal sealed class TrustedOperators
{
    /// <summary>nats-server's error message for a JWT of any other key.</summary>
    public const string Problem = "not signed by trusted operator";

    /// <summary>Each key with the JWTs of operators that name it; with none if it is configured by itself.</summary>
    private readonly Dictionary<string, List<Jwt<OperatorClaims>>> _keys = new(StringComparer.Ordinal);

    private readonly HashSet<string> _strictKeys = new(StringComparer.Ordinal);

    /// <exception cref="InvalidDataException">An operator's JWT or key is invalid; the message is for an operator.</exception>
    public TrustedOperators(OperatorOptions options)
    {
        foreach (var text in options.Operators)
        {
            if (JwtReader.Read<OperatorClaims>(text, out var jwt) is { } problem)
            {
                throw new InvalidDataException($"operator JWT cannot be read: {problem}");
            }

            Add(jwt!);
        }

        foreach (var key in options.TrustedKeys)
        {
            _keys[key] = [];
        }

        if (_keys.Keys.FirstOrDefault(static key => UserKey.TryParse(key, PrefixByte.Operator) is null) is { } wrong)
        {
            throw new InvalidDataException($"trusted_keys must be public keys of operators, not \"{wrong}\"");
        }
    }

    /// <summary>System accounts that the operators name.</summary>
    public HashSet<string> SystemAccounts { get; } = new(StringComparer.Ordinal);

    /// <summary>URL of an HTTP server that an operator names for its accounts; null for none.</summary>
    public string? AccountServer { get; private set; }

    /// <summary>Whether a key is one of an operator, even of one that has expired since the start.</summary>
    public bool Trust(string key) => _keys.ContainsKey(key);

    /// <summary>Whether a key is one of an operator that is valid at a time, in seconds since 1970.</summary>
    public bool Trust(string key, long now) => _keys.TryGetValue(key, out var jwts) && (jwts.Count == 0 || jwts.Exists(jwt => jwt.CheckTime(now) is null));

    /// <summary>Why one of the operators is not valid at a time; null if all are.</summary>
    public string? CheckTime(long now) => _keys.Values.SelectMany(static jwts => jwts)
        .Select(jwt => jwt.CheckTime(now) is { } problem ? $"operator {jwt.Subject} is not valid: {problem}" : null)
        .FirstOrDefault(static problem => problem is not null);

    /// <summary>Whether accounts that this key has signed need signing keys for their users.</summary>
    public bool WantSigningKeys(string key) => _strictKeys.Contains(key);

    private void Add(Jwt<OperatorClaims> jwt)
    {
        var claims = jwt.Claims;
        if (claims.AssertServerVersion.Length > 0
            && (!Version.TryParse(claims.AssertServerVersion, out var wanted) || wanted > Version.Parse(ServerIdentity.NatsVersion)))
        {
            throw new InvalidDataException(
                $"operator {jwt.Subject} needs nats-server {claims.AssertServerVersion}, and Bayou behaves as {ServerIdentity.NatsVersion}");
        }

        foreach (var key in claims.StrictSigningKeyUsage ? claims.SigningKeys : claims.SigningKeys.Append(jwt.Subject))
        {
            _keys[key] = [.. _keys.GetValueOrDefault(key) ?? [], jwt];
        }

        if (claims.StrictSigningKeyUsage)
        {
            _strictKeys.UnionWith(claims.SigningKeys);
        }

        if (claims.AccountServerUrl.StartsWith("http", StringComparison.OrdinalIgnoreCase))
        {
            AccountServer = $"{claims.AccountServerUrl.TrimEnd('/')}/accounts/";
        }

        if (claims.SystemAccount.Length > 0)
        {
            SystemAccounts.Add(claims.SystemAccount);
        }
    }
}

/// <summary>Content of an operator's JWT.</summary>
internal sealed record OperatorClaims : IClaims
{
    public static string Kind => "operator";

    public static PrefixByte Issuer => PrefixByte.Operator;

    /// <summary>Keys that sign in the operator's name.</summary>
    public IReadOnlyList<string> SigningKeys { get; set; } = [];

    public string SystemAccount { get; set; } = "";

    /// <summary>URL of the server that has the operator's accounts, under the path <c>accounts</c>; empty for none.</summary>
    public string AccountServerUrl { get; set; } = "";

    /// <summary>The minimum server version; empty for any.</summary>
    public string AssertServerVersion { get; set; } = "";

    /// <summary>Whether only <see cref="SigningKeys"/> sign: neither the operator itself, nor accounts themselves.</summary>
    public bool StrictSigningKeyUsage { get; set; }

    public string Type { get; set; } = "";

    public int Version { get; set; }
}

/// <summary>Content of a JWT by which an operator deletes accounts. Such a JWT has no type.</summary>
internal sealed record DeletionClaims : IClaims
{
    public static string Kind => "";

    public static PrefixByte Issuer => PrefixByte.Operator;

    public IReadOnlyList<string> Accounts { get; set; } = [];

    public string Type { get; set; } = "";

    public int Version { get; set; }
}
