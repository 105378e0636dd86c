using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>The JSON of CONNECT on a route, with which the dialing server logs in.</summary>
internal sealed record RouteConnect
{
    [JsonPropertyName("echo")]
    public bool Echo { get; init; } = true;

    [JsonPropertyName("verbose")]
    public bool Verbose { get; init; }

    [JsonPropertyName("pedantic")]
    public bool Pedantic { get; init; }

    [JsonPropertyName("user")]
    public string? User { get; init; }

    [JsonPropertyName("pass")]
    public string? Password { get; init; }

    [JsonPropertyName("tls_required")]
    public bool TlsRequired { get; init; }

    [JsonPropertyName("headers")]
    public bool Headers { get; init; }

    /// <summary>The server's id.</summary>
    [JsonPropertyName("name")]
    public string? Name { get; init; }

    [JsonPropertyName("cluster")]
    public string? Cluster { get; init; }

    /// <inheritdoc cref="RouteInfo.IsClusterDynamic"/>
    [JsonPropertyName("cluster_dynamic"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsClusterDynamic { get; init; }

    /// <summary>A client's language. Servers never send it, so it reveals a client on the wrong port.</summary>
    [JsonPropertyName("lang")]
    public string? Language { get; init; }

    /// <summary>Whether the server knows <c>LS+</c> and <c>LMSG</c> on routes, which name the leaf cluster behind interest and messages.</summary>
    [JsonPropertyName("lnoc"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TakesOrigins { get; init; }

    /// <summary>Whether <c>LS-</c> names that cluster too.</summary>
    [JsonPropertyName("lnocu"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool EndsInterestByOrigin { get; init; }

    public byte[] ToLine() => [.. "CONNECT "u8, .. JsonSerializer.SerializeToUtf8Bytes(this, RouteJson.Default.RouteConnect), .. "\r\n"u8];

    public static ProtocolError TryRead(ReadOnlySpan<byte> json, out RouteConnect connect)
    {
        connect = new RouteConnect();
        try
        {
            if (JsonSerializer.Deserialize(json, RouteJson.Default.RouteConnect) is not { } read)
            {
                return ProtocolError.BadArguments;
            }

            connect = read;
            return ProtocolError.None;
        }
        catch (JsonException)
        {
            return ProtocolError.BadArguments;
        }
    }
}
