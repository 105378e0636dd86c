using System.Text.RegularExpressions;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>No two folders of a project use each other, so that the folders have an order in which they can be read.</summary>
public sealed partial class FolderTests
{
    /// <summary>Pairs of folders that still do. A pair that is taken apart leaves this list, and none joins it.</summary>
    private static readonly Dictionary<string, string[]> Exceptions = new(StringComparer.Ordinal)
    {
        ["Gateway"] =
        [
            "Accounts Connections", "Accounts Monitoring", "Accounts Operators", "Accounts Routes", "Accounts Routing", "Authorization Callouts",
            "Authorization Operators", "Callouts Connections", "Callouts Operators", "Channels Stan", "Connections Monitoring", "Connections Protocol",
            "Connections Routes", "Connections Routing", "Connections Tls", "Connections WebSockets", "JetStream Monitoring", "Monitoring Stan",
            "Protocol Routing", "Routes Routing", "Routes Tls", "Routing Uplinks",
        ],
        ["Grains"] =
        [
            "Channels Metadata", "Channels Replicas", "Channels Streams", "Channels Subscriptions", "Gateways Replicas", "Gateways Sessions",
            "Gateways Subscriptions", "Metadata Replicas", "Metadata Streams", "Placement Subscriptions", "Replicas Streams", "Replicas Subscriptions",
            "Streams Subscriptions",
        ],
        ["Hosting"] = ["Configuration Stores", "Configuration Telemetry"],
        ["Import"] = ["Files Subscriptions"],
        ["Raft"] = ["Membership Replication"],
        ["Replication"] = ["Balance Peers", "Peers Snapshots"],
        ["Silo"] = ["Administration Commands"],
        ["Storage"] = ["Checkpoints Journal", "Journal Recovery"],
    };

    [Theory]
    [MemberData(nameof(ProjectTests.ServerProjects), MemberType = typeof(ProjectTests))]
    public void FoldersOfAProject_DoNotUseEachOther(string project)
    {
        var files = SourceTree.Files(".cs").Select(static path => path.Split('/')).Where(parts => parts.Length > 2 && parts[0] == project)
            .Select(static parts => (Folder: parts[1], Text: SourceTree.Read(string.Join('/', parts)))).ToList();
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
