using System.Collections.Concurrent;
using System.Reflection;
using Bayou.Grains.Replicas;
using Bayou.Storage;
using Bayou.TestKit;
using Bayou.Unit.Storage;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

/// <summary>A checkpoint that waits for the disk and a compaction that waits for it would take both threads that the pool has on two cores.</summary>
public sealed class UpkeepTests
{
    [Fact]
    public async Task Checkpoint_WaitsForTheDiskOutsideThePool()
    {
        var inPool = new ConcurrentQueue<bool>();
        await using var cluster = await MemoryCluster.StartAsync(
            size: 1, disk => new CountingDisk(disk) { SyncingAll = () => inPool.Enqueue(Thread.CurrentThread.IsThreadPoolThread) });
        await cluster.CreateAsync("S");
        await cluster.PublishAsync("S");
        inPool.Clear();

        await Task.Run(cluster.Servers.Single().Host.CheckpointAsync, TestContext.Current.CancellationToken);

        Assert.Equal([false], inPool.Distinct());
    }

    [Fact]
    public async Task Compaction_WaitsForTheDiskOutsideThePool()
    {
        await using var cluster = await MemoryCluster.StartAsync(size: 1);
        var store = DispatchProxy.Create<ISiloStore, CompactedStore>();
        using var run = new CompactionRun(store, cluster.Servers.Single().Host.Services, bytesPerSecond: 1, cluster.Failures.Enqueue);

        run.Want();

        Assert.False(await ((CompactedStore)store).InPool.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken));
        await run.StopAsync();
    }

    public class CompactedStore : DispatchProxy
    {
        public TaskCompletionSource<bool> InPool { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            InPool.SetResult(Thread.CurrentThread.IsThreadPoolThread);
            return new CompactionStep(Bytes: 0, IsDone: true);
        }
    }
}
