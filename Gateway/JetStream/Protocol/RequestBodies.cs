using System.Text.Json;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Checks the body of a request by itself. As in nats-server, that comes before the search for its stream or consumer.</summary>
internal static class RequestBodies
{
    /// <summary>The first fault of a body; null if its handler can read it with <see cref="ApiJson.Read"/>.</summary>
    public static ApiError? Check(ApiOperation operation, byte[] body, bool isStrict) => operation switch
    {
        ApiOperation.StreamDelete or ApiOperation.ConsumerDelete or ApiOperation.ConsumerInfo => ApiJson.IsEmpty(body) ? null : NotEmptyRequest,
        ApiOperation.StreamMsgGet or ApiOperation.StreamMsgDelete or ApiOperation.StreamSnapshot or ApiOperation.StreamRestore
            when ApiJson.IsEmpty(body) => BadRequest,
        ApiOperation.StreamInfo or ApiOperation.StreamNames or ApiOperation.StreamList or ApiOperation.ConsumerNames or ApiOperation.ConsumerList
            when !ApiJson.IsStructured(body) => null,
        ApiOperation.StreamCreate or ApiOperation.StreamUpdate => Check<StreamConfig>(body, isStrict),
        ApiOperation.StreamInfo => Check<StreamInfoRequest>(body, isStrict),
        ApiOperation.StreamNames or ApiOperation.StreamList or ApiOperation.ConsumerNames or ApiOperation.ConsumerList => Check<PageRequest>(body, isStrict),
        ApiOperation.StreamPurge => Check<PurgeRequest>(body, isStrict),
        ApiOperation.StreamMsgGet => Check<MessageGetRequest>(body, isStrict),
        ApiOperation.StreamMsgDelete => Check<MessageDeleteRequest>(body, isStrict),
        ApiOperation.StreamSnapshot => Check<SnapshotRequest>(body, isStrict),
        ApiOperation.StreamLeaderStepdown or ApiOperation.ConsumerLeaderStepdown => Check<StepDownRequest>(body, isStrict),
        ApiOperation.ConsumerCreate or ApiOperation.ConsumerDurableCreate => Check<ConsumerCreateRequest>(body, isStrict),
        ApiOperation.StreamRemovePeer or ApiOperation.StreamEvacuatePeer => Check<PeerRequest>(body, isStrict),
        ApiOperation.ConsumerPause => Check<PauseRequest>(body, isStrict),
        ApiOperation.StreamRestore => Check<RestoreRequest>(body),
        ApiOperation.ConsumerUnpin => Check<UnpinRequest>(body),
        ApiOperation.ConsumerReset => Check<ResetRequest>(body),
        _ => null,
    };

    /// <summary>The same for a body of a known type.</summary>
    public static ApiError? Check<T>(ReadOnlyMemory<byte> body, bool isStrict = false)
        where T : class, new()
    {
        try
        {
            return ApiJson.IsEmpty(body.Span)
                ? CheckValues(new T())
                : (isStrict ? UnknownFields.Check(typeof(T), body) : null)
                    ?? CheckValues(JsonSerializer.Deserialize(body.Span, typeof(T), ApiJson.Default) ?? new T());
        }
        catch (JsonException exception)
        {
            return JsonErrors.Explain(exception, body.Span);
        }
    }

    private static ApiError? CheckValues(object request) => request switch
    {
        StreamConfig { PersistMode: not (null or "async") and var mode } => JsonErrors.WrongValue("persist_mode", $"\"{mode}\""),
        RestoreRequest restore => CheckValues(restore.Config),
        ConsumerCreateRequest { Config: { Priority: null } config } => InvalidJsonBecause($"unknown priority policy: \"{config.PriorityPolicy}\""),
        PurgeRequest purge => purge.Check(),
        MessageGetRequest and not MessageGetRequest { IsEmpty: false, HasConflict: false, Batch: 0, MaxBytes: 0, NewestOf: null } => BadRequest,
        UnpinRequest { Group: "" } => InvalidJsonBecause("consumer group not specified"),
        UnpinRequest unpin when !SubjectNames.IsGroupName(unpin.Group) => ConsumerInvalidGroupName,
        _ => null,
    };
}
