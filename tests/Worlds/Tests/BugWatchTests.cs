using Bayou.Simulation.Engine;
using Bayou.Worlds.Simulated;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>Runs alone, since the watch sees the exceptions of all threads.</summary>
[CollectionDefinition(nameof(BugWatchTests), DisableParallelization = true)]
[Collection(nameof(BugWatchTests))]
public sealed class BugWatchTests
{
    [Fact]
    public void BugInATaskThatIsNeverAwaited_IsSeen_AndAnOrdinaryFailureIsNot()
    {
        using var loop = new EventLoop();
        var (process, seen) = (new VirtualProcess(loop, "server"), new List<string>());
        using var watch = new BugWatch(loop, (where, bug) => seen.Add($"{where.Name} {bug.GetType().Name}"));
        process.Schedule(TimeSpan.Zero, static () => _ = FailAsync(new IOException("refused")));
        process.Schedule(TimeSpan.Zero, static () => _ = FailAsync(new KeyNotFoundException()));
        loop.RunUntil(TimeSpan.FromSeconds(1));

        Assert.Equal(["server KeyNotFoundException"], seen);
    }

    private static async Task FailAsync(Exception exception)
    {
        await Task.Yield();
        throw exception;
    }
}
