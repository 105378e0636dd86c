namespace Bayou.Fuzz.Answers;

/// <param name="Row">The first cell of the row in <c>docs/COMPATIBILITY.md</c> that gives the reason.</param>
/// <param name="EndsScript">Whether the servers are in different states afterwards, so that nothing more can be compared.</param>
internal sealed record AllowedDifference(string Row, Predicate<Difference> Covers, bool EndsScript = false);

/// <summary>The only ways in which Bayou's answers may differ from those of nats-server.</summary>
internal static class AllowedDifferences
{
    public static IReadOnlyList<AllowedDifference> All { get; } =
    [
        // Settings and requests.
        new("bytes of a message in a memory stream", static found => found.IsAt(".state.bytes")
            && found.Steps.Any(static step => step.Request.Body.Contains("\"storage\":\"memory\"", StringComparison.Ordinal))),

        // Consumers and publishes.
    ];

    public static AllowedDifference? Find(Difference difference) => All.FirstOrDefault(allowed => allowed.Covers(difference));
}
