using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The section <c>websocket</c> of <c>/varz</c>; empty if there is no WebSocket port.</summary>
internal sealed record WebSocketReport
{
    public string? Host { get; init; }
    public int? Port { get; init; }
    public string? Advertise { get; init; }
    public string? NoAuthUser { get; init; }
    public string? JwtCookie { get; init; }
    public long? HandshakeTimeout { get; init; }
    public double? AuthTimeout { get; init; }
    public bool? NoTls { get; init; }
    public bool? TlsMap { get; init; }
    public bool? SameOrigin { get; init; }
    public IReadOnlyList<string>? AllowedOrigins { get; init; }
    public bool? Compression { get; init; }

    public static WebSocketReport Of(WebSocketOptions options, int? port) => port is null ? new() : new()
    {
        Host = options.Host.ToString(),
        Port = port,
        Advertise = options.Advertise,
        NoAuthUser = options.NoAuthUser,
        JwtCookie = options.JwtCookie,
        HandshakeTimeout = GoFormat.Nanoseconds(options.HandshakeTimeout),
        AuthTimeout = options.AuthTimeout?.TotalSeconds,
        NoTls = options.NoTls ? true : null,
        TlsMap = options.MapsUsers ? true : null,
        SameOrigin = options.SameOrigin ? true : null,
        AllowedOrigins = options.AllowedOrigins.Count > 0 ? options.AllowedOrigins : null,
        Compression = options.Compression ? true : null,
    };
}
