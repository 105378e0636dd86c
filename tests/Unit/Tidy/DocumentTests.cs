using System.Text.RegularExpressions;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>Links, paths and commands in the documents exist.</summary>
public sealed partial class DocumentTests
{
    [Fact]
    public void EveryRelativeLink_LeadsSomewhere() => Assert.Empty(
        from document in SourceTree.Files(".md")
        from link in Links(document)
        where !link.Contains("://", StringComparison.Ordinal) && !Resolves(document, link)
        select $"{document}: {link}");

    /// <summary>Text in backticks that begins with a folder of the repository is a path.</summary>
    [Fact]
    public void EveryPathInADocument_Exists()
    {
        var folders = SourceTree.Files("").Where(path => path.Contains('/', StringComparison.Ordinal))
            .Select(path => path[..(path.IndexOf('/', StringComparison.Ordinal) + 1)]).Distinct().ToList();
        Assert.Empty(
            from document in SourceTree.Files(".md")
            from code in CodeSpan().Matches(SourceTree.Read(document)).Select(match => match.Groups["code"].Value)
            where folders.Any(folder => code.StartsWith(folder, StringComparison.Ordinal)) && !SourceTree.Exists(code.TrimEnd('/'))
            select $"{document}: {code}");
    }

    [Fact]
    public void EveryPageOfTheManual_IsInItsIndex() => Assert.Empty(
        SourceTree.Files(".md").Where(static path => path.StartsWith("docs/", StringComparison.Ordinal) && path != "docs/README.md")
            .Except(Links("docs/README.md").Select(static link => $"docs/{link}")));

    /// <summary>Otherwise a reader whose port is taken waits for ever, behind the message that says so.</summary>
    [Fact]
    public void WaitForAServerThatWasJustStarted_EndsWithThatServer()
    {
        var waits = SourceTree.Files(".md")
            .SelectMany(static document => WaitForStart().Matches(SourceTree.Read(document)).Select(match => $"{document}: {match.Value}")).ToList();
        Assert.NotEmpty(waits);
        Assert.All(waits, static wait => Assert.EndsWith("|| ! kill -0 $!;", wait, StringComparison.Ordinal));
    }

    /// <summary>A reader may paste a whole block, whose later waits need the servers too. A wait that gives up must say so.</summary>
    [Fact]
    public void EveryWait_EndsWithAServer_OrSaysThatItGivesUp()
    {
        var lines = SourceTree.Files(".md").SelectMany(static document => SourceTree.Read(document).Split('\n').Select(line => $"{document}: {line}")).ToList();
        Assert.All(
            lines.Where(static line => Has(line, "until ") && Has(line, "; do ")), static line => Assert.Matches(@"\|\| ! kill -0 |; do ready ", line));
        Assert.All(lines.Where(static line => Has(line, "--retry-all-errors")), static line => Assert.True(Has(line, "|| ! echo "), line));

        // A rolling restart must not stop the next server when the last one has not come back.
        Assert.All(lines, static line => Assert.DoesNotMatch(@"ready \d; stop", line));

        static bool Has(string line, string text) => line.Contains(text, StringComparison.Ordinal);
    }

    [Fact]
    public void CommandsOfTheReadme_AreThere()
    {
        var readme = SourceTree.Read("README.md");
        Assert.Contains("\ndotnet run -c Release --project Silo -- -js\n", readme, StringComparison.Ordinal);
        Assert.Contains("\n./test.sh\n", readme, StringComparison.Ordinal);
        Assert.True(SourceTree.Exists("Silo/Silo.csproj"));
        Assert.Contains("./test.sh", SourceTree.Read(".ci/run"), StringComparison.Ordinal);
        if (!OperatingSystem.IsWindows())
        {
            foreach (var path in (string[])["test.sh", ".ci/run"])
            {
                Assert.True(File.GetUnixFileMode(Path.Combine(RepositoryRoot.Path, path)).HasFlag(UnixFileMode.UserExecute), path);
            }
        }
    }

    private static IEnumerable<string> Links(string document) =>
        Link().Matches(SourceTree.Read(document)).Select(match => match.Groups["target"].Value);

    private static bool Resolves(string document, string link)
    {
        var parts = link.Split('#', 2);
        var target = parts[0].Length == 0 ? document : Path.Combine(Path.GetDirectoryName(document)!, parts[0]).Replace('\\', '/');
        return SourceTree.Exists(target) && (parts.Length == 1 || Headings(target).Contains(parts[1]));
    }

    /// <summary>Headings as the names that links use: lower case, words joined by hyphens, other signs gone.</summary>
    private static IEnumerable<string> Headings(string document) => SourceTree.Read(document)
        .Split('\n')
        .Where(line => line.StartsWith('#'))
        .Select(line => string.Concat(line.TrimStart('#').Trim().ToLowerInvariant().Where(sign => char.IsLetterOrDigit(sign) || sign is ' ' or '-' or '_'))
            .Replace(' ', '-'));

    [GeneratedRegex(@"\]\((?<target>[^)\s]+)\)", RegexOptions.None, 1000)]
    private static partial Regex Link();

    [GeneratedRegex(@"(?<!sub [^\n]*) &(?: \w+=\$!| done|\ndone)?\s+(?:for [^;\n]*; do )?until [^;\n]*;", RegexOptions.None, 1000)]
    private static partial Regex WaitForStart();

    [GeneratedRegex(@"`(?<code>[A-Za-z.][\w./-]*)`", RegexOptions.None, 1000)]
    private static partial Regex CodeSpan();
}
