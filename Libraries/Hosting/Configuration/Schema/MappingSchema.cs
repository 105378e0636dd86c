using System.Globalization;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>mappings { subject: … }</c>: a new subject, a block of one, or several with weights.</summary>
internal static class MappingSchema
{
    public const string Meaning =
        "New subjects for published messages: under a subject or pattern its new subject, a block, or a list of blocks.";

    private const int NoWeight = -1;

    private static readonly OptionSchema<MappingDestination> DestinationKeys = new(
        Option.String<MappingDestination>("destination", (d, value) => d with { Subject = value }).Or("dest")
            .Means("New subject. `$1` or `{{wildcard(1)}}` is the first wildcard, `{{partition(8,1)}}` one of eight numbers by its hash."),
        Option.Checked<MappingDestination>("weight", OptionType.Any, (d, value, entry, reader) => d with { Weight = ReadWeight(entry, reader) })
            .Means("Percentage of the messages; the others keep their subject."),
        Option.String<MappingDestination>("cluster", (d, value) => d with { Cluster = value })
            .Means("Name of the cluster whose servers use it."));

    /// <summary>The mappings for clients without an account.</summary>
    public static readonly ConfigOption<ServerOptions> Mappings = new ConfigOption<ServerOptions>
    {
        Name = "mappings", Aliases = ["maps"], Type = OptionType.Block, Children = DestinationKeys,
        Apply = (o, entry, reader) => o with { Gateway = o.Gateway with { Mappings = Read(entry, reader) } },
    }
        .Means(Meaning).Reloads("Gateway.Mappings");

    public static IOptionNames Keys => DestinationKeys;

    public static IReadOnlyList<MappingOptions> Read(ConfigEntry entry, SchemaReader reader)
    {
        if (!reader.TryConvert(entry, OptionType.Block, out var map))
        {
            return [];
        }

        List<MappingOptions> mappings =
            [.. ((ConfigMap)map).Entries.Where(static one => !one.IsUsedAsVariable).Select(one => new MappingOptions(one.Key, ReadDestinations(one, reader)))];
        return mappings;
    }

    private static List<MappingDestination> ReadDestinations(ConfigEntry entry, SchemaReader reader) => OptionValue.Typed(entry.Value) switch
    {
        ConfigString subject => [new MappingDestination(subject.Text)],
        ConfigArray list => [.. list.Items.Select(item => ReadDestination(entry, item, reader))],
        var value => [ReadDestination(entry, value, reader)],
    };

    private static MappingDestination ReadDestination(ConfigEntry entry, ConfigValue value, SchemaReader reader)
    {
        var read = reader.ReadBlock(DestinationKeys, new ConfigEntry(entry.Key, entry.Location, value), "mappings", new MappingDestination("", NoWeight));
        if (read.Weight != NoWeight)
        {
            return read;
        }

        reader.AddError(entry, $"weight is missing for the destination \"{read.Subject}\"");
        return read with { Weight = 0 };
    }

    /// <summary>A number, or one with a percent sign behind it.</summary>
    private static int ReadWeight(ConfigEntry entry, SchemaReader reader)
    {
        var text = OptionValue.Typed(entry.Value) switch
        {
            ConfigInteger number => number.Number.ToString(CultureInfo.InvariantCulture),
            ConfigString percent => percent.Text.TrimEnd('%'),
            _ => "",
        };
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var weight) && weight <= 100)
        {
            return weight;
        }

        reader.Refuse(entry, "a percentage from 0 to 100");
        return 0;
    }
}
