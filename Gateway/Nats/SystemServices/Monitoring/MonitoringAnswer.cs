using System.Text;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.Protocol;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The response format of every page: indented JSON that any site may read, wrapped as JSONP if <c>?callback=</c> is given.</summary>
public static class MonitoringAnswer
{
    /// <summary>A page's content.</summary>
    public static IResult Json<T>(HttpContext context, T content, JsonTypeInfo<T> type) => Text(context, ReportJson.Indent(content, type));

    /// <summary>A page's content that is JSON already.</summary>
    public static IResult Text(HttpContext context, string json, int statusCode = StatusCodes.Status200OK)
    {
        context.Response.Headers.AccessControlAllowOrigin = "*";
        string? callback = context.Request.Query["callback"];
        return string.IsNullOrEmpty(callback)
            ? Results.Text(Encoding.UTF8.GetBytes(json), "application/json", statusCode)
            : Results.Text(Encoding.UTF8.GetBytes($"{callback}({json})"), "application/javascript", statusCode);
    }

    /// <summary>The response to an invalid query.</summary>
    public static IResult BadRequest(string reason) => Results.Text(reason, "text/plain", Encoding.UTF8, StatusCodes.Status400BadRequest);
}
