using Bayou.Grains.Interfaces.Administration;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Sends an object as a file download. Aborts the response if reading fails, so that a partial download is not taken for a complete one.</summary>
internal sealed class ObjectDownload(string name, ObjectContent content) : IResult
{
    public async Task ExecuteAsync(HttpContext httpContext)
    {
        var response = httpContext.Response;
        var disposition = new ContentDispositionHeaderValue("attachment");
        disposition.SetHttpFileName(name);
        response.Headers.ContentDisposition = disposition.ToString();
        response.ContentType = "application/octet-stream";
        response.ContentLength = content.Size;
        if (HttpMethods.IsHead(httpContext.Request.Method))
        {
            return;
        }

        try
        {
            await content.CopyToAsync(response.Body, httpContext.RequestAborted);
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException or IOException or OperationCanceledException)
        {
            httpContext.Abort();
        }
    }
}
