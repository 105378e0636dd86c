using Bayou.Grains.Streams;
using Bayou.Storage;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

public sealed class MessageIdsTests
{
    /// <summary>Ids come again, expire one by one and all at once, and push each other out; the table grows and shrinks meanwhile.</summary>
    [Theory]
    [InlineData(1, 10)]
    [InlineData(2, 5_000)]
    [InlineData(3, 50_000)]
    public void Ids_AreFoundAsInADictionary(int seed, int capacity)
    {
        var random = new Random(seed);
        var ids = new MessageIds(capacity);
        var newest = new Dictionary<int, long>();
        var first = 1L;
        for (var sequence = 1L; sequence <= 100_000; sequence++)
        {
            var id = random.Next(3 * capacity);
            ids.Add(BitConverter.GetBytes(id), (ulong)sequence, timestamp: sequence);
            (newest[id], first) = (sequence, Math.Max(first, sequence - capacity + 1));
            if (random.Next(10_000) == 0)
            {
                first = Math.Max(first, sequence + 1 - (random.Next(3) * random.Next(1000)));
                ids.ForgetBefore(first);
            }

            var wanted = random.Next(3 * capacity);
            var expected = newest.GetValueOrDefault(wanted) >= first ? (true, (ulong)newest[wanted]) : (false, 0);
            Assert.Equal(expected, (ids.TryFind(BitConverter.GetBytes(wanted), out var found), found));
            Assert.Equal((sequence + 1 - first, first > sequence ? ulong.MaxValue : (ulong)first), (ids.Count, ids.FirstSequence));
        }
    }

    [Fact]
    public void LoadedIds_AreFoundOnceTheTableIsBuilt()
    {
        var ids = new MessageIds(capacity: 9_000);
        for (var id = 1; id <= 10_000; id++)
        {
            ids.Load(Hash128.Of(BitConverter.GetBytes(id)), (ulong)id, timestamp: 1);
        }

        ids.BuildTable();
        Assert.Equal(Enumerable.Range(1001, 9_000), Enumerable.Range(0, 10_002).Where(id => ids.TryFind(BitConverter.GetBytes(id), out _)));
    }
}
