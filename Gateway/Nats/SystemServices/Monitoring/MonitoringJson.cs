using System.Text.Json.Serialization;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The pages, answers and events of monitoring, as nats-server writes them: names in snake_case, and no nulls.</summary>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Serialization,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(AccountEvent))]
[JsonSerializable(typeof(AccountzReport))]
[JsonSerializable(typeof(AccstatzReport))]
[JsonSerializable(typeof(ClientEvent))]
[JsonSerializable(typeof(ConnzReport))]
[JsonSerializable(typeof(GatewayzReport))]
[JsonSerializable(typeof(HealthReport))]
[JsonSerializable(typeof(JszReport))]
[JsonSerializable(typeof(LeafzReport))]
[JsonSerializable(typeof(ProfileReport))]
[JsonSerializable(typeof(RoutezReport))]
[JsonSerializable(typeof(ServerIdReport))]
[JsonSerializable(typeof(SubszReport))]
[JsonSerializable(typeof(SystemAnswer))]
[JsonSerializable(typeof(SystemStatistics))]
[JsonSerializable(typeof(UserDescription))]
[JsonSerializable(typeof(VarzReport))]
internal sealed partial class MonitoringJson : JsonSerializerContext;
