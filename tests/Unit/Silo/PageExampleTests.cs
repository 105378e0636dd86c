using System.CommandLine;
using System.Net;
using System.Text.RegularExpressions;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Configuration.CommandLine;
using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Configuration.Schema;
using Bayou.Load.Scenarios;
using Bayou.Load.Verbs;
using Bayou.Silo.Administration;
using Bayou.Silo.StoreCommands;
using Bayou.Unit.Gateway.Administration;
using Bayou.Unit.Tidy;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>Commands, settings and requests in the README and the pages in <c>docs</c> exist.</summary>
public sealed partial class PageExampleTests
{
    [Fact]
    public void EveryCommand_IsThereWithItsOptions()
    {
        var commands = AdminCommand.Create(TextWriter.Null, TextWriter.Null);
        var lines = Pages.All.SelectMany(static page => Command().Matches(Pages.Read(page).Replace(@"\|", "/", StringComparison.Ordinal))
            .Select(match => (Page: page, Words: match.Groups["words"].Value.Split(' ', StringSplitOptions.RemoveEmptyEntries)))).ToList();

        Assert.True(lines.Count > 50, $"{lines.Count} commands");
        Assert.Empty(lines.Where(static line => line.Words is not ["import" or "restore" or "recover" or "help", ..])
            .SelectMany(line => Unknown(commands, line.Words).Select(word => $"{line.Page}: bayou {string.Join(' ', line.Words)}: {word}")));
    }

    /// <summary>These also take the flags of the server.</summary>
    [Fact]
    public async Task EveryOptionOfCommandsOnStores_IsThere()
    {
        var environment = new ConfigurationEnvironment();
        using var help = new StringWriter();
        Assert.Equal(0, await ImportCommand.RunAsync(["--help"], environment, help, help));
        Assert.Equal(0, await RestoreCommand.RunAsync(["--help"], environment, help, help));
        Assert.Equal(0, await RecoverCommand.RunAsync(["--help"], environment, help, help));
        var options = Pages.All.SelectMany(static page => Command().Matches(Pages.Read(page))).Select(static match => match.Groups["words"].Value.Split(' '))
            .Where(static words => words[0] is "import" or "restore" or "recover").SelectMany(static words => words)
            .Where(static word => OptionName().IsMatch(word)).ToList();

        Assert.NotEmpty(options);
        Assert.All(options, option => Assert.True(
            FlagTable.Find(option.TrimStart('-')) is not null || help.ToString().Contains($"{option} ", StringComparison.Ordinal), option));
    }

    [Fact]
    public void EveryConfiguration_HasKnownSettings()
    {
        var pages = Pages.All.Select(Pages.Read).ToList();
        var files = pages.SelectMany(static page => Configuration().Matches(page)).Select(static match => match.Groups["text"].Value).ToList();
        var parts = pages.SelectMany(static page => ShortConfiguration().Matches(page)).Select(static match => match.Groups["text"].Value).ToList();

        Assert.True(files.Count > 15 && parts.Count > 10, $"{files.Count} configurations, {parts.Count} short ones");
        Assert.All(files, static text => Read(text, RootSchema.Root));
        Assert.All(parts, static text => Read(text, RootSchema.Shared));
    }

    /// <summary>Settings with their blocks, such as <c>bayou.role</c>. Keys of streams' metadata and meters look the same.</summary>
    [Fact]
    public void EverySettingWithItsBlock_Exists()
    {
        string[] others = ["bayou.stan", "bayou.sender", "bayou.capture", "bayou.takes_over", "bayou.copying", "bayou.streaming", "bayou.storage"];
        var paths = Pages.All.SelectMany(static page => Path().Matches(Pages.Read(page))).Select(static match => match.Groups["path"].Value).Except(others)
            .Except(["bayou.order_by", "bayou.max_held", "bayou.dead_letters", "bayou.on_dead_letter"]);
        Assert.All(paths, static path => Assert.True(
            path.Split('.').Aggregate((Block: (IOptionNames?)RootSchema.Shared, Found: true), static (at, name) =>
                (at.Block?.FindName(name)?.Children, at.Block?.FindName(name) is not null)).Found,
            path));
    }

    /// <summary>Settings, fields of answers and words of other programs: the sources have every name that the pages have in code.</summary>
    [Fact]
    public void EveryName_IsInTheSources()
    {
        var words = SourceTree.Files(".cs", ".yaml", ".yml", ".mjs").SelectMany(static path => Name().Matches(SourceTree.Read(path)))
            .Select(static match => match.Value).ToHashSet(StringComparer.Ordinal);
        Assert.Empty(
            from page in Pages.All
            from code in CodeSpan().Matches(Pages.Read(page))
            from name in Name().Matches(code.Value).Select(static match => match.Value)
            where !name.StartsWith("bayou_", StringComparison.Ordinal) && !words.Contains(name)
            select $"{page}: {name}");
    }

