using System.Text;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.Protocol;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary>Writes answers in the form that NATS Streaming gives them, byte for byte, since scripts read them.</summary>
internal static class StreamingAnswer
{
    /// <summary>Writes a page as JSON.</summary>
    public static Task PageAsync<T>(HttpContext context, T page, JsonTypeInfo<T> type)
    {
        var json = EscapeMarkup(ReportJson.Indent(page, type, newLine: "\n"));
        if (PageQuery.Text(context.Request.Query, "callback") is { } callback)
        {
            return WriteAsync(context, StatusCodes.Status200OK, "application/javascript", $"{callback}({json})");
        }

        context.Response.Headers.AccessControlAllowOrigin = "*";
        return WriteAsync(context, StatusCodes.Status200OK, "application/json", json);
    }

    public static Task HtmlAsync(HttpContext context, string html) =>
        WriteAsync(context, StatusCodes.Status200OK, "text/html; charset=utf-8", html);

    /// <summary>Writes an error as one line of plain text, ignoring <c>callback</c>.</summary>
    public static Task ErrorAsync(HttpContext context, int statusCode, string reason)
    {
        context.Response.Headers.XContentTypeOptions = "nosniff";
        return WriteAsync(context, statusCode, "text/plain; charset=utf-8", reason + "\n");
    }

    public static Task NotFoundAsync(HttpContext context, string reason) =>
        ErrorAsync(context, StatusCodes.Status404NotFound, reason);

    /// <summary>Escapes the HTML markup characters, so that the page is harmless in a browser. In JSON they occur only inside strings.</summary>
    private static string EscapeMarkup(string json) => json
        .Replace("<", @"\u003c", StringComparison.Ordinal)
        .Replace(">", @"\u003e", StringComparison.Ordinal)
        .Replace("&", @"\u0026", StringComparison.Ordinal);

    private static Task WriteAsync(HttpContext context, int statusCode, string contentType, string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        context.Response.StatusCode = statusCode;
        context.Response.ContentType = contentType;
        context.Response.ContentLength = bytes.Length;
        return context.Response.Body.WriteAsync(bytes, context.RequestAborted).AsTask();
    }
}

[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Serialization,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ChannelReport))]
[JsonSerializable(typeof(ChannelszReport))]
[JsonSerializable(typeof(ClientReport))]
[JsonSerializable(typeof(ClientsReport))]
[JsonSerializable(typeof(ServerReport))]
[JsonSerializable(typeof(StoreReport))]
internal sealed partial class StreamingJson : JsonSerializerContext;
