using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/routez</c>: the routes to other servers, and with <c>?subs=1</c> or <c>?subs=detail</c> the subscriptions of those servers.</summary>
internal sealed class RoutezPage(RouteMesh? mesh, ServerIdentity identity, TimeProvider time)
{
    public RoutezReport Build(IQueryCollection query)
    {
        var withDetail = query["subs"] == "detail";
        var withSubjects = !withDetail && query.GetBool("subs");
        var now = Moment.Now(time);
        var routes = mesh?.Routes ?? [];
        return new RoutezReport
        {
            ServerId = identity.Id,
            ServerName = identity.Name,
            Now = GoFormat.Time(now.Utc),
            NumRoutes = routes.Length,
            Routes = [.. routes.OrderBy(static route => route.Id.Value).Select(route => RouteReport.Of(route, now, withSubjects, withDetail))],
        };
    }
}

/// <summary>The content of <c>/routez</c>.</summary>
internal sealed record RoutezReport
{
    public required string ServerId { get; init; }
    public required string ServerName { get; init; }
    public required string Now { get; init; }
    public int NumRoutes { get; init; }
    public required IReadOnlyList<RouteReport> Routes { get; init; }
}
