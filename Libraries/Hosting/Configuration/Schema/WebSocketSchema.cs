using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>websocket { }</c>: how clients in browsers connect. Only a port turns WebSocket on.</summary>
internal static class WebSocketSchema
{
    /// <summary>Headers that the WebSocket handshake needs for itself.</summary>
    private static readonly string[] OwnHeaders = ["host", "content-length", "connection", "upgrade", "nats-no-masking"];

    private static readonly OptionSchema<ServerOptions> LoginKeys = new(
        Set<string>("user", Option.String, (w, value) => w with { User = NullIfEmpty(value) }).Or("username")
            .Means("User name that WebSocket clients must send."),
        Set<string>("password", Option.String, (w, value) => w with { Password = value }).Or("pass")
            .Means("Password of that user, plain or as a bcrypt hash.").Secret("Gateway.WebSocket.Password"),
        Set<string>("token", Option.String, (w, value) => w with { AuthToken = value })
            .Means("Token that WebSocket clients must send instead of a user name and password.").Secret("Gateway.WebSocket.AuthToken"),
        Set<TimeSpan>("timeout", Option.Seconds, (w, value) => w with { AuthTimeout = NullIfZero(value) })
            .Means("Seconds a WebSocket client has to send CONNECT. Default: `timeout` of the other clients."));

    private static readonly OptionSchema<ServerOptions> Keys = new(
        Option.Checked<ServerOptions>("listen", OptionType.Address, SetListen)
            .Means("Address for WebSocket clients: `host:port`, or a port."),
        Set<int>("port", Option.Int32, (w, value) => w with { Port = ListenAddress.ToPort(value) }).Within(-1, 65535)
            .Means("Port for WebSocket clients; -1 picks a free one, 0 turns them off.", "0"),
        Option.Checked<ServerOptions>("host", OptionType.String, (o, value, entry, reader) => SetHost(o, (string)value, entry, reader)).Or("net")
            .Means("Address for WebSocket clients.", "0.0.0.0"),
        Set<string>("advertise", Option.String, (w, value) => w with { Advertise = NullIfEmpty(value) })
            .Means("`host:port` that WebSocket clients are told to connect to."),
        TlsSchema.WebSockets,
        Set<bool>("no_tls", Option.Boolean, (w, value) => w with { NoTls = value })
            .Means("Allow connections without TLS. Otherwise the block needs `tls`.", "false"),
        Set<bool>("compression", Option.Boolean, (w, value) => w with { Compression = value }).Or("compress")
            .Means("Compress messages for clients that support it.", "false"),
        Set<bool>("same_origin", Option.Boolean, (w, value) => w with { SameOrigin = value })
            .Means("Accept only pages that come from the host and port that they connect to.", "false"),
        Option.Checked<ServerOptions>("allowed_origins", OptionType.Strings, SetOrigins)
            .Or("allowed_origin", "allow_origins", "allow_origin", "origins", "origin")
            .Means("Accept only pages from these origins, such as `https://www.example.com`."),
        Set<TimeSpan>("handshake_timeout", Option.Duration, SetTimeout)
            .Means("Time for the HTTP request that opens a connection. With `mqtt`, the default is `30s`.", "2s"),
        Set<string>("user_cookie", Option.String, (w, value) => w with { UserCookie = NullIfEmpty(value) })
            .Means("Cookie with the user name, for clients that send none."),
        Set<string>("pass_cookie", Option.String, (w, value) => w with { PasswordCookie = NullIfEmpty(value) })
            .Means("Cookie with the password, for clients that send none."),
        Set<string>("token_cookie", Option.String, (w, value) => w with { TokenCookie = NullIfEmpty(value) })
            .Means("Cookie with the token, for clients that send none."),
        Set<string>("jwt_cookie", Option.String, (w, value) => w with { JwtCookie = NullIfEmpty(value) })
            .Means("Cookie with the JWT of a user of an [operator](../operate/operators.md), for clients that send none."),
        Option.Block("authorization", LoginKeys).Or("authentication")
            .Means("Credentials of WebSocket clients, instead of the single user or token of `authorization` at the top."),
        Set<string>("no_auth_user", Option.String, (w, value) => w with { NoAuthUser = NullIfEmpty(value) })
            .Means("Name of the user in `authorization.users` or `accounts` that a WebSocket client without credentials becomes."),
        Option.Checked<ServerOptions>("headers", OptionType.Block, SetHeaders)
            .Means("Headers of the HTTP response that opens a connection, such as `Strict-Transport-Security: \"max-age=31536000\"`."),
        Set<TimeSpan>("ping_interval", Option.Duration, (w, value) => w with { PingInterval = NullIfZero(value) })
            .Means("Time between PINGs to a silent WebSocket client. Default: `ping_interval` at the top."));

