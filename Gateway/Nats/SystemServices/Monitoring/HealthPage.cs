using System.Text.Json.Serialization;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records.Jobs;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/healthz</c> with the parameters of nats-server. A liveness probe passes one that leaves JetStream's cluster out.</summary>
internal sealed class HealthPage(StandingJobs jobs, IJetStreamReports? jetStream = null, MemberCheck? member = null)
{
    private static readonly string[] ServerOnly = ["js-enabled", "js-enabled-only", "js-server-only"];

    public async Task<HealthReport> BuildAsync(IQueryCollection query, string userAgent = "")
    {
        var question = new HealthQuestion(query["account"].ToString(), query["stream"].ToString(), query["consumer"].ToString(), query.GetBool("js-meta-only"))
        {
            IsPlainPodProbe = query.Count == 0 && userAgent.StartsWith("kube-probe/", StringComparison.Ordinal),
        };
        var hasDetails = query.GetBool("details");
        var problems = question switch
        {
            { Account: "", Stream: not "" } => [Lacks("account", "stream")],
            { Stream: "", Consumer: not "" } => [Lacks("stream", "consumer")],
            _ when Array.Exists(ServerOnly, query.GetBool) => [],
            _ when jetStream is not null => await jetStream.CheckAsync(question),
            _ => !question.IsPlainPodProbe && member?.FindProblem() is { } problem ? [new HealthProblem("CONNECTION", problem)] : [],
        };
        var report = problems switch
        {
            [] => new HealthReport("ok", StatusCodes.Status200OK),
            [var first, ..] when hasDetails => new HealthReport("error", first.StatusCode, Errors: problems),
            [var first, ..] => new HealthReport(first.StatusCode == StatusCodes.Status400BadRequest ? "error" : "unavailable", first.StatusCode, first.Error),
        };

        // A job that stands fails no probe: a restart of this server would not bring back an origin or a hub.
        return hasDetails && ListStanding(question) is [_, ..] standing ? report with { StandingJobs = standing } : report;
    }

    private StandingJobReport[] ListStanding(HealthQuestion question) =>
    [
        .. from job in jobs.List()
           let key = ChannelKey.Parse(job.Key.Stream)
           where question.Account.Length == 0 || key.Account == question.Account
           where question.Stream.Length == 0 || key.Name == question.Stream || key.Name == JobKey.All
           select new StandingJobReport(StandingJobs.NameOf(job.Key.Kind), key.Account, key.Name, job.Peer, job.Reason, GoFormat.Time(job.Since)),
    ];

    private static HealthProblem Lacks(string parameter, string checkedThing) =>
        new("BAD_REQUEST", $"\"{parameter}\" must not be empty when checking {checkedThing} health") { StatusCode = StatusCodes.Status400BadRequest };
}

/// <summary>The content of <c>/healthz</c>. Over HTTP the status code is that of the response instead.</summary>
internal sealed record HealthReport(
    string Status, int? StatusCode, string? Error = null, IReadOnlyList<HealthProblem>? Errors = null, IReadOnlyList<StandingJobReport>? StandingJobs = null);

/// <summary>A job that stands, in the details of <c>/healthz</c>. nats-server has no such list.</summary>
internal sealed record StandingJobReport(string Kind, string Account, string Stream, string? Peer, string Reason, string Since);

/// <summary>Narrows a health check down; an empty name stands for all.</summary>
public sealed record HealthQuestion(string Account, string Stream, string Consumer, bool IsMetaOnly)
{
    /// <summary>
    /// Whether Kubernetes asks without parameters. The pods of NATS Streaming have such probes, and the clusters of released servers passed them at all times.
    /// A 503 would have those pods killed, or keep the next one from starting.
    /// </summary>
    public bool IsPlainPodProbe { get; init; }
}

/// <summary>One reason why a health check fails.</summary>
public sealed record HealthProblem(string Type, string Error, string? Account = null, string? Stream = null, string? Consumer = null)
{
    [JsonIgnore]
    public int StatusCode { get; init; } = StatusCodes.Status503ServiceUnavailable;
}
