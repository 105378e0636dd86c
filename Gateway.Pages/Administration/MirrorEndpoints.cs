using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Routing;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The copies of another server's channels.</summary>
internal sealed class MirrorEndpoints(IMirrorAdministration administration)
{
    /// <summary>Maps <c>GET /bayou/mirror</c> and <c>POST /bayou/mirror/finish</c>.</summary>
    public void Map(IEndpointRouteBuilder endpoints, AdministrationResponder responder)
    {
        AdministrationResponder.MapPage(endpoints, "/bayou/mirror", _ => ReadAsync());
        responder.MapAction<FinishMirrorRequest>(endpoints, "/bayou/mirror/finish", request =>
            administration.FinishAsync(request.Channel, request.Force, request.DryRun));
    }

    private async Task<MirrorReport> ReadAsync()
    {
        var mirror = await administration.DescribeAsync();
        return new MirrorReport
        {
            Channels = mirror.Channels,
            Problem = mirror.Problem,
        };
    }
}
