using Bayou.Hosting.Configuration;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

public sealed class HostLayersTests
{
    [Fact]
    public void Variables_SetEveryKindOfOption()
    {
        var environment = With().AndVariables(
            ("BAYOU__PORT", "1"),
            ("bayou__debug", "yes"),
            ("BAYOU__MAX_PAYLOAD", "64kb"),
            ("BAYOU__AUTHORIZATION__USER", "007"),
            ("BAYOU__STREAMING__ID", "c"),
            ("BAYOU__STREAMING__HB_INTERVAL", "90s"),
            ("BAYOU__STREAMING__HB_TIMEOUT", "5"),
            ("BAYOU__STREAMING__LIMITS__CHANNELS__foo.bar__MM", "5"),
            ("BAYOU_PORT", "2"),
            ("PORT", "3"));

        var options = Valid(ServerConfiguration.Load([], environment));

        Assert.Equal((1, true, 65536, "007"), (options.Gateway.Port, options.Logging.Debug, options.Gateway.MaxPayloadBytes, options.Gateway.User));
        Assert.Equal(("c", 90, 5),
            (options.Streaming.ClusterId, (int)options.Streaming.HeartbeatInterval.TotalSeconds, (int)options.Streaming.HeartbeatTimeout.TotalSeconds));
        Assert.Equal(5, options.Streaming.ChannelLimits["foo.bar"].MaxMessages);
    }

    [Fact]
    public void MistakesInVariablesAndSettings_NameTheirPlace()
    {
        var environment = With(("appsettings.json", """{ "Bayou": { "port": "x", "streaming": { "sd": 1 }, "cluster": { "routes": [ "a", "b" ] } } }"""))
            .AndVariables(("BAYOU__FOO", "1"), ("BAYOU__STREAMING__HBF", "many"));

        Assert.Equal(
            [
                "bayou: appsettings.json Bayou:port: port must be a whole number, not \"x\"",
                "bayou: appsettings.json Bayou:streaming:sd: sd must be true or false, not \"1\"",
                "bayou: environment variable BAYOU__FOO: unknown field \"FOO\"",
                "bayou: environment variable BAYOU__STREAMING__HBF: HBF must be a whole number, not \"many\"",
            ],
            Errors(ServerConfiguration.Load([], environment)));
    }

    [Fact]
    public void NameOfThousandsOfParts_IsAnUnknownField()
    {
        var environment = With().AndVariables(("BAYOU__" + string.Join("__", Enumerable.Repeat("A", 30_000)), "1"));

        Assert.Equal(["bayou: environment variable BAYOU__A: unknown field \"A\""], Errors(ServerConfiguration.Load([], environment)));
    }

    [Fact]
    public void BrokenSettings_AreAnError() =>
        Assert.StartsWith("bayou: appsettings.json: ", Assert.Single(Errors(ServerConfiguration.Load([], With(("appsettings.json", "{"))))),
            StringComparison.Ordinal);

    [Fact]
    public void ServerOfAFileWithASettingTwice_GoesByTheLast() =>
        Assert.Equal("b", Loading.Options("streaming { id: a, cluster_id: b }").Streaming.ClusterId);
}
