namespace Bayou.Hosting.Configuration.Language;

/// <summary>
/// Keys and values in the order they were written. Spelling is kept: a variable reference must match a key exactly,
/// while options are looked up without regard to case. A repeated key replaces the earlier one silently.
/// </summary>
internal sealed record ConfigMap : ConfigValue
{
    private readonly List<ConfigEntry> _entries = [];
    private readonly HashSet<string> _keys = new(StringComparer.Ordinal);

    public override string Kind => "a block";

    public IReadOnlyList<ConfigEntry> Entries => _entries;

    /// <summary>Adds an entry, replacing one whose key has the same spelling.</summary>
    public void Set(ConfigEntry entry)
    {
        // The set avoids a search: a map may have thousands of accounts or users.
        if (!_keys.Add(entry.Key))
        {
            _entries.RemoveAll(existing => string.Equals(existing.Key, entry.Key, StringComparison.Ordinal));
        }

        _entries.Add(entry);
    }

    /// <summary>The entry with exactly this spelling.</summary>
    public ConfigEntry? Find(string key) =>
        _entries.Find(entry => string.Equals(entry.Key, key, StringComparison.Ordinal));

    /// <summary>The last entry with this name, ignoring case.</summary>
    public ConfigEntry? FindIgnoringCase(string key) =>
        _entries.FindLast(entry => string.Equals(entry.Key, key, StringComparison.OrdinalIgnoreCase));
}

/// <summary>A key with its value; <see cref="Location"/> is where the key stands.</summary>
internal sealed class ConfigEntry(string key, SourceLocation location, ConfigValue value)
{
    public string Key { get; } = key;

    public SourceLocation Location { get; } = location;

    public ConfigValue Value { get; } = value;

    /// <summary>
    /// Whether a <c>$reference</c> read this entry. Such a key is a definition of the operator's own and needs no
    /// option of that name.
    /// </summary>
    public bool IsUsedAsVariable { get; set; }

    /// <summary>
    /// Whether the key follows an unquoted secret on the same line. If the secret contains a comma, the key is really the rest of the secret.
    /// </summary>
    public bool MayBeSecret { get; init; }

    /// <summary>The key as messages show it.</summary>
    public string ShownKey => MayBeSecret ? "..." : Key;
}
