using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Replicas;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>Followers of the streams.</summary>
public sealed class StreamsGrainTests
{
    [Fact]
    public async Task Watch_EndsWithTheServer()
    {
        using var store = SiloStore.Open(new MemoryDisk(), new StorageOptions(), static exception => Assert.Fail($"{exception}"));
        var options = new StreamingOptions();
        await using var host = new ReplicaHost(
            store, options, new ReplicationOptions(), ClusterSettings.Alone, ReplicaEnvironment.Of(network: null, TimeProvider.System),
            NullLogger<ReplicaHost>.Instance, static exception => Assert.Fail($"{exception}"));
        host.Start();
        await host.ReadyAsync(TestContext.Current.CancellationToken);
        var application = new ApplicationLifetime(NullLogger<ApplicationLifetime>.Instance);
        var watching = new StreamsGrain(
                host, grains: null!, options, new FakeTimeProvider(), application, cluster: null!, silos: null!, NullLogger<StreamsGrain>.Instance)
            .WatchAsync(version: 0, count: 0);
        Assert.False(watching.IsCompleted);
        application.StopApplication();
        Assert.Empty((await watching.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken)).Changed);
    }
}
