using System.Net;
using Bayou.Gateway.Listeners;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;

namespace Bayou.Dashboard;

/// <summary>
/// Serves the dashboard pages only on their own port, and only to callers with the server's credentials, since Orleans' pages have no login. Without
/// credentials the port is on a loopback address and requests must name a local host, which keeps out a web page whose own name resolves to that address.
/// </summary>
internal sealed class DashboardAccess(CurrentSettings settings)
{
    /// <summary>Paths that the server's own page reads and posts to.</summary>
    private static readonly PathString[] Data = ["/bayou", "/streaming", "/connz", "/leafz", "/mqttz"];

    /// <summary>The middleware; runs before the pages.</summary>
    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var credentials = new AdministratorCredentials(settings.Options);
        var path = context.Request.Path;
        var isPage = path.StartsWithSegments(DashboardPages.Path, StringComparison.OrdinalIgnoreCase)
            || path.StartsWithSegments(BayouPage.Rates, StringComparison.OrdinalIgnoreCase);
        if (context.Features.Get<DashboardConnection>() is null)
        {
            await (isPage ? Refuse(context, StatusCodes.Status404NotFound, "This page is only on the port of the dashboard.") : next(context));
            return;
        }

        // A server without users may have a viewer. Callers on its own machine still need no login.
        var isLocal = context.Connection.RemoteIpAddress is { } remote && IPAddress.IsLoopback(remote) && LocalName.Is(context.Request.Host.Host);
        var needsLogin = credentials.Exist || (settings.Options.DashboardViewer is not null && !isLocal);
        var authorization = context.Request.Headers.Authorization;
        if (needsLogin && !credentials.IsViewerIn(authorization) && !credentials.AreIn(authorization))
        {
            context.Response.Headers.WWWAuthenticate = "Basic realm=\"Bayou\", charset=\"UTF-8\"";
            await Refuse(
                context,
                StatusCodes.Status401Unauthorized,
                "This page needs the login of an administrator or of the dashboard_viewer. Use a user of the system account, or one who belongs to no "
                    + "account. A user with permissions is no administrator.");
        }
        else if (!needsLogin && !LocalName.Is(context.Request.Host.Host))
        {
            await Refuse(context, StatusCodes.Status403Forbidden, "This server has no users, so its page opens only as localhost or 127.0.0.1.");
        }
        else if (isPage || Array.Exists(Data, part => path.StartsWithSegments(part, StringComparison.Ordinal)))
        {
            await next(context);
        }
        else if (BayouPage.Has(path))
        {
            await BayouPage.AnswerAsync(context);
        }
        else
        {
            context.Response.Redirect("/");
        }
    }

    private static Task Refuse(HttpContext context, int statusCode, string reason)
    {
        context.Response.StatusCode = statusCode;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(reason + "\n", context.RequestAborted);
    }
}
