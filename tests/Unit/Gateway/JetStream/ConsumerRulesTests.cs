using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.Settings;
using Xunit;
using static Bayou.Unit.Gateway.JetStream.Configurations;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class ConsumerRulesTests
{
    /// <summary>Stored configuration for <c>{"durable_name":"D","ack_policy":"explicit"}</c>.</summary>
    private const string Usual = """
        {"durable_name":"D","name":"D","deliver_policy":"all","ack_policy":"explicit","ack_wait":30000000000,"max_deliver":-1,"replay_policy":"instant",
        "max_waiting":512,"max_ack_pending":1000,"num_replicas":0}
        """;

    private const string Push = "\"deliver_subject\":\"d\"";

    private static readonly JetStreamLimits Alone = new();

    private static readonly StreamConfig Orders = StreamOf("\"subjects\":[\"s.*\"]");

    [Fact]
    public void Defaults_AreThoseOfNatsServer()
    {
        Assert.Null(Settle(Orders, NoConsumers, "", out var stored));
        Assert.Equal(Normal(Usual), Normal(System.Text.Encoding.UTF8.GetString(ApiJson.Write(stored))));
    }

    [Theory]
    [InlineData("\"ack_policy\":\"none\"", """{"ack_policy":"none","ack_wait":null,"max_ack_pending":null}""")]
    [InlineData("\"ack_policy\":\"all\"", """{"ack_policy":"all"}""")]
    [InlineData("\"max_waiting\":-1", "{}")]
    [InlineData("\"max_ack_pending\":-1,\"max_deliver\":-5", """{"max_ack_pending":-1}""")]
    [InlineData("\"max_ack_pending\":5000000000,\"max_deliver\":5000000000", """{"max_deliver":5000000000,"max_ack_pending":5000000000}""")]
    [InlineData("\"max_deliver\":5,\"backoff\":[1000000000,2000000000]", """{"ack_wait":1000000000,"max_deliver":5,"backoff":[1000000000,2000000000]}""")]
    [InlineData("\"max_deliver\":1,\"backoff\":[1000000000,2000000000]", "400/10116 max deliver is required to be > length of backoff values")]
    [InlineData("\"ack_wait\":9000,\"backoff\":[1000000000]", """{"ack_wait":1000000000,"backoff":[1000000000]}""")]
    [InlineData("\"deliver_subject\":\"a.*\"", "400/10079 consumer deliver subject has wildcards")]
    [InlineData("\"deliver_subject\":\"a..b\"", "400/10112 invalid push consumer deliver subject")]
    [InlineData("\"deliver_subject\":\"s.a\"", "400/10081 consumer deliver subject forms a cycle")]
    [InlineData("\"deliver_subject\":\"s.a.b\"", """{"deliver_subject":"s.a.b","max_waiting":null}""")]
    [InlineData(Push + ",\"max_waiting\":5", "400/10080 consumer in push mode can not set max waiting")]
    [InlineData(Push + ",\"ack_policy\":\"none\",\"max_ack_pending\":5", "400/10082 consumer requires ack policy for max ack pending")]
    [InlineData(Push + ",\"idle_heartbeat\":1", "400/10083 consumer idle heartbeat needs to be >= 100ms")]
    [InlineData(Push + ",\"flow_control\":true", "400/10108 consumer with flow control also needs heartbeats")]
    [InlineData(Push + ",\"idle_heartbeat\":1000000000,\"flow_control\":true",
        """{"idle_heartbeat":1000000000,"flow_control":true,"deliver_subject":"d","max_waiting":null}""")]
    [InlineData(Push + ",\"rate_limit_bps\":5,\"deliver_group\":\"g\"",
        """{"rate_limit_bps":5,"deliver_subject":"d","deliver_group":"g","max_waiting":null}""")]
    [InlineData(Push + ",\"direct\":true", "400/10091 consumer direct requires an ephemeral consumer")]
    [InlineData("\"direct\":true", "400/10090 consumer direct requires a push based consumer")]
    [InlineData("\"rate_limit_bps\":5", "400/10086 consumer in pull mode can not have rate limit set")]
    [InlineData("\"idle_heartbeat\":1000000000", "400/10088 consumer idle heartbeat requires a push based consumer")]
    [InlineData("\"flow_control\":true", "400/10089 consumer flow control requires a push based consumer")]
    [InlineData("\"max_batch\":-1", "{}")]
    [InlineData("\"max_expires\":1", "400/10115 consumer max request expires needs to be >= 1ms")]
    [InlineData("\"num_replicas\":-1", "400/10133 replicas count cannot be negative")]
    [InlineData("\"num_replicas\":2", "400/10126 consumer config replica count exceeds parent stream")]
    [InlineData("\"filter_subject\":\"a\",\"filter_subjects\":[\"b\"]", "400/10136 consumer cannot have both FilterSubject and FilterSubjects specified")]
    [InlineData("\"filter_subject\":\"a..b\"", "500/10052 invalid subject")]
    [InlineData("\"filter_subjects\":[\"\"]", "400/10139 consumer filter in FilterSubjects cannot be empty")]
    [InlineData("\"filter_subjects\":[\"a.*\",\"a.b\"]", "400/10138 consumer subject filters cannot overlap")]
    [InlineData("\"filter_subjects\":[\"a\",\"a\"]", "400/10138 consumer subject filters cannot overlap")]
    [InlineData("\"filter_subjects\":[\"a.b\",\"a.c\"]", """{"filter_subjects":["a.b","a.c"]}""")]
    [InlineData("\"sample_freq\":\"50%\",\"headers_only\":true,\"mem_storage\":true", """{"sample_freq":"50%","headers_only":true,"mem_storage":true}""")]
    [InlineData("\"sample_freq\":\"x\"", "400/10095 failed to parse consumer sampling configuration: \"x\" is no percentage")]
    [InlineData("\"name\":\"E\"", "400/10132 Consumer Durable and Name have to be equal if both are provided")]
    public void Create_GivesWhatIsStoredOrWhatIsWrong(string fields, string expected) =>
        Assert.Equal(expected, Show(Settle(Orders, NoConsumers, fields, out var stored), stored, Usual));

    [Theory]
    [InlineData("all", "\"opt_start_seq\":5", "all, but optional start sequence is also set")]
    [InlineData("all", "\"opt_start_time\":\"2024-01-01T00:00:00Z\"", "all, but optional start time is also set")]
    [InlineData("last", "\"opt_start_seq\":5", "last, but optional start sequence is also set")]
    [InlineData("new", "\"opt_start_time\":\"2024-01-01T00:00:00Z\"", "new, but optional start time is also set")]
    [InlineData("last_per_subject", "", "last per subject, but optional filter subject is not set")]
    [InlineData("last_per_subject", "\"filter_subject\":\"S\",\"opt_start_seq\":5", "last per subject, but optional start sequence is also set")]
    [InlineData("by_start_sequence", "", "by start sequence, but optional start sequence is not set")]
    [InlineData("by_start_sequence", "\"opt_start_seq\":5,\"opt_start_time\":\"2024-01-01T00:00:00Z\"",
        "by start sequence, but optional start time is also set")]
    [InlineData("by_start_time", "", "by start time, but optional start time is not set")]
    [InlineData("by_start_time", "\"opt_start_seq\":5,\"opt_start_time\":\"2024-01-01T00:00:00Z\"",
        "by start time, but optional start start sequence is also set")]
    [InlineData("last_per_subject", "\"filter_subject\":\"S\"", null)]
    [InlineData("by_start_sequence", "\"opt_start_seq\":5", null)]
    [InlineData("by_start_time", "\"opt_start_time\":\"2024-01-01T01:02:03.1234567+01:00\"", null)]
    public void Start_FitsThePolicy(string policy, string fields, string? reason)
    {
        var error = Settle(Orders, NoConsumers, $"\"deliver_policy\":\"{policy}\"{(fields.Length > 0 ? "," : "")}{fields}", out _);
        Assert.Equal(reason is null ? null : new ApiError(400, 10094, $"consumer delivery policy is deliver {reason}"), error);
    }

    [Theory]
    [InlineData("", """{"max_ack_pending":5,"inactive_threshold":1000000000}""")]
    [InlineData("\"max_ack_pending\":6", "400/10121 consumer max ack pending exceeds system limit of 5")]
    [InlineData("\"inactive_threshold\":2000000000", "400/10153 consumer inactive threshold exceeds system limit of 1s")]
    public void LimitsOfTheStream_AreDefaultsToo(string fields, string expected)
    {
        var stream = StreamOf("\"consumer_limits\":{\"max_ack_pending\":5,\"inactive_threshold\":1000000000}");
        Assert.Equal(expected, Show(Settle(stream, NoConsumers, fields, out var stored), stored, Usual));
    }

    [Fact]
    public void WithoutDurableName_AConsumerEndsAfterFiveSeconds()
    {
        Assert.Null(ConsumerRules.Settle(new() { Config = new() { Name = "N" } }, Orders, NoConsumers, Alone, out var stored));
        Assert.Equal(TimeSpan.FromSeconds(5), stored.InactiveThreshold);
    }

    [Theory]
    [InlineData("\"ack_policy\":\"none\"", "400/10084 consumer in pull mode requires explicit ack policy on workqueue stream")]
    [InlineData("\"ack_policy\":\"all\"", "400/10098 workqueue stream requires explicit ack")]
    [InlineData("\"deliver_policy\":\"new\",\"filter_subject\":\"a.c\"", "400/10101 consumer must be deliver all on workqueue stream")]
    [InlineData("", "400/10099 multiple non-filtered consumers not allowed on workqueue stream")]
    [InlineData("\"filter_subject\":\"a.*\"", "400/10100 filtered consumer not unique on workqueue stream")]
    [InlineData("\"filter_subject\":\"a.c\"", """{"filter_subject":"a.c"}""")]
    public void WorkQueue_GivesEachMessageToOneConsumer(string fields, string expected)
    {
        var consumers = new Dictionary<string, ConsumerConfig> { ["A"] = new() { Name = "A", FilterSubject = "a.b" } };
        Assert.Equal(expected, Show(Settle(StreamOf("\"retention\":\"workqueue\""), consumers, fields, out var stored), stored, Usual));
    }

    [Fact]
    public void Stream_HasNoMoreConsumersThanItMay()
    {
        var consumers = new Dictionary<string, ConsumerConfig> { ["A"] = new() { Name = "A" } };
        Assert.Equal(ApiErrors.MaximumConsumersLimit, Settle(StreamOf("\"max_consumers\":1"), consumers, "", out _));
        Assert.Null(Settle(StreamOf("\"max_consumers\":2"), consumers, "", out _));
    }

    [Theory]
    [InlineData("", "", "{}")]
    [InlineData("", "\"deliver_policy\":\"new\"", "500/10012 deliver policy can not be updated")]
    [InlineData("\"deliver_policy\":\"by_start_sequence\",\"opt_start_seq\":5", "\"deliver_policy\":\"by_start_sequence\",\"opt_start_seq\":6",
        "500/10012 start sequence can not be updated")]
    [InlineData("\"deliver_policy\":\"by_start_time\",\"opt_start_time\":\"2024-01-01T00:00:00Z\"",
        "\"deliver_policy\":\"by_start_time\",\"opt_start_time\":\"2024-01-01T00:00:01Z\"", "500/10012 start time can not be updated")]
    [InlineData("\"deliver_policy\":\"by_start_time\",\"opt_start_time\":\"2024-01-01T00:00:00Z\"",
        "\"deliver_policy\":\"by_start_time\",\"opt_start_time\":\"2024-01-01T01:00:00+01:00\"",
        """{"deliver_policy":"by_start_time","opt_start_time":"2024-01-01T00:00:00Z"}""")]
    [InlineData("", "\"ack_policy\":\"none\"", "500/10012 ack policy can not be updated")]
    [InlineData("", "\"replay_policy\":\"original\"", "500/10012 replay policy can not be updated")]
    [InlineData(Push + ",\"idle_heartbeat\":1000000000", Push + ",\"idle_heartbeat\":2000000000", "500/10012 heart beats can not be updated")]
    [InlineData(Push + ",\"idle_heartbeat\":1000000000,\"flow_control\":true", Push + ",\"idle_heartbeat\":1000000000",
        "500/10012 flow control can not be updated")]
    [InlineData("", Push, "500/10012 can not update pull consumer to push based")]
    [InlineData(Push, "", "500/10012 can not update push consumer to pull based")]
    [InlineData(Push, "\"deliver_subject\":\"e\"", """{"deliver_subject":"e","max_waiting":null}""")]
    [InlineData("", "\"max_waiting\":5", "500/10012 max waiting can not be updated")]
    [InlineData("\"max_ack_pending\":7", "\"ack_wait\":5000000000,\"filter_subject\":\"S\"", """{"ack_wait":5000000000,"filter_subject":"S"}""")]
    public void Update_ChangesWhatMayChange(string before, string fields, string expected)
    {
        Assert.Null(Settle(Orders, NoConsumers, before, out var current));
        var consumers = new Dictionary<string, ConsumerConfig> { ["D"] = current };
        Assert.Equal(expected, Show(Settle(Orders, consumers, fields, out var stored), stored, Usual));
    }

    [Theory]
    [InlineData(3, null, 1, true, true)]
    [InlineData(3, null, 3, false, false)]
    [InlineData(3, "W", 0, false, false)]
    [InlineData(3, "W", 1, false, true)]
    [InlineData(1, "W", 0, false, true)]
    public void ReplicatedConsumer_IsInTheLog_AndNoWatcherBecomesOne(int streamReplicas, string? durable, int replicas, bool isVolatile, bool mayBecome)
    {
        var (stream, cluster) = (Orders with { Replicas = streamReplicas }, new JetStreamLimits { MaxReplicas = 3 });
        var watcher = new ConsumerConfig { Name = "W", AckPolicy = AckPolicy.None, MemoryStorage = true, MaxDeliveries = 1 };
        var asked = watcher with { DurableName = durable, Replicas = replicas };
        Assert.Equal(isVolatile, SettingsCodec.ToSettings(asked, "W", "S", created: 0).IsVolatile);

        Assert.Null(ConsumerRules.Settle(new() { Config = watcher }, stream, NoConsumers, cluster, out var current));
        var consumers = new Dictionary<string, ConsumerConfig> { ["W"] = current };
        Assert.Equal(mayBecome, ConsumerRules.Settle(new() { Config = asked }, stream, consumers, cluster, out _) is null);
    }

    /// <summary>The first two are what the libraries ask for. The clients of the others would not notice that they have lost their position.</summary>
    [Theory]
    [InlineData("to", 1, 1, true)]
    [InlineData(null, 0, 1, true)]
    [InlineData("to", 0, 0, false)]
    [InlineData("to", 0, 1, false)]
    [InlineData(null, 0, 0, false)]
    public void ConsumerInMemory_IsInTheLog_UnlessItIsAnOrderedOne(string? subject, int maxDeliveries, int replicas, bool isVolatile)
    {
        var config = new ConsumerConfig { Name = "W", AckPolicy = AckPolicy.None, MemoryStorage = true, DeliverSubject = subject, Replicas = replicas };
        Assert.Equal(isVolatile, SettingsCodec.ToSettings(config with { MaxDeliveries = maxDeliveries }, "W", "S", created: 0).IsVolatile);
    }

    [Fact]
    public void Action_SaysWhetherTheConsumerMayBeThere()
    {
        Assert.Null(Settle(Orders, NoConsumers, "", out var current, ConsumerAction.Create));
        Assert.Equal(ApiErrors.ConsumerDoesNotExist, Settle(Orders, NoConsumers, "", out _, ConsumerAction.Update));

        var consumers = new Dictionary<string, ConsumerConfig> { ["D"] = current };
        Assert.Null(Settle(Orders, consumers, "", out _, ConsumerAction.Create));
        Assert.Equal(ApiErrors.ConsumerAlreadyExists, Settle(Orders, consumers, "\"max_ack_pending\":3", out _, ConsumerAction.Create));
        Assert.Null(Settle(Orders, consumers, "\"max_ack_pending\":3", out _, ConsumerAction.Update));
        Assert.Null(Settle(Orders, consumers, "\"max_ack_pending\":3", out _));
    }

    [Fact]
    public void WhatAnEarlierVersionStored_CanBeRepeatedAndUpdated()
    {
        const string Fields = """
            "max_deliver":-5,"idle_heartbeat":-100,"deliver_policy":"by_start_time","opt_start_time":"2024-01-01T00:00:00.123456701Z"
            """;
        Assert.Null(Settle(Orders, NoConsumers, Fields, out var stored));
        var consumers = new Dictionary<string, ConsumerConfig>
        {
            ["D"] = stored with { Name = null, MaxDeliveries = -5, IdleHeartbeat = TimeSpan.FromTicks(-1), StartTime = new(stored.StartTime!.Value.Time) },
        };

        Assert.Null(Settle(Orders, consumers, Fields, out var repeated, ConsumerAction.Create));
        Assert.Same(consumers["D"], repeated);
        Assert.Null(Settle(Orders, consumers, Fields + ",\"max_ack_pending\":3", out _, ConsumerAction.Update));
    }

    [Fact]
    public void FlowControlWithANegativeHeartbeat_CanStillBeUpdated()
    {
        Assert.Null(Settle(Orders, NoConsumers, Push, out var stored));
        var consumers = new Dictionary<string, ConsumerConfig> { ["D"] = stored with { FlowControl = true, IdleHeartbeat = TimeSpan.FromTicks(-1) } };
        Assert.Null(Settle(Orders, consumers, Push + ",\"flow_control\":true,\"idle_heartbeat\":-100,\"max_ack_pending\":3", out _, ConsumerAction.Update));
    }

    [Fact]
    public void UpdateWithoutTheDurableName_DoesNotLetTheConsumerExpire()
    {
        Assert.Null(Settle(Orders, NoConsumers, "", out var stored));
        Assert.Null(Settle(Orders, new Dictionary<string, ConsumerConfig> { ["D"] = stored }, "\"durable_name\":null", out var updated));
        Assert.Equal(TimeSpan.Zero, updated.InactiveThreshold);
    }

    private static StreamConfig StreamOf(string fields)
    {
        Assert.Null(StreamRules.Create("S", Read<StreamConfig>($"{{\"name\":\"S\",{fields}}}"), Alone, out var stored));
        return stored;
    }

    /// <summary>Later fields win, as in any JSON.</summary>
    private static ApiError? Settle(
        StreamConfig stream, IReadOnlyDictionary<string, ConsumerConfig> consumers, string fields, out ConsumerConfig stored, ConsumerAction action = default)
    {
        const string Start = "\"durable_name\":\"D\",\"name\":\"D\",\"ack_policy\":\"explicit\"";
        var config = Read<ConsumerConfig>($"{{{Start}{(fields.Length > 0 ? "," : "")}{fields}}}");
        return ConsumerRules.Settle(new() { Config = config, Action = action }, stream, consumers, Alone, out stored);
    }
}
