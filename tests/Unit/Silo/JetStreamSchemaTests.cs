using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Configuration.Schema;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>Settings of <c>jetstream</c>.</summary>
public sealed class JetStreamSchemaTests
{
    [Theory]
    [InlineData("jetstream: true", true)]
    [InlineData("jetstream: off", false)]
    [InlineData("jetstream: enabled", true)]
    [InlineData("jetstream: Disable", false)]
    [InlineData("jetstream { }", true)]
    [InlineData("jetstream { enabled: false }", false)]
    [InlineData("jetstream { enabled: false }\njetstream: true", true)]
    [InlineData("store_dir: x", false)]
    public void Switch_IsAWordOrABlock(string text, bool expected) => Assert.Equal(expected, Read(text).IsEnabled);

    [Fact]
    public void Block_SetsEverything()
    {
        const string Text = """
            jetstream {
              store_dir: "/data", max_mem: 1GB, max_file_store: "10G", domain: hub, sync_interval: always
              limits { max_ack_pending: 5, max_request_batch: 6, duplicate_window: "1m" }
            }
            """;
        Assert.Equal(
            new()
            {
                IsEnabled = true,
                StoreDirectory = "/data",
                MaxMemoryBytes = 1L << 30,
                MaxFileBytes = 10L << 30,
                Domain = "hub",
                SyncsAlways = true,
                Limits = new() { MaxAckPending = 5, MaxRequestBatch = 6, DuplicateWindow = TimeSpan.FromMinutes(1) },
            },
            Read(Text));
    }

    [Theory]
    [InlineData("storedir: x", "x")]
    [InlineData("jetstream { store: x }", "x")]
    [InlineData("store_dir: ''", null)]
    public void Directory_HasSomeNames(string text, string? expected) => Assert.Equal(expected, Read(text).StoreDirectory);

    [Theory]
    [InlineData("1024", 1024L)]
    [InlineData("-1", null)]
    [InlineData("'1K'", 1024L)]
    [InlineData("'8T'", 8L << 40)]
    public void Size_IsANumberOrATextWithAUnit(string size, long? expected) => Assert.Equal(expected, Read($"jetstream {{ max_file: {size} }}").MaxFileBytes);

    [Theory]
    [InlineData("jetstream: maybe", "jetstream must be true, false, enabled, disabled or a block, not \"maybe\"")]
    [InlineData("jetstream: 5", "jetstream must be true, false, enabled, disabled or a block, not 5")]
    [InlineData("jetstream { max_mem: '5' }", "max_mem must be a size such as 1073741824 or \"1G\", not \"5\"")]
    [InlineData("jetstream { max_mem: '9999999999T' }", "max_mem must be a size such as 1073741824 or \"1G\", not \"9999999999T\"")]
    [InlineData("jetstream { domain: 'a.b' }", "domain must be a name without spaces, '.', '*' and '>', not \"a.b\"")]
    [InlineData("jetstream { unheard_of: 1 }", "unknown field \"unheard_of\"")]
    public void Mistakes_AreReported(string text, string expected)
    {
        var report = new ConfigReport();
        Read(text, report);
        Assert.Equal(expected, Assert.Single(report.Errors).Message);
    }

    private static JetStreamOptions Read(string text)
    {
        var report = new ConfigReport();
        var options = Read(text, report);
        Assert.Empty(report.Errors);
        return options;
    }

    private static JetStreamOptions Read(string text, ConfigReport report)
    {
        var environment = Loading.With();
        var map = ConfigParser.ParseText(text, Loading.ConfFile, environment.ReadContext);
        return new SchemaReader(report, environment).Read(new OptionSchema<ServerOptions>(JetStreamSchema.Options), map, new()).Gateway.JetStream;
    }
}
