using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Grains.Interfaces.Streams;
using Xunit;
using static Bayou.Unit.Gateway.JetStream.Configurations;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Requests as clients send them, and answers as nats-server 2.10.27 writes them.</summary>
public sealed class ApiMessagesTests
{
    private static readonly DateTimeOffset Noon = new(2026, 12, 22, 12, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("""{"NAME":"S","Max_Msgs":7,"unknown":{"a":[1]}}""")]
    [InlineData("""{"name":"S","max_msgs":7,"max_bytes":null,"max_age":null,"subjects":null,"description":null,"sealed":null,"consumer_limits":null}""")]
    [InlineData(""" {"name":"T","max_msgs":7,"name":"S","discard":"OLD"} """)]
    public void Fields_AreReadAsNatsServerDoes(string json) => Assert.True(Read<StreamConfig>(json).IsSameAs(new() { Name = "S", MaxMessages = 7 }));

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("{\"name\":\"S\",}")]
    [InlineData("{\"name\":\"S\"} x")]
    [InlineData("{\"name\":5}")]
    [InlineData("{\"max_msgs\":\"5\"}")]
    [InlineData("{\"max_msgs\":5.0}")]
    [InlineData("{\"max_msgs\":1e2}")]
    [InlineData("{\"max_msg_size\":3000000000}")]
    [InlineData("{\"retention\":null}")]
    [InlineData("{\"retention\":\"foo\"}")]
    [InlineData("{\"retention\":1}")]
    [InlineData("{\"storage\":\"any\"}")]
    [InlineData("{\"metadata\":{\"a\":1}}")]
    public void WhatIsNoConfiguration_IsNotRead(string json) => Assert.False(ApiJson.TryRead<StreamConfig>(Encoding.UTF8.GetBytes(json), out _));

    [Theory]
    [InlineData("2024-01-01T01:02:03.1234567+01:00", "2024-01-01T00:02:03.1234567Z")]
    [InlineData("2024-01-01T00:00:00.123456700Z", "2024-01-01T00:00:00.1234567Z")]
    [InlineData("2024-01-01T00:00:00.123456701Z", "2024-01-01T00:00:00.123456701Z")]
    [InlineData("2024-01-01T00:00:00Z", "2024-01-01T00:00:00Z")]
    [InlineData("2024-01-01T00:00:00", null)]
    [InlineData("2024-01-01", null)]
    [InlineData("", null)]
    public void Time_NeedsItsZone(string text, string? written)
    {
        var isRead = ApiJson.TryRead<ConsumerConfig>(Encoding.UTF8.GetBytes($"{{\"opt_start_time\":\"{text}\"}}"), out var config);
        Assert.Equal(written, isRead ? Text(config!).Split("opt_start_time\":\"")[1].Split('"')[0] : null);
    }

    [Theory]
    [InlineData("""{"seq":3}""", 3, null)]
    [InlineData("""{"last_by_subj":"a"}""", 0, "a")]
    [InlineData("""{"next_by_subj":"a"}""", 1, "a")]
    [InlineData("""{"seq":3,"next_by_subj":"a"}""", 3, "a")]
    public void MessageIsLookedFor_AsItWasAskedFor(string json, ulong sequence, string? subject) =>
        Assert.Equal(new MessageQuery(sequence, subject), Read<MessageGetRequest>(json).ToQuery());

    [Theory]
    [InlineData("", true)]
    [InlineData("{}", true)]
    [InlineData(" { } ", true)]
    [InlineData("x", false)]
    [InlineData("{\"a\":1}", false)]
    public void Body_IsEmptyOrNot(string body, bool expected) => Assert.Equal(expected, ApiJson.IsEmpty(Encoding.UTF8.GetBytes(body)));

    [Theory]
    [InlineData("", true)]
    [InlineData("""{"seq":1}""", false)]
    [InlineData("""{"last_by_subj":"a"}""", false)]
    [InlineData("""{"next_by_subj":"a"}""", false)]
    [InlineData("""{"seq":1,"next_by_subj":"a"}""", false)]
    [InlineData("""{"seq":1,"last_by_subj":"a"}""", true)]
    [InlineData("""{"next_by_subj":"a","last_by_subj":"a"}""", true)]
    public void Get_AsksForOneMessage(string body, bool isRefused)
    {
        var request = ApiJson.Read<MessageGetRequest>(Encoding.UTF8.GetBytes(body));
        Assert.Equal(isRefused, request.IsEmpty || request.HasConflict);
    }

    [Fact]
    public void Purge_KeepsByNumberOrBySequence()
    {
        Assert.Equal(ApiErrors.BadRequest, Read<PurgeRequest>("""{"seq":1,"keep":2}""").Check());
        Assert.Equal(new PurgeRequest { Before = 1, Filter = "a" }, Read<PurgeRequest>("""{"seq":1,"filter":"a"}"""));
        Assert.Null(Read<PurgeRequest>("""{"keep":2}""").Check());
    }

    [Theory]
    [InlineData("INFO", "AccountInfo")]
    [InlineData("STREAM.MSG.GET.S", "StreamMsgGet S")]
    [InlineData("STREAM.NAMES", "StreamNames")]
    [InlineData("CONSUMER.CREATE.S", "ConsumerCreate S")]
    [InlineData("CONSUMER.CREATE.S.C", "ConsumerCreate S C")]
    [InlineData("CONSUMER.CREATE.S.C.a.>", "ConsumerCreate S C a.>")]
    [InlineData("CONSUMER.DURABLE.CREATE.S.C", "ConsumerDurableCreate S C")]
    [InlineData("CONSUMER.MSG.NEXT.S.C", "ConsumerMsgNext S C")]
    [InlineData("DIRECT.GET.S", "DirectGet S")]
    [InlineData("DIRECT.GET.KV_b.$KV.b.k", "DirectGet KV_b  $KV.b.k")]
    [InlineData("CONSUMER.DURABLE.CREATE.S", "")]
    [InlineData("CONSUMER.CREATE", "")]
    [InlineData("STREAM.NAMES.S", "")]
    [InlineData("SOMETHING", "")]
    public void Subject_SaysWhatIsAskedFor(string tail, string expected) => Assert.Equal(
        expected,
        ApiSubject.Parse($"$JS.API.{tail}") is var (operation, stream, consumer, filter) ? $"{operation} {stream} {consumer} {filter}".TrimEnd() : "");

    [Theory]
    [InlineData("CREATE.S", "", null)]
    [InlineData("CREATE.S", "\"name\":\"N\"", null)]
    [InlineData("CREATE.T", "", "400/10056")]
    [InlineData("CREATE.S", "\"durable_name\":\"D\"", "400/10020")]
    [InlineData("CREATE.S.N", "", null)]
    [InlineData("CREATE.S.N", "\"name\":\"M\"", null)]
    [InlineData("CREATE.S.N", "\"durable_name\":\"M\"", "400/10017")]
    [InlineData("CREATE.S.a/b", "", "400/10127")]
    [InlineData("CREATE.S.N.a.b", "\"filter_subject\":\"a.b\"", null)]
    [InlineData("CREATE.S.N.a.b", "\"filter_subject\":\"a\"", "400/10131")]
    [InlineData("CREATE.S.N.a.b", "", "400/10131")]
    [InlineData("CREATE.S.N.a", "\"filter_subjects\":[\"a\"]", "400/10137")]
    [InlineData("DURABLE.CREATE.S.N", "", "400/10018")]
    [InlineData("DURABLE.CREATE.S.N", "\"durable_name\":\"M\"", "400/10017")]
    [InlineData("DURABLE.CREATE.S.N", "\"durable_name\":\"N\"", null)]
    public void ConsumerCreate_AgreesWithItsSubject(string tail, string config, string? expected)
    {
        var subject = ApiSubject.Parse($"$JS.API.CONSUMER.{tail}")!.Value;
        var error = ConsumerCreateRequest.Read(subject, Encoding.UTF8.GetBytes($"{{\"stream_name\":\"S\",\"config\":{{{config}}}}}"), out var request);
        Assert.Equal(expected, error is null ? null : $"{error.Code}/{error.ErrorCode}");
        if (error is null && subject.Consumer.Length > 0)
        {
            Assert.Equal("N", request.Config.GivenName);
        }
    }

    [Theory]
    [InlineData("\"\"", true)]
    [InlineData("\"create\"", true)]
    [InlineData("\"update\"", true)]
    [InlineData("\"x\"", false)]
    [InlineData("1", false)]
    public void Action_IsAWord(string action, bool expected) =>
        Assert.Equal(expected, ApiJson.TryRead<ConsumerCreateRequest>(Encoding.UTF8.GetBytes($"{{\"action\":{action}}}"), out _));

    [Fact]
    public void Answers_AreWrittenAsNatsServerDoes()
    {
        Assert.Null(StreamRules.Create("S", new() { Name = "S", Subjects = ["b.>"] }, new(), out var config));
        var stream = new StreamInfo
        {
            Shown = new(config),
            Created = Noon,
            State = new() { Messages = 1, Bytes = 70, FirstSequence = 1, FirstTime = Noon.AddTicks(1), LastSequence = 1, LastTime = Noon, SubjectCount = 1 },
            Time = Noon,
        };
        const string Stream = """
            "config":{"name":"S","subjects":["b.>"],"retention":"limits","max_consumers":-1,"max_msgs":-1,"max_bytes":-1,"max_age":0,"max_msgs_per_subject":-1,
            "max_msg_size":-1,"discard":"old","storage":"file","num_replicas":1,"duplicate_window":120000000000,"compression":"none","allow_direct":false,
            "mirror_direct":false,"sealed":false,"deny_delete":false,"deny_purge":false,"allow_rollup_hdrs":false,"consumer_limits":{},"allow_msg_ttl":false},
            "created":"2026-12-22T12:00:00Z","state":{"messages":1,"bytes":70,"first_seq":1,"first_ts":"2026-12-22T12:00:00.0000001Z","last_seq":1,
            "last_ts":"2026-12-22T12:00:00Z","num_subjects":1,"consumer_count":0}
            """;
        AssertAnswer($$"""{"type":"io.nats.jetstream.api.v1.stream_create_response",{{Stream}},"ts":"2026-12-22T12:00:00Z","did_create":true}""",
            ApiAnswer.Write(ApiOperation.StreamCreate, stream with { DidCreate = true }));
        AssertAnswer($$"""
            {"type":"io.nats.jetstream.api.v1.stream_info_response","total":0,"offset":0,"limit":0,{{Stream}},"cluster":{"leader":"ten"},
            "ts":"2026-12-22T12:00:00Z"}
            """,
            ApiAnswer.Write(ApiOperation.StreamInfo, stream with { Total = 0, Offset = 0, Limit = 0, Cluster = new() { Leader = "ten" } }));
        AssertAnswer("""{"type":"io.nats.jetstream.api.v1.stream_names_response","total":2,"offset":1,"limit":1024,"streams":["S"]}""",
            ApiAnswer.Write(ApiOperation.StreamNames, new StreamNames(2, 1, PageRequest.MaxNames, ["S"])));
        AssertAnswer("""{"type":"io.nats.jetstream.api.v1.stream_delete_response","success":true}""", ApiAnswer.Write(ApiOperation.StreamDelete, new Done()));
        AssertAnswer("""{"type":"io.nats.jetstream.api.v1.stream_purge_response","success":true,"purged":0}""",
            ApiAnswer.Write(ApiOperation.StreamPurge, new PurgeResult(true, 0)));
        AssertAnswer("""
            {"type":"io.nats.jetstream.api.v1.stream_msg_get_response","message":{"subject":"b.1","seq":1,"hdrs":"TkFUUy8xLjANCk5hdHMtTXNnLUlkOiAxDQoNCg==",
            "data":"aGVsbG8=","time":"2026-12-22T12:00:00Z"}}
            """,
            ApiAnswer.Write(ApiOperation.StreamMsgGet, new MessageGetResult(new()
            {
                Subject = "b.1",
                Sequence = 1,
                Headers = "NATS/1.0\r\nNats-Msg-Id: 1\r\n\r\n"u8.ToArray(),
                Data = "hello"u8.ToArray(),
                Time = Noon,
            })));
        AssertAnswer("""{"type":"io.nats.jetstream.api.v1.consumer_info_response","error":{"code":404,"err_code":10014,"description":"consumer not found"}}""",
            ApiAnswer.Refuse(ApiOperation.ConsumerInfo, ApiErrors.ConsumerNotFound));
        AssertAnswer("""
            {"type":"io.nats.jetstream.api.v1.account_info_response","memory":0,"storage":0,"reserved_memory":0,"reserved_storage":0,"streams":0,"consumers":0,
            "limits":{"max_memory":-1,"max_storage":-1,"max_streams":-1,"max_consumers":-1,"max_ack_pending":-1,"memory_max_stream_bytes":-1,
            "storage_max_stream_bytes":-1,"max_bytes_required":false},"api":{"level":4,"total":0,"errors":0}}
            """,
            ApiAnswer.Write(ApiOperation.AccountInfo, new AccountInfo()));
    }

    [Theory]
    [InlineData("StreamInfo", "\"total\":0,\"offset\":0,\"limit\":0")]
    [InlineData("StreamNames", "\"total\":0,\"offset\":0,\"limit\":0,\"streams\":[]")]
    [InlineData("StreamList", "\"total\":0,\"offset\":0,\"limit\":0,\"streams\":[]")]
    [InlineData("ConsumerNames", "\"total\":0,\"offset\":0,\"limit\":0,\"consumers\":[]")]
    [InlineData("ConsumerList", "\"total\":0,\"offset\":0,\"limit\":0,\"consumers\":[]")]
    [InlineData("StreamPurge", "\"purged\":0")]
    [InlineData("StreamRestore", "\"deliver_subject\":\"\"")]
    public void Refusal_HasTheFieldsThatAreAlwaysThere(string operation, string fields) => Assert.EndsWith(
        $$"""not found"},{{fields}}}""", Encoding.UTF8.GetString(ApiAnswer.Refuse(Enum.Parse<ApiOperation>(operation), ApiErrors.StreamNotFound)));

    [Fact]
    public void Peer_HasTheIdThatNatsServerWouldGiveIt() =>
        Assert.Equal("""{"name":"S1","current":true,"active":0,"peer":"sQnRv29R"}""", Text(new PeerInfo { Name = "S1", Current = true }));

    [Fact]
    public void Consumer_IsWrittenAsNatsServerDoes()
    {
        var config = new ConsumerConfig { Name = "C", MaxDeliveries = -1, MaxWaiting = 512, InactiveThreshold = TimeSpan.FromSeconds(5) };
        var info = new ConsumerInfo
        {
            Stream = "B", Name = "C", Created = Noon, Config = config, Delivered = new() { Stream = 1 }, AckFloor = new(), PendingCount = 3, Time = Noon,
        };
        AssertAnswer("""
            {"type":"io.nats.jetstream.api.v1.consumer_create_response","stream_name":"B","name":"C","created":"2026-12-22T12:00:00Z","config":{"name":"C",
            "deliver_policy":"all","ack_policy":"none","max_deliver":-1,"replay_policy":"instant","max_waiting":512,"inactive_threshold":5000000000,
            "num_replicas":0},"delivered":{"consumer_seq":0,"stream_seq":1},"ack_floor":{"consumer_seq":0,"stream_seq":0},"num_ack_pending":0,
            "num_redelivered":0,"num_waiting":0,"num_pending":3,"ts":"2026-12-22T12:00:00Z"}
            """,
            ApiAnswer.Write(ApiOperation.ConsumerDurableCreate, info));
    }

    private static void AssertAnswer(string expected, byte[] answer) => Assert.Equal(Normal(expected), Normal(Encoding.UTF8.GetString(answer)));

    private static string Text(object value) => Encoding.UTF8.GetString(ApiJson.Write(value));
}
