using System.Text.RegularExpressions;
using Bayou.Hosting.Configuration.Schema;
using Bayou.Unit.Tidy;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>The log reports a reload of every setting that the schema marks. These tests notice a setting that is marked, but never read again.</summary>
public sealed partial class ReloadedSettingsTests
{
    /// <summary>Classes that take options as an argument, and are given the current ones each time. Any other gets those of the start.</summary>
    private static readonly string[] GivenCurrentOptions =
    [
        "AccountCache", "AccountTable", "AdministratorCredentials", "Authenticator", "CalloutUsers", "ClientOperationParser", "GatewayReload",
        "GatewaySettings", "LeafConnection", "LeafUsers", "LivenessTimer", "OperatorAccounts", "OperatorRules", "OwnStreams", "RouteSession", "TlsGreeting",
        "WebSocketOptions",
    ];

    private static readonly string[] Reloaded = [.. ((IOptionNames)RootSchema.Root).All.SelectMany(static option => option.ReloadedProperties)
        .Select(static property => property.Path).Where(static path => path.StartsWith("Gateway.", StringComparison.Ordinal)).Distinct()];

    /// <summary>Sources of the gateway's projects, without the pages that only show a setting.</summary>
    private static readonly (string Name, string Text)[] Sources = [.. SourceTree.Files(".cs")
        .Where(static path => path.StartsWith("Gateway", StringComparison.Ordinal) && !path.EndsWith("/VarzPage.cs", StringComparison.Ordinal))
        .Select(static path => (Path.GetFileNameWithoutExtension(path), Comment().Replace(SourceTree.Read(path), "")))];

    [Fact]
    public void EveryReloadedSetting_IsReadFromTheCurrentOptions() => Assert.DoesNotContain(Reloaded, static path =>
        !Sources.Any(source => !HasOptionsOfTheStart(source) && Reads(source.Text, "." + path.Split('.')[^1])));

    [Fact]
    public void NoReloadedSetting_IsReadFromTheOptionsOfTheStart() => Assert.Empty(
        from source in Sources
        where HasOptionsOfTheStart(source)
        from path in Reloaded
        where Reads(source.Text, "options" + path["Gateway".Length..])
        select $"{source.Name}: {path}");

    private static bool HasOptionsOfTheStart((string Name, string Text) source) =>
        OptionsArgument().IsMatch(source.Text) && !GivenCurrentOptions.Contains(source.Name);

    private static bool Reads(string source, string expression) =>
        Regex.IsMatch(source, Regex.Escape(expression) + @"\b", RegexOptions.None, TimeSpan.FromSeconds(1));

    [GeneratedRegex(@"\bGatewayOptions \w+[,;)]", RegexOptions.None, 1000)]
    private static partial Regex OptionsArgument();

    [GeneratedRegex("//.*|^using .*", RegexOptions.Multiline, 1000)]
    private static partial Regex Comment();
}
