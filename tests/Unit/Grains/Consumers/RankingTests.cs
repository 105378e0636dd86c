using Bayou.Grains.Consumers;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class RankingTests
{
    [Fact]
    public void LowestCurrentNumber_ComesFirst() => Gen.Select(Gen.Int[0, 3], Gen.Int[0, 30], Gen.Long[0, 50]).Array[1, 300].ForAll(
        static steps =>
        {
            var numbers = new Dictionary<int, long>();
            var ranking = new Ranking<int>((item, number) => numbers.TryGetValue(item, out var current) && current == number);
            foreach (var (what, item, number) in steps)
            {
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

    /// <summary>Each item is asked about a few times, however many wait, and what is outdated does not pile up.</summary>
    [Theory]
    [InlineData(10)]
    [InlineData(10_000)]
    public void ItemThatComesAndGoes_IsNoWorkForOthers(int waiting)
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
            ranking.Add(item, item);
            if (item >= waiting)
            {
                gone.Add(item);
            }
        }

        Assert.InRange(asked, 0, 4 * count);
        Assert.True(ranking.TryPeek(out var first, out _));
        Assert.Equal(0, first);
    }
}
