using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary>Options that set fields of a stream's or consumer's configuration. The common fields have their own, and <c>--set</c> reaches all.</summary>
internal sealed class ConfigOptions
{
    private readonly List<(Option Option, Action<ParseResult, JsonObject> Apply)> _options = [];

    public ConfigOptions()
    {
        var set = new Option<KeyValuePair<string, JsonNode?>[]>("--set")
        {
            Description = "Any other field of JetStream's configuration, such as allow_direct=true; may be repeated",
            HelpName = "field=JSON",
            CustomParser = static argument => [.. argument.Tokens.Select(token => ReadField(argument, token.Value))],
        };
        _options.Add((set, (parse, config) => Array.ForEach(parse.GetValue(set) ?? [], field => config[field.Key] = field.Value)));
    }

    public ConfigOptions Text(string name, string field, string description, params string[] allowed)
    {
        var option = new Option<string?>(name) { Description = description };
        return Add(allowed.Length > 0 ? option.AcceptOnlyFromAmong(allowed) : option, field, static text => text);
    }

    /// <summary>Subjects, in several options or separated by commas.</summary>
    public ConfigOptions Subjects(string name, string field, string description) => Add(
        new Option<string[]>(name) { Description = description, HelpName = "subject,..." },
        field,
        static lists =>
            new JsonArray([.. lists.SelectMany(static list => list.Split(',', StringSplitOptions.TrimEntries)).Select(static one => (JsonNode)one)]));

    public ConfigOptions Number(string name, string field, string description) =>
        Add(new Option<long?>(name) { Description = description, HelpName = "number", CustomParser = OptionValues.Limit }, field, static number => number);

    public ConfigOptions Size(string name, string field, string description) =>
        Add(new Option<long?>(name) { Description = description, HelpName = "size", CustomParser = OptionValues.Size }, field, static bytes => bytes);

    public ConfigOptions Duration(string name, string field, string description) => Add(
        new Option<TimeSpan?>(name) { Description = description, HelpName = "duration", CustomParser = OptionValues.Duration },
        field,
        static time => time?.Ticks * TimeSpan.NanosecondsPerTick);

    public Command AddTo(Command command)
    {
        _options.Skip(1).Append(_options[0]).ToList().ForEach(option => command.Options.Add(option.Option));
        return command;
    }

    /// <summary>The fields that the command line sets.</summary>
    public JsonObject Read(ParseResult parse)
    {
        var config = new JsonObject();
        foreach (var (_, apply) in _options.Where(option => parse.GetResult(option.Option) is not null))
        {
            apply(parse, config);
        }

        return config;
    }

    private static KeyValuePair<string, JsonNode?> ReadField(ArgumentResult argument, string text)
    {
        if (text.Split('=', 2) is not [var field, var value])
        {
            argument.AddError($"\"{text}\" is no field with a value, such as allow_direct=true.");
            return default;
        }

        try
        {
            return new(field, JsonNode.Parse(value));
        }
        catch (JsonException)
        {
            // Not JSON: take it as a string whose quotes the shell has removed.
            return new(field, value);
        }
    }

    private ConfigOptions Add<T>(Option<T> option, string field, Func<T, JsonNode?> convert)
    {
        _options.Add((option, (parse, config) => config[field] = convert(parse.GetValue(option)!)));
        return this;
    }
}
