using System.Buffers;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;
using Bayou.Records;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>The list of <c>remotes</c> in <c>leafnodes { }</c>, a block for each.</summary>
internal static class LeafRemoteSchema
{
    private static readonly SearchValues<char> BlanksAndWildcards = SearchValues.Create(" \t\r\n*>");

    private static readonly OptionSchema<LeafProxy> ProxyKeys = new(
        Option.Checked<LeafProxy>("url", OptionType.String, SetProxy)
            .Means("Address of the proxy: `http://host:port` or `https://host:port`."),
        Option.String<LeafProxy>("username", (p, value) => p with { User = value.Length == 0 ? null : value })
            .Means("User name for the proxy."),
        Option.String<LeafProxy>("password", (p, value) => p with { Password = value })
            .Means("Password of that user.").Secret(),
        Option.Duration<LeafProxy>("timeout", (p, value) => p with { Timeout = value > TimeSpan.Zero ? value : null })
            .Means("Time until the proxy has connected. Default: `dial_timeout`."));

    private static readonly OptionSchema<ForwardOptions> ForwardKeys = new(
        Option.Checked<ForwardOptions>("subjects", OptionType.Any, (f, _, entry, reader) => f with { Subjects = ReadSubjects(entry, reader) }).Or("subject")
            .Means("Subjects whose messages are stored and forwarded: one, or a list."),
        Option.Integer<ForwardOptions>("max_bytes", (f, value) => f with { MaxBytes = value }).Within(1, long.MaxValue)
            .Means("Size of the messages that may wait. Further ones are refused.", "256MB"),
        Option.Int32<ForwardOptions>("max_in_flight", (f, value) => f with { MaxInFlight = value }).Within(1, ForwardOptions.MostInFlight)
            .Means("Messages that are sent before the first of them is acknowledged. With 1 they keep their order, and none is set aside.", "256"),
        Option.String<ForwardOptions>("domain", (f, value) => f with { HubDomain = value.Length == 0 ? null : value })
            .Means("JetStream domain whose streams may acknowledge them. Default: the hub's."),
        Option.String<ForwardOptions>("stream", (f, value) => f with { HubStream = value.Length == 0 ? null : value })
            .Means("The only stream of that domain that may acknowledge them. Default: any."),
        Option.Int32<ForwardOptions>("replicas", (f, value) => f with { Replicas = value }).Within(1, 5)
            .Means("Replicas of the stream in which they wait. Default: three, or as many servers as there are."),
        Option.String<ForwardOptions>("name", (f, value) => f with { Name = value })
            .Means("Names that stream `$FORWARD_<name>` instead of `$FORWARD`, for an account that forwards to several remotes."));

