using Bayou.Grains.Consumers;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class RankingTests
{
    /// <summary>With a rise, the numbers grow from step to step like deadlines, and fewer of them come out of order.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    [InlineData(50)]
    public void LowestCurrentNumber_ComesFirst(int rise) => Gen.Select(Gen.Int[0, 3], Gen.Int[0, 30], Gen.Long[0, 50]).Array[1, 300].ForAll(
        steps =>
        {
            var (numbers, least) = (new Dictionary<int, long>(), 0L);
            var ranking = new Ranking<int>((item, number) => numbers.TryGetValue(item, out var current) && current == number);
            foreach (var (what, item, offset) in steps)
            {
                least += rise;

                // Most takes find nothing due, so that entries pile up and are tidied.
                var number = what < 2 ? least + offset : least + offset - (40 * rise);
                if (what < 2)
                {
                    numbers[item] = number;
                    ranking.Add(item, number);
                }
                else if (what == 2)
                {
                    numbers.Remove(item);
                }
                else if (ranking.TryTake(number, out var taken))
                {
                    Assert.Equal(numbers.Values.Min(), numbers[taken]);
                    Assert.True(numbers.Remove(taken, out var first) && first <= number);
                }
                else
                {
                    Assert.DoesNotContain(numbers.Values, current => current <= number);
                }

                Assert.True(numbers.Count == 0 || ranking.Bound <= numbers.Values.Min());
            }

            Assert.Equal(numbers.Count > 0, ranking.TryPeek(out var lowest, out _));
            Assert.Equal(numbers.Values.DefaultIfEmpty(long.MaxValue).Min(), lowest);
        },
        cases: 2000);

    [Fact]
    public void Clear_DropsEntriesThatCameInAndOutOfOrder()
    {
        var ranking = new Ranking<int>(static (_, _) => true);
        ranking.Add(1, 20);
        ranking.Add(2, 10);

        ranking.Clear();

        Assert.Equal(long.MaxValue, ranking.Bound);
    }

    /// <summary>Each item is asked about a few times, however many wait, and what is outdated does not pile up.</summary>
    [Theory]
    [InlineData(10, 1)]
    [InlineData(10, -1)]
    [InlineData(10_000, 1)]
    [InlineData(10_000, -1)]
    public void ItemThatComesAndGoes_IsNoWorkForOthers(int waiting, int direction)
    {
        const int count = 50_000;
        var (asked, gone) = (0, new HashSet<int>());
        var ranking = new Ranking<int>((item, _) =>
        {
            asked++;
            return !gone.Contains(item);
        });
        for (var item = 0; item < count; item++)
        {
            ranking.Add(item, direction * item);
            if (item >= waiting)
            {
                gone.Add(item);
            }
        }

        Assert.InRange(asked, count / 2, 4 * count);
        Assert.True(ranking.TryPeek(out _, out var first));
        Assert.Equal(direction > 0 ? 0 : waiting - 1, first);
    }
}
