using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Configuration.Schema;
using Bayou.Hosting.Stores;
using Bayou.TestKit;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary>Variables of a file for nats-server that have the names of streaming settings.</summary>
public sealed class VariableNameTests
{
    private const string File = """
        DIR = "run"
        ID = "n0"
        server_name: $ID
        ports_file_dir: $DIR
        jetstream { store_dir: data }
        """;

    public static TheoryData<string> StreamingKeys =>
    [
        .. RootSchema.StreamingOnly.Names.SelectMany(static option => option.Aliases.Prepend(option.Name))
            .Where(static key => RootSchema.Root.Find(key) is null).Distinct(StringComparer.OrdinalIgnoreCase),
    ];

    [Theory]
    [MemberData(nameof(StreamingKeys))]
    public void Variable_SetsNothing(string key)
    {
        var name = key.ToUpperInvariant();
        var loaded = LoadText($"{name} = \"n0\"\nserver_name: ${name}");
        var (options, usual) = (Valid(loaded), new StreamingOptions());
        Assert.Equal(
            ("n0", usual.ClusterId, usual.Directory, false),
            (options.Gateway.ServerName, options.Streaming.ClusterId, options.Streaming.Directory, options.Gateway.Uplink.IsUsed));
        Assert.Contains("counts only as a variable", Assert.Single(loaded.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void VariableInTheBlockOfTheCluster_MakesNoStreamingCluster() =>
        Assert.Null(Options("cluster { NODE_ID = east, name: $NODE_ID, port: 1 }").Peers);

    [Theory]
    [InlineData("", "-c", "data")]
    [InlineData("", "-sc", "run")]
    [InlineData("store: file", "-c", "run")]
    public void Variable_IsASettingInAFileOfNatsStreaming(string more, string flag, string directory) =>
        Assert.Equal(directory, Valid(ServerConfiguration.Load([flag, ConfFile], With((ConfFile, $"{File}\n{more}")))).Streaming.Directory);

    [Theory]
    [InlineData(false, "run", "n0")]
    [InlineData(true, "data", "test-cluster")]
    public void Variable_StaysASettingForTheStoreOfAnEarlierRelease(bool hasCreationNote, string directory, string clusterId)
    {
        var environment = With((ConfFile, File)) with
        {
            HasFile = path => path == Path.Combine("run", "IDENT.a") || (hasCreationNote && path == Path.Combine("run", "CREATED")),
        };
        var streaming = Valid(ServerConfiguration.Load(["-c", ConfFile], environment)).Streaming;
        Assert.Equal((directory, clusterId), (streaming.Directory, streaming.ClusterId));
    }

    [Fact]
    public async Task Variable_MeansTheSameAfterARestoreAsBefore()
    {
        using var directory = new TemporaryDirectory();
        await using (var restored = StagedStore.InEmptyDirectory(directory.File("run")))
        {
            _ = restored.Store;
            await restored.CompleteAsync();
        }

        var environment = With((ConfFile, File)) with { HasFile = path => Path.Exists(directory.File(path)) };
        Assert.Equal("test-cluster", Valid(ServerConfiguration.Load(["-c", ConfFile], environment)).Streaming.ClusterId);
    }
}