    public static readonly OptionSchema<LeafRemote> Keys = new(
        Option.Checked<LeafRemote>("urls", OptionType.Any, AddUrls).Or("url")
            .Means("One URL or a list, tried in turn: `nats-leaf://user:password@host:7422`, or `tls://`, `ws://`, `wss://`."),
        Option.String<LeafRemote>("account", (r, value) => r with { Account = value.Length == 0 ? AccountNames.Global : value }).Or("local")
            .Means("Account on this server that is joined to the user's account there. Default: the global account."),
        Option.File<LeafRemote>("credentials", (r, value) => r with { CredentialsFile = value.Length == 0 ? null : Expand(value) }).Or("creds")
            .Means("File with a user's JWT and key. It is read for each connection."),
        Option.Checked<LeafRemote>("nkey", OptionType.String, SetSeed).Or("seed")
            .Means("Private key `SU…` of a user."),
        Option.Block<LeafRemote>("tls", TlsSchema.Remotes, (r, entry, reader) => r with { Tls = TlsSchema.Read(TlsSchema.Remotes, entry, reader) })
            .Means("Roots to trust and the certificate to present. With this block the connection must be encrypted."),
        Option.Boolean<LeafRemote>("hub", (r, value) => r with { IsHub = value })
            .Means("This server is the hub, although it dials.", "false"),
        Option.Checked<LeafRemote>("deny_imports", OptionType.Any, (r, _, entry, reader) => r with { DeniedImports = ReadSubjects(entry, reader) })
            .Or("deny_import")
            .Means("Subjects whose messages do not come in: one, or a list."),
        Option.Checked<LeafRemote>("deny_exports", OptionType.Any, (r, _, entry, reader) => r with { DeniedExports = ReadSubjects(entry, reader) })
            .Or("deny_export")
            .Means("Subjects whose messages do not go out."),
        Option.Block<LeafRemote>("forward", ForwardKeys, (r, entry, reader) => r with { Forward = ReadForward(entry, reader) })
            .Means("[Store and forward](../operate/forwarding.md): messages wait here until a stream of the hub has them."),
        Option.Boolean<LeafRemote>("no_randomize", (r, value) => r with { IsOrdered = value }).Or("dont_randomize")
            .Means("Try the URLs in their order.", "false"),
        Option.Boolean<LeafRemote>("ignore_discovered_servers", (r, value) => r with { IgnoresDiscovered = value })
            .Means("Dial only these URLs, and none that the other side names.", "false"),
        Option.Boolean<LeafRemote>("isolate_leafnode_interest", (r, value) => r with { IsIsolated = value }).Or("isolate")
            .Means("Do not tell the other side of the subscriptions of this server's leaves.", "false"),
        Option.Boolean<LeafRemote>("request_isolation", (r, value) => r with { RequestsIsolation = value })
            .Means("Ask the other side not to tell of the subscriptions of its other leaves.", "false"),
        Option.Checked<LeafRemote>("compression", OptionType.Any, (r, _, entry, reader) => r with { Compression = LeafSchema.ReadCompression(entry, reader) })
            .Means("As `leafnodes.compression`. A connection is compressed unless one side has it `off`.", "s2_auto"),
        Option.Boolean<LeafRemote>("ws_compression", (r, value) => r with { CompressesWebSocket = value })
            .Or("ws_compress", "websocket_compress", "websocket_compression")
            .Means("Compress a WebSocket, for which `compression` does not count.", "false"),
        Option.Duration<LeafRemote>("first_info_timeout", (r, value) => value > TimeSpan.Zero ? r with { HandshakeTimeout = value } : r)
            .Means("Time for TLS and the other side's greeting, and again for the login.", "10s"),
        Option.Duration<LeafRemote>("dial_timeout", (r, value) => r with { DialTimeout = value > TimeSpan.Zero ? value : null })
            .Means("Time for the TCP connection. Default: `leafnodes.dial_timeout`."),
        Option.Block<LeafRemote>("proxy", ProxyKeys, (r, entry, reader) =>
            r with { Proxy = reader.ReadBlock(ProxyKeys, entry, "proxy", new LeafProxy()) is { Url: not null } proxy ? proxy : null })
            .Means("HTTP proxy to connect through."),
        Option.Boolean<LeafRemote>("disabled", (r, value) => r with { IsDisabled = value })
            .Means("Do not connect.", "false"),
        Option.NotYet<LeafRemote>("ws_no_masking", OptionType.Boolean, "frames are always masked").Or("websocket_no_masking"),
        Option.NotYet<LeafRemote>("jetstream_cluster_migrate", OptionType.Any, "leaders stay where they are").Or("js_cluster_migrate"));

    public static IReadOnlyList<LeafRemote> Read(ConfigEntry entry, SchemaReader reader)
    {
        LeafRemote[] remotes = [.. reader.ReadList(Keys, entry, new LeafRemote(), "urls")];
        if (Array.Exists(remotes, static remote => remote.Urls.Count == 0))
        {
            reader.Report.AddWarning(entry.Location, "a remote without urls has no effect");
        }

        if (remotes.Where(static remote => remote is { IsDisabled: false, Urls.Count: > 0 })
            .CountBy(static remote => (remote.Account, remote.Urls[0], remote.CredentialsFile, remote.Seed, remote.Tls?.CertificateFile))
            .Any(static same => same.Value > 1))
        {
            reader.Report.AddWarning(entry.Location, "a remote is listed twice for one account: the hub closes each of the two connections for the other");
        }

        if (Array.Exists(remotes, static remote => remote is { CredentialsFile: not null, Seed: not null }))
        {
            reader.AddError(entry, "a remote can have credentials or an nkey, not both");
        }

        if (Array.Exists(remotes, static remote => remote.Urls.DistinctBy(static url => url.IsWebSocket).Count() > 1))
        {
            reader.AddError(entry, "the urls of a remote must all be WebSockets, or none of them");
        }

        if (Array.Exists(remotes, static remote => remote is { Forward: not null, IsHub: true }))
        {
            reader.AddError(entry, "a remote can have forward or hub, not both: messages are forwarded to a hub");
        }

        var forwards = remotes.Where(static remote => remote.Forward is not null).ToList();
        if (forwards.DistinctBy(static remote => (remote.Account, remote.Forward!.Name)).Count() < forwards.Count)
        {
            reader.AddError(entry, "two remotes of one account have forward: give each a name of its own");
        }

        foreach (var account in forwards.GroupBy(static remote => remote.Account, static remote => remote.Forward!.Subjects, StringComparer.Ordinal))
        {
            var subjects = account.SelectMany(static some => some).ToList();
            if (subjects.Where((one, index) => subjects.Skip(index + 1).Any(other => Wildcards.Overlap(one, other))).FirstOrDefault() is { } subject)
            {
                reader.AddError(entry, $"the forwarded subject \"{subject}\" overlaps with another of its account");
            }
        }

        return remotes;
    }

