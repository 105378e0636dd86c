using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>
/// Keys that the schema marks as secret. No message repeats such a value or a part of it, and a variable that supplies one must not be empty, which would leave
/// the server unprotected.
/// </summary>
internal static class SecretKeys
{
    private static readonly Lazy<HashSet<string>> Names = new(static () => ((IOptionNames)RootSchema.Root).All
        .Where(static option => option.IsSecret)
        .SelectMany(static option => option.Aliases.Append(option.Name))
        .ToHashSet(StringComparer.OrdinalIgnoreCase));

    public static bool Contain(string key) => Names.Value.Contains(key);

    /// <summary>Wraps the text given for a key. Trims it, since a file of variables may leave a trailing line end; a secret is not trimmed.</summary>
    public static ConfigText TextFor(string key, string text) => new(Contain(key) ? text : text.Trim());
}
