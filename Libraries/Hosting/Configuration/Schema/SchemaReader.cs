using System.Net;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>
/// Applies a tree of keys and values to options by a schema, and reports entries that do not fit. Each tree is one layer: a file, the environment, the command
/// line.
/// </summary>
internal sealed class SchemaReader(ConfigReport report, ConfigurationEnvironment environment)
{
    private string _path = "";

    /// <summary>The last time that was read which looks like minutes and is millions of seconds. A refusal must say so, since errors hide warnings.</summary>
    private ConfigInteger? _bareMinutes;

    public ConfigReport Report { get; } = report;

    /// <summary>Whether an unknown key is ignored with a warning, as NATS Streaming does, rather than an error, as NATS does.</summary>
    public bool IgnoresUnknown { get; set; }

    /// <summary>Reads every entry of a map.</summary>
    public T Read<T>(OptionSchema<T> schema, ConfigMap map, T target)
    {
        foreach (var entry in map.Entries)
        {
            target = ReadEntry(schema, entry, target);
        }

        return target;
    }

    /// <summary>Reads the map under a key; <paramref name="name"/> is the key's documented name.</summary>
    public T ReadBlock<T>(OptionSchema<T> schema, ConfigEntry entry, string name, T target)
    {
        if (!TryConvert(entry, OptionType.Block, out var map))
        {
            return target;
        }

        var outer = _path;
        _path = $"{outer}{name}.";
        target = Read(schema, (ConfigMap)map, target);
        _path = outer;
        return target;
    }

    /// <summary>Reads a map of named blocks, merging them into the existing ones. <paramref name="name"/> is the name of the map.</summary>
    public IReadOnlyDictionary<string, T> ReadNamed<T>(OptionSchema<T> schema, ConfigEntry entry, string name, IReadOnlyDictionary<string, T> before, T fresh)
    {
        if (!TryConvert(entry, OptionType.Block, out var map))
        {
            return before;
        }

        var blocks = before.ToDictionary(StringComparer.Ordinal);
        foreach (var block in ((ConfigMap)map).Entries)
        {
            Report.SetLocation($"{name} {block.Key}", block.Location);
            blocks[block.Key] = ReadBlock(schema, block, block.Key, blocks.GetValueOrDefault(block.Key, fresh));
        }

        return blocks;
    }

    /// <summary>Reads a list of maps. <paramref name="content"/> describes what each map must contain, for the error about an invalid item.</summary>
    public IEnumerable<T> ReadList<T>(OptionSchema<T> schema, ConfigEntry entry, T fresh, string content)
    {
        if (OptionValue.Typed(entry.Value) is not ConfigArray list)
        {
            Refuse(entry, "a list of blocks");
            yield break;
        }

        foreach (var item in list.Items)
        {
            if (OptionValue.Typed(item) is ConfigMap { Entries.Count: > 0 } map)
            {
                yield return ReadBlock(schema, new ConfigEntry(entry.Key, map.Entries[0].Location, map), entry.Key.ToLowerInvariant(), fresh);
            }
            else
            {
                AddError(entry, $"{entry.Key} must be a list of blocks with {content}, and has {item.Kind}");
            }
        }
    }

    /// <summary>Converts the value of an entry to this option type; reports an error and returns false if it does not fit.</summary>
    public bool TryConvert(ConfigEntry entry, OptionType type, out object value)
    {
        if (OptionValue.TryConvert(entry.Value, type, out value, out var expected))
        {
            if (entry.Value is ConfigInteger number && (type == OptionType.Duration || (type == OptionType.Seconds && IsMinutes(number))))
            {
                _bareMinutes = IsMinutes(number) ? number : null;
                WarnAboutBareNumber(entry, number);
            }

            return true;
        }

        if (type == OptionType.Block)
        {
            // The value is not shown, since it may be a password: "authorization: secret".
            Report.AddError(entry.Location, $"{entry.Key} must be {expected}, not {entry.Value.Kind}");
        }
        else
        {
            Refuse(entry, expected, OptionValue.HintAtQuotes(entry.Value, type));
        }

        return false;
    }

    /// <summary>Reads one string, or a list of strings.</summary>
    public string[] ReadStrings(ConfigEntry entry, bool mayBeEmpty = false)
    {
        var value = OptionValue.Typed(entry.Value) is ConfigString text ? new ConfigArray([text]) : entry.Value;
        if (OptionValue.TryConvert(value, OptionType.Strings, out var list, out _) && list is string[] texts && (mayBeEmpty || texts.Length > 0))
        {
            return texts;
        }

        Refuse(entry, "a string or a list of strings");
        return [];
    }

    public void AddError(ConfigEntry entry, string message) => Report.AddError(entry.Location, message);

    /// <summary>Reports a value that the option does not take, with what it takes: <c>port must be a whole number, not "x"</c>.</summary>
    public void Refuse(ConfigEntry entry, string allowed, string hint = "")
    {
        hint = ReferenceEquals(entry.Value, _bareMinutes) ? $", which is {_bareMinutes.Number} seconds; put it in quotes" : hint;
        Report.AddError(entry.Location, $"{entry.Key} must be {allowed}, not {Shown(entry)}{hint}");
    }

