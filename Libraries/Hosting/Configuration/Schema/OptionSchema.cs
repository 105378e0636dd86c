namespace Bayou.Hosting.Configuration.Schema;

/// <summary>The options of one block, found by name or alias, ignoring case.</summary>
/// <typeparam name="T">What the options set.</typeparam>
internal sealed class OptionSchema<T> : IOptionNames
{
    private readonly Dictionary<string, ConfigOption<T>> _byName = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Creates a block of these options. If two share a name, the earlier one wins.</summary>
    public OptionSchema(params IEnumerable<ConfigOption<T>> options)
    {
        Options = [.. options];
        foreach (var option in Options)
        {
            _byName.TryAdd(option.Name, option);
            foreach (var alias in option.Aliases)
            {
                _byName.TryAdd(alias, option);
            }
        }
    }

    public IReadOnlyList<ConfigOption<T>> Options { get; }

    public IEnumerable<IOptionName> Names => Options;

    public ConfigOption<T>? Find(string key) => _byName.GetValueOrDefault(key);

    public IOptionName? FindName(string key) => Find(key);

    /// <summary>These options plus those of another block whose names are not taken.</summary>
    public OptionSchema<T> With(OptionSchema<T> other) => new(Options.Concat(other.Options));
}
