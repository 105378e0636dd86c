using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The section <c>mqtt</c> of <c>/varz</c>; empty if there is no MQTT port.</summary>
internal sealed record MqttReport
{
    public string? Host { get; init; }
    public int? Port { get; init; }
    public string? NoAuthUser { get; init; }
    public double? AuthTimeout { get; init; }
    public bool? TlsMap { get; init; }
    public int? MaxAckPending { get; init; }

    public static MqttReport Of(MqttOptions options, int? port) => port is null ? new() : new()
    {
        Host = options.Host.ToString(),
        Port = port,
        NoAuthUser = options.NoAuthUser,
        AuthTimeout = options.AuthTimeout?.TotalSeconds,
        TlsMap = options.MapsUsers ? true : null,
        MaxAckPending = options.MaxAckPending,
    };
}
