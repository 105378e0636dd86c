using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.Settings;
using Xunit;
using static Bayou.Unit.Gateway.JetStream.Configurations;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class StreamRulesTests
{
    /// <summary>Stored configuration for <c>{"name":"S"}</c>.</summary>
    private const string Usual = """
        {"name":"S","subjects":["S"],"retention":"limits","max_consumers":-1,"max_msgs":-1,"max_bytes":-1,"max_age":0,"max_msgs_per_subject":-1,
        "max_msg_size":-1,"discard":"old","storage":"file","num_replicas":1,"duplicate_window":120000000000,"compression":"none","allow_direct":false,
        "mirror_direct":false,"sealed":false,"deny_delete":false,"deny_purge":false,"allow_rollup_hdrs":false,"consumer_limits":{},"allow_msg_ttl":false}
        """;

    private static readonly JetStreamLimits Alone = new();

    [Fact]
    public void Name_IsEnough()
    {
        Assert.Null(StreamRules.Create("S", new StreamConfig { Name = "S" }, Alone, out var stored));
        Assert.Equal(Normal(Usual), Normal(System.Text.Encoding.UTF8.GetString(ApiJson.Write(stored))));
    }

    [Theory]
    [InlineData("", "{}")]
    [InlineData("\"max_msgs\":0,\"max_bytes\":-5,\"max_consumers\":-7,\"max_msg_size\":-9,\"max_msgs_per_subject\":-3", "{}")]
    [InlineData("\"max_age\":1", "500/10052 max age needs to be >= 100ms")]
    [InlineData("\"max_age\":100000000", """{"max_age":100000000,"duplicate_window":100000000}""")]
    [InlineData("\"max_age\":-1", "500/10052 max age can not be negative")]
    [InlineData("\"max_age\":1000000000,\"duplicate_window\":2000000000", "500/10052 duplicates window can not be larger then max age")]
    [InlineData("\"duplicate_window\":-1", "500/10052 duplicates window can not be negative")]
    [InlineData("\"duplicate_window\":1", "500/10052 duplicates window needs to be >= 100ms")]
    [InlineData("\"duplicate_window\":3600000000000", """{"duplicate_window":3600000000000}""")]
    [InlineData("\"deny_purge\":true,\"allow_rollup_hdrs\":true", "500/10052 roll-ups require the purge permission")]
    [InlineData("\"deny_purge\":true,\"deny_delete\":true", """{"deny_delete":true,"deny_purge":true}""")]
    [InlineData("\"discard_new_per_subject\":true", "500/10052 discard new per subject requires discard new policy to be set")]
    [InlineData("\"discard\":\"new\",\"discard_new_per_subject\":true", "500/10052 discard new per subject requires max msgs per subject > 0")]
    [InlineData("\"discard\":\"new\",\"discard_new_per_subject\":true,\"max_msgs_per_subject\":2",
        """{"max_msgs_per_subject":2,"discard":"new","discard_new_per_subject":true}""")]
    [InlineData("\"sealed\":true", "500/10052 stream configuration for create can not be sealed")]
    [InlineData("\"mirror_direct\":true", "500/10052 stream has no mirror but does have mirror direct")]
    [InlineData("\"num_replicas\":2", "500/10074 replicas > 1 not supported in non-clustered mode")]
    [InlineData("\"num_replicas\":6", "500/10052 maximum replicas is 5")]
    [InlineData("\"num_replicas\":-1", "400/10133 replicas count cannot be negative")]
    [InlineData("\"first_seq\":18446744073709551614", "500/10052 first sequence must not be above 4611686018427387904")]
    [InlineData("\"first_seq\":100,\"storage\":\"memory\"", """{"storage":"memory","first_seq":100}""")]
    [InlineData("\"subject_transform\":{\"src\":\"S\",\"dest\":\"T\"}", """{"subject_transform":{"src":"S","dest":"T"}}""")]
    [InlineData("\"subject_transform\":{\"src\":\"S\",\"dest\":\"$1\"}",
        "400/10156 stream transform: invalid mapping destination: wildcard index out of range in $1")]
    [InlineData("\"metadata\":{\"b\":\"2\",\"a\":null}", """{"metadata":{"a":"","b":"2"}}""")]
    [InlineData("\"metadata\":{},\"subjects\":[],\"description\":\"\"", "{}")]
    [InlineData("\"consumer_limits\":{\"max_ack_pending\":7}", """{"consumer_limits":{"max_ack_pending":7}}""")]
    [InlineData("\"placement\":{\"cluster\":\"x\",\"tags\":[\"a\"]}", """{"placement":{"cluster":"x","tags":["a"]}}""")]
    [InlineData("\"allow_direct\":true,\"no_ack\":true,\"allow_rollup_hdrs\":true,\"retention\":\"workqueue\"",
        """{"retention":"workqueue","no_ack":true,"allow_direct":true,"allow_rollup_hdrs":true}""")]
    public void Create_GivesWhatIsStoredOrWhatIsWrong(string fields, string expected) => Assert.Equal(expected, Create(fields));

    [Theory]
    [InlineData("""["a.>","a"]""", "")]
    [InlineData("""["b.*","a.y"]""", "")]
    [InlineData("""["*.x"]""", "subjects that overlap with jetstream api require no-ack to be true")]
    [InlineData("""["S.é"]""", "")]
    [InlineData("""["$KV.b.>"]""", "")]
    [InlineData("""["$JS.EVENT.ADVISORY.>"]""", "")]
    [InlineData("""["$SYS.ACCOUNT.x"]""", "")]
    [InlineData("""[""]""", "invalid subject")]
    [InlineData("""[null]""", "invalid subject")]
    [InlineData("""["a..b"]""", "invalid subject")]
    [InlineData("""["a b"]""", "invalid subject")]
    [InlineData("""["a","a"]""", "subject \"a\" overlaps with \"a\"")]
    [InlineData("""["a.*","a.b"]""", "subject \"a.*\" overlaps with \"a.b\"")]
    [InlineData("""["x","a.b","*.b"]""", "subject \"a.b\" overlaps with \"*.b\"")]
    [InlineData("""[">"]""", "capturing all subjects requires no-ack to be true")]
    [InlineData("""["$JS.API.>"]""", "subjects that overlap with jetstream api require no-ack to be true")]
    [InlineData("""["$JS.>"]""", "subjects that overlap with jetstream api require no-ack to be true")]
    [InlineData("""["$JS.*.x"]""", "subjects that overlap with jetstream api require no-ack to be true")]
    [InlineData("""["*.>"]""", "subjects that overlap with jetstream api require no-ack to be true")]
    [InlineData("""["$JSC.x"]""", "subjects that overlap with jetstream api require no-ack to be true")]
    [InlineData("""["$SYS.x"]""", "subjects that overlap with system api require no-ack to be true")]
    public void Subjects_AreValidAndDoNotOverlap(string subjects, string reason) =>
        Assert.Equal(reason.Length == 0 ? Normal($$"""{"subjects":{{subjects}}}""") : $"500/10052 {reason}", Create($"\"subjects\":{subjects}"));

    [Theory]
    [InlineData("a", "a", true)]
    [InlineData("a", "b", false)]
    [InlineData("a.>", "a", false)]
    [InlineData("a.*", "a.b", true)]
    [InlineData("*.b", "a.*", true)]
    [InlineData("a.*.>", "a.b", false)]
    [InlineData("a.>", "*.x.y", true)]
    [InlineData("*.*", "a.>", true)]
    [InlineData(">", "x", true)]
    [InlineData("a b", "c a", true)]
    [InlineData("a b", "c d.>", false)]
    public void TwoStreams_OverlapWhereAMessageWouldBeOfBoth(string some, string others, bool expected)
    {
        Assert.Equal(expected, SubjectNames.Overlap(some.Split(' '), others.Split(' ')));
        Assert.Equal(expected, SubjectNames.Overlap(others.Split(' '), some.Split(' ')));
    }

    /// <summary>Such a stream sends no answer, so it cannot store its own.</summary>
    [Theory]
    [InlineData(">")]
    [InlineData("$JS.API.x")]
    public void WithoutAcks_AnySubjectWillDo(string subject) =>
        Assert.Equal($$"""{"subjects":["{{subject}}"],"no_ack":true}""".Replace(">", "\\u003E", StringComparison.Ordinal),
            Create($"\"no_ack\":true,\"subjects\":[\"{subject}\"]"));

    [Theory]
    [InlineData("S", "T", "400/10056 stream name in subject does not match request")]
    [InlineData("x/y", "x/y", "400/10128 Stream name can not contain path separators")]
    [InlineData("x\\y", "x\\y", "400/10128 Stream name can not contain path separators")]
    [InlineData("a*b", "a*b", "500/10052 stream name is required and can not contain '.', '*', '>', '\\', '/'")]
    [InlineData("", "", "500/10052 stream name is required and can not contain '.', '*', '>', '\\', '/'")]
    public void Name_IsATokenAndThatOfTheSubject(string subject, string name, string expected) =>
        Assert.Equal(expected, Show(StreamRules.Create(subject, new StreamConfig { Name = name }, Alone, out var stored), stored, Usual));

    [Fact]
    public void Texts_HaveLimits()
    {
        var longName = new string('n', 256);
        Assert.Null(StreamRules.Create(longName[1..], new StreamConfig { Name = longName[1..] }, Alone, out _));
        Assert.Equal("stream name is too long, maximum allowed is 255",
            StreamRules.Create(longName, new StreamConfig { Name = longName }, Alone, out _)?.Description);
        Assert.Equal("500/10052 stream description is too long, maximum allowed is 4096", Create($"\"description\":\"{new string('x', 4097)}\""));
        Assert.Equal("500/10052 stream metadata exceeds maximum size of 131072 bytes", Create($"\"metadata\":{{\"a\":\"{new string('x', 131072)}\"}}"));
    }

    /// <summary>In the words of nats-server 2.14. <c>BACK</c> takes the messages of <c>S</c>.</summary>
    [Theory]
    [InlineData("\"mirror\":{\"name\":\"A\"},\"subjects\":[\"zz\"]", "400/10034 stream mirrors can not contain subjects")]
    [InlineData("\"mirror\":{\"name\":\"A\"},\"sources\":[{\"name\":\"B\"}]", "400/10031 stream mirrors can not also contain other sources")]
    [InlineData("\"mirror\":{\"name\":\"A\"},\"first_seq\":5", "400/10143 stream mirrors can not have first sequence configured")]
    [InlineData("\"mirror\":{\"name\":\"\"}", "400/10142 mirrored stream name is invalid")]
    [InlineData("\"mirror\":{\"name\":\"A\",\"filter_subject\":\"a\",\"subject_transforms\":[{\"src\":\"a\",\"dest\":\"b\"}]}",
        "400/10150 mirror with multiple subject transforms cannot also have a single subject filter")]
    [InlineData("\"mirror\":{\"name\":\"A\",\"subject_transforms\":[{\"src\":\"a..b\",\"dest\":\"b\"}]}",
        "400/10151 mirror transform source: invalid subject a..b")]
    [InlineData("\"mirror\":{\"name\":\"A\",\"subject_transforms\":[{\"src\":\"a.>\",\"dest\":\"b.>\"},{\"src\":\"a.b\",\"dest\":\"b\"}]}",
        "400/10152 mirror subject filters can not overlap")]
    [InlineData("\"mirror\":{\"name\":\"S\"}", "500/10052 detected cycle")]
    [InlineData("\"sources\":[{\"name\":\"A\"},{\"name\":\"A\"}]", "400/10140 duplicate source configuration detected")]
    [InlineData("\"sources\":[{\"name\":\"A\"},{\"name\":\"A\",\"filter_subject\":\"a\"}]", "")]
    [InlineData("\"sources\":[null]", "400/10141 sourced stream name is invalid")]
    [InlineData("\"sources\":[{\"name\":\"A\",\"subject_transforms\":[null]}]", "")]
    [InlineData("\"sources\":[{\"name\":\"a.b\"}]", "400/10141 sourced stream name is invalid")]
    [InlineData("\"sources\":[{\"name\":\"A\",\"filter_subject\":\"a\",\"subject_transforms\":[{\"src\":\"a\",\"dest\":\"b\"}]}]",
        "400/10144 source with multiple subject transforms cannot also have a single subject filter")]
    [InlineData("\"sources\":[{\"name\":\"A\",\"subject_transforms\":[{\"src\":\"a\",\"dest\":\"b.{{x(1)}}\"}]}]",
        "400/10146 source transform: invalid mapping destination: unknown function in {{x(1)}}")]
    [InlineData("\"sources\":[{\"name\":\"A\",\"subject_transforms\":[{\"src\":\"a..b\",\"dest\":\"b\"}]}]",
        "400/10145 source transform source: invalid subject a..b")]
    [InlineData("\"sources\":[{\"name\":\"A\",\"subject_transforms\":[{\"src\":\"a.b\",\"dest\":\"b\"},{\"src\":\"a.>\",\"dest\":\"b.>\"}]}]",
        "400/10147 source filters can not overlap")]
    [InlineData("\"sources\":[{\"name\":\"S\"}]", "500/10052 detected cycle")]
    [InlineData("\"sources\":[{\"name\":\"BACK\"}]", "500/10052 detected cycle")]
    [InlineData("\"sources\":[{\"name\":\"BACK\"}],\"max_msg_size\":99", "400/10046 stream source must have max message size >= target")]
    [InlineData("\"mirror\":{\"name\":\"BACK\"},\"max_msg_size\":99", "400/10030 stream mirror must have max message size >= source")]
    [InlineData("\"republish\":{\"dest\":\"S\"}", "500/10052 stream configuration for republish destination forms a cycle")]
    [InlineData("\"republish\":{\"src\":\"x.*\",\"dest\":\"q.{{wildcard(2)}}\"}",
        "500/10052 stream configuration for republish with transform from 'x.*' to 'q.{{wildcard(2)}}' not valid")]
    [InlineData("\"republish\":{\"dest\":\"r.>\"}", "")]
    public void OtherStreams_MustMakeSense(string fields, string expected)
    {
        var back = new StreamConfig { Name = "BACK", MaxMessageBytes = 100, Sources = [new SourceConfig { Name = "S" }] };
        var error = StreamRules.Create("S", Stream(fields), Alone, out _, name => name == "BACK" ? back : null);
        Assert.Equal(expected, error is null ? "" : $"{error.Code}/{error.ErrorCode} {error.Description}");
    }

    /// <summary>Streams of earlier versions have another word for what programs ask for at each start.</summary>
    [Fact]
    public void Compression_IsKept_AndMakesNoOtherStream()
    {
        Assert.Equal("""{"compression":"s2"}""", Create("\"compression\":\"s2\""));
        Assert.True(StreamRules.Repeats(Stream("\"compression\":\"s2\",\"mirror_direct\":true"), Stream("")));
        Assert.False(StreamRules.Repeats(Stream("\"compression\":\"s2\",\"max_msgs\":1"), Stream("")));
    }

    [Theory]
    [InlineData("\"max_bytes\":600", false, null)]
    [InlineData("\"max_bytes\":601", false, 10047)]
    [InlineData("", false, null)]
    [InlineData("\"max_bytes\":601", true, null)]
    [InlineData("\"max_bytes\":1001", true, 10005)]
    [InlineData("\"max_bytes\":1001,\"storage\":\"memory\"", false, null)]
    public void Room_IsWhatTheServerHas_ButForWhatOthersMayTake(string fields, bool isCluster, int? error)
    {
        StreamConfig[] others = [new() { MaxBytes = 400 }, new() { MaxBytes = -1 }, new() { MaxBytes = 700, Storage = StorageType.Memory }];
        var refusal = StorageRules.CheckServer(Stream(fields), new JetStreamOptions { MaxFileBytes = 1000 }, others, isCluster);
        Assert.Equal(error, refusal?.ErrorCode);
        Assert.True(refusal is null || refusal.Description.Contains("insufficient storage", StringComparison.Ordinal), refusal?.Description);
    }

    [Theory]
    [InlineData("\"num_replicas\":3", """{"num_replicas":3}""")]
    [InlineData("\"num_replicas\":5", "400/10005 no suitable peers for placement")]
    [InlineData("\"placement\":{\"cluster\":\"other\"}", "400/10005 no suitable peers for placement")]
    [InlineData("\"placement\":{}", "{}")]
    [InlineData("\"duplicate_window\":61000000000", "500/10052 duplicates window can not be larger then server limit of 1m0s")]
    public void Cluster_HasLimitsOfItsOwn(string fields, string expected)
    {
        var limits = new JetStreamLimits { MaxReplicas = 3, DuplicateWindow = TimeSpan.FromMinutes(1) };
        var error = StreamRules.Create("S", Stream(fields), limits, out var stored);
        Assert.Equal(expected, Show(error, stored with { DuplicateWindow = TimeSpan.FromMinutes(2) }, Usual));
    }

    [Theory]
    [InlineData("", "", "{}")]
    [InlineData("", "\"name\":\"T\"", "400/10056 stream name in subject does not match request")]
    [InlineData("", "\"max_consumers\":5", """{"max_consumers":5}""")]
    [InlineData("", "\"storage\":\"memory\"", "500/10052 stream configuration update can not change storage type")]
    [InlineData("", "\"retention\":\"interest\"", """{"retention":"interest"}""")]
    [InlineData("", "\"retention\":\"workqueue\"", "500/10052 stream configuration update can not change retention policy to/from workqueue")]
    [InlineData("\"retention\":\"workqueue\"", "", "500/10052 stream configuration update can not change retention policy to/from workqueue")]
    [InlineData("\"max_age\":60000000000,\"allow_rollup_hdrs\":true", "\"sealed\":true,\"allow_rollup_hdrs\":true,\"max_age\":60000000000",
        """{"discard":"new","duplicate_window":60000000000,"sealed":true,"deny_delete":true,"deny_purge":true}""")]
    [InlineData("\"deny_delete\":true", "", "500/10052 stream configuration update can not cancel deny message deletes")]
    [InlineData("\"deny_purge\":true", "", "500/10052 stream configuration update can not cancel deny purge")]
    [InlineData("\"allow_rollup_hdrs\":true", "", "{}")]
    [InlineData("", "\"subjects\":[\"x\",\"y\"],\"max_msgs\":5,\"no_ack\":true", """{"subjects":["x","y"],"max_msgs":5,"no_ack":true}""")]
    [InlineData("", "\"max_age\":1000000000", """{"max_age":1000000000,"duplicate_window":1000000000}""")]
    [InlineData("\"duplicate_window\":5000000000", "", "{}")]
    [InlineData("", "\"discard\":\"new\",\"discard_new_per_subject\":true", "500/10052 discard new per subject requires max msgs per subject > 0")]
    public void Update_ChangesWhatMayChange(string before, string fields, string expected)
    {
        Assert.Null(StreamRules.Create("S", Stream(before), Alone, out var current));
        Assert.Equal(expected, Show(StreamRules.Update(current, Stream(fields), Alone, NoConsumers, out var stored), stored, Usual));
    }

    [Theory]
    [InlineData(1, 10074)]
    [InlineData(2, 10005)]
    public void StreamWithMoreReplicasThanServersAreLeft_CanBeRepeatedAndUpdated_ButNotGrownOrRestored(int servers, int refusal)
    {
        var limits = new JetStreamLimits { MaxReplicas = servers };
        var current = StreamRules.WithDefaults(Stream("\"num_replicas\":3"), limits);

        Assert.Null(StreamRules.Create("S", current, limits, out _, _ => current, current.Replicas));
        Assert.Null(StreamRules.Update(current, current with { MaxMessages = 5 }, limits, NoConsumers, out _));
        Assert.Equal(refusal, StreamRules.Update(current, current with { Replicas = 4 }, limits, NoConsumers, out _)?.ErrorCode);
        Assert.Equal(refusal, StreamRules.Create("S", current, limits, out _, _ => current)?.ErrorCode);
    }

    [Theory]
    [InlineData("\"subjects\":[\"*.orders\"]")]
    [InlineData("\"subjects\":[\"*.>\"]")]
    [InlineData("\"subjects\":[\"$NRG.x\"]")]
    [InlineData("\"subject_transform\":{\"src\":\"a..b\"}")]
    [InlineData("\"sources\":[{\"name\":\"A\",\"subject_transforms\":[{\"src\":\"a\",\"dest\":\"b c\"}]}]")]
    public void WhatAnEarlierVersionStored_CanBeRepeatedAndUpdated_ButNotCreated(string fields)
    {
        var current = StreamRules.WithDefaults(Stream(fields), Alone) with { MaxBytes = -5, Placement = new() };

        Assert.NotNull(StreamRules.Create("S", Stream(fields), Alone, out _));
        Assert.Null(StreamRules.Create("S", Stream(fields), Alone, out var repeated, name => name == "S" ? current : null));
        Assert.True(StreamRules.Repeats(repeated, current));
        Assert.Null(StreamRules.Update(current, current with { MaxMessages = 5 }, Alone, NoConsumers, out _));
        Assert.NotNull(StreamRules.Update(current, current with { Subjects = ["*.new"] }, Alone, NoConsumers, out _));
    }

    [Fact]
    public void SealedStream_StaysSealed()
    {
        Assert.Null(StreamRules.Create("S", Stream(""), Alone, out var open));
        Assert.Null(StreamRules.Update(open, Stream("\"sealed\":true"), Alone, NoConsumers, out var shut));
        Assert.Equal("stream configuration update can not unseal a sealed stream", StreamRules.Update(shut, open, Alone, NoConsumers, out _)?.Description);
        Assert.Null(StreamRules.Update(shut, shut, Alone, NoConsumers, out var again));
        Assert.True(again.IsSameAs(shut));
    }

    /// <summary>nats-server takes a limit that is lifted for one of 0, and refuses that.</summary>
    [Theory]
    [InlineData("\"max_ack_pending\":999", "500/10069 change to limits violates consumers: D")]
    [InlineData("\"max_ack_pending\":1000", """{"consumer_limits":{"max_ack_pending":1000}}""")]
    [InlineData("\"inactive_threshold\":1000000000", """{"consumer_limits":{"inactive_threshold":1000000000}}""")]
    [InlineData("", "{}")]
    public void LimitsOfConsumers_HoldForThoseThatThereAre(string limits, string expected)
    {
        Assert.Null(StreamRules.Create("S", Stream("\"consumer_limits\":{\"max_ack_pending\":5000}"), Alone, out var current));
        var consumers = new Dictionary<string, ConsumerConfig> { ["D"] = new() { DurableName = "D", MaxAckPending = 1000 } };
        Assert.Equal(expected, Show(StreamRules.Update(current, Stream($"\"consumer_limits\":{{{limits}}}"), Alone, consumers, out var stored), stored, Usual));
    }

    private static string Create(string fields) => Show(StreamRules.Create("S", Stream(fields), Alone, out var stored), stored, Usual);

    private static StreamConfig Stream(string fields) => Read<StreamConfig>($"{{\"name\":\"S\"{(fields.Length > 0 ? "," : "")}{fields}}}");
}
