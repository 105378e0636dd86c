namespace Bayou.Hosting.Configuration.Schema;

/// <summary>Describes an option, regardless of the type that it sets.</summary>
internal interface IOptionName
{
    /// <summary>The name that documentation and messages use.</summary>
    string Name { get; }

    /// <summary>Other names of the option.</summary>
    IReadOnlyList<string> Aliases { get; }

    /// <summary>Kind of value that it takes.</summary>
    OptionType Type { get; }

    /// <summary>Whether setting it does something today.</summary>
    OptionEffect Effect { get; }

    /// <summary>The options inside, where it is a block.</summary>
    IOptionNames? Children { get; }

    /// <summary>Smallest number it takes.</summary>
    long Minimum { get; }

    /// <summary>Largest number it takes.</summary>
    long Maximum { get; }

    /// <summary>The text of docs/reference/settings.md; empty for an option without effect.</summary>
    string Meaning { get; }

    /// <summary>The default value as a configuration file would write it; empty if there is none.</summary>
    string Default { get; }

    /// <summary>Whether no message may show its value.</summary>
    bool IsSecret { get; }

    /// <summary>Properties of <see cref="ServerOptions"/> that keep the secret.</summary>
    IReadOnlyList<string> SecretProperties { get; }

    /// <summary>Properties that a reload changes; none for an option that takes a restart.</summary>
    IReadOnlyList<ReloadedProperty> ReloadedProperties { get; }
}

/// <summary>Describes the options of a block, regardless of the type that they set.</summary>
internal interface IOptionNames
{
    /// <summary>Every option of the block.</summary>
    IEnumerable<IOptionName> Names { get; }

    /// <summary>Every option of the block and of the blocks inside.</summary>
    IEnumerable<IOptionName> All => Names.SelectMany(static option => option.Children is { } children ? children.All.Prepend(option) : [option]);

    /// <summary>The option of this name or alias, ignoring case; null where there is none.</summary>
    IOptionName? FindName(string key);
}
