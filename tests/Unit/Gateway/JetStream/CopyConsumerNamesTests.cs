using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class CopyConsumerNamesTests
{
    /// <summary>Each source has a reader that names its consumer. Memory stands for work here, since it does not depend on the machine.</summary>
    [Fact]
    public void NamingOneConsumer_CostsTheSameWithManySources()
    {
        var (few, many) = (BytesForEach(100), BytesForEach(2000));
        Assert.True(many < 2 * few, $"{many} bytes for each of many sources, and {few} for each of a few");
    }

    private static long BytesForEach(int sourceCount)
    {
        var sources = Enumerable.Range(0, sourceCount).Select(static number => new StreamSource { Name = $"SHOP{number}" }).ToArray();
        var stream = new StreamSettings { Name = "ALL", Sources = sources };
        var before = GC.GetAllocatedBytesForCurrentThread();
        Array.ForEach(sources, source => new CopyConsumerNames(stream, domain: null, site: 0).Of(source));
        return (GC.GetAllocatedBytesForCurrentThread() - before) / sourceCount;
    }
}
