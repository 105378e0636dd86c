using Bayou.Workloads;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Soaks;
using Bayou.Workloads.Stages;
using Bayou.Worlds.Simulated;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>A soak finds each kind of leak, and none where a server only has more data or more clients.</summary>
public sealed class SoakTests : IDisposable
{
    private const long Mebibyte = 1 << 20;

    private static readonly Footprint First = new() { Start = 1, OwnBytes = 100 * Mebibyte, HeapBytes = 40 * Mebibyte, Files = 300, Sockets = 20 };

    private readonly SimulatedStage _stage = new(seed: 1, pool: null);
    private readonly World _world;

    public SoakTests() => _world = new World(_stage, new WorldOptions(1) { IsSoak = true });

    private Server Lasting => _world.Main.Servers[0];

    public void Dispose() => _stage.Dispose();

    [Theory]
    [InlineData(157, 66, 316, 28, null)]
    [InlineData(158, 66, 316, 28, "own memory")]
    [InlineData(157, 67, 316, 28, "heap")]
    [InlineData(157, 66, 317, 28, "open files")]
    [InlineData(157, 66, 316, 29, "sockets")]
    public void GrowthBeyondTheTolerance_IsAFinding(int own, int heap, int files, int sockets, string? leak) => Assert.Equal(
        leak is null ? [] : [$"soak: growth of {leak}"],
        Judge(Lasting, First with { OwnBytes = own * Mebibyte, HeapBytes = heap * Mebibyte, Files = files, Sockets = sockets }));

    [Fact]
    public void LargerStore_ExcusesATenthOfItsGrowth()
    {
        var last = First with { StoreBytes = 500 * Mebibyte, StoreFiles = 200, Clients = 100 };

        Assert.Empty(Judge(Lasting, last with { HeapBytes = 116 * Mebibyte }));
        Assert.Equal(["soak: growth of heap"], Judge(Lasting, last with { HeapBytes = 117 * Mebibyte }));
    }

    [Fact]
    public void YoungProcess_IsNotCompared_AndDoesNotPassForOneThatLasts()
    {
        var young = First with { Start = 2, Files = 1000 };

        Assert.Empty(Judge(_world.Main.Mortals[0], young));
        Assert.Equal(["soak: a server that should last has been started again"], Judge(Lasting, young));
    }

    [Fact]
    public void Burst_IsNoLeak()
    {
        var burst = First with { OwnBytes = 1 << 30, HeapBytes = 1 << 30, Files = 900, Sockets = 90 };

        Assert.Equal(First, Growth.Summarize([First, First with { Sockets = 2 }, burst]));
    }

    [Fact]
    public void Heap_IsAllGenerationsWithoutTheirHoles()
    {
        const string Metrics = """
            # TYPE dotnet_gc_last_collection_heap_size_bytes gauge
            dotnet_gc_last_collection_heap_size_bytes{gc_heap_generation="gen2"} 5000
            dotnet_gc_last_collection_heap_size_bytes{gc_heap_generation="loh"} 700 1798000000000
            dotnet_gc_last_collection_heap_fragmentation_size_bytes{gc_heap_generation="gen2"} 1000
            """;

        Assert.Equal(4700, Soak.ReadHeap(Metrics));
        Assert.Null(Soak.ReadHeap(""));
    }

    private List<string> Judge(Server server, Footprint last)
    {
        Growth.Judge(_world.Ledger, server, First, last);
        return [.. _world.Ledger.Findings.Select(static finding => finding.Symptom)];
    }
}
