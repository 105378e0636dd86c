namespace Bayou.Hosting.Configuration.Schema;

/// <summary>An option's name, whatever it sets.</summary>
internal interface IOptionName
{
    /// <summary>The name that documentation and messages use.</summary>
    string Name { get; }

    /// <summary>Other names for the same.</summary>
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

    /// <summary>The text of docs/CONFIGURATION.md; empty for an option without effect.</summary>
    string Meaning { get; }

    /// <summary>The value that holds without the option, as a configuration file has it; empty where there is none.</summary>
    string Default { get; }

    /// <summary>Whether no message may show its value.</summary>
    bool IsSecret { get; }

    /// <summary>Properties of <see cref="ServerOptions"/> that keep the secret.</summary>
    IReadOnlyList<string> SecretProperties { get; }

    /// <summary>Properties that a reload changes; none for an option that takes a restart.</summary>
    IReadOnlyList<ReloadedProperty> ReloadedProperties { get; }
}

/// <summary>The names of a block's options, whatever they set.</summary>
internal interface IOptionNames
{
    /// <summary>Every option of the block.</summary>
    IEnumerable<IOptionName> Names { get; }

    /// <summary>Every option of the block and of the blocks inside.</summary>
    IEnumerable<IOptionName> All => Names.SelectMany(static option => option.Children is { } children ? children.All.Prepend(option) : [option]);

    /// <summary>The option of this name or alias, in any case; null where there is none.</summary>
    IOptionName? FindName(string key);
}
