using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records.Jobs;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>A connection or job of the answering server that needs attention.</summary>
/// <param name="Problem">The thing that stands, and why.</param>
/// <param name="Advice">The next step for an operator.</param>
internal sealed record Trouble(string Problem, string Advice)
{
    private const int MaxJobs = 10;

    /// <summary>Lists the remotes without a connection, the regions out of reach and the jobs that stand; null if all is well.</summary>
    public static IReadOnlyList<Trouble>? ListOf(HubConnections? hubs, SuperClusterMesh? mesh, IReadOnlyList<StandingJob> jobs)
    {
        List<Trouble> troubles =
        [
            .. (hubs?.Disconnected ?? []).Select(static absent => new Trouble(
                $"the hub {absent.Remote} is not connected: {absent.Reason}",
                "check that the hub runs, and the address and login of the remote")),
            .. (mesh?.Clusters ?? []).Where(static cluster => !cluster.IsInReach).Select(static cluster => new Trouble(
                $"region {cluster.Name} is out of reach{(cluster.Problem is null ? "" : $": {cluster.Problem}")}",
                "check that its servers run, and that their gateway ports can be reached")),
            .. jobs.Take(MaxJobs).Select(Of),
        ];
        if (jobs.Count > MaxJobs)
        {
            troubles.Add(new($"{ConfigChanges.Count(jobs.Count, "job")} stand in all", "/healthz?details=true lists them"));
        }

        return troubles.Count > 0 ? troubles : null;
    }

    private static Trouble Of(StandingJob job)
    {
        var key = ChannelKey.Parse(job.Key.Stream);
        var stream = key.Name != JobKey.All ? job.Key.Stream : job.Key.Kind == JobKind.ChannelMigration ? "all channels" : $"account {key.Account}";
        var (subject, advice) = job.Key.Kind switch
        {
            JobKind.Mirror => ($"the mirror {stream}", "check that its origin exists and can be reached, and that the mirror has room"),
            JobKind.Source => (
                job.Peer is null ? $"a source of {stream}" : $"the source {job.Peer} of {stream}",
                "check that the origin exists and can be reached, and that the stream has room"),
            JobKind.Move => ($"the move of {stream}", "check that the other cluster can be reached and has room"),
            JobKind.StreamMigration or JobKind.ChannelMigration => ($"the live migration of {stream}", "check the old server, and see \"bayou mirror status\""),
            JobKind.Outbox => ($"the outbox {stream}", "check that the hub has a stream with room for the subject, and permits it"),
            JobKind.Growth => ($"the growth of {stream}", "check that all servers run, and that the account has room for more replicas"),
            _ => ($"a job of {stream}", "see the log of this server"),
        };
        return new($"{subject} stands: {job.Reason}", advice);
    }
}