    public void AddWithoutEffect(ConfigEntry entry, string because = "")
    {
        if (because.Length == 0)
        {
            Report.AddWithoutEffect(entry.Location, PathOf(entry));
        }
        else
        {
            Report.AddWarning(entry.Location, $"{PathOf(entry)} has no effect: {because}");
        }
    }

    public void AddUnprotected(ConfigEntry entry, string instead) => Report.AddUnprotected(entry.Location, PathOf(entry), instead);

    /// <summary>The text of a file; throws the usual file exceptions.</summary>
    public string ReadFile(string path) => environment.ReadFile(path);

    /// <summary>Resolves a host name or IP address; reports an error and returns null on failure.</summary>
    public IPAddress? ResolveHost(ConfigEntry entry, string host)
    {
        if (host is "" or "*")
        {
            return IPAddress.Any;
        }

        if (IPAddress.TryParse(host, out var address))
        {
            return address;
        }

        if (string.Equals(host, "localhost", StringComparison.OrdinalIgnoreCase))
        {
            return IPAddress.Loopback;
        }

        if (environment.ResolveHost(host) is { } resolved)
        {
            return resolved;
        }

        Report.AddError(entry.Location, $"host \"{host}\" cannot be resolved");
        return null;
    }

    private T ReadEntry<T>(OptionSchema<T> schema, ConfigEntry entry, T target)
    {
        if (schema.Find(entry.Key) is not { } option)
        {
            ReportUnknown(schema, entry);
            return target;
        }

        if (!IsInRange(option, entry))
        {
            return target;
        }

        if (entry.Value is ConfigString value && value.Text.Contains('\uFFFD', StringComparison.Ordinal))
        {
            Report.AddWarning(entry.Location, $"{entry.Key} has characters that are not UTF-8 and were lost: save the file as UTF-8");
        }

        Report.SetLocation(_path + option.Name, entry.Location);
        return option.Apply(target, entry, this);
    }

    private bool IsInRange<T>(ConfigOption<T> option, ConfigEntry entry)
    {
        if (option.Type != OptionType.Integer || !OptionValue.TryConvert(entry.Value, OptionType.Integer, out var value, out _))
        {
            return true;
        }

        var number = (long)value;
        if (number > option.Maximum)
        {
            Refuse(entry, $"at most {option.Maximum}");
        }
        else if (number < option.Minimum)
        {
            Refuse(entry, $"at least {option.Minimum}");
        }
        else
        {
            return true;
        }

        return false;
    }

    private void ReportUnknown<T>(OptionSchema<T> schema, ConfigEntry entry)
    {
        if (entry.IsUsedAsVariable)
        {
            return;
        }

        // A key that is nearly a setting of this block is misspelt, and not the rest of a secret.
        var meant = Spelling.Nearest(entry.Key, schema.Names.SelectMany(static option => option.Aliases.Prepend(option.Name)));
        var (key, hint) = entry.MayBeSecret && meant is null
            ? (entry.ShownKey, "; if it is a part of the secret before it, put the secret in quotes")
            : (entry.Key, Spelling.Hint(FindElsewhere(entry.Key) ?? meant));
        if (IgnoresUnknown)
        {
            Report.AddWarning(entry.Location, $"unknown field \"{key}\" is ignored{hint}");
        }
        else
        {
            Report.AddError(entry.Location, $"unknown field \"{key}\"{hint}");
        }
    }

    /// <summary>Names the setting that was meant, where one other block alone has a key of this name.</summary>
    private string? FindElsewhere(string key) =>
        FindKeys(RootSchema.Root, "", key).Take(2).ToList() is [var path] && (_path.Length > 0 || path.Contains('.', StringComparison.Ordinal))
            ? path
            : null;

    private static IEnumerable<string> FindKeys(IOptionNames block, string path, string key)
    {
        var here = block.FindName(key) is { Effect: OptionEffect.Effective } option ? [path + option.Name] : Array.Empty<string>();
        return here.Concat(block.Names.Where(static option => option.Children is not null)
            .SelectMany(option => FindKeys(option.Children!, $"{path}{option.Name}.", key)));
    }

    private void WarnAboutBareNumber(ConfigEntry entry, ConfigInteger number) => Report.AddWarning(entry.Location, IsMinutes(number)
        ? $"{entry.Key} is {number.Number} seconds: put a duration such as \"{number.Text.ToLowerInvariant()}\" in quotes"
        : $"{entry.Key} has no unit and counts seconds: write \"{number.Number}s\"");

    /// <summary>Whether a number was meant to be minutes: without quotes <c>5m</c> is five million.</summary>
    private static bool IsMinutes(ConfigInteger number) => number.Text.EndsWith('m') || number.Text.EndsWith('M');

    private string PathOf(ConfigEntry entry) => _path + entry.Key;

    /// <summary>The value as written, for messages; only its kind if it may be or contain a password.</summary>
    private static string Shown(ConfigEntry entry)
    {
        var shown = entry.Value.Shown;
        return entry.MayBeSecret || SecretKeys.Contain(entry.Key) || shown.Contains('@', StringComparison.Ordinal) ? entry.Value.Kind : shown;
    }
}
