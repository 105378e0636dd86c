namespace Bayou.Hosting.Configuration.Language;

/// <summary>Finds the command, flag or setting that was meant by a misspelt one.</summary>
internal static class Spelling
{
    /// <summary>Longer words are no typing errors of a name, and would take long to compare.</summary>
    private const int MaxLength = 64;

    /// <summary>The name that differs from a word by one typo, or by two if the word is long; null if there is none.</summary>
    public static string? Nearest(string word, IEnumerable<string> names) => word.Length is < 3 or > MaxLength ? null : names
        .Select(name => (Name: name, Distance: Distance(word.ToUpperInvariant(), name.ToUpperInvariant())))
        .Where(one => one.Name.Length > 2 && one.Distance <= (word.Length < 6 ? 1 : 2))
        .OrderBy(static one => one.Distance)
        .Select(static one => one.Name)
        .FirstOrDefault();

    /// <summary>The end of a message about a misspelt word; empty without a suggestion.</summary>
    public static string Hint(string? meant) => meant is null ? "" : $"; did you mean {meant}?";

    /// <summary>The fewest letters to add, drop, replace or swap with their neighbour.</summary>
    private static int Distance(string one, string other)
    {
        var costs = new int[one.Length + 1, other.Length + 1];
        for (var i = 0; i <= one.Length; i++)
        {
            for (var j = 0; j <= other.Length; j++)
            {
                costs[i, j] = i == 0 || j == 0 ? i + j
                    : Math.Min(Math.Min(costs[i - 1, j], costs[i, j - 1]) + 1, costs[i - 1, j - 1] + (one[i - 1] == other[j - 1] ? 0 : 1));
                if (i > 1 && j > 1 && one[i - 1] == other[j - 2] && one[i - 2] == other[j - 1])
                {
                    costs[i, j] = Math.Min(costs[i, j], costs[i - 2, j - 2] + 1);
                }
            }
        }

        return costs[one.Length, other.Length];
    }
}
