namespace Bayou.Grains.Administration;

/// <summary>Suggests existing names for a name that was not found. Pure.</summary>
internal static class SimilarNames
{
    private const int MaxNamed = 10;

    /// <summary>The few known names, out of perhaps thousands, that share the longest prefix with a name, ignoring case.</summary>
    public static IReadOnlyList<string> To(string name, IEnumerable<string> known) =>
    [
        .. known
            .OrderByDescending(candidate => CommonLength(name, candidate))
            .ThenBy(candidate => candidate, StringComparer.Ordinal)
            .Take(MaxNamed),
    ];

    private static int CommonLength(string one, string other)
    {
        var length = 0;
        while (length < Math.Min(one.Length, other.Length) && char.ToUpperInvariant(one[length]) == char.ToUpperInvariant(other[length]))
        {
            length++;
        }

        return length;
    }
}
