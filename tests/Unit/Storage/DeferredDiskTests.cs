using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Storage;

public sealed class DeferredDiskTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void WritesBeforeAndAfterTheMove_SurviveAPowerCut(int later)
    {
        for (var seed = 0; seed < 20; seed++)
        {
            using var real = new MemoryDisk(tracksCrash: true);
            var isWritable = false;
            using var store = Open(new DeferredDisk(capacityBytes: 0, write =>
            {
                write(isWritable ? real : throw new IOException("The folder cannot be written."));
                return real;
            }));
            store.Commit(Write(Orders, Entry(1)));
            Assert.False(store.TryMaterialize());
            store.Commit(Write(Orders, Entry(2)));

            isWritable = true;
            Assert.True(store.TryMaterialize());
            for (var i = 0; i < later; i++)
            {
                store.Commit(Write(Orders, Entry(3 + (ulong)i)));
            }

            real.Crash(new Random(seed));
            using var again = Open(real);
            Assert.Equal(2 + later, Assert.Single(again.Groups).Entries.Count);
        }
    }
}
