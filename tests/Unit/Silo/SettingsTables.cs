using System.Text;
using Bayou.Hosting.Configuration.CommandLine;
using Bayou.Hosting.Configuration.Schema;

namespace Bayou.Unit.Silo;

/// <summary>The tables of the reference in docs: one for each block of the schema, and one of the flags.</summary>
internal static class SettingsTables
{
    private const string TopLevel = "Top level";

    public static string Settings()
    {
        var text = new StringBuilder();
        var printed = new List<(string Heading, string[] Names, string[] Rows)>();
        PrintBlock(TopLevel, meaning: "", RootSchema.Root, isReloaded: false, text, printed);
        return text.ToString();
    }

    public static string Flags()
    {
        var text = new StringBuilder("| flag | setting | meaning |\n|---|---|---|\n");
        foreach (var flag in FlagTable.All.Where(static flag => flag.Help.Length > 0))
        {
            var argument = flag.IsSwitch ? "" : $" {flag.Argument}";
            var names = string.Join(", ", flag.Names.Select(name => $"`{(name.Length > 3 ? "--" : "-")}{name}`"));
            text.Append($"| {names}{argument} | {Settings(flag)} | {flag.Help} |\n");
        }

        var others = FlagTable.All.Where(static flag => flag.Help.Length == 0);
        text.Append("\nAccepted for the settings of the same names, which have no effect: ");
        return text.AppendJoin(", ", others.SelectMany(static flag => flag.Names).Select(static name => $"`--{name}`")).Append(".\n").ToString();
    }

    private static string Settings(Flag flag) => string.Join(", ", flag.Settings.Select(static setting => $"`{setting.Replace(':', '.')}`"));

    /// <summary>Prints a block with its own keys, then the blocks inside. One that has the keys of an earlier block names that, and the differences.</summary>
    private static void PrintBlock(
        string path, string meaning, IOptionNames block, bool isReloaded, StringBuilder text, List<(string Heading, string[] Names, string[] Rows)> printed)
    {
        text.Append($"\n### {path}\n\n");
        if (meaning.Length > 0)
        {
            text.Append(meaning).Append("\n\n");
        }

        var options = block.Names.ToList();
        var rows = Rows(path, options, isReloaded);
        var names = options.Select(static option => option.Name).ToArray();
        var same = printed.Find(other => names.Length > 1 && other.Names.SequenceEqual(names));
        if (same.Heading is { } heading)
        {
            text.Append($"The keys are those of [{heading}](#{Anchor(heading)}).\n");
            rows = [.. Rows(heading, options, isReloaded).Except(same.Rows)];
        }
        else
        {
            printed.Add((path, names, rows));
        }

        if (rows.Length > 0)
        {
            text.Append(same.Heading is null ? "" : "\n").Append("| key | type | default | reload | meaning |\n|---|---|---|---|---|\n").AppendJoin("", rows);
        }

        PrintNames(text, "Refused, since Bayou lacks the protection: ", options, OptionEffect.Refused);
        PrintNames(text, "Not available: ", options, OptionEffect.Unavailable);
        if (same.Heading is null)
        {
            PrintNames(text, "Accepted with a warning, and without effect: ", options, OptionEffect.NotYet);

            // Readers look for the keys of TLS in the block for clients, so that comes before those which refer to it.
            foreach (var option in options.Where(static option => option is { Children: not null, Effect: OptionEffect.Effective })
                .OrderBy(option => Inside(path, option) != "tls"))
            {
                PrintBlock(Inside(path, option), option.Meaning, option.Children!, isReloaded || IsReloaded(option), text, printed);
            }
        }
    }

    private static void PrintNames(StringBuilder text, string beginning, IEnumerable<IOptionName> options, OptionEffect effect)
    {
        var names = options.Where(option => option.Effect == effect).Select(Names).ToList();
        if (names.Count > 0)
        {
            text.Append('\n').Append(beginning).AppendJoin(", ", names).Append(".\n");
        }
    }

    private static string[] Rows(string path, IEnumerable<IOptionName> options, bool isReloaded) =>
        [.. options.Where(static option => option.Effect == OptionEffect.Effective).Select(option => Row(path, option, isReloaded))];

    private static string Row(string path, IOptionName option, bool isReloaded)
    {
        var type = option.Children is null ? Type(option) : $"[block](#{Anchor(Inside(path, option))})";
        var standard = option.Default.Length > 0 ? $"`{option.Default}`" : "";
        var reload = isReloaded || IsReloaded(option) ? "yes" : "";
        return $"| {Names(option)} | {type}{(option.IsSecret ? ", secret" : "")} | {standard} | {reload} | {option.Meaning} |\n";
    }

    private static bool IsReloaded(IOptionName option) => option.ReloadedProperties.Count > 0;

    private static string Names(IOptionName option) =>
        $"`{option.Name}`" + (option.Aliases.Count == 0 ? "" : $" ({string.Join(", ", option.Aliases.Select(static alias => $"`{alias}`"))})");

    private static string Inside(string path, IOptionName option) => path == TopLevel ? option.Name : $"{path}.{option.Name}";

    private static string Anchor(string heading) => heading.ToLowerInvariant().Replace(".", "", StringComparison.Ordinal).Replace(' ', '-');

    private static string Type(IOptionName option) => option.Type switch
    {
        OptionType.Integer when option.Maximum <= ushort.MaxValue => $"{option.Minimum} to {option.Maximum}",
        OptionType.Strings => "list",
        OptionType.Any => "",
        var type => type.ToString().ToLowerInvariant(),
    };
}
