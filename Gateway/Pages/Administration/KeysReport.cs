using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/buckets/keys</c> and <c>/bayou/buckets/revisions</c>.</summary>
internal sealed record KeysReport : Report
{
    public required string Bucket { get; init; }

    /// <summary>The channel that holds the values; <c>/bayou/messages/payload</c> returns them in full.</summary>
    public required string Channel { get; init; }

    /// <summary>Keys or revisions on this page.</summary>
    public required int Count { get; init; }

    /// <summary>The last key of this page, if more keys follow.</summary>
    public string? Next { get; init; }

    public required IReadOnlyList<KeyReport> Keys { get; init; }

    public static KeysReport Of(string bucket, EntryPage<KeyEntry> page) => new()
    {
        Bucket = bucket,
        Channel = page.Channel,
        Count = page.Entries.Count,
        Next = page.Next,
        Keys = [.. page.Entries.Select(static entry => new KeyReport(entry.Key, entry.IsDeleted ? true : null, MessageReport.Of(entry.Value)))],
    };
}

/// <summary>A revision of a key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Deleted">Whether this revision deleted the key.</param>
/// <param name="Value">The value as a message, whose sequence is the revision.</param>
internal sealed record KeyReport(string Key, bool? Deleted, MessageReport Value);
