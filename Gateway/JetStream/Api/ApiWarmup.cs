using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>Reads and writes the most common JSON of the API once, so that the first request does not wait for that code to be loaded and compiled.</summary>
public static class ApiWarmup
{
    public static void Run()
    {
        var stream = Read<StreamConfig>(ApiOperation.StreamCreate, """{"name":"S","subjects":["s"],"retention":"limits","storage":"file"}"""u8);
        _ = StreamRules.Create(stream.Name, stream, new JetStreamLimits(), out stream);
        var info = new StreamInfo { Shown = new(stream), Created = default, State = new StreamState(), Time = default };
        ApiAnswer.Write(ApiOperation.StreamCreate, info);
        Read<PageRequest>(ApiOperation.StreamList, """{"offset":0}"""u8);
        ApiAnswer.Write(ApiOperation.StreamList, new StreamList(1, 0, PageRequest.MaxDetails, [info]));
        ApiAnswer.Write(ApiOperation.AccountInfo, new AccountInfo());
        var consumer = Read<ConsumerCreateRequest>(ApiOperation.ConsumerCreate, """{"config":{"ack_policy":"explicit","deliver_policy":"all"}}"""u8);
        ApiJson.Write(consumer.Config);
        _ = ApiJson.Default.ConsumerInfo;
        Read<PullRequest>(ApiOperation.ConsumerMsgNext, """{"batch":1}"""u8);
    }

    private static T Read<T>(ApiOperation operation, ReadOnlySpan<byte> body)
        where T : class, new() =>
        RequestBodies.Check(operation, body.ToArray(), isStrict: true) is null && ApiJson.TryRead<T>(body, out var request)
            ? request
            : throw new InvalidOperationException($"The sample of {operation} is no valid request.");
}
