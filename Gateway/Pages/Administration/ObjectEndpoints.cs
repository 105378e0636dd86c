using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages for object stores and their objects.</summary>
internal sealed class ObjectEndpoints(IObjectAdministration administration)
{
    /// <summary>Maps <c>GET /bayou/object_stores</c>, <c>/bayou/object_stores/objects</c> and <c>/bayou/object_stores/content</c>.</summary>
    public void Map(IEndpointRouteBuilder endpoints, AdministrationResponder responder)
    {
        AdministrationResponder.MapPage(endpoints, "/bayou/object_stores", ListAsync);
        responder.MapContents<ObjectsReport>(endpoints, "/bayou/object_stores/objects", ReadAsync);
        responder.MapContents<Stream>(endpoints, "/bayou/object_stores/content", OpenAsync);
    }

    private async Task<BucketsReport> ListAsync(IQueryCollection query)
    {
        var (offset, limit) = query.GetPage();
        return BucketsReport.Of(await administration.ListAsync(offset, limit), offset, limit);
    }

    private async Task<IResult> ReadAsync(IQueryCollection query)
    {
        var store = query.Require("store");
        string? after = query["after"];
        return await administration.ReadAsync(store, string.IsNullOrEmpty(after) ? null : after, query.GetContentsLimit()) is { } page
            ? ObjectsReport.Of(store, page)
            : AdministrationResponder.NotFound($"There is no object store {store}.");
    }

    private async Task<IResult> OpenAsync(IQueryCollection query)
    {
        var (store, name) = (query.Require("store"), query.Require("name"));
        return await administration.OpenAsync(store, name) is { } content
            ? new ObjectDownload(name, content)
            : AdministrationResponder.NotFound($"There is no object {name} in store {store}.");
    }
}
