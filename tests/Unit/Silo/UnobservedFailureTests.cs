using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Shared.Calls;
using Bayou.Hosting.Silos;
using Bayou.Replication;
using Bayou.Silo;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Serialization;
using Orleans.Storage;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class UnobservedFailureTests
{
    [Fact]
    public void LateFailuresOfCallsToOtherServers_AreNoErrors() => Assert.Equal(
        LogLevel.Debug,
        ServerProcess.LevelOfUnobserved(new(new TimeoutException(), new LeaderMovedException("moved", new ReplicaUnavailableException()))));

    [Fact]
    public void FaultBesideThem_IsAnError() =>
        Assert.Equal(LogLevel.Error, ServerProcess.LevelOfUnobserved(new(new TimeoutException(), new InvalidOperationException())));

    /// <summary>Other tests may leave failures too, so this one only looks for its own.</summary>
    [Fact]
    public void TasksThatOrleansLeavesAfterATakeover_AreNoErrors()
    {
        var left = new ConcurrentQueue<AggregateException>();
        EventHandler<UnobservedTaskExceptionEventArgs> note = (_, failed) => left.Enqueue(failed.Exception);
        TaskScheduler.UnobservedTaskException += note;

        // The tasks fail on other threads, and are reported only by a collection after that.
        var isFound = SpinWait.SpinUntil(
            () =>
            {
                UseSerializers();
                GC.Collect();
                GC.WaitForPendingFinalizers();
                return left.Any(static failure =>
                    failure.InnerException is ObjectDisposedException && ServerProcess.LevelOfUnobserved(failure) == LogLevel.Debug);
            },
            TimeSpan.FromMinutes(2));
        TaskScheduler.UnobservedTaskException -= note;

        Assert.True(isFound, $"No failure counts as harmless among: {string.Join('\n', left)}");
        Assert.Equal(LogLevel.Error, ServerProcess.LevelOfUnobserved(new(new ObjectDisposedException("store"))));
    }

    [Fact]
    public void WorkThatOutlivesItsContainerOfOrleans_IsAFailedCall()
    {
        var serializers = SiloContainer.BuildSerializers();
        var copier = serializers.GetRequiredService<DeepCopier>();
        serializers.Dispose();
        var failure = Assert.Throws<ObjectDisposedException>(() => copier.Copy(new List<string>()));
        Assert.Equal(LogLevel.Debug, ServerProcess.LevelOfUnobserved(new(failure)));
        Assert.True(Assert.Throws<ObjectDisposedException>(serializers.GetRequiredService<DeepCopier>).IsFailedCall());
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void UseSerializers()
    {
        using var serializers = SiloContainer.BuildSerializers();
        serializers.GetRequiredService<IGrainStorageSerializer>();
    }
}
