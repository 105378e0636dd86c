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

    /// <summary>Lays the value of an entry over what is set so far.</summary>
    public required Func<T, ConfigEntry, SchemaReader, T> Apply { get; init; }

    /// <summary>The same option under more names.</summary>
    public ConfigOption<T> Or(params string[] aliases) => this with { Aliases = aliases };

    /// <summary>The same option with a range.</summary>
    public ConfigOption<T> Within(long minimum, long maximum) => this with { Minimum = minimum, Maximum = maximum };

    /// <summary>The same option with its text in docs/CONFIGURATION.md, and the value that holds without it.</summary>
    public ConfigOption<T> Means(string meaning, string byDefault = "") => this with { Meaning = meaning, Default = byDefault };

    /// <summary>The same option, which a reload applies. <paramref name="shownAs"/> is its name in the log where that is another one.</summary>
    public ConfigOption<T> Reloads(string property, string? shownAs = null) =>
        this with { ReloadedProperties = [.. ReloadedProperties, new ReloadedProperty(property, shownAs ?? Name)] };

    /// <summary>The same option, whose value no message shows. It is kept in these properties of <see cref="ServerOptions"/>.</summary>
    public ConfigOption<T> Secret(params string[] properties) => this with { IsSecret = true, SecretProperties = properties };
}

/// <summary>A property that a reload of the configuration can change.</summary>
/// <param name="Path">The way to it from <see cref="ServerOptions"/>, with dots between them; in a block of TLS from there on.</param>
/// <param name="ShownAs">Its name in the log, which is that of nats-server.</param>
internal sealed record ReloadedProperty(string Path, string ShownAs);
