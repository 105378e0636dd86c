using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

public sealed class StreamCopiersTests
{
    /// <summary>Each origin asks for its copiers after a change. Memory stands for work here, since it does not depend on the machine.</summary>
    [Fact]
    public void FindingTheCopiersOfOneOrigin_CostsTheSameWithManySources()
    {
        var (few, many) = (BytesForEach(100), BytesForEach(1000));
        Assert.True(many < 2 * few, $"{many} bytes for each of many origins, and {few} for each of a few");
    }

    private static long BytesForEach(int sourceCount)
    {
        var sources = Enumerable.Range(0, sourceCount).Select(static number => new StreamSource { Name = $"SHOP{number}" }).ToArray();
        var copiers = new StreamCopiers();
        var before = GC.GetAllocatedBytesForCurrentThread();
        copiers.Follow([new StreamSettings { Name = "shops/ALL", Sources = sources }]);
        Array.ForEach(sources, source => Assert.Single(copiers.Of(source.KeyBeside("shops/ALL"))));
        return (GC.GetAllocatedBytesForCurrentThread() - before) / sourceCount;
    }
}
