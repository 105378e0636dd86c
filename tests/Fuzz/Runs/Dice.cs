namespace Bayou.Fuzz.Runs;

/// <summary>Chance that a seed and a number repeat.</summary>
internal sealed class Dice(int seed, int number)
{
    private readonly Random _random = new(unchecked((seed * 1_000_003) + (number * 7919)));

    public bool OneIn(int count) => _random.Next(count) == 0;

    /// <summary>A number between two others, both included.</summary>
    public int Between(int least, int most) => _random.Next(least, most + 1);

    public T Pick<T>(params IReadOnlyList<T> items) => items[_random.Next(items.Count)];

    public T Weigh<T>(params IReadOnlyList<(int Weight, T Item)> items)
    {
        var left = _random.Next(items.Sum(static item => item.Weight));
        return items.First(item => (left -= item.Weight) < 0).Item;
    }

    /// <summary>Dice for something that runs beside its siblings.</summary>
    public Dice Fork() => new(_random.Next(), 0);
}
