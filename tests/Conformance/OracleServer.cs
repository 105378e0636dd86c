using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Bayou.Gateway.Settings;
using Bayou.TestKit;

namespace Bayou.Conformance;

/// <summary>nats-server with the same options, on ports that were free a moment ago.</summary>
public sealed class OracleServer : TestServer
{
    private static readonly TimeSpan StartBudget = TimeSpan.FromSeconds(10);
    private readonly Process _process;
    private readonly ConcurrentQueue<string> _log;
    private readonly string _configuration;

    private OracleServer(Process process, ConcurrentQueue<string> log, string configuration, int port, int monitoringPort, int clusterPort)
    {
        _process = process;
        _log = log;
        _configuration = configuration;
        Port = port;
        MonitoringPort = monitoringPort;
        ClusterPort = clusterPort;
    }

    public override int Port { get; }

    public override int MonitoringPort { get; }

    public override int ClusterPort { get; }

    /// <summary>Id of the process, for signals.</summary>
    public int ProcessId => _process.Id;

    /// <summary>Log so far.</summary>
    public IEnumerable<string> Log => _log;

    public static bool IsInstalled => Program is not null;

    /// <summary>The program that BAYOU_NATS_SERVER names, or Debian's, or the first one of the path.</summary>
    public static string? Program { get; } = Environment.GetEnvironmentVariable("BAYOU_NATS_SERVER") is { Length: > 0 } named ? named
        : File.Exists("/usr/sbin/nats-server") ? "/usr/sbin/nats-server"
        : Programs.Find("nats-server");

    /// <param name="options">What Bayou would be told, too.</param>
    /// <param name="more">Lines of the configuration file for what Bayou does not have.</param>
    public static async Task<OracleServer> StartAsync(GatewayOptions options, string more = "")
    {
        var port = options.Port == new GatewayOptions().Port ? FreePort.Find() : options.Port;
        var monitoringPort = FreePort.Find();
        var clusterPort = options.Cluster is { } cluster ? cluster.Port > 0 ? cluster.Port : FreePort.Find() : 0;
        var configuration = Path.GetTempFileName();
        await File.WriteAllTextAsync(configuration, Describe(options, port, monitoringPort, clusterPort) + more);
        var program = Program ?? throw new InvalidOperationException("nats-server is not installed.");
        var process = Process.Start(new ProcessStartInfo(program, ["-c", configuration]) { RedirectStandardError = true, UseShellExecute = false })!;
        var isReady = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var log = new ConcurrentQueue<string>();
        var lastLine = options.Cluster is null ? "Server is ready" : "Listening for route connections";
        process.ErrorDataReceived += (_, line) =>
        {
            log.Enqueue(line.Data ?? "");
            if (line.Data is null)
            {
                isReady.TrySetException(new InvalidOperationException("nats-server ended before it was ready."));
            }
            else if (line.Data.Contains(lastLine, StringComparison.Ordinal))
            {
                isReady.TrySetResult();
            }
        };
        process.BeginErrorReadLine();
        await isReady.Task.WaitAsync(StartBudget);
        return new OracleServer(process, log, configuration, port, monitoringPort, clusterPort);
    }

