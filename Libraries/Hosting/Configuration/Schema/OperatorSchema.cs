using System.Text.RegularExpressions;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>operator</c> and what belongs to it: accounts that are signed instead of configured.</summary>
internal static partial class OperatorSchema
{
    /// <summary>First characters of all JWTs, since their header is JSON.</summary>
    private const string JwtStart = "eyJ";

    private static readonly OptionSchema<OperatorOptions> ResolverKeys = new(
        Option.Checked<OperatorOptions>("type", OptionType.String, (o, value, entry, reader) => SetType(o, (string)value, entry, reader))
            .Means("`full`: every server has all accounts, in a directory of its own. `cache`: it has those of its clients, and gets them from servers with "
                + "`full`."),
        Option.String<OperatorOptions>("dir", (o, value) => o with { Directory = value })
            .Means("The directory: a file `A….jwt` for each account. It takes in what `nsc push` sends."),
        Option.Boolean<OperatorOptions>("allow_delete", (o, value) => o with { AllowDelete = value })
            .Means("With `full`: let the operator delete accounts over NATS.", "false").Reloads("Gateway.Operator.AllowDelete"),
        Option.Boolean<OperatorOptions>("hard_delete", (o, value) => o with { DeletesForGood = value })
            .Means("Delete their files, instead of renaming them to `A….jwt.deleted`. Needs `allow_delete`.", "false")
            .Reloads("Gateway.Operator.DeletesForGood"),
        Option.Duration<OperatorOptions>("interval", (o, value) => o with { SyncInterval = value })
            .Means("With `full`: time between comparisons of the accounts with those of the other servers.", "1m").Reloads("Gateway.Operator.SyncInterval"),
        Option.Duration<OperatorOptions>("timeout", (o, value) => o with { LookupTimeout = value })
            .Means("Longest wait for the other servers when a client needs an account that is not in `dir`.", "1.9s")
            .Reloads("Gateway.Operator.LookupTimeout"),
        Option.Duration<OperatorOptions>("ttl", (o, value) => o with { CacheTime = value })
            .Means("With `cache`: time after which the server forgets an account that nobody uses. Default: never.").Reloads("Gateway.Operator.CacheTime"),
        Option.Int32<OperatorOptions>("limit", (o, value) => o with { MaxAccounts = value > 0 ? value : null })
            .Means("Most accounts in `dir`. `full` takes no further ones; `cache` forgets those that were not used for longest. Default: no limit; with "
                + "`cache` 1000.")
            .Reloads("Gateway.Operator.MaxAccounts"));

    /// <summary>Resolver keys that apply only to type <c>cache</c>, and below, only to type <c>full</c>.</summary>
    private static readonly string[] KeysOfCaches = ["ttl"];
    private static readonly string[] KeysOfFullOnes = ["interval", "hard_delete"];

    private static readonly OptionSchema<TlsOptions> TlsKeys = new(
        Option.File<TlsOptions>("ca_file", (t, value) => t with { CaFile = value })
            .Means("PEM file with the roots of that server's certificate. Default: the roots of the system."),
        Option.File<TlsOptions>("cert_file", (t, value) => t with { CertificateFile = value })
            .Means("PEM file with a certificate to show it."),
        Option.File<TlsOptions>("key_file", (t, value) => t with { KeyFile = value })
            .Means("PEM file with the private key."),
        Option.Checked<TlsOptions>("pinned_certs", OptionType.Strings, (t, value, entry, reader) =>
            t with { PinnedKeys = TlsSchema.CheckPinnedKeys((string[])value, entry, reader) })
            .Means("SHA-256 sums, in hexadecimal, of the public keys that it may have."),
        Option.Checked<TlsOptions>("min_version", OptionType.String, (t, value, entry, reader) =>
            TlsSchema.ReadVersions((string)value, entry, reader) is { } versions ? t with { Versions = versions } : t)
            .Means("Oldest version of TLS: `1.2` or `1.3`.", "1.2"),
        Option.Checked<TlsOptions>("cipher_suites", OptionType.Strings, (t, value, entry, reader) =>
            t with { CipherSuites = TlsSchema.ReadCipherSuites((string[])value, entry, reader) })
            .Means("Cipher suites of TLS 1.2."),
        Option.Seconds<TlsOptions>("timeout", (t, value) => value > TimeSpan.Zero ? t with { Timeout = value } : t)
            .Means("Seconds to connect, the handshake included.", "2"),
        Option.Boolean<TlsOptions>("insecure", (t, value) => t with { SkipVerify = value })
            .Means("Accept any certificate of that server.", "false"),
        Option.Boolean<TlsOptions>("verify", static (t, _) => t)
            .Means("No effect: without `insecure` the certificate is always checked.", "true"),
        Option.NotYet<TlsOptions>("curve_preferences", OptionType.Strings, "the TLS library of the system chooses, on Linux by Groups in openssl.cnf"));

