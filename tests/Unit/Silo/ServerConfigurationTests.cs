using System.Net;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

public sealed class ServerConfigurationTests
{
    [Fact]
    public void NoArguments_GiveTheDefaults()
    {
        var options = Valid(LoadArguments());

        Assert.Equal(4222, options.Gateway.Port);
        Assert.Equal(IPAddress.Any, options.Gateway.Host);
        Assert.Null(options.Gateway.MonitoringPort);
        Assert.Equal("test-cluster", options.Streaming.ClusterId);
        Assert.Equal(StoreKind.File, options.Streaming.Store);
        Assert.Equal("bayou-data", options.Streaming.Directory);
        Assert.True(options.Logging.LogTime);
        Assert.Null(options.ConfigFile);
    }

    [Fact]
    public void LaterLayers_Win()
    {
        const string Text = "port: 1\nmax_payload: 1\nping_max: 1\nserver_name: file\nstreaming { id: file, dir: file }";
        const string Settings = """{ "Bayou": { "max_payload": 2, "ping_max": 2, "server_name": "settings", "streaming": { "cluster_id": "settings" } } }""";
        var environment = With((ConfFile, Text), ("appsettings.json", Settings))
            .AndVariables(("BAYOU__PING_MAX", "3"), ("BAYOU__SERVER_NAME", "env"), ("BAYOU__STREAMING__STORE_LIMITS__MAX_MSGS", "3k"));

        var options = Valid(ServerConfiguration.Load(["-c", ConfFile, "-n", "007"], environment));

        Assert.Equal(1, options.Gateway.Port);
        Assert.Equal(2, options.Gateway.MaxPayloadBytes);
        Assert.Equal(3, options.Gateway.MaxPingsOut);
        Assert.Equal("007", options.Gateway.ServerName);
        Assert.Equal("settings", options.Streaming.ClusterId);
        Assert.Equal("file", options.Streaming.Directory);
        Assert.Equal(3000, options.Streaming.Limits.MaxMessages);
    }

    [Fact]
    public void ManyMistakes_AreReportedTogetherWithTheirPlaces()
    {
        const string Text = "port: abc\nfoo: 1\ndebug: 1\nstreaming {\n  id: 5\n  hb_interval: xx\n  store_limits { max_msgs: -1 }\n}\nmax_payload: 65mb";

        Assert.Equal(
            [
                "bayou: bayou.conf:1:1: port must be a whole number, not \"abc\"",
                "bayou: bayou.conf:2:1: unknown field \"foo\"",
                "bayou: bayou.conf:3:1: debug must be true or false, not 1",
                "bayou: bayou.conf:5:3: id must be a string, not 5; put it in quotes",
                "bayou: bayou.conf:6:3: hb_interval must be a duration such as \"1h30m\" or \"500ms\", not \"xx\"",
                "bayou: bayou.conf:7:18: max_msgs must be at least 0, not -1",
                "bayou: bayou.conf:9:1: max_payload must be at most max_pending (67108864), not 68157440",
            ],
            Errors(LoadText(Text)));
    }

    [Fact]
    public void VerboseTrace_Traces_AndGetsNoWarning()
    {
        var result = LoadText("trace_verbose: true");

        Assert.True(Valid(result).Gateway.Trace);
        Assert.Empty(result.Warnings);
    }

    [Fact]
    public void SettingsWithoutEffect_AreNamedInOneWarning()
    {
        var result = LoadText("prof_port: 1\nstreaming { sql { no_caching: true }, unknown: 1 }\nwrite_timeout: a", "-cluster_raft_logging");

        Valid(result);
        Assert.Equal(2, result.Warnings.Count);
        Assert.Equal("bayou.conf:2:39: unknown field \"unknown\" is ignored", result.Warnings[0]);
        Assert.Equal(
            "settings without effect: prof_port (bayou.conf:1:1), streaming.sql.no_caching (bayou.conf:2:19), write_timeout "
                + "(bayou.conf:3:1), "
            + "streaming.cluster.raft_logging (flag -cluster_raft_logging)",
            result.Warnings[1]);
    }
}
