using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>One option: its names, its type, and what it sets.</summary>
/// <typeparam name="T">What it sets.</typeparam>
internal sealed record ConfigOption<T> : IOptionName
{
    public required string Name { get; init; }

    public IReadOnlyList<string> Aliases { get; init; } = [];

    public required OptionType Type { get; init; }

    public OptionEffect Effect { get; init; }

    /// <summary>Smallest number it takes.</summary>
    public long Minimum { get; init; } = long.MinValue;

    /// <summary>Largest number it takes.</summary>
    public long Maximum { get; init; } = long.MaxValue;

    public IOptionNames? Children { get; init; }

    public string Meaning { get; init; } = "";

    public string Default { get; init; } = "";

    public bool IsSecret { get; init; }

    public IReadOnlyList<string> SecretProperties { get; init; } = [];

    public IReadOnlyList<ReloadedProperty> ReloadedProperties { get; init; } = [];

    /// <summary>Applies the value of an entry to the options set so far.</summary>
    public required Func<T, ConfigEntry, SchemaReader, T> Apply { get; init; }

    /// <summary>The same option under more names.</summary>
    public ConfigOption<T> Or(params string[] aliases) => this with { Aliases = aliases };

    /// <summary>The same option with a range.</summary>
    public ConfigOption<T> Within(long minimum, long maximum) => this with { Minimum = minimum, Maximum = maximum };

    /// <summary>The same option with its text in docs/reference/settings.md, and its default value.</summary>
    public ConfigOption<T> Means(string meaning, string byDefault = "") => this with { Meaning = meaning, Default = byDefault };

    /// <summary>The same option, marked as reloadable. <paramref name="shownAs"/> is its name in the log, if that differs.</summary>
    public ConfigOption<T> Reloads(string property, string? shownAs = null) =>
        this with { ReloadedProperties = [.. ReloadedProperties, new ReloadedProperty(property, shownAs ?? Name)] };

    /// <summary>
    /// The same option, marked as secret, so that no message shows its value. These properties of <see cref="ServerOptions"/> hold the value.
    /// </summary>
    public ConfigOption<T> Secret(params string[] properties) => this with { IsSecret = true, SecretProperties = properties };
}

/// <summary>A property that a reload of the configuration can change.</summary>
/// <param name="Path">Dotted property path from <see cref="ServerOptions"/>; for a TLS option, from its TLS block.</param>
/// <param name="ShownAs">Its name in the log, which is that of nats-server.</param>
internal sealed record ReloadedProperty(string Path, string ShownAs);
