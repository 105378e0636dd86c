using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/healthz</c> with the parameters of nats-server. A liveness probe passes one that leaves JetStream's cluster out.</summary>
internal sealed class HealthPage(IJetStreamReports? jetStream = null)
{
    private static readonly string[] ServerOnly = ["js-enabled", "js-enabled-only", "js-server-only"];

    public async Task<HealthReport> BuildAsync(IQueryCollection query)
    {
        var question = new HealthQuestion(query["account"].ToString(), query["stream"].ToString(), query["consumer"].ToString(), query.GetBool("js-meta-only"));
        var hasDetails = query.GetBool("details");
        var problems = question switch
        {
            { Account: "", Stream: not "" } => [Lacks("account", "stream")],
            { Stream: "", Consumer: not "" } => [Lacks("stream", "consumer")],
            _ when Array.Exists(ServerOnly, query.GetBool) || jetStream is null => [],
            _ => await jetStream.CheckAsync(question),
        };
        return problems switch
        {
            [] => new HealthReport("ok", StatusCodes.Status200OK),
            [var first, ..] when hasDetails => new HealthReport("error", first.StatusCode, Errors: problems),
            [var first, ..] => new HealthReport(first.StatusCode == StatusCodes.Status400BadRequest ? "error" : "unavailable", first.StatusCode, first.Error),
        };
    }

    private static HealthProblem Lacks(string parameter, string checkedThing) =>
        new("BAD_REQUEST", $"\"{parameter}\" must not be empty when checking {checkedThing} health") { StatusCode = StatusCodes.Status400BadRequest };
}

/// <summary>The content of <c>/healthz</c>. Over HTTP the status code is that of the response instead.</summary>
internal sealed record HealthReport(string Status, int? StatusCode, string? Error = null, IReadOnlyList<HealthProblem>? Errors = null);

/// <summary>Narrows a health check down; an empty name stands for all.</summary>
public sealed record HealthQuestion(string Account, string Stream, string Consumer, bool IsMetaOnly);

/// <summary>One reason why a health check fails.</summary>
public sealed record HealthProblem(string Type, string Error, string? Account = null, string? Stream = null, string? Consumer = null)
{
    [JsonIgnore]
    public int StatusCode { get; init; } = StatusCodes.Status503ServiceUnavailable;
}
