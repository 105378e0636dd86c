namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Operation and names in a subject below <c>$JS.API.</c> Names that the subject lacks are empty.</summary>
internal readonly record struct ApiSubject(ApiOperation Operation, string Stream = "", string Consumer = "", string Filter = "")
{
    public const string Prefix = "$JS.API.";
    public const string ConsumerPrefix = Prefix + "CONSUMER.";

    /// <summary>Parses a subject; null if it names no known request.</summary>
    public static ApiSubject? Parse(string subject) => !subject.StartsWith(Prefix, StringComparison.Ordinal) ? null : subject[Prefix.Length..].Split('.') switch
    {
        ["INFO"] => new(ApiOperation.AccountInfo),
        ["STREAM", "CREATE", var stream] => new(ApiOperation.StreamCreate, stream),
        ["STREAM", "UPDATE", var stream] => new(ApiOperation.StreamUpdate, stream),
        ["STREAM", "INFO", var stream] => new(ApiOperation.StreamInfo, stream),
        ["STREAM", "NAMES"] => new(ApiOperation.StreamNames),
        ["STREAM", "LIST"] => new(ApiOperation.StreamList),
        ["STREAM", "PURGE", var stream] => new(ApiOperation.StreamPurge, stream),
        ["STREAM", "DELETE", var stream] => new(ApiOperation.StreamDelete, stream),
        ["STREAM", "SNAPSHOT", var stream] => new(ApiOperation.StreamSnapshot, stream),
        ["STREAM", "RESTORE", var stream] => new(ApiOperation.StreamRestore, stream),
        ["STREAM", "MSG", "GET", var stream] => new(ApiOperation.StreamMsgGet, stream),
        ["STREAM", "MSG", "DELETE", var stream] => new(ApiOperation.StreamMsgDelete, stream),
        ["STREAM", "LEADER", "STEPDOWN", var stream] => new(ApiOperation.StreamLeaderStepdown, stream),
        ["STREAM", "PEER", "REMOVE", var stream] => new(ApiOperation.StreamRemovePeer, stream),
        ["STREAM", "PEER", "EVACUATE", var stream] => new(ApiOperation.StreamEvacuatePeer, stream),
        ["CONSUMER", "CREATE", var stream] => new(ApiOperation.ConsumerCreate, stream),
        ["CONSUMER", "CREATE", var stream, var consumer, .. var filter] =>
            new(ApiOperation.ConsumerCreate, stream, consumer, string.Join('.', filter)),
        ["CONSUMER", "DURABLE", "CREATE", var stream, var consumer] => new(ApiOperation.ConsumerDurableCreate, stream, consumer),
        ["CONSUMER", "INFO", var stream, var consumer] => new(ApiOperation.ConsumerInfo, stream, consumer),
        ["CONSUMER", "NAMES", var stream] => new(ApiOperation.ConsumerNames, stream),
        ["CONSUMER", "LIST", var stream] => new(ApiOperation.ConsumerList, stream),
        ["CONSUMER", "DELETE", var stream, var consumer] => new(ApiOperation.ConsumerDelete, stream, consumer),
        ["CONSUMER", "PAUSE", var stream, var consumer] => new(ApiOperation.ConsumerPause, stream, consumer),
        ["CONSUMER", "UNPIN", var stream, var consumer] => new(ApiOperation.ConsumerUnpin, stream, consumer),
        ["CONSUMER", "RESET", var stream, var consumer] => new(ApiOperation.ConsumerReset, stream, consumer),
        ["CONSUMER", "LEADER", "STEPDOWN", var stream, var consumer] => new(ApiOperation.ConsumerLeaderStepdown, stream, consumer),
        ["CONSUMER", "MSG", "NEXT", var stream, var consumer] => new(ApiOperation.ConsumerMsgNext, stream, consumer),
        ["DIRECT", "GET", var stream, .. var filter] => new(ApiOperation.DirectGet, stream, Filter: string.Join('.', filter)),
        _ => null,
    };
}

/// <summary>The API's requests, in no particular order. All but pulls and direct gets are answered in JSON, with a type named after the request.</summary>
internal enum ApiOperation
{
    AccountInfo,
    StreamCreate,
    StreamUpdate,
    StreamInfo,
    StreamNames,
    StreamList,
    StreamPurge,
    StreamDelete,
    StreamMsgGet,
    StreamMsgDelete,
    StreamSnapshot,
    StreamRestore,
    StreamLeaderStepdown,
    StreamRemovePeer,
    StreamEvacuatePeer,
    ConsumerCreate,
    ConsumerDurableCreate,
    ConsumerInfo,
    ConsumerNames,
    ConsumerList,
    ConsumerDelete,
    ConsumerPause,
    ConsumerUnpin,
    ConsumerReset,
    ConsumerLeaderStepdown,
    ConsumerMsgNext,
    DirectGet,

    // Requests of the system account.
    MetaLeaderStepdown,
    MetaForget,
    MetaServerRemove,
    MetaServerEvacuate,
    AccountPurge,
}
