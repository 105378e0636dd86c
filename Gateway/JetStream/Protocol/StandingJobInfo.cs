using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records.Jobs;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>A job that stands, in the info of its stream. It does not name the peer: the addresses of a hub are for operators only.</summary>
internal sealed record StandingJobInfo(string Kind, string Reason)
{
    /// <summary>Lists the jobs of a stream that are not shown as the error of an origin or the problem of a move; null if none stands.</summary>
    /// <param name="stream">The stream, with its account.</param>
    /// <param name="phase">Its phase.</param>
    /// <param name="stats">The figures from its leader, which runs the copying of a live migration.</param>
    /// <param name="here">The jobs of the server that answers.</param>
    public static IReadOnlyList<StandingJobInfo>? ListOf(ChannelKey stream, StreamPhase phase, StreamStats? stats, StandingJobs? here)
    {
        var isMigrating = phase == StreamPhase.Migrating;
        List<StandingJobInfo>? found = null;
        if (isMigrating && stats?.Origins is [{ Trouble: { } trouble }, ..])
        {
            found = [new(StandingJobs.NameOf(JobKind.StreamMigration), trouble)];
        }

        foreach (var job in here?.List() ?? [])
        {
            if (job.Key.Kind is not (JobKind.Outbox or JobKind.Growth or JobKind.StreamMigration))
            {
                continue;
            }

            // The job for all streams of an account is the connection to the old server.
            var key = ChannelKey.Parse(job.Key.Stream);
            if (key.Account == stream.Account && (key.Name == stream.Name || (isMigrating && key.Name == JobKey.All)))
            {
                (found ??= []).Add(new(StandingJobs.NameOf(job.Key.Kind), job.Reason));
            }
        }

        return found?.Distinct().ToList();
    }
}