    /// <summary>The options at the top of a configuration.</summary>
    public static readonly ConfigOption<ServerOptions>[] Options =
    [
        new ConfigOption<ServerOptions>
        {
            Name = "operator", Aliases = ["operators", "roots", "root", "root_operators", "root_operator"], Type = OptionType.Any,
            Apply = (o, entry, reader) => Set(o, operators => operators with { Operators = ReadOperators(entry, reader) }),
        }
            .Means("[Operator](../operate/operators.md) who signs the accounts: the JWT or its file, or a list of them. Excludes `accounts` and users."),
        new ConfigOption<ServerOptions>
        {
            Name = "trusted_keys", Aliases = ["trusted"], Type = OptionType.Any,
            Apply = (o, entry, reader) => Set(o, operators => operators with { TrustedKeys = reader.ReadStrings(entry) }),
        }
            .Means("Public keys `O…` of operators, instead of `operator`: one, or a list."),
        new ConfigOption<ServerOptions>
        {
            Name = "resolver", Aliases = ["account_resolver", "accounts_resolver"], Type = OptionType.Any, Children = ResolverKeys,
            Apply = (o, entry, reader) => Set(o, operators => ReadResolver(operators, entry, reader)),
        }
            .Means("Source of the operator's accounts: `MEMORY` for `resolver_preload` alone, `URL(http://host/path/)` for a server that has each "
                + "account's JWT below that path, or a block for a directory. Default: the server that the operator's JWT names.")
            .Secret("Gateway.Operator.Url").Reloads("Gateway.Operator.Url"),
        Option.Block<ServerOptions>("resolver_tls", TlsKeys, (o, entry, reader) => Set(
            o, operators => operators with { UrlTls = reader.ReadBlock(TlsKeys, entry, "resolver_tls", operators.UrlTls) }))
            .Means("TLS for `URL(https://…)`.").Reloads("Gateway.Operator.UrlTls"),
        Option.String<ServerOptions>("default_sentinel", (o, value) => Set(o, operators => operators with { Sentinel = value.Length == 0 ? null : value }))
            .Means("JWT of a bearer user that clients without a user JWT become, usually so that the auth callout of its account decides about them.")
            .Secret("Gateway.Operator.Sentinel").Reloads("Gateway.Operator.Sentinel"),
        new ConfigOption<ServerOptions>
        {
            Name = "resolver_preload", Type = OptionType.Block,
            Apply = (o, entry, reader) => Set(o, operators => operators with { Accounts = ReadAccounts(entry, reader) }),
        }
            .Means("JWTs of accounts, each under the account's public key `A…`.").Reloads("Gateway.Operator.Accounts"),
        new ConfigOption<ServerOptions>
        {
            Name = "resolver_pinned_accounts", Type = OptionType.Any,
            Apply = (o, entry, reader) => Set(o, operators => operators with { PinnedAccounts = reader.ReadStrings(entry, mayBeEmpty: true) }),
        }
            .Means("Accounts whose users may log in, beside the system account: one, or a list. An auth callout may admit to others. Default: all.")
            .Reloads("Gateway.Operator.PinnedAccounts"),
    ];

    private static ServerOptions Set(ServerOptions options, Func<OperatorOptions, OperatorOptions> set) =>
        options with { Gateway = options.Gateway with { Operator = set(options.Gateway.Operator) } };

    private static IReadOnlyList<string> ReadOperators(ConfigEntry entry, SchemaReader reader) =>
        [.. reader.ReadStrings(entry).Select(text => IsJwt(text) ? text : ReadFile(text, entry, reader))];

