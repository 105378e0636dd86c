using Bayou.Hosting;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Reloading;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class RouteCensusTests
{
    /// <summary>The replicas count on while the container of a server that stops is disposed of, and an exception there would abort the process.</summary>
    [Fact]
    public async Task Census_OutlivesTheContainer()
    {
        var loaded = Loading.LoadText("""
            listen: "127.0.0.1:-1"
            jetstream: enabled
            cluster { name: c, listen: "127.0.0.1:-1", routes: [ "nats://127.0.0.1:1", "nats://127.0.0.1:2" ] }
            """);
        var options = Loading.Valid(loaded);
        using var disk = new MemoryDisk();
        using var store = SiloStore.Open(disk, new StorageOptions(), static exception => Assert.Fail($"{exception}"));
        options = options with { Peers = options.Peers!.For(store.Identity.Silo) };
        var source = new ConfigSource(options, FileBudget.Of(0), () => loaded);
        RouteCensus census;
        int expected;
        await using (var server = ServerHost.Build(options, loaded.Configuration, source, store, static exception => Assert.Fail($"{exception}"), []))
        {
            census = server.Services.GetRequiredService<RouteCensus>();
            expected = census.Count().Expected;
        }

        Assert.Equal(expected, census.Count().Expected);
    }
}
