using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Gateway.Protocol;

/// <summary>Description of the server for a client: the JSON of INFO.</summary>
public sealed record ServerInfo
{
    [JsonPropertyName("server_id")]
    public required string ServerId { get; init; }

    [JsonPropertyName("server_name")]
    public required string ServerName { get; init; }

    /// <summary>The nats-server version that this server behaves like; clients enable features by it.</summary>
    [JsonPropertyName("version")]
    public required string Version { get; init; }

    /// <summary>This server's own version.</summary>
    [JsonPropertyName("bayou_version")]
    public required string BayouVersion { get; init; }

    [JsonPropertyName("proto")]
    public int Protocol { get; init; } = 1;

    [JsonPropertyName("go")]
    public required string Runtime { get; init; }

    [JsonPropertyName("host")]
    public required string Host { get; init; }

    [JsonPropertyName("port")]
    public int Port { get; init; }

    [JsonPropertyName("headers")]
    public bool Headers { get; init; } = true;

    [JsonPropertyName("auth_required"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AuthRequired { get; init; }

    /// <summary>A TLS handshake is to follow.</summary>
    [JsonPropertyName("tls_required"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TlsRequired { get; init; }

    /// <summary>A TLS handshake may follow.</summary>
    [JsonPropertyName("tls_available"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TlsAvailable { get; init; }

    /// <summary>A client needs a certificate.</summary>
    [JsonPropertyName("tls_verify"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TlsVerify { get; init; }

    [JsonPropertyName("max_payload")]
    public int MaxPayloadBytes { get; init; }

    /// <summary>Whether JetStream is enabled. Some programs use streams only if this is announced.</summary>
    [JsonPropertyName("jetstream"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasJetStream { get; init; }

    /// <summary>The level of the JetStream API; 0 without JetStream.</summary>
    [JsonPropertyName("api_lvl"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int ApiLevel { get; init; }

    [JsonPropertyName("client_id")]
    public ulong ClientId { get; init; }

    [JsonPropertyName("client_ip")]
    public string? ClientIp { get; init; }

    /// <summary>Nonce that a client with a key signs; null if no client has a key.</summary>
    [JsonPropertyName("nonce"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Nonce { get; init; }

    /// <summary>Name of the cluster; null where there is none.</summary>
    [JsonPropertyName("cluster"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Cluster { get; init; }

    [JsonPropertyName("cluster_dynamic"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsClusterDynamic { get; init; }

    /// <summary>URLs at which a client may connect; null if they are not advertised.</summary>
    [JsonPropertyName("connect_urls"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? ConnectUrls { get; init; }

    /// <summary>The JetStream domain; null for none.</summary>
    [JsonPropertyName("domain"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Domain { get; init; }

    [JsonPropertyName("ldm"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsLameDuck { get; init; }

    /// <summary>Whether this is the INFO that follows a client's first PONG, and names the client's account.</summary>
    [JsonPropertyName("connect_info"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsConnectInfo { get; init; }

    [JsonPropertyName("remote_account"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Account { get; init; }

    [JsonPropertyName("acc_is_sys"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsSystemAccount { get; init; }

    /// <summary>The whole line, ready to send.</summary>
    public byte[] ToLine() => [.. "INFO "u8, .. JsonSerializer.SerializeToUtf8Bytes(this, ServerInfoJson.Default.ServerInfo), .. " \r\n"u8];
}
