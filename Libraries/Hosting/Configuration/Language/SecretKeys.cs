using Bayou.Hosting.Configuration.Schema;

namespace Bayou.Hosting.Configuration.Language;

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
}
