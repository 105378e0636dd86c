using Bayou.Gateway;
using Bayou.Gateway.Pages.Administration;
using Microsoft.AspNetCore.Http;

namespace Bayou.Dashboard;

/// <summary>
/// Keeps the pages, of which Orleans' know no login, on their own port, and there to those who have the server's credentials. Where there are none, the
/// port is on a loopback address, and only its own name leads there: a web page that was given that address under another name is kept out.
/// </summary>
internal sealed class DashboardAccess(CurrentSettings settings)
{
    /// <summary>Paths that the server's own page reads and posts to.</summary>
    private static readonly PathString[] Data = ["/bayou", "/streaming", "/connz"];

    /// <summary>The middleware, before the pages.</summary>
    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var credentials = new AdministratorCredentials(settings.Options);
        var path = context.Request.Path;
        var isPage = path.StartsWithSegments(DashboardPages.Path, StringComparison.OrdinalIgnoreCase)
            || path.StartsWithSegments(BayouPage.Rates, StringComparison.OrdinalIgnoreCase);
        if (context.Features.Get<DashboardConnection>() is null)
        {
            await (isPage ? Refuse(context, StatusCodes.Status404NotFound) : next(context));
        }
        else if (credentials.Exist && !credentials.AreIn(context.Request.Headers.Authorization))
        {
            context.Response.Headers.WWWAuthenticate = "Basic realm=\"Bayou\", charset=\"UTF-8\"";
            await Refuse(context, StatusCodes.Status401Unauthorized);
        }
        else if (!credentials.Exist && !LocalName.Is(context.Request.Host.Host))
        {
            await Refuse(context, StatusCodes.Status403Forbidden);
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

    private static Task Refuse(HttpContext context, int statusCode)
    {
        context.Response.StatusCode = statusCode;
        return Task.CompletedTask;
    }
}
