using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The content of <c>/varz</c>. Durations are in nanoseconds wherever nats-server uses nanoseconds.</summary>
internal sealed record VarzReport
{
    public required string ServerId { get; init; }
    public required string ServerName { get; init; }
    public required string Version { get; init; }
    public required string BayouVersion { get; init; }
    public int Proto { get; init; } = 1;
    public required string Go { get; init; }
    public required string Host { get; init; }
    public int Port { get; init; }
    public bool? AuthRequired { get; init; }
    public bool? TlsRequired { get; init; }
    public bool? TlsVerify { get; init; }
    public IReadOnlyList<string>? ConnectUrls { get; init; }
    public IReadOnlyList<string>? WsConnectUrls { get; init; }
    public int MaxConnections { get; init; }
    public int? MaxSubscriptions { get; init; }
    public long PingInterval { get; init; }
    public int PingMax { get; init; }
    public required string HttpHost { get; init; }
    public int HttpPort { get; init; }
    public string HttpBasePath { get; init; } = "";
    public int HttpsPort { get; init; }
    public double AuthTimeout { get; init; }
    public int MaxControlLine { get; init; }
    public int MaxPayload { get; init; }
    public long MaxPending { get; init; }
    public VarzCluster Cluster { get; init; } = new();
    public VarzGateway Gateway { get; init; } = new();
    public VarzLeaf Leaf { get; init; } = new();
    public MqttReport Mqtt { get; init; } = new();
    public WebSocketReport Websocket { get; init; } = new();
    public JsonElement Jetstream { get; init; } = JsonElement.Parse("{}");
    public double TlsTimeout { get; init; }
    public long WriteDeadline { get; init; }
    public required string Start { get; init; }
    public required string Now { get; init; }
    public required string Uptime { get; init; }
    public long Mem { get; init; }
    public int Cores { get; init; }
    public int Gomaxprocs { get; init; }
    public double Cpu { get; init; }
    public int Connections { get; init; }
    public long TotalConnections { get; init; }
    public int Routes { get; init; }
    public int Remotes { get; init; }
    public int Leafnodes { get; init; }
    public long InMsgs { get; init; }
    public long OutMsgs { get; init; }
    public long InBytes { get; init; }
    public long OutBytes { get; init; }
    public long SlowConsumers { get; init; }
    public CountsByKind SlowConsumerStats { get; init; }
    public long StaleConnections { get; init; }
    public CountsByKind StaleConnectionStats { get; init; }
    public long InClientMsgs { get; init; }
    public long InClientBytes { get; init; }
    public long OutClientMsgs { get; init; }
    public long OutClientBytes { get; init; }
    public IReadOnlyList<string>? Tags { get; init; }
    public FeatureFlags FeatureFlags { get; init; }
    public int Subscriptions { get; init; }
    public required IReadOnlyDictionary<string, long> HttpReqStats { get; init; }
    public required string ConfigLoadTime { get; init; }
    public required string SystemAccount { get; init; }
}

/// <summary>A count for each kind of connection that nats-server has.</summary>
internal readonly record struct CountsByKind(long Clients, long Routes, long Gateways = 0, long Leafs = 0);

internal readonly record struct FeatureFlags([property: JsonPropertyName("js_ack_fc_v2")] bool HasLongAckSubjects);
