using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records.Jobs;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Lists this server's remotes without a connection, its regions out of reach, its stuck jobs, and its disk if that is full.</summary>
/// <param name="services">Asked late, since the connections are built on the services that use this class.</param>
internal sealed class ServerTroubles(IServiceProvider services) : IServerTroubles, IGatewayTroubles
{
    private const int MaxJobs = 10;
    private const string CopyAdvice =
        "if this stream is full, raise its limits; if the origin does not answer, check its servers and the way to them; if it is missing, create it";

    public ServerTrouble[] List()
    {
        var jobs = services.GetService<StandingJobs>()?.List() ?? [];
        List<ServerTrouble> troubles =
        [
            .. (services.GetService<HubConnections>()?.Disconnected ?? []).Select(static absent => new ServerTrouble(
                $"the hub {absent.Remote} is not connected: {absent.Reason.Replace($"{absent.Remote}: ", "", StringComparison.Ordinal)}",
                "check that the hub runs, and the address and login of the remote",
                absent.Remote.Forward is null ? null : HubConnections.JobOf(absent.Remote).Stream)
            { Page = "leaves" }),
            .. (services.GetService<SuperClusterMesh>()?.Clusters ?? []).Where(static cluster => !cluster.IsInReach).Select(static cluster => new ServerTrouble(
                $"region {cluster.Name} is out of reach{(cluster.Problem is null ? "" : $": {cluster.Problem}")}",
                "check that its servers run, and that the port of their \"gateway\" block can be reached")
            { Page = "regions" }),
            .. jobs.Take(MaxJobs).Select(Of),
        ];
        if (jobs.Count > MaxJobs)
        {
            troubles.Add(new($"{ConfigChanges.Count(jobs.Count, "job")} are stuck in all", "/healthz?details=true of that server lists them"));
        }

        if (services.GetService<IServerReplicas>() is { IsShortOfSpace: true })
        {
            troubles.Add(new("the disk is nearly full", "purge a large stream, lower its limits, or enlarge the disk"));
        }

        return [.. troubles];
    }

    public GatewayTroubles? Find() => List() is [_, ..] troubles ? new(services.GetRequiredService<ServerIdentity>().Name, troubles) : null;

    internal static ServerTrouble Of(StandingJob job)
    {
        var key = ChannelKey.Parse(job.Key.Stream);
        var stream = key.Name != JobKey.All ? job.Key.Stream : job.Key.Kind == JobKind.ChannelMigration ? "all channels" : $"account {key.Account}";
        var (subject, advice) = job.Key.Kind switch
        {
            JobKind.Mirror => ($"the mirror {stream}", CopyAdvice),
            JobKind.Source => (
                job.Peer is null ? $"a source of {stream}" : $"the source {job.Peer} of {stream}",
                $"{CopyAdvice}, or correct its name under \"sources\" in the settings"),
            JobKind.Move => ($"the move of {stream}", "check that the other cluster can be reached and has room"),
            JobKind.StreamMigration or JobKind.ChannelMigration => ($"the live migration of {stream}", "check the old server, and see \"bayou mirror status\""),
            JobKind.Outbox => (
                $"the outbox {stream}",
                "for a message, check that the hub permits it and has a stream whose limits take it; else correct \"forward\" or make room at this leaf"),
            JobKind.Growth => ($"the growth of {stream}", "check that all servers run, and that the account has room for more replicas"),
            _ => ($"a job of {stream}", "see the log of that server"),
        };
        return new($"{subject} is stuck: {job.Reason}", advice)
        {
            Stream = key.Name == JobKey.All || job.Key.Kind == JobKind.ChannelMigration ? null : job.Key.Stream,
        };
    }
}
