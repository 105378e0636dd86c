using System.Net;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;
using Bayou.Records;

namespace Bayou.Hosting.Configuration;

/// <summary>The rules that concern more than one setting, or a setting's meaning rather than its type.</summary>
internal sealed partial class OptionsValidator(ConfigReport report, IDatabaseDriver? databases)
{
    /// <summary>Checks every rule; violations go to the report.</summary>
    public void Validate(ServerOptions options)
    {
        ValidateGateway(options.Gateway);
        ValidateMonitoring(options);
        ValidateSystemAccount(options);
        ValidateCluster(options);
        ValidateLeaves(options);
        ValidateSuperCluster(options);
        ValidateStreaming(options.Streaming);
        ValidatePeers(options);
        ValidateRole(options);
        ValidateFaultTolerance(options);
        ValidatePostgres(options);
        ValidateSql(options);
        ValidateLimits(options.Streaming);
        ValidateDeadLetters(options.Streaming);
        ValidatePartitioning(options);
        ValidateMirror(options.Streaming, options.Gateway.JetStream.IsEnabled);
        ValidateTelemetry(options.Telemetry);
    }

    /// <summary>Checks that no two listeners share a port. The options must be final, since a part that is turned off has none.</summary>
    public void ValidatePorts(ServerOptions options)
    {
        var ports = ServerPort.AllOf(options);
        foreach (var (place, port) in ports.Index())
        {
            if (ports.Take(place).FirstOrDefault(port.Clashes) is { } other)
            {
                // The port may have come with an address, from listen.
                var path = report.LocationOf(port.Setting) == SourceLocation.None ? port.Setting.Split('.', '_')[0] : port.Setting;
                Add(path, $"{other.Setting} and {port.Setting} are both {port.Number}: each needs a port of its own");
            }
        }
    }

    private void ValidateGateway(GatewayOptions gateway)
    {
        if (gateway.MaxPayloadBytes > gateway.MaxPendingBytes)
        {
            Add("max_payload", $"max_payload must be at most max_pending ({gateway.MaxPendingBytes}), not {gateway.MaxPayloadBytes}");
        }

        if (gateway.LameDuckGracePeriod >= gateway.LameDuckDuration)
        {
            Add(
                "lame_duck_grace_period",
                $"lame_duck_grace_period must be shorter than lame_duck_duration ({GoDuration.Format(gateway.LameDuckDuration)}), not "
                    + GoDuration.Format(gateway.LameDuckGracePeriod));
        }

        ValidateSecrets(gateway);
        ValidateAccounts(gateway);
        if (gateway.Callout is { } callout)
        {
            ValidateCallout(gateway, callout);
        }

        if (gateway.AllowRemoteAdministration)
        {
            RequireAdministrator("bayou.remote_admin", "remote_admin", gateway);
        }

        ValidateDashboard(gateway);
        if (gateway.Tls is { } tls)
        {
            ValidateTls("tls", tls, gateway.Ocsp);
        }

        ValidateWebSocket(gateway);
        ValidateMqtt(gateway);
        RequirePositive("ping_interval", gateway.PingInterval);
        RequirePositive("write_deadline", gateway.WriteDeadline);
        RequirePositive("authorization.timeout", gateway.AuthTimeout);
    }

    /// <summary>Warns if <c>https_port</c> has no effect.</summary>
    private void ValidateMonitoring(ServerOptions options)
    {
        if (options.SecureMonitoringPort is null || options.Gateway.IsMonitoringEncrypted)
        {
            return;
        }

        var location = report.LocationOf("https_port") is var place && place == SourceLocation.None ? report.LocationOf("https") : place;
        report.AddWarning(location, options.Gateway.Tls is null
            ? "https_port has no effect without tls, whose certificate it uses"
            : "https_port has no effect beside http_port: remove one of them");
    }

    private void ValidateWebSocket(GatewayOptions gateway)
    {
        if (gateway.WebSocket is not { Port: not null } webSocket)
        {
            return;
        }

        if (webSocket.Tls is { } tls)
        {
            ValidateTls("websocket.tls", tls, gateway.Ocsp);
        }
        else if (!webSocket.NoTls)
        {
            Add("websocket", "websocket needs a tls block, or no_tls: true for connections without encryption");
        }

        ValidateLogin(gateway, "websocket", webSocket.User, webSocket.Password, webSocket.AuthToken, webSocket.NoAuthUser);
        if (webSocket.JwtCookie is not null && !gateway.Operator.IsUsed)
        {
            Add("websocket.jwt_cookie", "websocket.jwt_cookie needs an operator, whose accounts sign such users");
        }

        RequirePositive("websocket.ping_interval", webSocket.PingInterval ?? gateway.PingInterval);
        RequirePositive("websocket.authorization.timeout", webSocket.AuthTimeout ?? gateway.AuthTimeout);
    }

    private void ValidateMqtt(GatewayOptions gateway)
    {
        if (gateway.Mqtt is not { Port: not null } mqtt)
        {
            return;
        }

        if (mqtt.Tls is { } tls)
        {
            ValidateTls("mqtt.tls", tls, gateway.Ocsp);
        }

        ValidateLogin(gateway, "mqtt", mqtt.User, mqtt.Password, mqtt.AuthToken, mqtt.NoAuthUser);
        RequirePositive("mqtt.authorization.timeout", mqtt.AuthTimeout ?? gateway.AuthTimeout);
    }

    private void ValidateDashboard(GatewayOptions gateway)
    {
        if (gateway is { Dashboard: { } dashboard, DashboardViewer: null } && !IPAddress.IsLoopback(dashboard.Address))
        {
            RequireAdministrator("bayou.dashboard", $"a dashboard on {dashboard.Address}", gateway);
        }

        if (gateway.DashboardViewer is { User: "" } or { Password: "" })
        {
            Add("bayou.dashboard_viewer", "dashboard_viewer needs a user and a password");
        }

        if (gateway.DashboardTls is { } tls)
        {
            ValidateTls("bayou.dashboard_tls", tls, gateway.Ocsp);
        }
    }

    /// <summary>Checks that OpenTelemetry can count the interval in milliseconds.</summary>
    private void ValidateTelemetry(TelemetryOptions telemetry)
    {
        if (telemetry.Interval < TimeSpan.FromMilliseconds(1) || telemetry.Interval > TimeSpan.FromDays(1))
        {
            Add("bayou.telemetry.interval", $"bayou.telemetry.interval must be between 1ms and 24h, not {GoDuration.Format(telemetry.Interval)}");
        }
    }

    private void RequirePositive(string path, TimeSpan value)
    {
        if (value <= TimeSpan.Zero)
        {
            Add(path, $"{path} must be above zero, not {GoDuration.Format(value)}");
        }
    }

    private void RequireNotNegative(string path, TimeSpan value)
    {
        if (value < TimeSpan.Zero)
        {
            Add(path, $"{path} must be at least 0s, not {GoDuration.Format(value)}");
        }
    }

    private void Add(string path, string message)
    {
        // In a file without a streaming block the streaming keys stand at the top.
        var location = report.LocationOf(path);
        report.AddError(location == SourceLocation.None ? report.LocationOf(path.Replace("streaming.", "", StringComparison.Ordinal)) : location, message);
    }
}
