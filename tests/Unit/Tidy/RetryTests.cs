using System.Text.RegularExpressions;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>
/// Retries exist once, so that a guard reaches all of them. A failed call goes through <c>LeaderCalls</c>, a watch through <c>WatchLoop</c>, and background
/// work through <c>JobSupervisor</c>. Any other loop that repeats a failure takes its pauses from <c>Backoff</c>.
/// </summary>
public sealed partial class RetryTests
{
    /// <summary>For each reason why a loop is no retry of a failed call, the files that have such a loop.</summary>
    private static readonly Dictionary<string, string> OtherLoops = new(StringComparer.Ordinal)
    {
        ["No call has failed: another writer has changed a record first, so it is read again at once."] =
            "BucketLock ListExchange MetadataMembershipTable OldHome SessionOwners SharedSubscription",
        ["The work is due at each interval, whether the last round has failed or not."] = "BucketLock ClusterCommand MqttAccount StreamingSession",
        ["Each try asks another gateway."] = "ClientGrain",
        ["Each try takes a new moment of the streams."] = "GenerationWriter",
        ["The question is a core NATS message, which is lost until the other side's interest is known."] = "DomainCheck",
    };

    private static IEnumerable<string> Product =>
        SourceTree.Files(".cs").Where(static path => path.Split('/')[0] is not ("tests" or "bench" or "samples"));

    [Fact]
    public void NoLoop_RetriesInAWayOfItsOwn()
    {
        var found = Product.Where(static path => HasOwnRetry(SourceTree.Read(path))).Select(static path => Path.GetFileNameWithoutExtension(path)).ToList();
        var explained = OtherLoops.Values.SelectMany(static files => files.Split(' ')).ToList();

        var problems = found.Except(explained).Select(static file => $"{file} has a retry loop of its own.")
            .Concat(explained.Except(found).Select(static file => $"{file} has no such loop.")).ToList();
        Assert.True(problems.Count == 0, string.Join('\n', problems));
    }

    [Theory]
    [InlineData("while (true)", "catch", "await Task.Delay(Pause, time);", true)]
    [InlineData("for (var tries = 0; tries < 3; tries++)", "", "await AskAsync();", true)]
    [InlineData("while (true)", "catch", "await Task.Delay(pauses.Next(), time);", false)]
    [InlineData("while (true)", "", "await Task.Delay(Interval, time);", false)]
    public void Loops_AreToldApart(string head, string first, string second, bool isOwnRetry) =>
        Assert.Equal(isOwnRetry, HasOwnRetry($"    {head}\n    {{\n        {first}\n        {second}\n    }}\n"));

    [Fact]
    public void OnlyBackoff_DoublesATime() => Assert.Empty(SourceTree.Find(Product, static line => Doubling().IsMatch(line)));

    /// <summary>The dashboard's page is no call: it catches what it has asked this server's own container for.</summary>
    [Fact]
    public void OnlyCallFailures_ListsTheExceptionsOfOrleans() => Assert.Empty(SourceTree.Find(
        Product.Where(static path => Path.GetFileName(path) is not ("CallFailures.cs" or "LeaderSearch.cs" or "DashboardPages.cs")),
        static line => OrleansFailure().IsMatch(line)));

    private static bool HasOwnRetry(string source) => LoopHead().Matches(source).Any(head =>
    {
        var end = source.IndexOf($"\n{head.Groups["indent"].Value}}}", head.Index, StringComparison.Ordinal);
        var loop = source[head.Index..Math.Max(end, head.Index)];
        bool Has(string text) => loop.Contains(text, StringComparison.Ordinal);
        return Has("await ") && !Has(".Next()") && (CountsTries().IsMatch(head.Value) || (Has(" catch") && (Has("Task.Delay(") || Has("WaitForNextTick"))));
    });

    [GeneratedRegex(@"^(?<indent> +)(while \(.*[^;\n]|for \(.*|do)$", RegexOptions.ExplicitCapture | RegexOptions.Multiline, 1000)]
    private static partial Regex LoopHead();

    [GeneratedRegex(@"\b(tries|attempts?|retries)\b", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex CountsTries();

    [GeneratedRegex(@"(Math\.Min\([24] \* _?(?i:pause|delay|stay|timeout|wait))|((?i:pause|delay|timeout|ticks|first) (\*= 2|\* \(1 << |<< ))",
        RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Doubling();

    [GeneratedRegex(@"(catch \(|\bis |\bor )(SiloUnavailable|Orleans\w*|GatewayTooBusy)Exception\b", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex OrleansFailure();
}
