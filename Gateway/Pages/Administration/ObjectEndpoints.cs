using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages for object stores and their objects.</summary>
internal sealed class ObjectEndpoints(IObjectAdministration administration)
{
    public async Task<BucketsReport> ListAsync(PagedQuery query) => BucketsReport.Of(await administration.ListAsync(query.Offset, query.Limit), query);

    public async Task<ObjectsReport> ReadAsync(ObjectsQuery query) => await administration.ReadAsync(query.Store, query.After, query.Limit) is { } page
        ? ObjectsReport.Of(query.Store, page)
        : throw AdminRefusedException.NotFound($"There is no object store {query.Store}.");

    public async Task<Download> OpenAsync(ObjectQuery query) => await administration.OpenAsync(query.Store, query.Name) is { } content
        ? new Download((target, cancellation) => content.CopyToAsync(target, cancellation), content.Size, query.Name)
        : throw AdminRefusedException.NotFound($"There is no object {query.Name} in store {query.Store}.");
}

public sealed record ObjectsQuery : ContentsQuery
{
    public required string Store { get; init; }

    /// <summary>Where this page begins: next of the page before.</summary>
    public string? After { get; init; }
}

public sealed record ObjectQuery
{
    public required string Store { get; init; }

    public required string Name { get; init; }
}
