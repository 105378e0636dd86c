using System.Text.RegularExpressions;
using Bayou.Import;
using Npgsql;

namespace Bayou.Postgres.Importing;

/// <summary>Parses the database address of nats-streaming-server, in the formats of its driver and of PostgreSQL's own tools.</summary>
internal static partial class SqlSource
{
    private static readonly string[] Schemes = ["postgres://", "postgresql://"];

    /// <summary>Names that Npgsql has for settings of PostgreSQL's tools.</summary>
    private static readonly Dictionary<string, string> Names = new(StringComparer.Ordinal)
    {
        ["host"] = "Host",
        ["port"] = "Port",
        ["dbname"] = "Database",
        ["user"] = "Username",
        ["password"] = "Password",
        ["sslmode"] = "SSL Mode",
        ["sslrootcert"] = "Root Certificate",
        ["sslcert"] = "SSL Certificate",
        ["sslkey"] = "SSL Key",
        ["connect_timeout"] = "Timeout",
        ["application_name"] = "Application Name",
        ["search_path"] = "Search Path",
        ["options"] = "Options",
    };

    /// <summary>The variables with an address. Npgsql reads those with the login by itself.</summary>
    private static readonly (string Key, string Variable)[] Address = [("host", "PGHOST"), ("port", "PGPORT"), ("dbname", "PGDATABASE")];

