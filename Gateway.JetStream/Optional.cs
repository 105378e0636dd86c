namespace Bayou.Gateway.JetStream;

/// <summary>In a configuration an empty text or list is none, and is left out of its JSON.</summary>
internal static class Optional
{
    public static string? Of(string? text) => string.IsNullOrEmpty(text) ? null : text;

    public static IReadOnlyList<T>? Of<T>(IReadOnlyList<T>? items) => items is { Count: > 0 } ? items : null;

    /// <summary>Sorted, so that equal ones are written alike.</summary>
    public static IReadOnlyDictionary<string, string>? Of(IReadOnlyDictionary<string, string>? metadata) =>
        metadata is { Count: > 0 } ? new SortedDictionary<string, string>(metadata.ToDictionary(), StringComparer.Ordinal) : null;
}
