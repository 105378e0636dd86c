using Bayou.Storage.Segments;
using Xunit;

namespace Bayou.Unit.Storage;

public sealed class TailCacheTests
{
    [Fact]
    public void Batch_GoesWhenTheCacheAgesForTheSecondTime_ThoughThereIsRoom()
    {
        var (cache, tail) = (new TailCache(1 << 20), new Tail());
        var reference = new WeakReference<ITail>(tail);
        cache.Add(reference, 1, 100);
        cache.Age();
        cache.Add(reference, 2, 100);
        Assert.Empty(tail.Evicted);
        cache.Age();
        Assert.Equal([1ul], tail.Evicted);
        cache.Age();
        Assert.Equal([1ul, 2ul], tail.Evicted);
    }

    private sealed class Tail : ITail
    {
        public List<ulong> Evicted { get; } = [];

        public void EvictThrough(ulong last) => Evicted.Add(last);
    }
}
