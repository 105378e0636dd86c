using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Configuration.Schema;

namespace Bayou.Hosting.Configuration.CommandLine;

/// <summary>The parsed command line: the requested actions, and the settings from flags as one more configuration tree.</summary>
internal sealed class CommandLineArguments
{
    private readonly List<FlagUse> _uses;

    private CommandLineArguments(List<FlagUse> uses, List<string> errors)
    {
        _uses = uses;
        Errors = errors;
        Settings = ToSettings(uses);
    }

    /// <summary>Errors for unknown flags, missing arguments, and arguments that are not flags.</summary>
    public IReadOnlyList<string> Errors { get; }

    /// <summary>The settings that flags set.</summary>
    public ConfigMap Settings { get; }

    /// <summary>Flags that are known but stand for no setting that exists today.</summary>
    public IEnumerable<string> WithoutSetting =>
        _uses.Where(use => use.Flag.Group == FlagGroup.Later && use.Flag.Settings.Length == 0 && use.Value != "false").Select(use => use.Spelling);

    public static CommandLineArguments Read(IReadOnlyList<string> arguments)
    {
        var errors = new List<string>();
        var uses = GoFlagSyntax.Read(arguments, errors);
        return new CommandLineArguments(uses, errors);
    }

    /// <summary>The last argument of a flag; null where it was not given.</summary>
    public string? ValueOf(string flag) => _uses.FindLast(use => use.Flag == FlagTable.Find(flag))?.Value;

    /// <summary>Whether a switch is on.</summary>
    public bool IsOn(string flag) => ValueOf(flag) == "true";

    /// <summary>Turns flags into a configuration tree; a later flag overrides an earlier one.</summary>
    private static ConfigMap ToSettings(IEnumerable<FlagUse> uses)
    {
        var root = new ConfigMap();
        foreach (var use in uses)
        {
            var settings = use.Flag.Expand?.Invoke(use.Value) ?? use.Flag.Settings.Select(setting => (setting, use.Value));
            foreach (var (setting, value) in settings)
            {
                Set(root, setting.Split(':'), use with { Value = value });
            }
        }

        return root;
    }

    private static void Set(ConfigMap map, ReadOnlySpan<string> path, FlagUse use)
    {
        var location = new SourceLocation($"flag {use.Spelling}");
        if (path.Length == 1)
        {
            map.Set(new ConfigEntry(path[0], location, SecretKeys.TextFor(path[0], use.Value)));
            return;
        }

        if (map.Find(path[0])?.Value is not ConfigMap inner)
        {
            map.Set(new ConfigEntry(path[0], location, inner = new ConfigMap()));
        }

        Set(inner, path[1..], use);
    }
}
