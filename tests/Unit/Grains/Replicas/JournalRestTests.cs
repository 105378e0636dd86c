using Bayou.Grains.Replicas;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

public sealed class JournalRestTests
{
    [Fact]
    public void AJournal_RestsOnceAfterTheStartAndAfterEachBusyTime()
    {
        var rest = new JournalRest();
        long[] mebibytes = [0, 0, 50, 90, 90, 90];
        Assert.Equal(
            [true, false, false, false, true, false],
            mebibytes.Select((written, period) => rest.HasBegun(TimeSpan.FromSeconds(10 * (period + 1)), written << 20)));
    }
}
