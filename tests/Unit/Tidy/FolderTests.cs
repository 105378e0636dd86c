using System.Text.RegularExpressions;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>No two folders of a project use each other, so that the folders have an order in which they can be read.</summary>
public sealed partial class FolderTests
{
    /// <summary>Pairs of folders that do, each with its reason. None joins this list.</summary>
    private static readonly Dictionary<string, string[]> Exceptions = new(StringComparer.Ordinal)
    {
        ["Gateway"] =
        [
            // A client belongs to an account, and the account tells services which client sent a request.
            "Accounts Connections",

            // An account owns a subject tree, and its imports and mappings are entries of that tree.
            "Accounts Routing",

            // In the next four the dispatcher calls sealed classes directly: it runs for every message, where a call through an interface costs speed.
            // A connection publishes through the dispatcher, which appends to the outbound queues of other connections.
            "Connections Routing",

            // The writers encode the dispatcher's message, and the subject tree uses the protocol's rules for subjects.
            "Protocol Routing",

            // A route is a publisher and a receiver at once.
            "Routes Routing",

            // So is an uplink.
            "Routing Uplinks",
        ],
        ["Grains"] =
        [
            // A stream is a channel: the replica owns the stream's index on its worker, and queries of the stream read the replica.
            "Channels Streams",
        ],
    };

    [Theory]
    [MemberData(nameof(ProjectTests.ServerProjects), MemberType = typeof(ProjectTests))]
    public void FoldersOfAProject_DoNotUseEachOther(string project)
    {
        var root = ProjectTests.PathOf(project)[..^$"{project}.csproj".Length];
        var files = SourceTree.Files(".cs").Where(path => path.StartsWith(root, StringComparison.Ordinal) && path.IndexOf('/', root.Length) > 0)
            .Select(path => (Folder: path[root.Length..].Split('/')[0], Text: SourceTree.Read(path))).ToList();
        var namespaces = files.SelectMany(static file => Namespace().Matches(file.Text).Select(match => (file.Folder, Name: match.Groups["name"].Value)))
            .Distinct().ToList();
        var uses = (
            from file in files
            from used in Using().Matches(file.Text).Select(static match => match.Groups["name"].Value + ".")
            from other in namespaces
            where used.StartsWith(other.Name + ".", StringComparison.Ordinal)
            select (User: file.Folder, Used: other.Folder)).ToHashSet();
        var pairs = uses.Where(use => string.CompareOrdinal(use.User, use.Used) < 0 && uses.Contains((use.Used, use.User)));
        Assert.Equal(Exceptions.GetValueOrDefault(project, []), pairs.Select(static pair => $"{pair.User} {pair.Used}").Order(StringComparer.Ordinal));
    }

    [GeneratedRegex(@"^namespace (?<name>[\w.]+);", RegexOptions.Multiline | RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Namespace();

    [GeneratedRegex(@"^using (static |\w+ = )?(?<name>[\w.]+);", RegexOptions.Multiline | RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Using();
}
