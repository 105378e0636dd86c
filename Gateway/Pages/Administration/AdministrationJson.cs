using System.Text.Json.Serialization;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The answers of all operations.</summary>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Serialization,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ActionReport))]
[JsonSerializable(typeof(BucketsReport))]
[JsonSerializable(typeof(ChannelsReport))]
[JsonSerializable(typeof(ClusterReport))]
[JsonSerializable(typeof(ConnectionsReport))]
[JsonSerializable(typeof(ConsumerReport))]
[JsonSerializable(typeof(ConsumersReport))]
[JsonSerializable(typeof(DeadLettersReport))]
[JsonSerializable(typeof(GroupsReport))]
[JsonSerializable(typeof(HomesReport))]
[JsonSerializable(typeof(KeyUsageReport))]
[JsonSerializable(typeof(KeysReport))]
[JsonSerializable(typeof(MessagesReport))]
[JsonSerializable(typeof(MirrorReport))]
[JsonSerializable(typeof(ObjectsReport))]
[JsonSerializable(typeof(RegionsReport))]
[JsonSerializable(typeof(StreamReport))]
[JsonSerializable(typeof(StreamsReport))]
[JsonSerializable(typeof(SubscriptionsReport))]
[JsonSerializable(typeof(SummaryReport))]
internal sealed partial class AnswerJson : JsonSerializerContext;

/// <summary>The bodies of all actions.</summary>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(ActionRequest))]
[JsonSerializable(typeof(BackupSavedRequest))]
[JsonSerializable(typeof(CloseClientRequest))]
[JsonSerializable(typeof(ConsumerConfigRequest))]
[JsonSerializable(typeof(ConsumerRequest))]
[JsonSerializable(typeof(CreateChannelRequest))]
[JsonSerializable(typeof(DeadLettersRequest))]
[JsonSerializable(typeof(DeleteChannelRequest))]
[JsonSerializable(typeof(DeleteDurableRequest))]
[JsonSerializable(typeof(DeleteKeyRequest))]
[JsonSerializable(typeof(DeleteMessageRequest))]
[JsonSerializable(typeof(FinishMirrorRequest))]
[JsonSerializable(typeof(MoveDurableRequest))]
[JsonSerializable(typeof(PauseConsumerRequest))]
[JsonSerializable(typeof(PublishMessageRequest))]
[JsonSerializable(typeof(PurgeChannelRequest))]
[JsonSerializable(typeof(PurgeStreamRequest))]
[JsonSerializable(typeof(PutKeyRequest))]
[JsonSerializable(typeof(ResendRequest))]
[JsonSerializable(typeof(RestorePortion))]
[JsonSerializable(typeof(StreamConfigRequest))]
[JsonSerializable(typeof(StreamRequest))]
internal sealed partial class BodyJson : JsonSerializerContext;