    public override async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        File.Delete(_configuration);
    }

    private static string Describe(WebSocketOptions options)
    {
        var login = options.User is null ? $"token: \"{options.AuthToken}\"" : $"user: \"{options.User}\", password: \"{options.Password}\"";
        return $"{{ listen: \"127.0.0.1:{options.Port}\", no_tls: true, compression: {(options.Compression ? "true" : "false")}, authorization {{ {login} }}, "
            + $"no_auth_user: \"{options.NoAuthUser}\", jwt_cookie: \"{options.JwtCookie}\" }}";
    }

    private static string Describe(GatewayOptions options, int port, int monitoringPort, int clusterPort)
    {
        var text = new StringBuilder();
        void Set(string name, object value) => text.Append(CultureInfo.InvariantCulture, $"{name}: {value}\n");
        Set("listen", $"\"127.0.0.1:{port}\"");
        Set("http", $"\"127.0.0.1:{monitoringPort}\"");
        Set("max_control_line", options.MaxControlLineBytes);
        Set("max_payload", options.MaxPayloadBytes);
        Set("max_pending", options.MaxPendingBytes);
        Set("max_connections", options.MaxConnections);
        if (options.MaxSubscriptions > 0)
        {
            Set("max_subscriptions", options.MaxSubscriptions);
        }

        if (options.Trace)
        {
            Set("trace", "true");
        }

        if (options.MaxTracedMessageBytes > 0)
        {
            Set("max_traced_msg_len", options.MaxTracedMessageBytes);
        }

        Set("ping_interval", $"\"{options.PingInterval.TotalMilliseconds}ms\"");
        Set("ping_max", options.MaxPingsOut);
        Set("write_deadline", $"\"{options.WriteDeadline.TotalMilliseconds}ms\"");
        var timeout = options.AuthTimeout.TotalSeconds.ToString(CultureInfo.InvariantCulture);
        if (options.User is not null)
        {
            Set("authorization", $"{{ user: {options.User}, password: \"{options.Password}\", timeout: {timeout} }}");
        }
        else if (options.AuthToken is not null)
        {
            Set("authorization", $"{{ token: {options.AuthToken}, timeout: {timeout} }}");
        }
        else if (options.Accounts.Count > 0)
        {
            Set("accounts", $"{{\n{string.Concat(options.Accounts.Select(account => Describe(account, options.Users)))}}}");
        }
        else if (options.Users.Count > 0)
        {
            Set("authorization", $"{{\n users: [\n{string.Concat(options.Users.Select(Describe))} ]\n timeout: {timeout} }}");
        }

        if (options.NoAuthUser is not null)
        {
            Set("no_auth_user", options.NoAuthUser);
        }

        if (options.Tls is { } tls)
        {
            Set("tls", Describe(tls));
        }

        if (options.AllowNonTls)
        {
            Set("allow_non_tls", "true");
        }

        if (options.NoHeaderSupport)
        {
            Set("no_header_support", "true");
        }

        if (options.WebSocket.Port is not null)
        {
            Set("websocket", Describe(options.WebSocket));
        }

        if (options.ServerName is not null)
        {
            Set("server_name", options.ServerName);
        }

        if (options.Cluster is { } cluster)
        {
            Set("cluster", Describe(cluster, clusterPort));
        }

        return text.ToString();
    }

    private static string Describe(TlsOptions tls)
    {
        var verify = tls.VerifyClients || tls.MapUsers ? "true" : "false";
        var map = tls.MapUsers ? "true" : "false";
        var ciphers = tls.CipherSuites.Count > 0 ? $"cipher_suites: [{string.Join(", ", tls.CipherSuites)}]," : "";
        var pins = string.Join(", ", tls.PinnedKeys.Select(static key => $"\"{key}\""));
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{{ cert_file: \"{tls.CertificateFile}\", key_file: \"{tls.KeyFile}\", ca_file: \"{tls.CaFile}\", verify: {verify}, "
                + $"verify_and_map: {map}, timeout: {tls.Timeout.TotalSeconds}, {ciphers} pinned_certs: [{pins}], "
                + $"connection_rate_limit: {tls.ConnectionRateLimit}, verify_cert_and_check_known_urls: {(tls.ChecksKnownUrls ? "true" : "false")} }}");
    }

    private static string Describe(AccountOptions account, IEnumerable<GatewayUser> users) =>
        $"  {account.Name} {{\n users: [\n{string.Concat(users.Where(user => user.Account == account.Name).Select(Describe))} ]\n"
            + $" exports: [\n{string.Concat(account.Exports.Select(Describe))} ]\n imports: [\n{string.Concat(account.Imports.Select(Describe))} ]\n"
            + $" mappings: {{ {string.Concat(account.Mappings.Select(static one => $"\"{one.Source}\": \"{one.Destinations[0].Subject}\"\n"))} }}\n"
            + string.Create(CultureInfo.InvariantCulture,
                $" limits: {{ max_connections: {account.Limits.MaxConnections ?? -1}, max_subscriptions: {account.Limits.MaxSubscriptions ?? -1}, "
                    + $"max_payload: {account.Limits.MaxPayloadBytes ?? -1} }} }}\n");

    private static string Describe(ExportOptions export)
    {
        var accounts = export.Accounts.Count == 0 ? "" : $", accounts: [ {string.Join(", ", export.Accounts)} ]";
        var responses = export.HasManyResponses ? ", response_type: stream" : "";
        return $"  {{ {(export.IsService ? "service" : "stream")}: \"{export.Subject}\"{accounts}{responses} }}\n";
    }

    private static string Describe(ImportOptions import) =>
        $"  {{ {(import.IsService ? "service" : "stream")}: {{ account: {import.Account}, subject: \"{import.Subject}\" }}"
            + $"{(import.To.Length == 0 ? "" : $", to: \"{import.To}\"")} }}\n";

    private static string Describe(GatewayUser user)
    {
        var permissions = user.Permissions;
        var responses = permissions.Responses is { } responding
            ? string.Create(CultureInfo.InvariantCulture,
                $"allow_responses: {{ max: {responding.MaxMessages}, expires: \"{responding.Expires.TotalMicroseconds}us\" }}")
            : "";
        var login = user.IsKey ? $"nkey: {user.Name}" : $"user: \"{user.Name}\", password: '{user.Password}'";
        return $"  {{ {login}, permissions {{ publish {Describe(permissions.Publish)}, subscribe {Describe(permissions.Subscribe)}, {responses} }} }}\n";
    }

    private static string Describe(SubjectPermissions subjects) => $"{{ allow: {List(subjects.Allow)}, deny: {List(subjects.Deny)} }}";

    private static string List(IEnumerable<string> subjects) => $"[{string.Join(", ", subjects.Select(static subject => $"'{subject}'"))}]";

    private static string Describe(ClusterOptions cluster, int port)
    {
        var routes =
            string.Join(", ", cluster.Routes.Select(static url => $"\"nats://{(url.User is null ? "" : $"{url.User}:{url.Password}@")}{url.Address}\""));
        var name = cluster.Name is null ? "" : $"name: \"{cluster.Name}\"";
        var login = cluster.User is null ? "" : $"authorization {{ user: {cluster.User}, password: \"{cluster.Password}\" }}";
        var advertise = cluster.NoAdvertise ? "no_advertise: true" : "";
        var security = cluster.Tls is { } tls ? $"tls {Describe(tls)}" : "";
        var permissions = cluster.Permissions is { } given ? $"permissions {{ import {Describe(given.Publish)}, export {Describe(given.Subscribe)} }}" : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{{\n {name}\n listen: \"127.0.0.1:{port}\"\n routes: [ {routes} ]\n connect_retries: {cluster.ConnectRetries}\n "
                + $"{login}\n {advertise}\n {security}\n {permissions}\n }}");
    }
}
