using System.Globalization;
using System.Text.RegularExpressions;
using Bayou.Unit.Tidy;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>Figures of the README and the pages in <c>docs</c>: measured ones have one home, and limits are those of the code.</summary>
public sealed partial class PageFigureTests
{
    private const string Measured = "docs/reference/performance.md";

    /// <summary>Sentences with a limit, each with the constant that sets it.</summary>
    public static TheoryData<string, string, string, string> Limits => new()
    {
        { "docs/programs/wildcards.md", "{0} channels for a subscription", "Grains/Sessions/WildcardChannels.cs", "MaxCount" },
        { "docs/programs/wildcards.md", "{0} wildcard subscriptions for a client", "Grains/Sessions/ClientGrain.Wildcards.cs", "MaxWildcards" },
        { "docs/programs/wildcards.md", "{0} wildcard durables in a cluster", "Grains/Sessions/WildcardDurables.cs", "MaxCount" },
        { "docs/programs/delivery.md", "the last {0} guids", "Grains/Channels/RecentMessages.cs", "MaxCount" },
        { "docs/programs/delivery.md", "With {0} messages waiting", "Grains/Consumers/FailedDeliveries.cs", "MaxWaiting" },
        { "docs/reference/commands.md", "{0} such gaps", "Grains/Leaders/ChannelGrain.Operator.cs", "MaxDeletedRanges" },
        { "docs/migrate/live-copy.md", "more than {0} in a row", "Grains/LiveMigration/ChannelCopy.cs", "MaxSkipped" },
    };

    [Theory]
    [MemberData(nameof(Limits))]
    public void Limit_IsThatOfTheCode(string page, string sentence, string source, string constant)
    {
        var value = Regex.Match(SourceTree.Read(source), $@"const \w+ {constant} = (?<value>[\d_]+);", RegexOptions.None, TimeSpan.FromSeconds(1));
        Assert.True(value.Success, $"{source} has no constant {constant}");
        var number = int.Parse(value.Groups["value"].Value.Replace("_", "", StringComparison.Ordinal), CultureInfo.InvariantCulture);
        Assert.Contains(string.Format(CultureInfo.InvariantCulture, sentence, number.ToString("N0", CultureInfo.InvariantCulture)), SourceTree.Read(page),
            StringComparison.Ordinal);
    }

    [Fact]
    public void FiguresOfTheReadme_AreThoseOfThePage()
    {
        var readme = SourceTree.Read("README.md");
        var start = readme.IndexOf("| [measured]", StringComparison.Ordinal);
        var figures = Figure().Matches(readme[start..readme.IndexOf("##", start, StringComparison.Ordinal)]);
        Assert.NotEmpty(figures);
        var page = SourceTree.Read(Measured);
        Assert.All(figures.Select(static figure => figure.Value), figure => Assert.Matches($@"(?<![\d.,]){Regex.Escape(figure)}(?![\d.,])", page));
    }

    /// <summary>The README repeats a few of them, which the test above compares.</summary>
    [Fact]
    public void MeasuredRatesAndTimes_AreOnOnePage() => Assert.Empty(
        SourceTree.Find(Pages.All.Where(static page => page is not ("README.md" or Measured)), static line => Rate().IsMatch(line)));

    [GeneratedRegex(@"\d[\d.,]*( k)?", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Figure();

    [GeneratedRegex(@"\d ?(µs|msg/s|[kM] (msg|a second|messages))", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Rate();
}
