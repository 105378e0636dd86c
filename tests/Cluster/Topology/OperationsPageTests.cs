using System.Text.RegularExpressions;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ClusterTests.Topology;

/// <summary>Runs the examples of the manual that build on each other, from the installation on, in a network where all of their ports are free.</summary>
public sealed partial class OperationsPageTests
{
    /// <summary>Beginning of the script: the build under test takes the place of what <c>dotnet publish</c> would make.</summary>
    private const string Beginning = """
        set -e -o pipefail
        trap 'kill -9 $(jobs -p) 2>/dev/null || true' EXIT
        dotnet() { ln -s "$BUILD" ~/bayou; }

        """;

    /// <summary>The first pages, then those that docs/start/three-servers.md lists, in its order.</summary>
    private static readonly string[] Pages =
    [
        "start/install", "start/one-server", "start/three-servers", "operate/dashboard", "operate/tls", "operate/gateways", "operate/postgresql",
        "operate/monitoring", "operate/backups", "operate/upgrades", "operate/change-cluster", "operate/lost-servers",
    ];

    [Fact]
    [Trait("Stage", "long")]
    public Task Commands_WorkInTheOrderOfThePages() => RunAsync("page", Pages);

    [Theory]
    [InlineData("zones")]
    [InlineData("add-tls")]
    [InlineData("change-key")]
    [InlineData("hourly-backups")]
    [InlineData("remote")]
    [Trait("Stage", "long")]
    public Task Commands_WorkOnTheClusterAsItFirstStarts(string page) => RunAsync(page, ["start/install", "start/three-servers", $"operate/{page}"]);

    [Fact]
    [Trait("Stage", "long")]
    public Task Commands_BuildTwoRegionsAndKillOne() => RunAsync("regions", ["start/install", "operate/regions"], end: "");

    private static async Task RunAsync(string name, string[] names, string end = "stop a b c\n")
    {
        (var network, var reason) = await NetworkNamespace.TryCreateAsync(name);
        Assert.SkipWhen(network is null, reason);
        Assert.SkipUnless(PostgresServer.IsInstalled && Programs.Have("openssl"), "PostgreSQL or openssl is not installed.");
        await using var space = network;
        await using var database = names.Contains("operate/postgresql") ? await PostgresServer.StartAsync(port: 5432, network.Wrapper) : null;
        using var home = new TemporaryDirectory();

        var pages = await Task.WhenAll(names.Select(static page => File.ReadAllTextAsync(Page(page), TestContext.Current.CancellationToken)));
        var commands = pages.SelectMany(static page => Commands().Matches(page)).Select(static match => match.Groups["text"].Value).Append(end);
        var script = home.File("page.sh");
        await File.WriteAllTextAsync(script, Beginning + string.Concat(commands), TestContext.Current.CancellationToken);
        (var exitCode, var output) = await Programs.TryAsync(
            [.. network.Wrapper, "env", $"HOME={home.Path}", $"BUILD={Path.GetDirectoryName(ServerProgram.Path)}", "bash", "-x", script],
            home.Path, TimeSpan.FromMinutes(5));

        var logs = Directory.EnumerateFiles(home.Path, "*.log", SearchOption.AllDirectories).Select(static log => $"{log}:\n{File.ReadAllText(log)}");
        Assert.True(exitCode == 0, $"{output}\n{string.Join('\n', logs)}");
    }

    private static string Page(string name)
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Solution.sln")))
        {
            folder = Path.GetDirectoryName(folder) ?? throw new DirectoryNotFoundException("No Solution.sln above the tests.");
        }

        return Path.Combine(folder, "docs", $"{name}.md");
    }

    [GeneratedRegex("^```sh\n(?<text>.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline | RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Commands();
}
