namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Turns empty texts and lists of a configuration into null, so that its JSON leaves them out.</summary>
internal static class Optional
{
    public static string? Of(string? text) => string.IsNullOrEmpty(text) ? null : text;

    public static IReadOnlyList<T>? Of<T>(IReadOnlyList<T>? items) => items is { Count: > 0 } ? items : null;

    /// <summary>The same for a list of objects, in which null stands for an object without fields.</summary>
    public static IReadOnlyList<T>? ObjectsOf<T>(IReadOnlyList<T?>? items)
        where T : class, new() => items is { Count: > 0 } ? [.. items.Select(static item => item ?? new())] : null;

    /// <summary>Sorts the metadata, so that equal metadata give equal JSON.</summary>
    public static IReadOnlyDictionary<string, string>? Of(IReadOnlyDictionary<string, string>? metadata) =>
        metadata is { Count: > 0 } ? new SortedDictionary<string, string>(metadata.ToDictionary(), StringComparer.Ordinal) : null;
}
