using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Configuration.Schema;
using Bayou.Hosting.Reloading;
using Bayou.Unit.Tidy;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>The reference in docs has the tables of the schema and of the flags, and the schema has the defaults of the options.</summary>
public sealed class PrintedSettingsTests
{
    [Fact]
    public void Settings_AreThoseOfTheSchema() => PrintedText.Check("docs/reference/settings.md", "settings", SettingsTables.Settings());

    [Fact]
    public void Flags_AreThoseOfTheCommandLine() => PrintedText.Check("docs/reference/flags.md", "flags", SettingsTables.Flags());

    [Fact]
    public void EveryOptionWithAnEffect_SaysWhatItMeans() => Assert.Empty(
        from option in ((IOptionNames)RootSchema.Root).All
        where option.Effect == OptionEffect.Effective && option.Meaning.Length == 0
        select option.Name);

    /// <summary>An option that is set to its default changes nothing.</summary>
    [Fact]
    public void Defaults_AreThoseOfTheOptions() => Assert.All(Defaults(RootSchema.Root, []), one =>
    {
        var value = one.Option.Type is OptionType.String or OptionType.Duration ? $"'{one.Option.Default}'" : one.Option.Default;
        var without = Read(one.Path, "");
        Assert.Empty(OptionDifference.Between(without, Read(one.Path, $"{one.Option.Name}: {value}")).Select(difference => $"{one.Option.Name}: {difference}"));
    });

    [Fact]
    public void ReloadedProperties_AreThere() => Assert.All(
        ((IOptionNames)RootSchema.Root).All.SelectMany(static option => option.ReloadedProperties.Select(static property => property.Path)
            .Concat(option.SecretProperties)),
        static path => Assert.True(Exists(typeof(ServerOptions), path) || Exists(typeof(TlsOptions), path), path));

    private static bool Exists(Type type, string path) =>
        path.Split('.').Aggregate((Type?)type, static (owner, name) => owner?.GetProperty(name)?.PropertyType) is not null;

    /// <summary>Options with a default. Users are left out, which need more than one key.</summary>
    private static IEnumerable<(IOptionName Option, string[] Path)> Defaults(IOptionNames block, string[] path) => block.Names
        .Where(static option => option.Name is not ("users" or "default_permissions" or "mappings" or "exports" or "imports" or "remotes" or "gateways"))
        .SelectMany(option =>
        {
            string[] inside = option.Name is "channels" or "accounts" ? [.. path, option.Name, "x"] : [.. path, option.Name];
            var inner = option.Children is { } children ? Defaults(children, inside) : [];
            return option.Default.Length > 0 ? inner.Prepend((option, path)) : inner;
        });

    private static ServerOptions Read(string[] path, string text)
    {
        var environment = Loading.With();
        var report = new ConfigReport();
        var whole = path.Reverse().Aggregate(text, static (inner, block) => $"{block} {{ {inner} }}");
        var map = ConfigParser.ParseText(whole, "text", environment.ReadContext);
        var options = new SchemaReader(report, environment).Read(RootSchema.Root, map, new ServerOptions());
        Assert.Empty(report.Errors);
        return options;
    }
}