    /// <summary>A request in a table: its method and path, then the last parts of similar paths.</summary>
    [Fact]
    public void EveryRequest_HasAnEndpoint()
    {
        var endpoints = new AdministrationPort().Endpoints().SelectMany(static one => one.Methods.Select(method => $"{method} {one.Path}")).ToHashSet();
        var requests = Request().Matches(SourceTree.Read("docs/reference/http.md")).SelectMany(static match =>
        {
            var path = match.Groups["path"].Value;
            return match.Groups["more"].Captures.Select(more => more.Value.StartsWith('/') ? more.Value : path[..(path.LastIndexOf('/') + 1)] + more.Value)
                .Prepend(path).Select(one => $"{match.Groups["method"].Value} {one}");
        }).ToList();

        Assert.True(requests.Count > 20, $"{requests.Count} requests");
        Assert.Empty(requests.Except(endpoints));
    }

    [Fact]
    public void EveryScenarioOfTheFigures_IsOneOfTheLoadTool()
    {
        var scenarios = ScenarioCatalog.All().Select(static scenario => scenario.Name).ToHashSet();
        var lines = CodeSpan().Matches(SourceTree.Read("docs/reference/performance.md")).Select(static match => match.Value.Trim('`'))
            .Where(code => scenarios.Contains(code.Split(' ')[0])).ToList();
        Assert.True(lines.Count > 20, $"{lines.Count} scenarios");
        Assert.All(lines, static line => Comparison.Parse(line));
    }

    private static void Read(string text, OptionSchema<ServerOptions> schema)
    {
        var report = new ConfigReport();
        var environment = new ConfigurationEnvironment { ReadFile = static _ => "", ResolveHost = static _ => IPAddress.Loopback };
        var map = ConfigParser.ParseText(text, "page", new ConfigReadContext(static _ => "1", static _ => "", SecretKeys.Contain));
        new SchemaReader(report, environment).Read(schema, map, new ServerOptions());
        Assert.Empty(report.Errors.Concat(report.Warnings));
        Assert.Empty(report.WithoutEffect);
    }

    private static IEnumerable<string> Unknown(Command root, string[] words)
    {
        var path = new List<Command> { root };
        foreach (var word in words)
        {
            if (path[^1].Subcommands.Count == 0 || word[0] is '-' or '[')
            {
                break;
            }

            // Several commands may have slashes between them.
            var found = word.Split('/').Select(name => path[^1].Subcommands.FirstOrDefault(command => command.Name == name)).ToList();
            if (found.Contains(null))
            {
                return [word];
            }

            path.Add(found[0]!);
        }

        var options = path.SelectMany(static command => command.Options).SelectMany(static option => option.Aliases.Append(option.Name)).ToHashSet();
        return from word in words
               let name = word.Trim('[', ']').Split('=')[0]
               where OptionName().IsMatch(name)
               where path.Count == 1 ? FlagTable.Find(name.TrimStart('-')) is null : !options.Contains(name)
               select name;
    }

    /// <summary>Command in a code span, or at a place of a code block where one may begin.</summary>
    [GeneratedRegex(@"(?<=`|^ *|\$ |[&;|] |\* )bayou (?<words>[a-z-][^`\n;&>|#]*)", RegexOptions.Multiline, 1000)]
    private static partial Regex Command();

    [GeneratedRegex(@"(```conf|<<'CONF')\n(?<text>.*?)\n *(```|CONF)", RegexOptions.Singleline | RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Configuration();

    /// <summary>Configuration in a code span, such as <c>bayou { dashboard: 8321 }</c>.</summary>
    [GeneratedRegex(@"`(?<text>[a-z_]+ \{[^`\n]*\})`", RegexOptions.None, 1000)]
    private static partial Regex ShortConfiguration();

    [GeneratedRegex(@"`(?<path>(bayou|streaming|cluster|jetstream|authorization|websocket|tls|store_limits)(\.[a-z_]+)+)`", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Path();

    [GeneratedRegex(@"`[^`\n]+`", RegexOptions.None, 1000)]
    private static partial Regex CodeSpan();

    [GeneratedRegex(@"(?<![\w$-])[a-z]+(_[a-z]+)+(?!\w)", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Name();

    [GeneratedRegex(@"`(?<method>GET|POST) (?<path>/bayou[a-z_/]+)`(, `(?<more>[a-z_/]+)`)*", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Request();

    [GeneratedRegex("^--?[A-Za-z]", RegexOptions.None, 1000)]
    private static partial Regex OptionName();
}
