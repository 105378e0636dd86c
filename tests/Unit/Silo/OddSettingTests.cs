using Bayou.Hosting.Configuration;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary>Spellings that nats-server or NATS Streaming take, although their manuals do not have them.</summary>
public sealed class OddSettingTests
{
    [Fact]
    public void NegativeLimit_IsNone()
    {
        var options = Options("streaming { sql { max_open_conns: -1 } }, jetstream { limits { max_ack_pending: -1, max_request_batch: -1 } }");
        var limits = options.Gateway.JetStream.Limits;
        Assert.Equal((0, 0, 0), (options.Sql.MaxConnections, limits.MaxAckPending, limits.MaxRequestBatch));
    }

    [Fact]
    public void EmptyClusterFlag_TurnsTheClusterOff() => Assert.Null(Options("cluster { name: c, port: 6222 }", "--cluster", "").Gateway.Cluster);

    [Theory]
    [InlineData("authorization { permissions { import: old } }", "old")]
    [InlineData("authorization { default_permissions { publish: old } }", "old")]
    [InlineData("permissions { import: new }, authorization { permissions { import: old } }", "new")]
    [InlineData("authorization { permissions { import: old } }, permissions { import: new }", "new")]
    public void PermissionsInTheLoginOfRoutes_HoldUnlessTheClusterHasItsOwn(string settings, string imported) =>
        Assert.Equal([imported], Options($"cluster {{ name: c, port: 6222, {settings} }}").Gateway.Cluster!.Permissions!.Publish.Allow);

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void IncludeWithALeadingSlash_IsBelowItsFile_UnlessThatPathExists(bool exists, int port)
    {
        var files = With(("etc/a.conf", "include \"/parts/b.conf\""), ("etc/parts/b.conf", "port: 1"), (exists ? "/parts/b.conf" : "other", "port: 2"));
        Assert.Equal(port, Valid(ServerConfiguration.Load(["-c", "etc/a.conf"], files)).Gateway.Port);
    }
}