    public static readonly ConfigOption<ServerOptions> Block = Option.Block("websocket", Keys).Or("ws")
        .Means("Clients that speak WebSocket, such as those in browsers, on a port of their own.");

    private static ServerOptions SetListen(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (ListenAddress)value;
        options = Change(options, webSocket => webSocket with { Port = ListenAddress.ToPort(address.Port) });
        return address.Host is null ? options : SetHost(options, address.Host, entry, reader);
    }

    private static ServerOptions SetHost(ServerOptions options, string host, ConfigEntry entry, SchemaReader reader) =>
        reader.ResolveHost(entry, host) is { } address ? Change(options, webSocket => webSocket with { Host = address }) : options;

    private static ServerOptions SetOrigins(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var origins = (string[])value;
        foreach (var origin in origins)
        {
            if (!Uri.TryCreate(origin, UriKind.Absolute, out var url) || url is not { Scheme: "http" or "https", Host.Length: > 0 })
            {
                reader.AddError(entry, $"{entry.Key} must be origins such as \"https://www.example.com\", not \"{origin}\"");
            }
        }

        return Change(options, webSocket => webSocket with { AllowedOrigins = origins });
    }

    private static ServerOptions SetHeaders(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var header in ((ConfigMap)value).Entries)
        {
            var name = header.Key.ToLowerInvariant();
            if (OwnHeaders.Contains(name) || name.StartsWith("sec-websocket-", StringComparison.Ordinal))
            {
                reader.AddError(header, $"{entry.Key} cannot have {header.Key}: the server sets it");
            }
            else if (!header.Key.All(static letter => char.IsAsciiLetterOrDigit(letter) || "!#$%&'*+-.^_`|~".Contains(letter, StringComparison.Ordinal)))
            {
                reader.AddError(header, $"\"{header.Key}\" cannot be the name of a header");
            }
            else if (reader.TryConvert(header, OptionType.String, out var text))
            {
                if (((string)text).Any(char.IsControl))
                {
                    reader.AddError(header, $"header {header.Key} must be one line");
                }

                headers[header.Key] = (string)text;
            }
        }

        return Change(options, webSocket => webSocket with { Headers = headers });
    }

    private static WebSocketOptions SetTimeout(WebSocketOptions options, TimeSpan value) =>
        options with { HandshakeTimeout = value > TimeSpan.Zero ? value : new WebSocketOptions().HandshakeTimeout };

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;

    private static TimeSpan? NullIfZero(TimeSpan value) => value == TimeSpan.Zero ? null : value;

    private static ConfigOption<ServerOptions> Set<TValue>(
        string name,
        Func<string, Func<ServerOptions, TValue, ServerOptions>, ConfigOption<ServerOptions>> make,
        Func<WebSocketOptions, TValue, WebSocketOptions> set) =>
        make(name, (options, value) => Change(options, webSocket => set(webSocket, value)));

    private static ServerOptions Change(ServerOptions options, Func<WebSocketOptions, WebSocketOptions> change) =>
        options with { Gateway = options.Gateway with { WebSocket = change(options.Gateway.WebSocket) } };
}
