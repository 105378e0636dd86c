using System.Text.Json.Serialization;

namespace Bayou.Gateway.Peers.Uplinks;

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(UplinkInfo))]
[JsonSerializable(typeof(UplinkConnect))]
internal sealed partial class UplinkJson : JsonSerializerContext;
