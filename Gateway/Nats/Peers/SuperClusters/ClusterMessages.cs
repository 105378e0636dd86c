using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>The JSON of INFO on a connection between clusters: the description of the sender, or a command.</summary>
internal sealed record ClusterInfo
{
    /// <summary>The command that names a third cluster.</summary>
    public const int Gossip = 1;

    /// <summary>The protocol level at which a server traces messages.</summary>
    public const int TracingProtocol = 3;

    public string? ServerId { get; init; }

    public string? ServerName { get; init; }

    public string? Version { get; init; }

    public int Proto { get; init; }

    public string? Host { get; init; }

    public int Port { get; init; }

    public bool Headers { get; init; }

    public bool AuthRequired { get; init; }

    public bool TlsRequired { get; init; }

    public bool TlsVerify { get; init; }

    public int MaxPayload { get; init; }

    /// <summary>The name of the cluster.</summary>
    public string? Gateway { get; init; }

    public string? GatewayUrl { get; init; }

    /// <summary>The addresses of all servers of the cluster.</summary>
    public IReadOnlyList<string>? GatewayUrls { get; init; }

    public int GatewayCmd { get; init; }

    /// <summary>Whether the server understands reply subjects with the routing prefix <c>_GR_</c>.</summary>
    public bool GatewayNrp { get; init; }

    /// <summary>Whether the server announces all its interest. Before nats-server 2.9 it expected all messages instead.</summary>
    public bool GatewayIom { get; init; }

    /// <summary>Null for a nats-server.</summary>
    public BayouInfo? Bayou { get; init; }

    /// <exception cref="IOException">The JSON is no INFO.</exception>
    public static ClusterInfo Read(ReadOnlySpan<byte> json) => ClusterJson.Read(json, ClusterJson.Default.ClusterInfo);

    public byte[] ToLine() => [.. "INFO "u8, .. JsonSerializer.SerializeToUtf8Bytes(this, ClusterJson.Default.ClusterInfo), .. "\r\n"u8];
}

/// <summary>The part of an INFO that only Bayou servers read.</summary>
internal sealed record BayouInfo(string? Version, bool Jetstream, string? Domain, string? StreamingId);

/// <summary>The JSON of CONNECT on a connection between clusters.</summary>
internal sealed record ClusterConnect
{
    public string? Gateway { get; init; }

    /// <summary>The server's id.</summary>
    public string? Name { get; init; }

    public string? User { get; init; }

    public string? Pass { get; init; }

    /// <summary>The options by which this server has accepted the login; never sent.</summary>
    internal SuperClusterOptions? AcceptedUnder { get; init; }

    public bool TlsRequired { get; init; }

    /// <summary>A nats-server answers each operation unless this says otherwise.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public bool Verbose { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public bool Pedantic { get; init; }

    /// <exception cref="IOException">The JSON is no CONNECT.</exception>
    public static ClusterConnect Read(ReadOnlySpan<byte> json) => ClusterJson.Read(json, ClusterJson.Default.ClusterConnect);

    public byte[] ToLine() => [.. "CONNECT "u8, .. JsonSerializer.SerializeToUtf8Bytes(this, ClusterJson.Default.ClusterConnect), .. "\r\n"u8];

    /// <summary>Returns only the type name, because the properties hold secrets.</summary>
    public override string ToString() => nameof(ClusterConnect);
}

/// <summary>The head of a nats-server's answer in the system account.</summary>
internal sealed record ServerAnswer(ServerJetStream? Server);

internal sealed record ServerJetStream(bool Jetstream, string? Domain);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(ClusterInfo))]
[JsonSerializable(typeof(ClusterConnect))]
[JsonSerializable(typeof(ServerAnswer))]
internal sealed partial class ClusterJson : JsonSerializerContext
{
    public static T Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(json, type) ?? throw new JsonException("null");
        }
        catch (JsonException e)
        {
            throw new IOException("the other side does not speak the protocol of gateways", e);
        }
    }
}