    /// <summary>Settings of nats-streaming-server's sockets, driver and sessions, in any letter case. Bayou has its own time limits and encodings.</summary>
    private static readonly HashSet<string> Ignored = new(
        [
            "readTimeout", "writeTimeout", "statement_timeout", "binary_parameters", "disable_prepared_binary_result", "client_encoding", "datestyle",
            "timezone", "extra_float_digits", "fallback_application_name", "sslsni",
        ],
        StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Converts <c>host=db user=stan dbname=stan</c> or <c>postgres://stan@db/stan</c> to a connection string of Npgsql. A connection string that is Npgsql's
    /// already only gets the mode of PGSSLMODE, unless it has one.
    /// </summary>
    /// <param name="source">The address as it was given to the server.</param>
    /// <param name="unlessSaid">The <c>sslmode</c> if neither the source nor the environment (PGSSLMODE) has one; the default is the old driver's.</param>
    /// <param name="variables">Reads the environment; null for that of the process.</param>
    /// <exception cref="SourceException">The source has none of these formats.</exception>
    public static string ToConnectionString(string source, SslMode unlessSaid = SslMode.Require, Func<string, string?>? variables = null)
    {
        try
        {
            var isUrl = Schemes.Any(scheme => source.StartsWith(scheme, StringComparison.OrdinalIgnoreCase));
            variables ??= Environment.GetEnvironmentVariable;
            return (isUrl ? [.. PairsOfUrl(source)] : PairsOf(source)) is { } pairs ? FromPairs(pairs, unlessSaid, variables)
                : source.Contains(';', StringComparison.Ordinal) ? WithUsualMode(source, variables)
                : throw new FormatException("It is none of the three.");
        }
        catch (Exception exception) when (exception is ArgumentException or FormatException)
        {
            // The message repeats neither the source nor the driver's error, since either may contain a password.
            throw new SourceException(
                "The database must be given as host=... user=... dbname=..., or as postgres://user@host/database. Known settings: "
                    + $"{string.Join(", ", Names.Keys)}.", exception);
        }
    }

    /// <summary>Gives a connection string of Npgsql the mode of PGSSLMODE, which Npgsql does not read, unless it has one.</summary>
    /// <exception cref="SourceException">The variable names no mode.</exception>
    public static string WithUsualMode(string connectionString, Func<string, string?>? variables = null)
    {
        var settings = new NpgsqlConnectionStringBuilder(connectionString);
        if (!settings.ShouldSerialize(Names["sslmode"]) && CanEncrypt(settings) && FindUsualMode(variables ?? Environment.GetEnvironmentVariable) is { } mode)
        {
            settings.SslMode = mode;
        }

        return settings.ConnectionString;
    }

    /// <summary>The database and its host, and nothing that may be secret.</summary>
    /// <exception cref="SourceException">The source has no known format.</exception>
    public static string Describe(string source)
    {
        var settings = new NpgsqlConnectionStringBuilder(ToConnectionString(source));
        return $"database {settings.Database ?? settings.Username} on {settings.Host}";
    }

    /// <summary><see cref="Uri"/> takes neither a user without a host nor an @ in a password, as the old driver does.</summary>
    private static IEnumerable<(string Key, string Value)> PairsOfUrl(string source)
    {
        var parts = Url().Match(source.TrimEnd()) is { Success: true } match ? match.Groups : throw new FormatException("It is no URL.");
        var user = parts["user"].Value.Split(':', 2);
        IEnumerable<(string Key, string Value)> pairs =
        [
            ("password", user.ElementAtOrDefault(1) ?? string.Empty),
            ("host", parts["host"].Value),
            ("port", parts["port"].Value.TrimStart('0')),
            ("dbname", parts["database"].Value),
            ("user", user[0]),
            .. parts["query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries)
                .Select(pair => pair.Split('=', 2) is [var key, var value] ? (key, value) : throw new FormatException("A setting has no value.")),
        ];

        // Releases have kept a plus in a password.
        return pairs.Select(static pair => (pair.Key, Uri.UnescapeDataString(pair.Key == "options" ? pair.Value.Replace('+', ' ') : pair.Value)));
    }

    /// <summary>
    /// Parses key=value settings of PostgreSQL's tools; null for other text. A connection string of Npgsql differs by its keys, or by a ';' in the host.
    /// </summary>
    private static List<(string Key, string Value)>? PairsOf(string source)
    {
        var matches = Setting().Matches(source);
        var pairs = matches
            .Select(
                match => (Key: match.Groups["key"].Value, Value: Escape().Replace(match.Groups["quoted"].Value + match.Groups["plain"].Value, "${character}")))
            .ToList();
        return matches.Sum(match => match.Length) == source.Length
            && (!source.Contains(';', StringComparison.Ordinal)
                || pairs.TrueForAll(pair => IsKnown(pair.Key) && !(pair.Key == "host" && pair.Value.Contains(';', StringComparison.Ordinal))))
            ? pairs
            : null;
    }

    private static bool IsKnown(string key) => Names.ContainsKey(key) || Ignored.Contains(key);

    /// <summary>Names an unknown setting, unless it follows the password: it may be the rest of one that has a space and lacks quotes.</summary>
    private static SourceException Refuse(string key, bool followsPassword) => new(
        $"The database is given with an unknown setting{(followsPassword ? " after the password" : $", {key}")}. "
            + $"Known settings: {string.Join(", ", Names.Keys)}.");

    private static string FromPairs(List<(string Key, string Value)> pairs, SslMode unlessSaid, Func<string, string?> variables)
    {
        var settings = new NpgsqlConnectionStringBuilder { Host = "localhost", SslMode = FindUsualMode(variables) ?? unlessSaid };

        // Only as a whole: releases have ignored these variables, and a stray PGDATABASE must not lead their stores into an empty database.
        if (variables("PGHOST") is { Length: > 0 } && !pairs.Exists(static pair => pair is ("host", [_, ..])))
        {
            pairs.InsertRange(0, Address.Select(part => (part.Key, variables(part.Variable) ?? "")));
        }

        var followsPassword = false;
        foreach (var (key, value) in pairs.Where(static pair => !Ignored.Contains(pair.Key)))
        {
            var name = Names.GetValueOrDefault(key) ?? throw Refuse(key, followsPassword);
            followsPassword = key == "password";
            if (value.Length > 0)
            {
                settings[name] = key == "sslmode" ? ModeOf(value) : value;
            }
        }

        // A store sets the path of its sessions itself, to the schema that is named here.
        if (settings.SearchPath is null && PathOption().Match(settings.Options ?? "") is { Success: true } option)
        {
            settings.SearchPath = Escape().Replace(option.Groups["path"].Value, "${character}");
        }

        SettleEncryption(settings, variables("PGSSLROOTCERT"));
        return settings.ConnectionString;
    }

    /// <summary>PostgreSQL does not encrypt connections over Unix sockets.</summary>
    private static bool CanEncrypt(NpgsqlConnectionStringBuilder settings) => settings.Host is not ['/', ..];

    private static SslMode? FindUsualMode(Func<string, string?> variables) => variables("PGSSLMODE") is { Length: > 0 } mode ? ModeOf(mode) : null;

    private static SslMode ModeOf(string value) =>
        Enum.TryParse<SslMode>(value.Replace("-", string.Empty, StringComparison.Ordinal), ignoreCase: true, out var mode)
            ? mode
            : throw new SourceException($"The sslmode of the database is disable, allow, prefer, require, verify-ca or verify-full, not \"{value}\"");

    /// <summary>Resolves the TLS settings that depend on each other as the old driver did, which Npgsql does not.</summary>
    private static void SettleEncryption(NpgsqlConnectionStringBuilder settings, string? usualRoot)
    {
        if (!CanEncrypt(settings))
        {
            settings.SslMode = SslMode.Disable;
        }

        if (settings.SslMode == SslMode.Require && File.Exists(settings.RootCertificate ?? usualRoot))
        {
            settings.SslMode = SslMode.VerifyCA;
        }

        if (settings.SslMode is SslMode.VerifyCA or SslMode.VerifyFull && settings.RootCertificate is { } root && !File.Exists(root))
        {
            throw new SourceException($"The root certificate of the database (sslrootcert) is not there: {root}");
        }

        if (!File.Exists(settings.SslCertificate))
        {
            // Connects without a client certificate; the database decides whether that is allowed.
            (settings.SslCertificate, settings.SslKey) = (null, null);
        }
    }

    [GeneratedRegex(@"\G\s*(?<key>\w+)\s*=\s*('(?<quoted>(\\.|[^'\\])*)'|(?<plain>(\\.|[^\s'\\])(\\.|[^\s\\])*)?)(\s+|$)", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Setting();

    [GeneratedRegex(
        @"^\w+://((?<user>[^/?#]*)@)?(?<host>\[[^\]]*\]|[^@/?#:]*)(:(?<port>[0-9]{0,5}))?(/+(?<database>[^?#]*))?(\?(?<query>[^#]*))?(#.*)?$",
        RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Url();

    [GeneratedRegex(@"search[_-]path=(?<path>(\\.|[^\s\\])+)", RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase, 1000)]
    private static partial Regex PathOption();

    [GeneratedRegex(@"\\(?<character>.)", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Escape();
}
