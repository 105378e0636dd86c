using System.Collections.Concurrent;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Jobs;
using Bayou.Grains.Replicas;
using Bayou.Records.Jobs;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.LiveMigration;

/// <summary>Keeps the copies of another server's streams up to date: connects to it in each account, and runs <see cref="AccountCopies"/> over that.</summary>
public sealed class LiveStreamMigration(
    ReplicaHost host, OldServer server, IGrainFactory grains, IHostApplicationLifetime application, ILogger<LiveStreamMigration> logger)
    : LeaderJobs(host, application)
{
    /// <summary>The creation times of the streams that were finished. Such a stream must not become a copy again after it is deleted.</summary>
    private readonly ConcurrentDictionary<string, long> _finished = new(StringComparer.Ordinal);

    private protected override IEnumerable<Job> ListJobs() => server.Accounts.Select(account => new AccountJob(this, account, logger));

    private async Task FollowOverOneConnectionAsync(string account, JobStatus status, CancellationToken end)
    {
        await using var connection = await server.ConnectAsync(account, end);
        using var copies = new AccountCopies(Host, grains, account, connection.Account, _finished, logger);
        await copies.RunAsync(CreateSupervisor(), status, end);
    }

    private sealed class AccountJob(LiveStreamMigration migration, string account, ILogger logger)
        : SiloJob(new(JobKind.StreamMigration, new ChannelKey(account, JobKey.All).ToString()), version: 0, peer: null)
    {
        public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
        {
            await migration.FollowOverOneConnectionAsync(account, status, end);
            return false;
        }

        public override void LogStanding(string reason) => AccountCopies.LogTrouble(logger, $"account {account}", reason);

        public override void LogResumed() => AccountCopies.LogWell(logger, $"account {account}");
    }
}
