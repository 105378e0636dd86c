using System.Collections.Concurrent;
using System.Text.Json;

namespace Bayou.Records.Jobs;

/// <summary>
/// The jobs of this server that make no progress, each with its reason. Stream info, <c>/healthz</c>, the metrics and the dashboard all read it from here.
/// An entry goes when its job proceeds or ends. Any thread.
/// </summary>
public sealed class StandingJobs
{
    private readonly ConcurrentDictionary<JobKey, StandingJob> _jobs = [];

    /// <summary>The name of a kind in pages and metrics.</summary>
    public static string NameOf(JobKind kind) => JsonNamingPolicy.SnakeCaseLower.ConvertName(kind.ToString());

    /// <summary>Why a job stands; null if it proceeds, or does not run on this server.</summary>
    public string? FindReason(JobKey key) => _jobs.TryGetValue(key, out var job) ? job.Reason : null;

    /// <summary>All jobs that stand, sorted by stream.</summary>
    public IReadOnlyList<StandingJob> List() =>
        [.. _jobs.Values.OrderBy(static job => job.Key.Stream, StringComparer.Ordinal).ThenBy(static job => (job.Key.Kind, job.Key.Place))];

    internal void Put(StandingJob job) => _jobs[job.Key] = job;

    internal void Remove(JobKey key) => _jobs.TryRemove(key, out _);
}

/// <summary>A job that makes no progress.</summary>
/// <param name="Key">The job.</param>
/// <param name="Peer">See <see cref="Job.Peer"/>.</param>
/// <param name="Reason">The latest reason.</param>
/// <param name="Since">When the job began to stand, for this reason or an earlier one.</param>
public sealed record StandingJob(JobKey Key, string? Peer, string Reason, DateTimeOffset Since);