    /// <summary>The JWT in a file, alone or between lines of dashes.</summary>
    private static string ReadFile(string path, ConfigEntry entry, SchemaReader reader)
    {
        try
        {
            return Array.Find(reader.ReadFile(path).Split('\n', StringSplitOptions.TrimEntries), IsJwt) ?? "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            reader.AddError(entry, $"operator JWT cannot be read: {e.Message}");
            return "";
        }
    }

    private static bool IsJwt(string text) => text.StartsWith(JwtStart, StringComparison.Ordinal);

    private static OperatorOptions ReadResolver(OperatorOptions options, ConfigEntry entry, SchemaReader reader)
    {
        options = options with { HasResolver = true, Directory = null, IsCache = false, Url = null };
        if (OptionValue.Typed(entry.Value) is not ConfigMap)
        {
            var text = reader.TryConvert(entry, OptionType.String, out var value) ? (string)value : "";
            var url = Url().Match(text) is { Success: true } match ? match.Groups["url"].Value : null;
            if (!IsMemory(text) && !(Uri.TryCreate(url, UriKind.Absolute, out var parsed) && parsed.Scheme is "http" or "https"))
            {
                reader.AddError(entry, $"{entry.Key} must be MEMORY, URL(http://host/path/), or a block with type and dir");
            }

            return options with { Url = url };
        }

        options = reader.ReadBlock(ResolverKeys, entry, "resolver", options);
        var keys = OptionValue.Typed(entry.Value) is ConfigMap map ? map.Entries : [];
        if (keys.Any(static key => key.Key == "type" && OptionValue.Typed(key.Value) is ConfigString type && IsMemory(type.Text)))
        {
            return options with { Directory = null };
        }

        if (options.Directory is "")
        {
            reader.AddError(entry, $"{entry.Key} needs a dir: the directory that keeps the accounts");
        }

        var (resolver, wrong) = options.IsCache ? ("cache", KeysOfFullOnes) : ("full", KeysOfCaches);
        foreach (var key in keys.Where(key => wrong.Contains(key.Key, StringComparer.OrdinalIgnoreCase)))
        {
            reader.AddError(key, $"{key.Key} has no effect on a resolver of type {resolver}");
        }

        CheckValues(options, entry, reader);
        return options;
    }

    /// <summary>Refuses values that would have no effect, as nats-server does.</summary>
    private static void CheckValues(OperatorOptions options, ConfigEntry entry, SchemaReader reader)
    {
        if (options is { IsCache: true, AllowDelete: true })
        {
            reader.AddError(entry, "allow_delete has no effect on a resolver of type cache");
        }

        if (options is { IsCache: false, DeletesForGood: true, AllowDelete: false })
        {
            reader.AddError(entry, "hard_delete has no effect without allow_delete");
        }

        if (options.SyncInterval <= TimeSpan.Zero || options.LookupTimeout <= TimeSpan.Zero)
        {
            reader.AddError(entry, "interval and timeout must be positive");
        }
    }

    private static OperatorOptions SetType(OperatorOptions options, string type, ConfigEntry entry, SchemaReader reader)
    {
        if (IsMemory(type))
        {
            return options;
        }

        var isCache = type.Equals("cache", StringComparison.OrdinalIgnoreCase);
        if (!isCache && !type.Equals("full", StringComparison.OrdinalIgnoreCase))
        {
            reader.Refuse(entry, "full, cache or memory");
        }

        return options with { Directory = options.Directory ?? "", IsCache = isCache };
    }

    private static bool IsMemory(string text) => text.Trim().ToUpperInvariant() is "MEM" or "MEMORY";

    private static List<string> ReadAccounts(ConfigEntry entry, SchemaReader reader)
    {
        if (!reader.TryConvert(entry, OptionType.Block, out var map))
        {
            return [];
        }

        var accounts = new List<string>();
        foreach (var account in ((ConfigMap)map).Entries.Where(static one => !one.IsUsedAsVariable))
        {
            if (reader.TryConvert(account, OptionType.String, out var jwt))
            {
                accounts.Add((string)jwt);
            }
        }

        return accounts;
    }

    [GeneratedRegex(@"^\s*URL\(\s*""?(?<url>[^\s""]*)""?\s*\)\s*$", RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Url();
}
