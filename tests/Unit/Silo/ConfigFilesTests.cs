using Bayou.Hosting.Configuration;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary>Files and blocks for the NATS side and the streaming side.</summary>
[Trait("Features", "F1")]
public sealed class ConfigFilesTests
{
    private const string Nats = "nats.conf";
    private const string Stan = "stan.conf";

    [Theory]
    [InlineData("-c")]
    [InlineData("--config")]
    [InlineData("-sc")]
    [InlineData("--stan_config")]
    public void OneFile_ServesBothSides(string flag)
    {
        var options = Valid(ServerConfiguration.Load([flag, Nats], With((Nats, "port: 1\nstreaming { id: a }"))));

        Assert.Equal((1, "a"), (options.Gateway.Port, options.Streaming.ClusterId));
        Assert.Equal((Nats, Nats), (options.ConfigFile, options.StreamingConfigFile));
    }

    [Theory]
    [InlineData("# nothing", "has no settings")]
    [InlineData("server_name: 'a b'", "server_name must not contain spaces")]
    [InlineData("server_name: \"a\\nb\"", "server_name must not contain spaces")]
    [InlineData("accounts { $SYS { users: [ { user: admin, password: p } ] } }\nauthorization { timeout: 3 }", "everybody can connect")]
    public void FileThatNatsServerWouldNotServe_FailsTheTest_AndStillStarts(string text, string complaint)
    {
        Assert.Contains(complaint, Assert.Single(Errors(LoadText(text, "-t"))), StringComparison.Ordinal);
        var started = LoadText(text);
        Assert.NotNull(started.Options);
        Assert.Contains(complaint, Assert.Single(started.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void WholeNumberWithAPoint_IsShownWithIt() =>
        Assert.EndsWith("must be a whole number, not 4222.0", Assert.Single(Errors(LoadText("port: 4222.0"))), StringComparison.Ordinal);

    [Fact]
    public void AnEmptyPath_IsNoFile() => Assert.Null(Valid(ServerConfiguration.Load(["-c", "", "-sc="], With())).ConfigFile);

    [Fact]
    public void TwoFiles_ServeOneSideEach()
    {
        var result = ServerConfiguration.Load(["-c", Nats, "-sc", Stan], With((Nats, "port: 1\nstreaming { id: a }"), (Stan, "port: 2\nstreaming { id: b }")));

        var options = Valid(result);
        Assert.Equal((1, "b"), (options.Gateway.Port, options.Streaming.ClusterId));
        Assert.Equal(
            [
                "nats.conf:2:1: \"streaming\" is ignored: -sc names another file for it",
                "stan.conf:1:1: \"port\" is ignored: -sc reads only the streaming block of a file",
            ],
            result.Warnings);
    }

    [Fact]
    public void AStreamingFileWithoutABlock_IsReadWhole()
    {
        var result = ServerConfiguration.Load(["-c", Nats, "-sc", Stan], With((Nats, "port: 1"), (Stan, "id: b\nlimits { mm: 5 }\nport: 2")));

        var options = Valid(result);
        Assert.Equal((1, "b", 5), (options.Gateway.Port, options.Streaming.ClusterId, options.Streaming.Limits.MaxMessages));
        Assert.Equal("stan.conf:3:1: unknown field \"port\" is ignored", Assert.Single(result.Warnings));
    }

    [Fact]
    public void WithoutABlock_StreamingKeysStandBesideTheOthers()
    {
        var result = LoadText("port: 1\nid: a\nstore_limits { max_msgs: 5 }\nx: 3\nhbf: $x\nfoo: 1");
        Assert.Equal("bayou: bayou.conf:6:1: unknown field \"foo\"", Assert.Single(Errors(result)));

        Assert.Equal("bayou: bayou.conf:2:1: cluster_id is empty", Assert.Single(Errors(LoadText("port: 1\nid: ''"))));

        var options = Options("port: 1\nid: a\nstore_limits { max_msgs: 5 }\nx: 3\nhbf: $x");
        Assert.Equal((1, "a", 5, 3),
            (options.Gateway.Port, options.Streaming.ClusterId, options.Streaming.Limits.MaxMessages, options.Streaming.HeartbeatFailCount));
    }

    [Theory]
    [InlineData("streaming")]
    [InlineData("STREAMING")]
    [InlineData("Streaming")]
    public void WithABlock_StreamingKeysOutsideAreUnknown(string name)
    {
        Assert.Equal("a", Options($"{name} {{ id: a }}").Streaming.ClusterId);
        Assert.Equal(
            "bayou: bayou.conf:1:1: unknown field \"id\"; did you mean streaming.cluster_id?",
            Assert.Single(Errors(LoadText($"id: b\n{name} {{ id: a }}"))));
    }

    [Fact]
    public void AClusterOfBothSides_IsUnderstood()
    {
        Valid(LoadText("id: a\ncluster { listen: '127.0.0.1:1', routes: [ 'nats://b:1' ], node_id: a, peers: [ b ] }"));

        Assert.Equal(
            "bayou: bayou.conf:1:11: unknown field \"node_id\"; did you mean streaming.cluster.node_id?",
            Assert.Single(Errors(LoadText("cluster { node_id: a }\nstreaming { id: a, cluster { node_id: a } }"))));
    }

    [Theory]
    [InlineData("a", true)]
    [InlineData("a, b", false)]
    public void AServerThatIsItsOnlyPeer_FormsAClusterAlone(string peers, bool isAlone) =>
        Assert.Equal(isAlone, Options($"cluster {{ port: 1 }}\nstreaming {{ cluster {{ node_id: a, peers: [ {peers} ] }} }}").Peers!.Bootstrap);

    [Theory]
    [InlineData("streaming: 1", "bayou: bayou.conf:1:1: streaming must be a block in braces, not a number")]
    [InlineData("streaming { limits: x }", "bayou: bayou.conf:1:13: limits must be a block in braces, not a string")]
    [InlineData("streaming { id: 1 }", "bayou: bayou.conf:1:13: id must be a string, not 1; put it in quotes")]
    [InlineData("streaming { HBF: '1' }", "bayou: bayou.conf:1:13: HBF must be a whole number, not \"1\"; remove the quotes")]
    [InlineData("streaming { sd: 1.5 }", "bayou: bayou.conf:1:13: sd must be true or false, not 1.5")]
    [InlineData("streaming { cluster { peers: a } }", "bayou: bayou.conf:1:23: peers must be a list of strings, not \"a\"")]
    [InlineData("streaming { cluster { log_path: [ ] } }", "bayou: bayou.conf:1:23: log_path must be a string, not a list")]
    [InlineData("streaming { limits { mm: 2006-01-02T15:04:05Z } }", "bayou: bayou.conf:1:22: mm must be a whole number, not a date")]
    [InlineData("listen: abc", "bayou: bayou.conf:1:1: listen must be a port or \"host:port\", not \"abc\"")]
    [InlineData("host: nowhere", "bayou: bayou.conf:1:1: host \"nowhere\" cannot be resolved")]
    [InlineData("max_payload: 5gb", "bayou: bayou.conf:1:1: max_payload must be at most 2147483647, not 5gb")]
    [InlineData("port: 70000", "bayou: bayou.conf:1:1: port must be at most 65535, not 70000")]
    [InlineData("streaming { limits { max_channels: -1 } }", "bayou: bayou.conf:1:22: max_channels must be at least 0, not -1")]
    [InlineData("authorization { user: a, password: b, token: c }", "bayou: bayou.conf:1:1: authorization can have a user or a token, not both")]
    [Trait("Features", "F2")]
    public void AValueThatDoesNotFit_IsAnError(string text, string error) => Assert.Equal(error, Assert.Single(Errors(LoadText(text))));

    [Theory]
    [InlineData("max_payload: 2mb\nmax_pending: 1mb", "bayou.conf:1:1: max_payload must be at most max_pending (1048576), not 2097152")]
    [InlineData("max_pending: 1k", "max_payload must be at most max_pending (1000), not 1048576")]
    [InlineData("http_port: 4222", "bayou.conf:1:1: port and http_port are both 4222: each needs a port of its own")]
    [InlineData("ping_interval: '-1s'", "bayou.conf:1:1: ping_interval must be above zero, not -1s")]
    [InlineData("authorization { token: t, timeout: -1 }", "bayou.conf:1:27: authorization.timeout must be above zero, not -1s")]
    [InlineData("cluster { port: 1, node_id: a }, bayou { silo_port: 7, gateway_port: 7 }",
        "bayou.conf:1:56: bayou.silo_port and bayou.gateway_port are both 7: each needs a port of its own")]
    [InlineData("streaming { id: '' }", "bayou.conf:1:13: cluster_id is empty")]
    [InlineData("streaming { cid: 'a b' }", "bayou.conf:1:13: cluster_id must be a name without spaces, '/' and wildcards, not \"a b\"")]
    [InlineData("streaming { cid: '*' }", "bayou.conf:1:13: cluster_id must be a name without spaces, '/' and wildcards, not \"*\"")]
    [InlineData("streaming { discover_prefix: 'a.*' }", "bayou.conf:1:13: discover_prefix must be a subject without wildcards, not \"a.*\"")]
    [InlineData("streaming { dir: '' }", "bayou.conf:1:13: dir is empty: a store of type FILE needs a directory")]
    [InlineData("streaming { hbi: '0s' }", "bayou.conf:1:13: streaming.hb_interval must be above zero, not 0s")]
    [InlineData("bayou { request_timeout: '0s' }", "bayou.conf:1:9: bayou.request_timeout must be above zero, not 0s")]
    [InlineData("bayou { majority_timeout: '-1s' }", "bayou.conf:1:9: bayou.majority_timeout must be above zero, not -1s")]
    [InlineData("bayou { duplicate_clients: refuse }", "bayou.conf:1:9: duplicate_clients must be ask or replace, not \"refuse\"")]
    [InlineData("bayou { channels { a { retention: forever } } }", "bayou.conf:1:24: retention must be limits or acknowledged, not \"forever\"")]
    [InlineData("bayou { channels { a { deduplication_window: '1500ms' } } }",
        "bayou.conf:1:24: deduplication_window must be a number of whole seconds, at most \"18h0m0s\", not \"1500ms\"")]
    [InlineData("bayou { channels { a { deduplication_window: '19h' } } }",
        "bayou.conf:1:24: deduplication_window must be a number of whole seconds, at most \"18h0m0s\", not \"19h\"")]
    [InlineData("bayou { channels { a { delivery_delay: '-1s' } } }",
        "bayou.conf:1:24: delivery_delay must be a duration of at most \"8760h0m0s\", not \"-1s\"")]
    [InlineData("bayou { channels { a { redelivery_waits: [ '0s' ] } } }",
        "bayou.conf:1:24: redelivery_waits must be durations above zero such as \"30s\", not \"0s\"")]
    [InlineData("bayou { channels { a { max_deliveries: -1 } } }", "bayou.conf:1:24: max_deliveries must be at least 0, not -1")]
    [InlineData("bayou { channels { a { dead_letters: b } } }",
        "bayou.conf:1:20: dead_letters of \"a\" needs max_deliveries")]
    [InlineData("bayou { channels { a { max_deliveries: 2, dead_letters: 'b.*' } } }",
        "bayou.conf:1:20: dead_letters of \"a\" must be the name of one channel, not \"b.*\"")]
    [InlineData(
        "bayou { channels { > { max_deliveries: 2, dead_letters: dead } } }",
        "bayou.conf:1:20: dead_letters of \">\" come back to it through \"dead\": add an entry \"dead\" without dead_letters")]
    [InlineData(
        "bayou { channels { 'a.*' { max_deliveries: 2, dead_letters: b }, b { max_deliveries: 2, dead_letters: c }, c { max_deliveries: 2, dead_letters: c "
            + "} } }",
        "bayou.conf:1:108: dead_letters of \"c\" come back to it through \"c\": add an entry \"c\" without dead_letters")]
    [InlineData(
        "streaming { partitioning: true, limits { channels { 'a.*' {} } } }, bayou { channels { a.b { max_deliveries: 2, dead_letters: c } } }",
        "bayou.conf:1:88: dead_letters of \"a.b\" must be a channel of this server in store_limits.channels, not \"c\"")]
    [InlineData("streaming { limits { ma: '-1h' } }", "bayou.conf:1:22: streaming.store_limits.max_age must be at least 0s, not -1h0m0s")]
    [InlineData("streaming { partitioning: true }", "bayou.conf:1:13: partitioning needs channels: name them in store_limits.channels")]
    [InlineData(
        "streaming { partitioning: true, limits { channels { a {} } }, cluster { node_id: n } }",
        "bayou.conf:1:13: partitioning cannot be used in a streaming cluster")]
    [InlineData("streaming { limits { mc: 1, channels { a {}, b {}, 'c.*' {} } } }",
        "bayou.conf:1:29: channels names 2 channels, but max_channels is 1")]
    public void SettingsThatContradict_AreAnError(string text, string error) => Assert.Equal("bayou: " + error, Assert.Single(Errors(LoadText(text))));

    [Theory]
    [InlineData("streaming { limits { channels { 'a/b' { mm: 1 } } } }", "1:33", "a/b")]
    [InlineData("bayou { channels { 'a..b' { single_active: true } } }", "1:20", "a..b")]
    [InlineData("bayou { channels { 'a/b' { single_active: true } } }", "1:20", "a/b")]
    [InlineData("streaming { limits { channels { 'a..b' { mm: 1 } } } }", "1:33", "a..b")]
    [InlineData("streaming { limits { channels { '>.a' { mm: 1 } } } }", "1:33", ">.a")]
    public void InvalidChannelName_IsAnError(string text, string place, string name) => Assert.StartsWith(
        $"bayou: bayou.conf:{place}: invalid channel name \"{name}\": it must be", Assert.Single(Errors(LoadText(text))), StringComparison.Ordinal);

    [Theory]
    [InlineData("bayou { channels { > { max_deliveries: 2, dead_letters: dead }, dead {} } }")]
    [InlineData("bayou { channels { a { max_deliveries: 2, dead_letters: b }, b { max_deliveries: 2, dead_letters: c } } }")]
    [InlineData("streaming { partitioning: true, limits { channels { 'a.*' {} } } }, bayou { channels { a.b { max_deliveries: 2, dead_letters: a.dead } } }")]
    public void DeadLettersThatStayWhereTheyGo_AreValid(string text) => Options(text);

    [Fact]
    public void AMemoryStore_NeedsNoDirectory() => Options("streaming { store: memory, dir: '' }");

    [Fact]
    public void AsManyLiteralChannelsAsAllowed_AreValid() => Options("streaming { limits { mc: 2, channels { a {}, b {}, 'c.*' {} } } }");

    [Theory]
    [InlineData("ping_interval: 5", "bayou.conf:1:1: ping_interval has no unit and counts seconds: write \"5s\"", 5)]
    [InlineData("ping_interval: 2m",
        "bayou.conf:1:1: ping_interval is 2000000 seconds: put a duration such as \"2m\" in quotes", 2000000)]
    public void ABareNumberAsADuration_CountsSecondsWithAWarning(string text, string warning, int seconds)
    {
        var result = LoadText(text);

        Assert.Equal(seconds, Valid(result).Gateway.PingInterval.TotalSeconds);
        Assert.Equal(warning, Assert.Single(result.Warnings));
    }

    [Fact]
    public void MinutesWithoutQuotes_AreWarnedOf_AlsoWhereSecondsAreMeant() => Assert.Equal(
        "bayou.conf:1:27: timeout is 5000000 seconds: put a duration such as \"5m\" in quotes",
        Assert.Single(LoadText("authorization { token: t, timeout: 5m }").Warnings));

    [Fact]
    public void TimeoutOfZero_IsTheDefault()
    {
        var options = Options("authorization { token: t, timeout: 0 }\ncluster { port: 1, authorization { user: a, password: b, timeout: '0s' } }");
        Assert.Equal((2, 2), ((int)options.Gateway.AuthTimeout.TotalSeconds, (int)options.Cluster.AuthTimeout.TotalSeconds));
    }

    [Fact]
    public void FilesThatCannotBeRead_AreAllReported() => Assert.Equal(
        [
            "bayou: configuration file \"nats.conf\" cannot be read: no such file or directory",
            "bayou: stan.conf:1:1: parse error: expected a key before '='",
        ],
        Errors(ServerConfiguration.Load(["-c", Nats, "-sc", Stan], With((Stan, "= 1")))));

    [Fact]
    public void AVariable_MayComeFromTheEnvironmentAndBeDefinedInTheFile()
    {
        var environment = With((ConfFile, "my_port: 4333\nport: $my_port\nserver_name: $NAME\nunused: 1")).AndVariables(("NAME", "n"));

        Assert.Equal("bayou: bayou.conf:4:1: unknown field \"unused\"", Assert.Single(Errors(ServerConfiguration.Load(["-c", ConfFile], environment))));
    }
}
