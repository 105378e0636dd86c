using System.Text.RegularExpressions;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>Rules for all source files.</summary>
public sealed partial class SourceTests
{
    private const int MaxWidth = 160;

    // The words are put together here, or this file would break the rule.
    private static readonly string[] Reminders = ["TO" + "DO", "FIX" + "ME", "HA" + "CK", "X" + "XX"];
    private static readonly string[] MachinePaths = ["/wo" + "rk/", "/ro" + "ot/", "/Use" + "rs/", @"C:\Use" + "rs"];

    private static readonly string[] Texts = [".cs", ".md", ".sh", ".csproj", ".props", ".proto", ".yml", ".json", ".js", ".mjs", "Dockerfile", ".ci/run"];

    [Fact]
    public void Nothing_IsLeftForLater() => Assert.Empty(SourceTree.Find(
        SourceTree.Files(Texts), static line => Reminders.Any(word => Regex.IsMatch(line, $@"\b{word}\b", RegexOptions.None, TimeSpan.FromSeconds(1)))));

    [Fact]
    public void NoPath_LeadsToOneMachine() => Assert.Empty(SourceTree.Find(
        SourceTree.Files(Texts), static line => MachinePaths.Any(path => line.Contains(path, StringComparison.Ordinal))));

    [Fact]
    public void NoLine_IsWiderThanAScreen() => Assert.Empty(SourceTree.Find(SourceTree.Files(".cs", ".sh"), static line => line.Length > MaxWidth));

    /// <summary>The build's own check of the layout leaves these rules out.</summary>
    [Fact]
    public void Files_EndWithOneNewlineAndHaveNeitherByteOrderMarksNorCarriageReturns() => Assert.DoesNotContain(SourceTree.Files(Texts), static path =>
    {
        ReadOnlySpan<byte> text = File.ReadAllBytes(SourceTree.Absolute(path));
        return !text.EndsWith("\n"u8) || text.EndsWith("\n\n"u8) || text.StartsWith("\uFEFF"u8) || text.Contains((byte)'\r');
    });

    /// <summary>A summary begins with a noun or a verb of the code, so that the list of members in an editor can be read.</summary>
    [Fact]
    public void NoSummary_BeginsWithAWordThatNamesNothing() => Assert.Empty(
        from path in SourceTree.Files(".cs")
        from summary in EmptyBeginning().Matches(SourceTree.Read(path))
        select $"{path}: {summary.Value}");

    /// <summary>Comments and tests name who is meant: the client, the leader, a consumer.</summary>
    [Fact]
    public void NoCommentOrTestName_IsARiddle() => Assert.Empty(SourceTree.Find(SourceTree.Files(".cs", ".proto"), static line => Riddle().IsMatch(line)));

    /// <summary>The runtime's calls return normally after a failed sync. Their ban is lifted in the files that may use the disk.</summary>
    [Fact]
    public void NoSync_HidesItsFailure() => Assert.Empty(SourceTree.Find(
        FilesOfTheServer(),
        static line => line.Contains("FlushToDisk", StringComparison.OrdinalIgnoreCase) || line.Contains("Flush(true)", StringComparison.Ordinal)));

    /// <summary>A simulation replaces these two files. From any other one, a simulated server would end or restart the program that runs the worlds.</summary>
    [Fact]
    public void OnlyTheRealProcess_EndsOrRestartsItself() => Assert.Empty(SourceTree.Find(
        FilesOfTheServer().Where(static path => path is not ("Libraries/Hosting/CommonServices.cs" or "Silo/ServerProcess.cs")),
        static line => line.Contains("Environment.Exit(", StringComparison.Ordinal) || line.Contains("ProcessImage.Start", StringComparison.Ordinal)));

    /// <summary>A step that may be left out stands in an <c>if</c>, where a reader looks for it.</summary>
    [Fact]
    public void NoAwait_HidesACondition() => Assert.Empty(SourceTree.Find(
        SourceTree.Files(".cs").Where(static path => !path.StartsWith("tests/", StringComparison.Ordinal)), static line => HiddenCondition().IsMatch(line)));

    [Fact]
    public void EveryLogEvent_HasAnIdOfItsOwn()
    {
        var events = SourceTree.Files(".cs")
            .Where(path => !path.StartsWith("tests/", StringComparison.Ordinal))
            .SelectMany(path => LogEvent().Matches(SourceTree.Read(path)).Select(match => (Id: match.Groups["id"].Value, Path: path)))
            .ToList();

        Assert.NotEmpty(events);
        Assert.Empty(events.GroupBy(one => one.Id).Where(group => group.Count() > 1)
            .Select(group => $"{group.Key}: {string.Join(", ", group.Select(one => one.Path))}"));
    }

    private static IEnumerable<string> FilesOfTheServer() => SourceTree.Files(".cs").Where(static path => path.Split('/')[0] is not ("tests" or "bench"));

    [GeneratedRegex(@"<summary>(\s|///)*(Who|Whoever|What|Of|It|There)\b.*", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex EmptyBeginning();

    [GeneratedRegex(
        @"(^|\s)//.*(?<![""\w])(?i:nobody|somebody|whoever|anew|how-manieth)\b|"
            + @"(void|Task) \w*(Nobody|Somebody|Whoever|Anew|_(nobody|somebody|whoever|anew))",
        RegexOptions.ExplicitCapture,
        1000)]
    private static partial Regex Riddle();

    [GeneratedRegex(@"await \(.*[?:] (Value)?Task\.CompletedTask", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex HiddenCondition();

    [GeneratedRegex(@"\[LoggerMessage\((EventId = )?(?<id>\d+)", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex LogEvent();
}
