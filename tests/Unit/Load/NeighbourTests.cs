using Bayou.Load.SideBySide;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Load;

public sealed class NeighbourTests
{
    /// <summary>Rows are held against the one without a neighbour, so its server must not be the only one that has done nothing yet.</summary>
    [Fact]
    [Trait("Kind", "Process")]
    [Trait("Stage", "extended")]
    public async Task RowWithoutANeighbour_BeginsWithAWarmServer()
    {
        var alone = NeighbourRow.All.First(static row => row.Prepare is null);

        // The row blocks for seconds, and other tests need the pool.
        var result = await Task.Factory.StartNew(
            () => alone.Run(new MeasuredProgram(ServerProgram.Path), TimeSpan.FromSeconds(1), scale: 1),
            TestContext.Current.CancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        Assert.InRange(result[NeighbourRow.WarmedBy], 10, double.MaxValue);
    }

    [Fact]
    public void FileThatTheServerHasRemoved_NeedsNoEviction()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Files are dropped from the page cache only on Linux.");
        using var folder = new TemporaryDirectory();
        File.WriteAllBytes(folder.File("1.seg"), new byte[1 << 20]);
        var evict = new MessageFiles(folder.Path).PrepareEviction();

        File.Delete(folder.File("1.seg"));

        Assert.Null(Record.Exception(evict));
    }
}
