using Bayou.Gateway.Listeners;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Net.Http.Headers;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Offers the operations over HTTP, at the monitoring port and at the port of the dashboard.</summary>
internal sealed class HttpRequests(AdministrationAccess access, AdministrationResponder responder)
{
    public async Task AnswerAsync(HttpContext context, Operation operation)
    {
        Answer answer;
        try
        {
            Admit(context, operation.Kind);
            var request = operation.Kind == OperationKind.Action
                ? await ReadBodyAsync(context, operation.RequestType)
                : RequestText.ReadQuery(operation.RequestType, context.Request.Query);
            answer = await responder.AnswerAsync(new AdmittedRequest(
                operation, request, () => access.Name(context.Connection.RemoteIpAddress, context.Request.Headers.Authorization), IsAdministrator: true));
        }
        catch (RequestRefusedException refusal)
        {
            answer = refusal.Answer;
        }

        if (answer.Download is { } download)
        {
            await SendAsync(context, download);
        }
        else
        {
            await SendJsonAsync(context, answer);
        }
    }

    private static async Task<object> ReadBodyAsync(HttpContext context, Type type)
    {
        if (!context.Request.HasJsonContentType())
        {
            throw new RequestRefusedException(StatusCodes.Status415UnsupportedMediaType, "The body must be JSON, with Content-Type: application/json.");
        }

        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = RequestText.MaxBytes;
        }

        using var body = new MemoryStream();
        try
        {
            await context.Request.Body.CopyToAsync(body, context.RequestAborted);
        }
        catch (BadHttpRequestException exception)
        {
            throw exception.StatusCode == StatusCodes.Status413PayloadTooLarge
                ? RequestText.InvalidBody(type, $"The body is longer than {RequestText.MaxBytes} bytes.")
                : RequestText.InvalidBody(type);
        }

        body.Position = 0;
        return RequestText.ReadBody(type, body);
    }

    private static Task SendJsonAsync(HttpContext context, Answer answer) => Results.Text(answer.Json, "application/json", answer.Status).ExecuteAsync(context);

    /// <exception cref="RequestRefusedException">The caller may not call an operation of this kind.</exception>
    private void Admit(HttpContext context, OperationKind kind)
    {
        if (kind == OperationKind.Page)
        {
            return;
        }

        var (request, remote, isReading) = (context.Request, context.Connection.RemoteIpAddress, kind == OperationKind.Contents);
        var dashboard = context.Features.Get<DashboardConnection>() is null ? null : $"{request.Scheme}://{request.Host}";
        var refusal = access.Refuse(remote, request.Headers.Origin, request.Headers.Authorization, dashboard, isReading)
            ?? (isReading && dashboard is null ? AdministrationAccess.RefuseReading(remote, request.Host.Host) : null);
        if (refusal is not null)
        {
            throw new RequestRefusedException(refusal.StatusCode, refusal.Reason);
        }

        if (isReading)
        {
            // Keeps pages of other sites from loading the contents, even as a script or image, and browsers from caching them.
            var headers = context.Response.Headers;
            headers.XContentTypeOptions = "nosniff";
            headers["Cross-Origin-Resource-Policy"] = "same-origin";
            headers.CacheControl = "no-store";
        }
    }

    private async Task SendAsync(HttpContext context, Download download)
    {
        var response = context.Response;
        (response.ContentType, response.ContentLength) = ("application/octet-stream", download.Length);
        if (download.FileName is { } name)
        {
            var disposition = new ContentDispositionHeaderValue("attachment");
            disposition.SetHttpFileName(name);
            response.Headers.ContentDisposition = disposition.ToString();
        }

        if (HttpMethods.IsHead(context.Request.Method))
        {
            return;
        }

        try
        {
            await download.WriteAsync(response.Body, context.RequestAborted);
        }
        catch (Exception exception) when (AdministrationResponder.IsOutOfReach(exception))
        {
            // The client must not take a part of the file, or the text of an error, for the file.
            if (response.HasStarted || download.FileName is not null)
            {
                context.Abort();
                return;
            }

            await SendJsonAsync(context, responder.Unreadable(exception));
        }
    }
}
