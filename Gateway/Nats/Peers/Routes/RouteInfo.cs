using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>
/// The JSON of INFO on a route, describing the sender or a third server that it has met. Fields of unsupported features (pools, compression) are
/// omitted, so that peers of any version treat this server as an old one.
/// </summary>
internal sealed record RouteInfo
{
    /// <summary>The protocol level at which interest includes an account name.</summary>
    public const int AccountProtocol = 2;

    /// <summary>Name of a property in <see cref="Bayou"/>.</summary>
    public const string StreamingIdKey = "cluster";

    /// <inheritdoc cref="StreamingIdKey"/>
    public const string ProofKey = "proof";

    /// <inheritdoc cref="StreamingIdKey"/>
    public const string StartedKey = "started";

    // A peer may send null for a text.
    [JsonPropertyName("server_id")]
    public string ServerId { get => field ?? ""; init; }

    [JsonPropertyName("server_name")]
    public string ServerName { get => field ?? ""; init; }

    [JsonPropertyName("version")]
    public string Version { get => field ?? ""; init; }

    [JsonPropertyName("proto")]
    public int Protocol { get; init; }

    [JsonPropertyName("go")]
    public string? Runtime { get; init; }

    [JsonPropertyName("host")]
    public string Host { get => field ?? ""; init; }

    [JsonPropertyName("port")]
    public int Port { get; init; }

    [JsonPropertyName("headers")]
    public bool Headers { get; init; }

    [JsonPropertyName("auth_required"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AuthRequired { get; init; }

    [JsonPropertyName("tls_required"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TlsRequired { get; init; }

    [JsonPropertyName("tls_verify"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TlsVerify { get; init; }

    [JsonPropertyName("max_payload")]
    public long MaxPayloadBytes { get; init; }

    /// <summary>URL to dial, where it is not that of <see cref="Host"/> and <see cref="Port"/>.</summary>
    [JsonPropertyName("ip")]
    public string? Ip { get; init; }

    [JsonPropertyName("cluster")]
    public string? Cluster { get; init; }

    /// <summary>Whether the cluster name was generated, and so yields to a configured one.</summary>
    [JsonPropertyName("cluster_dynamic"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsClusterDynamic { get; init; }

    /// <summary>The server's client URLs; null if they are not advertised.</summary>
    [JsonPropertyName("connect_urls")]
    public IReadOnlyList<string>? ConnectUrls { get; init; }

    /// <summary>The server's WebSocket URLs; null if there are none to advertise.</summary>
    [JsonPropertyName("ws_connect_urls")]
    public IReadOnlyList<string>? WebSocketUrls { get; init; }

    /// <summary>The single account that the connection is dedicated to, between NATS servers with several connections; null for all accounts.</summary>
    [JsonPropertyName("route_account")]
    public string? Account { get; init; }

    [JsonPropertyName("ldm"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsLameDuck { get; init; }

    /// <summary>Whether the server knows <c>LS+</c> and <c>LMSG</c> on routes, which name the leaf cluster behind interest and messages.</summary>
    [JsonPropertyName("lnoc"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TakesOrigins { get; init; }

    /// <summary>Whether <c>LS-</c> names that cluster too.</summary>
    [JsonPropertyName("lnocu"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool EndsInterestByOrigin { get; init; }

    /// <summary>The address at which the server accepts leaves; null if it advertises none.</summary>
    [JsonPropertyName("leafnode_urls")]
    public IReadOnlyList<string>? LeafUrls { get; init; }

    /// <summary>The address at which the server accepts other clusters; null outside a super-cluster.</summary>
    [JsonPropertyName("gateway_url")]
    public string? GatewayUrl { get; init; }

    /// <summary>The name of another cluster, if this INFO introduces one.</summary>
    [JsonPropertyName("gateway")]
    public string? Gateway { get; init; }

    /// <summary>The addresses of that cluster.</summary>
    [JsonPropertyName("gateway_urls")]
    public IReadOnlyList<string>? GatewayUrls { get; init; }

    /// <summary>
    /// The hubs that a Bayou server is connected to and the remotes that led there, each with the time when it connected, and a key for each of its
    /// <c>forward</c> blocks; null for none.
    /// </summary>
    [JsonPropertyName("bayou_hubs")]
    public IReadOnlyDictionary<string, long>? Hubs { get; init; }

    /// <inheritdoc cref="Routing.LocalInterest.OffersLongAcks"/>
    [JsonPropertyName("bayou_long_acks"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool OffersLongAcks { get; init; }

    /// <summary>Whether the server applies <see cref="Permissions.ChannelRights"/> to its clients' delayed publishes, which older versions do not.</summary>
    [JsonPropertyName("bayou_channel_rights"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ChecksChannels { get; init; }

    /// <summary>Whether the server has joined its cluster, and takes what an <see cref="Routing.AckRelay"/> sends.</summary>
    [JsonPropertyName("bayou_takes_acks"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TakesRelayedAcks { get; init; }

    /// <summary>Null for a server that has none, and for an earlier release.</summary>
    [JsonPropertyName("bayou_claim")]
    public StreamingClaim? Claim { get; init; }

    /// <summary>Part that only Bayou servers understand; null for any other server. See <see cref="IRouteInfoExtension"/>.</summary>
    [JsonPropertyName("bayou")]
    public JsonElement? Bayou { get; init; }

    /// <summary>The cluster id of a Bayou server's streaming side; null for any other server, and for one that does not say.</summary>
    [JsonIgnore]
    public string? StreamingId => FindText(StreamingIdKey);

    /// <summary>See <see cref="RoutePeer.Proof"/>; empty in the first INFO, which any caller can read.</summary>
    [JsonIgnore]
    public string? Proof => FindText(ProofKey);

    public byte[] ToLine() => [.. "INFO "u8, .. JsonSerializer.SerializeToUtf8Bytes(this, RouteJson.Default.RouteInfo), .. " \r\n"u8];

    public static ProtocolError TryRead(ReadOnlySpan<byte> json, out RouteInfo info)
    {
        info = new RouteInfo();
        try
        {
            if (JsonSerializer.Deserialize(json, RouteJson.Default.RouteInfo) is not { } read)
            {
                return ProtocolError.BadArguments;
            }

            info = read;
            return ProtocolError.None;
        }
        catch (JsonException)
        {
            return ProtocolError.BadArguments;
        }
    }

    private string? FindText(string key) =>
        Bayou is { ValueKind: JsonValueKind.Object } own && own.TryGetProperty(key, out var text) && text.ValueKind == JsonValueKind.String
            ? text.GetString()
            : null;
}
