using System.Text;
using Bayou.Gateway.JetStream.Api;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Unit.Gateway.Channels;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class ManyOriginsTests
{
    /// <summary>Each source in another cluster gets a reader. Memory stands for work here, since it does not depend on the machine.</summary>
    [Fact]
    public async Task OpeningOneReader_CostsTheSameWithManySources()
    {
        await using var gateway = new InProcessGateway();
        var remote = new RemoteStreams(_ => gateway.Api, grains: null!, stored: null!, domain: null, TimeProvider.System);

        // The first reading of a configuration prepares the serializer.
        await BytesForEachAsync(remote, 1);
        var (few, many) = (await BytesForEachAsync(remote, 20), await BytesForEachAsync(remote, 1000));
        Assert.True(many < 2 * few, $"{many} bytes for each of many sources, and {few} for each of a few");
    }

    private static async Task<long> BytesForEachAsync(RemoteStreams remote, int sourceCount)
    {
        var sources = Enumerable.Range(0, sourceCount).Select(static number => new StreamSource { Name = $"SHOP{number}" }).ToArray();
        var config = $$"""{"name":"ALL","sources":[{{string.Join(',', sources.Select(static source => $$"""{"name":"{{source.Name}}"}"""))}}]}""";
        var stream = new StreamSettings { Name = "ALL", Sources = sources, Config = Encoding.UTF8.GetBytes(config) };
        var bytes = 0L;
        foreach (var source in sources)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            await using var reader = remote.OpenExternal(stream, source, site: 0);
            bytes += GC.GetAllocatedBytesForCurrentThread() - before;
        }

        return bytes / sourceCount;
    }
}
