using Bayou.Gateway.Settings;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Keys that may sign accounts.</summary>
internal sealed class TrustedOperators
{
    private readonly HashSet<string> _keys = new(StringComparer.Ordinal);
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

        _keys.UnionWith(options.TrustedKeys);
        if (_keys.FirstOrDefault(static key => UserKey.TryParse(key, PrefixByte.Operator) is null) is { } wrong)
        {
            throw new InvalidDataException($"trusted_keys must be public keys of operators, not \"{wrong}\"");
        }
    }

    /// <summary>System accounts that the operators name.</summary>
    public HashSet<string> SystemAccounts { get; } = new(StringComparer.Ordinal);

    /// <summary>URL of an HTTP server that an operator names for its accounts; null for none.</summary>
    public string? AccountServer { get; private set; }

    public bool Trust(string key) => _keys.Contains(key);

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

        _keys.UnionWith(claims.SigningKeys);
        if (claims.StrictSigningKeyUsage)
        {
            _strictKeys.UnionWith(claims.SigningKeys);
        }
        else
        {
            _keys.Add(jwt.Subject);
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
