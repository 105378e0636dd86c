using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Listeners;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Common part of all pages and actions under <c>/bayou</c>: access checks, request parsing and the response format.</summary>
internal sealed partial class AdministrationResponder(AdministrationAccess access, ILogger<AdministrationResponder> logger)
{
    public const int MaxRequestBytes = 64 * 1024;

    /// <summary>HTTP methods of pages. Health probes use HEAD.</summary>
    public static readonly string[] Reading = [HttpMethods.Get, HttpMethods.Head];

    public static readonly JsonSerializerOptions Json = new()
    {
        WriteIndented = true,
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower) },
    };

    /// <summary>The JSON names of the properties that a request may have.</summary>
    public static IReadOnlyList<string> PropertiesOf(Type request) =>
        [.. request.GetProperties().Where(static property => property.CanWrite)
            .Select(static property => JsonNamingPolicy.SnakeCaseLower.ConvertName(property.Name))];

    public static Task<AdminResult> Missing(string property) => Task.FromResult(new AdminResult
    {
        Outcome = AdminOutcome.Incomplete,
        Message = $"The request lacks {property}.",
        Allowed = [property],
    });

    /// <summary>Maps a page that anybody may read.</summary>
    /// <param name="endpoints">The route builder.</param>
    /// <param name="path">The page's path.</param>
    /// <param name="read">Builds the report; throws <see cref="MonitoringQueryException"/> if the query is invalid.</param>
    public static void MapPage<T>(IEndpointRouteBuilder endpoints, string path, Func<IQueryCollection, Task<T>> read)
        where T : Report => endpoints.MapMethods(path, Reading, context => AnswerAsync(endpoints, context, async query => await read(query)))
            .WithMetadata(new EndpointContent(EndpointKind.Page, typeof(T)));

    /// <summary>Maps a page that shows stored contents, for administrators only.</summary>
    /// <typeparam name="T">The report that the page answers with, or <see cref="Stream"/> for bytes.</typeparam>
    public void MapContents<T>(IEndpointRouteBuilder endpoints, string path, Func<IQueryCollection, Task<IResult>> read) =>
        endpoints.MapMethods(path, Reading, async context =>
        {
            if (await IsRefusedAsync(context, isReading: true))
            {
                return;
            }

            // Keeps pages of other sites from loading the contents, even as a script or image, and browsers from caching them.
            var headers = context.Response.Headers;
            headers.XContentTypeOptions = "nosniff";
            headers["Cross-Origin-Resource-Policy"] = "same-origin";
            headers.CacheControl = "no-store";
            await AnswerAsync(endpoints, context, read);
        }).WithMetadata(new EndpointContent(EndpointKind.Contents, typeof(T)));

    /// <summary>Maps an action, for administrators only.</summary>
    public void MapAction<TRequest>(IEndpointRouteBuilder endpoints, string path, Func<TRequest, Task<AdminResult>> act)
        where TRequest : class, IActionRequest => endpoints.MapPost(path, async context =>
        {
            if (await IsRefusedAsync(context))
            {
                return;
            }

            TRequest? request;
            try
            {
                request = await ReadAsync<TRequest>(context);
            }
            catch (Exception exception) when (exception is JsonException or BadHttpRequestException)
            {
                await WriteAsync(context, StatusCodes.Status400BadRequest, ActionReport.Failed(Explain(exception), PropertiesOf(typeof(TRequest))));
                return;
            }

            if (request is null)
            {
                await WriteAsync(context, StatusCodes.Status415UnsupportedMediaType,
                    ActionReport.Failed("The body must be JSON, with Content-Type: application/json.", []));
                return;
            }

            var result = await TryAsync(act, request);
            result = result.Outcome == AdminOutcome.Unavailable ? result with { Message = WithCause(endpoints, result.Message) } : result;
            var client = context.Features.Get<ClientRequest>();
            if (!request.DryRun && result.Outcome is AdminOutcome.Done or AdminOutcome.Unavailable or AdminOutcome.Refused)
            {
                Record(context, path, result.Message);
            }

            // Names that are similar to a missing one may be those of other accounts.
            result = client is { IsAdministrator: false } && result.Outcome == AdminOutcome.NotFound ? result with { Allowed = [] } : result;
            await WriteAsync(context, StatusOf(result.Outcome), ActionReport.Of(result, request.DryRun));
        }).WithMetadata(new EndpointContent(EndpointKind.Action, typeof(TRequest)));

    /// <summary>Maps a file download, for administrators only. <paramref name="write"/> writes the file to the given stream.</summary>
    public void MapFile(IEndpointRouteBuilder endpoints, string path, Func<IQueryCollection, Stream, CancellationToken, Task> write) =>
        endpoints.MapPost(path, async context =>
        {
            if (await IsRefusedAsync(context))
            {
                return;
            }

            try
            {
                context.Response.ContentType = "application/octet-stream";
                await write(context.Request.Query, context.Response.Body, context.RequestAborted);
            }
            catch (MonitoringQueryException exception)
            {
                await WriteAsync(context, StatusCodes.Status400BadRequest, ActionReport.Failed(exception.Message, []));
            }
            catch (Exception exception) when (exception is OrleansException or TimeoutException or IOException or OperationCanceledException)
            {
                if (context.Response.HasStarted)
                {
                    // Abort the response, so that the client does not take a partial file for a complete one.
                    context.Abort();
                    return;
                }

                await Unreadable(endpoints, exception).ExecuteAsync(context);
            }
        }).WithMetadata(new EndpointContent(EndpointKind.File, typeof(Stream)));

    public static IResult Answer<T>(int statusCode, T content) => Results.Text(Serialize(content), "application/json", statusCode);

    public static byte[] Serialize<T>(T content) => Encoding.UTF8.GetBytes(JsonSerializer.Serialize(content, Json) + "\n");

    public static IResult NotFound(string reason) => Answer(StatusCodes.Status404NotFound, ActionReport.Failed(reason, []));

    private static async Task<AdminResult> TryAsync<TRequest>(Func<TRequest, Task<AdminResult>> act, TRequest request)
    {
        try
        {
            return await act(request);
        }
        catch (AdminRefusedException refusal)
        {
            return refusal.Result;
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException or IOException)
        {
            return new AdminResult { Outcome = AdminOutcome.Unavailable, Message = $"The result is unknown: {exception.Message}" };
        }
    }

    private static async Task AnswerAsync(IEndpointRouteBuilder endpoints, HttpContext context, Func<IQueryCollection, Task<IResult>> read)
    {
        IResult answer;
        try
        {
            answer = await read(context.Request.Query);
        }
        catch (MonitoringQueryException exception)
        {
            answer = Answer(StatusCodes.Status400BadRequest, ActionReport.Failed(exception.Message, []));
        }
        catch (AdminRefusedException refusal)
        {
            answer = Answer(StatusOf(refusal.Result.Outcome), ActionReport.Failed(refusal.Message, []));
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException or IOException)
        {
            answer = Unreadable(endpoints, exception);
        }

        await answer.ExecuteAsync(context);
    }

    private static IResult Unreadable(IEndpointRouteBuilder endpoints, Exception exception) => Answer(
        StatusCodes.Status503ServiceUnavailable,
        ActionReport.Failed(WithCause(endpoints, $"Not to be read now: {(exception is TimeoutException ? "No answer in time." : exception.Message)}"), []));

    /// <summary>
    /// Prefixes an error with the servers that are down, the usual cause. Keeps only its first line, since Orleans may include a stack trace.
    /// </summary>
    private static string WithCause(IEndpointRouteBuilder endpoints, string message) =>
        (endpoints.ServiceProvider.GetService<IClusterAdministration>()?.Absent is { } absent ? $"{absent}. " : "") + message.Split('\r', '\n')[0];

    /// <summary>Logs a change with the name of the caller. One that failed or was refused may be done in part, and is logged too.</summary>
    private void Record(HttpContext context, string path, string result)
    {
        var caller = context.Features.Get<ClientRequest>()?.Caller ?? access.Name(context.Connection.RemoteIpAddress, context.Request.Headers.Authorization);
        var (action, line) = (path["/bayou/".Length..], string.Concat(result.Select(static letter => char.IsControl(letter) ? ' ' : letter)));
        LogChange(caller, action, line);
    }

    [LoggerMessage(3502, LogLevel.Information, "{Caller} ran {Action}: {Result}")]
    private partial void LogChange(string caller, string action, string result);

    private async Task<bool> IsRefusedAsync(HttpContext context, bool isReading = false)
    {
        if (context.Features.Get<ClientRequest>() is not null)
        {
            return false;
        }

        var headers = context.Request.Headers;
        var dashboard = context.Features.Get<DashboardConnection>() is null ? null : $"{context.Request.Scheme}://{context.Request.Host}";
        var refusal = access.Refuse(context.Connection.RemoteIpAddress, headers.Origin, headers.Authorization, dashboard, isReading)
            ?? (isReading && dashboard is null ? AdministrationAccess.RefuseReading(context.Connection.RemoteIpAddress, context.Request.Host.Host) : null);
        if (refusal is null)
        {
            return false;
        }

        await WriteAsync(context, refusal.StatusCode, ActionReport.Failed(refusal.Reason, []));
        return true;
    }

    private static string Explain(Exception exception) => exception switch
    {
        JsonException { Path: ['$', '.', .. var property] } => $"There is no property {property}, or its value is of the wrong type.",
        BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge } => $"The body is longer than {MaxRequestBytes} bytes.",
        _ => "The body is no JSON object of the allowed properties.",
    };

    /// <summary>Reads the request body; null if its content type is not JSON.</summary>
    private static async Task<TRequest?> ReadAsync<TRequest>(HttpContext context)
        where TRequest : class
    {
        if (!context.Request.HasJsonContentType())
        {
            return null;
        }

        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = MaxRequestBytes;
        }

        return await JsonSerializer.DeserializeAsync<TRequest>(context.Request.Body, Json, context.RequestAborted)
            ?? throw new JsonException("it is null");
    }

    private static int StatusOf(AdminOutcome outcome) => outcome switch
    {
        AdminOutcome.Done or AdminOutcome.Unchanged => StatusCodes.Status200OK,
        AdminOutcome.Incomplete => StatusCodes.Status400BadRequest,
        AdminOutcome.NotFound => StatusCodes.Status404NotFound,
        AdminOutcome.Refused => StatusCodes.Status409Conflict,
        _ => StatusCodes.Status503ServiceUnavailable,
    };

    private static Task WriteAsync<T>(HttpContext context, int statusCode, T content) => Answer(statusCode, content).ExecuteAsync(context);
}

/// <summary>Metadata of an endpoint, from which a test prints <c>openapi.json</c>.</summary>
/// <param name="Kind">How the endpoint was mapped, which decides its access rules and errors.</param>
/// <param name="Type">The request of an action, and the answer of everything else.</param>
internal sealed record EndpointContent(EndpointKind Kind, Type Type);

internal enum EndpointKind
{
    Page,
    Contents,
    Action,
    File,
}
