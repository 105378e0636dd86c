using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// The patterns of a request, filed in a tree. A list may have thousands, and comparing each with all others would take the square of that. The patterns need
/// not be valid yet, since nats-server's order of errors compares some before it checks them.
/// </summary>
internal sealed class PatternList
{
    private readonly IReadOnlyList<string> _patterns;
    private readonly PatternTree<Place> _tree = new();

    public PatternList(IReadOnlyList<string> patterns)
    {
        _patterns = patterns;
        for (var index = 0; index < patterns.Count; index++)
        {
            _tree.Add(UpToRest(patterns[index]), new Place(index));
        }
    }

    /// <summary>Whether any pattern of the list has a subject in common with this one.</summary>
    public bool Overlaps(string pattern) => FindOverlapping(pattern).Any();

    /// <summary>The patterns of the list that have a subject in common with this one.</summary>
    public IEnumerable<string> FindOverlaps(string pattern) => FindOverlapping(pattern).Select(index => _patterns[index]);

    /// <summary>The first pattern after an index that overlaps with the one at the index; null if there is none.</summary>
    public string? FindLaterOverlap(int index) =>
        FindOverlapping(_patterns[index]).Where(other => other > index).Min(static other => (int?)other) is { } first ? _patterns[first] : null;

    /// <summary>Whether another pattern matches all that the one at an index does.</summary>
    public bool IsCovered(int index) =>
        FindOverlapping(_patterns[index]).Any(other => other != index && Wildcards.Covers(_patterns[other], _patterns[index]));

    private IEnumerable<int> FindOverlapping(string pattern) => _tree.FindOverlapping(UpToRest(pattern)).Select(static place => place.Index);

    /// <summary>Cuts an invalid pattern after its first <c>&gt;</c>, where <see cref="Wildcards"/> stops comparing.</summary>
    private static string UpToRest(string pattern) => pattern.StartsWith(">.", StringComparison.Ordinal) ? ">"
        : pattern.IndexOf(".>.", StringComparison.Ordinal) is >= 0 and var start ? pattern[..(start + 2)]
        : pattern;

    private sealed record Place(int Index);
}
