using Microsoft.AspNetCore.Http;

namespace Bayou.Dashboard;

/// <summary>
/// The server's own page beside Orleans' dashboard: a live view of channels, subscriptions, clients and servers. Its files are embedded unchanged.
/// </summary>
internal static class BayouPage
{
    /// <summary>Path from which the page fetches the data of its chart.</summary>
    public const string Rates = "/page/rates";

    private const string Folder = "Bayou.Dashboard.Page.";

    private static readonly Dictionary<string, (string File, string ContentType)> Files = new(StringComparer.Ordinal)
    {
        ["/"] = ("index.html", "text/html; charset=utf-8"),
        ["/page/style.css"] = ("style.css", "text/css; charset=utf-8"),
        ["/page/page.js"] = ("page.js", "text/javascript; charset=utf-8"),
        ["/page/buckets.js"] = ("buckets.js", "text/javascript; charset=utf-8"),
        ["/page/messages.js"] = ("messages.js", "text/javascript; charset=utf-8"),
        ["/page/payload.js"] = ("payload.js", "text/javascript; charset=utf-8"),
        ["/page/table.js"] = ("table.js", "text/javascript; charset=utf-8"),
        ["/page/text.js"] = ("text.js", "text/javascript; charset=utf-8"),
    };

    /// <summary>Whether a request is for one of the files.</summary>
    public static bool Has(PathString path) => Files.ContainsKey(path.Value ?? "");

    /// <summary>Answers a request for one of the files.</summary>
    public static Task AnswerAsync(HttpContext context)
    {
        var file = Files[context.Request.Path.Value!];
        var headers = context.Response.Headers;
        headers.ContentSecurityPolicy = "default-src 'self'; frame-ancestors 'none'";
        headers.CacheControl = "no-cache";
        return Results.Stream(typeof(BayouPage).Assembly.GetManifestResourceStream(Folder + file.File)!, file.ContentType).ExecuteAsync(context);
    }
}
