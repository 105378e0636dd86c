using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Replicas;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication.Repair;
using Bayou.Replication.Snapshots;
using Bayou.Storage;
using Bayou.TestKit;
using Bayou.Unit.Grains.Administration;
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

    [Theory]
    [InlineData(nameof(SegmentRepair), 2, 1)]
    [InlineData(nameof(ImportPrepared), 1, 2)]
    [InlineData(nameof(StreamTail.ReadSubjects), 1, 1)]
    public async Task WholeStream_IsReadOutsideThePool(string reader, int replicas, int resized)
    {
        var inPool = new ConcurrentQueue<bool>();
        await using var cluster = await MemoryCluster.StartAsync(size: 2, disk => new CountingDisk(disk) { Reading = Note });
        await cluster.RaiseAsync(FormatLevels.Resizing);
        await cluster.PlaceAsync("S", replicas);
        await cluster.StoreAsync("S");
        await MemoryCluster.InsistAsync(async () =>
            cluster.Servers.FirstOrDefault(static server => server["S"] is not null) is { } holder && await TryFillAsync(holder["S"]));
        await cluster.EndAsync(isKilled: false, cluster.Servers);
        inPool.Clear();

        await cluster.RestoreAsync();
        await cluster.StoreAsync("S");
        await MemoryCluster.InsistAsync(async () => (await cluster.Named("s0").Host.UpdateStreamAsync(ClusterOperator.Settings("S", resized))).Error is null);
        await MemoryCluster.UntilAsync(() => !inPool.IsEmpty && cluster.Servers.Count(static server => server["S"] is { LastSequence: > 0 }) == resized);

        Assert.Equal([false], inPool.Distinct());

        void Note()
        {
            if (new StackTrace().ToString().Contains($".{reader}", StringComparison.Ordinal))
            {
                inPool.Enqueue(Thread.CurrentThread.IsThreadPoolThread);
            }
        }
    }

    private static async Task<bool> TryFillAsync(IChannelPort channel)
    {
        var batch = new RecordBatchBuilder(RecordEncryption.None);
        for (var i = 0; i < 1000; i++)
        {
            batch.Add(NewRecord.Of("S"u8, [], [], [], "message"u8));
        }

        var published = channel.Enqueue(new BatchBytes(batch.Build(0, 0)));
        channel.Run();
        var result = await published;
        await Task.Yield();
        return result.FirstSequence > 10_000;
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
