using Microsoft.AspNetCore.Http;

namespace Bayou.Dashboard;

/// <summary>
/// The server's own page beside Orleans' dashboard: a live view of streams, channels, their readers, and servers. Its files are embedded unchanged.
/// </summary>
internal static class BayouPage
{
    /// <summary>Path from which the page fetches the data of its chart.</summary>
    public const string Rates = "/page/rates";

    private const string Folder = "Bayou.Dashboard.Page.";

    /// <summary>The embedded files by their paths.</summary>
    private static readonly Dictionary<string, string> Files = typeof(BayouPage).Assembly.GetManifestResourceNames()
        .Where(static name => name.StartsWith(Folder, StringComparison.Ordinal))
        .ToDictionary(static name => name == Folder + "index.html" ? "/" : "/page/" + name[Folder.Length..], StringComparer.Ordinal);

    /// <summary>Whether a request is for one of the files.</summary>
    public static bool Has(PathString path) => Files.ContainsKey(path.Value ?? "");

    /// <summary>Answers a request for one of the files.</summary>
    public static Task AnswerAsync(HttpContext context)
    {
        var file = Files[context.Request.Path.Value!];
        var headers = context.Response.Headers;
        headers.ContentSecurityPolicy = "default-src 'self'; frame-ancestors 'none'";
        headers.CacheControl = "no-cache";
        var type = Path.GetExtension(file) switch { ".js" => "javascript", ".css" => "css", _ => "html" };
        return Results.Stream(typeof(BayouPage).Assembly.GetManifestResourceStream(file)!, $"text/{type}; charset=utf-8").ExecuteAsync(context);
    }
}
