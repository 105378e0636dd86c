using System.IO.Enumeration;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>Allowed references between projects.</summary>
public sealed partial class ProjectTests
{
    /// <summary>Each project of the server with those it may reference. Tests and benchmarks may reference any of them.</summary>
    private static readonly Dictionary<string, string[]> Allowed = new(StringComparer.Ordinal)
    {
        ["Records"] = [],
        ["Raft"] = [],
        ["Import"] = ["Records"],
        ["Client"] = [],
        ["Aspire"] = [],
        ["Links"] = ["Records"],
        ["Storage"] = ["Records"],
        ["Storage.Postgres"] = ["Records", "Storage"],
        ["Replication"] = ["Links", "Raft", "Records", "Storage"],
        ["Grains.Interfaces"] = ["Records"],
        ["Grains.Shared"] = ["Grains.Interfaces"],
        ["Grains"] = ["Grains.Interfaces", "Grains.Shared", "Import", "Links", "Raft", "Records", "Replication", "Storage"],
        ["Gateway"] = ["Grains.Interfaces", "Grains.Shared", "Records"],
        ["Gateway.Channels"] = ["Gateway"],
        ["Gateway.Stan"] = ["Gateway.Channels"],
        ["Gateway.Mqtt"] = ["Gateway.JetStream"],
        ["Gateway.JetStream"] = ["Gateway.Channels", "Import"],
        ["Gateway.Pages"] = ["Gateway.Stan"],
        ["Hosting"] =
        [
            "Gateway", "Gateway.JetStream", "Gateway.Pages", "Grains", "Grains.Interfaces", "Import", "Links", "Raft", "Records", "Replication", "Storage",
            "Gateway.Mqtt",
        ],
        ["Testing"] = ["Hosting"],
        ["Dashboard"] = ["Gateway", "Gateway.Pages", "Grains.Interfaces", "Hosting"],
        ["Postgres"] = ["Gateway", "Grains.Interfaces", "Hosting", "Import", "Storage", "Storage.Postgres"],
        ["Telemetry"] = ["Gateway", "Grains", "Hosting", "Storage"],
        ["Silo"] =
        [
            "Client", "Dashboard", "Gateway", "Gateway.Channels", "Gateway.JetStream", "Gateway.Pages", "Gateway.Stan", "Grains", "Grains.Interfaces",
            "Hosting", "Import", "Links", "Postgres", "Raft", "Records", "Replication", "Storage", "Storage.Postgres", "Telemetry", "Gateway.Mqtt",
            "Grains.Shared",
        ],
    };

    private static readonly string[] WithoutPackages = ["Records", "Raft"];

    public static TheoryData<string> ServerProjects => [.. Allowed.Keys];

    public static IEnumerable<string> Names => Allowed.Keys;

    /// <summary>Projects of the program.</summary>
    public static IEnumerable<string> Program => Allowed["Silo"].Append("Silo");

    public static string PathOf(string project) => SourceTree.Files($"/{project}.csproj").Single();

    [Theory]
    [MemberData(nameof(ServerProjects))]
    public void Project_ReferencesOnlyWhatItsPlaceAllows(string project)
    {
        var references = Items(project, "ProjectReference").Select(Path.GetFileNameWithoutExtension);
        Assert.All(references, reference => Assert.Contains(reference, Allowed[project]));
    }

    [Fact]
    public void CoreProjects_NeedNoPackages() =>
        Assert.All(WithoutPackages, project => Assert.Empty(Items(project, "PackageReference", shippedOnly: true)));

    [Fact]
    public void Storage_KnowsNoOrleans() =>
        Assert.DoesNotContain(Items("Storage", "PackageReference"), package => package.Contains("Orleans", StringComparison.Ordinal));

    [Fact]
    public void EveryProject_IsInTheSolution()
    {
        var solution = ProjectInSolution().Matches(SourceTree.Read("Solution.sln")).Select(match => match.Groups["path"].Value.Replace('\\', '/'));
        Assert.Equal(SourceTree.Files(".csproj"), solution.Order(StringComparer.Ordinal));
    }

    /// <summary>A ban whose list is not found bans nothing, and the build does not say so.</summary>
    [Fact]
    public void EveryListOfBannedSymbols_IsFound()
    {
        var lists = (
            from project in SourceTree.Files(".csproj")
            from item in XDocument.Parse(SourceTree.Read(project)).Descendants("AdditionalFiles")
            select Path.Combine(Path.GetDirectoryName(project)!, item.Attribute("Include")!.Value.Replace("*", "", StringComparison.Ordinal))).ToList();

        Assert.NotEmpty(lists);
        Assert.All(lists, static list => Assert.True(SourceTree.Exists(list), list));
    }

    /// <summary>PostgreSQL runs in no simulated world.</summary>
    [Fact]
    public void EveryProjectThatRunsInWorlds_HasTheBans()
    {
        string[] folders = ["Engine/", "Gateway/", "Grains"];
        var projects = SourceTree.Files(".csproj").Where(path => folders.Any(folder => path.StartsWith(folder, StringComparison.Ordinal))).ToList();

        Assert.NotEmpty(projects);
        Assert.All(projects.Select(static path => Path.GetFileNameWithoutExtension(path)), static project =>
        {
            string[] lists = ["BannedSymbols.Time.txt", "BannedSymbols.txt"];
            Assert.Contains("Microsoft.CodeAnalysis.BannedApiAnalyzers", Items(project, "PackageReference"));
            Assert.All(lists, list =>
                Assert.Contains(Items(project, "AdditionalFiles"), named => FileSystemName.MatchesSimpleExpression(Path.GetFileName(named), list)));
        });
    }

    /// <summary>Rules for a path that is gone hold for nothing, and the build does not say so.</summary>
    [Fact]
    public void EveryPathInEditorConfig_NamesAFile()
    {
        var paths = (
            from line in SourceTree.Read(".editorconfig").Split('\n')
            where line.StartsWith('[') && line.Contains('/', StringComparison.Ordinal)
            let parts = line.Trim('[', ']').Split('{', '}')
            from path in parts is [var folder, var choices, ""] ? choices.Split(',').Select(choice => folder + choice) : parts
            select path).ToList();

        Assert.NotEmpty(paths);
        Assert.All(paths, static path =>
            Assert.Contains(SourceTree.Files(".cs"), file => FileSystemName.MatchesSimpleExpression(path, file, ignoreCase: false)));
    }

    private static IEnumerable<string> Items(string project, string kind, bool shippedOnly = false) =>
        XDocument.Parse(SourceTree.Read(PathOf(project))).Descendants(kind)
            .Where(item => !shippedOnly || item.Attribute("PrivateAssets")?.Value != "all")
            .Select(item => item.Attribute("Include")!.Value);

    [GeneratedRegex("\"(?<path>[^\"]+\\.csproj)\"", RegexOptions.None, 1000)]
    private static partial Regex ProjectInSolution();
}