    private static ForwardOptions ReadForward(ConfigEntry entry, SchemaReader reader)
    {
        var forward = reader.ReadBlock(ForwardKeys, entry, "forward", new ForwardOptions());
        if (forward.Subjects.Count == 0)
        {
            reader.AddError(entry, "forward needs subjects");
        }

        // Inboxes and the subjects of the servers themselves must keep passing, the acks of the hub among them.
        foreach (var subject in forward.Subjects.Where(static subject => subject is ['$' or '_' or '*' or '>', ..]))
        {
            reader.AddError(entry, $"a forwarded subject cannot begin with a wildcard, $ or _: \"{subject}\"");
        }

        if (forward.Name.Length > 64 || !forward.Name.All(static one => char.IsAsciiLetterOrDigit(one) || one is '-' or '_'))
        {
            reader.AddError(entry, "the name in forward can have up to 64 letters, digits, - and _");
        }

        if (new[] { forward.HubDomain, forward.HubStream }.Any(static name => name.AsSpan().ContainsAny(BlanksAndWildcards)))
        {
            reader.AddError(entry, "the domain and the stream in forward cannot have blanks or wildcards");
        }

        return forward;
    }

    private static LeafRemote AddUrls(LeafRemote remote, object value, ConfigEntry entry, SchemaReader reader)
    {
        foreach (var (index, text) in reader.ReadStrings(entry, mayBeEmpty: true).Index())
        {
            if (LeafUrl.TryParse(text, out var url))
            {
                remote = remote with { Urls = [.. remote.Urls, url] };
            }
            else if (text.Length == 0 || text.Contains("://:", StringComparison.Ordinal) || text.Contains(',', StringComparison.Ordinal))
            {
                // Templates often leave such empty values, and nats-server starts with them.
                reader.Report.AddWarning(entry.Location, $"URL number {index + 1} of a remote has no effect: it must name one host");
            }
            else
            {
                // The message omits the URL, which may contain a password.
                reader.AddError(entry, $"URL number {index + 1} of a remote is invalid: it must be like nats-leaf://user:password@host:port");
            }
        }

        return remote;
    }

    private static string[] ReadSubjects(ConfigEntry entry, SchemaReader reader)
    {
        var subjects = reader.ReadStrings(entry, mayBeEmpty: true);
        foreach (var subject in subjects.Where(static subject => !SubjectRules.IsValid(Encoding.UTF8.GetBytes(subject))))
        {
            reader.AddError(entry, $"{entry.Key} has an invalid subject: \"{subject}\"");
        }

        foreach (var subject in subjects.Where(static subject => subject.Contains("{{", StringComparison.Ordinal)
            && subject.Contains("account-hash", StringComparison.OrdinalIgnoreCase)))
        {
            reader.AddError(entry, $"{entry.Key} would deny nothing for \"{subject}\": account-hash is not supported, so write the hash or * in its place");
        }

        return subjects;
    }

    private static LeafRemote SetSeed(LeafRemote remote, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (value is not string { Length: 58 } seed || !seed.StartsWith("SU", StringComparison.Ordinal))
        {
            reader.AddError(entry, $"{entry.Key} of a remote must be the private key of a user: it begins with SU");
            return remote;
        }

        return remote with { Seed = seed };
    }

    private static LeafProxy SetProxy(LeafProxy proxy, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (Uri.TryCreate((string)value, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", Host.Length: > 0 })
        {
            return proxy with { Url = url };
        }

        if (value is not "")
        {
            reader.Refuse(entry, "an address such as \"http://proxy:3128\"");
        }

        return proxy;
    }

    /// <summary>Replaces a leading <c>~</c> by the home directory, where the tools of NATS keep credentials.</summary>
    private static string Expand(string path) =>
        path.StartsWith("~/", StringComparison.Ordinal) ? Path.Join(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), path[2..]) : path;
}
