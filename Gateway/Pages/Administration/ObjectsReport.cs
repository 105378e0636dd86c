using System.ComponentModel.DataAnnotations;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/object_stores/objects</c>.</summary>
internal sealed record ObjectsReport : Report
{
    public required string Store { get; init; }

    /// <summary>Objects on this page.</summary>
    public required int Count { get; init; }

    /// <summary>Where the next page begins, if there is one.</summary>
    public string? Next { get; init; }

    public required IReadOnlyList<ObjectReport> Objects { get; init; }

    public static ObjectsReport Of(string store, EntryPage<StoredObject> page) => new()
    {
        Store = store,
        Count = page.Entries.Count,
        Next = page.Next,
        Objects = [.. page.Entries.Select(static entry =>
            new ObjectReport(entry.Name, entry.Size, GoFormat.Time(entry.Time), entry.IsDeleted ? true : null, entry.Link))],
    };
}

/// <summary>An object.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Size">Bytes of its content.</param>
/// <param name="Time">When it was stored, or deleted.</param>
/// <param name="Deleted">Whether the object was deleted, so that only its name is left.</param>
/// <param name="Link">For a link, the store and the object that it points to.</param>
internal sealed record ObjectReport(string Name, long Size, [property: DataType(DataType.DateTime)] string Time, bool? Deleted, string? Link);
