using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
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

/// <summary>The body of <c>/bayou/mirror/finish</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record FinishMirrorRequest : IActionRequest
{
    /// <summary>The channel that is finished; all that are copied if missing.</summary>
    public string? Channel { get; init; }

    /// <summary>Also if something is missing, or cannot be known.</summary>
    public bool Force { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The content of <c>/bayou/mirror</c>.</summary>
internal sealed record MirrorReport : Report
{
    public required IReadOnlyList<MirroredChannel> Channels { get; init; }

    /// <summary>Why it is not known how far the other server is; null if it is.</summary>
    public string? Problem { get; init; }
}
