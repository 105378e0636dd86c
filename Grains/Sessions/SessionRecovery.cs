using Bayou.Grains.Interfaces;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Activates session grains that no call would activate: after a start, and after the loss of the silo that they were on, they must send heartbeats although
/// their clients have noticed nothing, or tell channels of an end.
/// </summary>
public sealed partial class SessionRecovery(
    ReplicaHost host, SessionDirectory sessions, OrphanSweep orphans, IClusterMembershipService membership, IGrainFactory grains, TimeProvider time,
    WildcardSubscribers wildcards, ILogger<SessionRecovery> logger)
{
    /// <summary>Activates every session. Returns the number of sessions, and of subscriptions on this silo's channels.</summary>
    public async Task<(int Sessions, int Subscriptions)> ResumeAsync()
    {
        var clients = await sessions.ListAsync(withEnded: true);
#pragma warning disable RS0030 // The simulation of replicas does not run this, and a world has the pool.
        await Parallel.ForEachAsync(
            clients.Keys,
            new ParallelOptions { MaxDegreeOfParallelism = SessionClosing.Parallelism },
            async (client, stopping) => await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(client).FindAsync(), stopping));
#pragma warning restore RS0030
        var counts = await Task.WhenAll(host.Channels.Select(channel => channel.QueryAsync(machine => machine.Subscriptions.Count)));
        return (clients.Values.Count(static state => state.IsOpen), counts.Sum());
    }

    /// <summary>
    /// Ends the sessions of a store that has gone back to an earlier state, before clients are served. Any of them may have lost a subscription, and only a
    /// refused ping can tell its client. A client without a connID sends no pings, so it keeps the subscriptions that are left.
    /// </summary>
    public async Task EndRolledBackAsync()
    {
        var clients = (await sessions.ListAsync()).Where(static session => !session.Value.ConnId.IsNone).Select(static session => session.Key).ToList();
        await grains.CloseClientsAsync(clients);
        if (clients.Count > 0)
        {
            LogRolledBack(clients.Count);
        }
    }

    /// <summary>Resumes the sessions of lost silos, until cancelled. The silo that leads the metadata does this for the whole cluster.</summary>
    public async Task WatchAsync(CancellationToken cancellation)
    {
        wildcards.Start();
        orphans.RunAsync(cancellation).Ignore();
        var dead = new HashSet<SiloAddress>();
        try
        {
            await foreach (var snapshot in membership.MembershipUpdates.WithCancellation(cancellation))
            {
                var lost = snapshot.Members.Values.Where(member => member.Status == SiloStatus.Dead).Select(member => member.SiloAddress).ToList();
                var isNews = lost.Except(dead).Any();
                dead.UnionWith(lost);
                if (isNews)
                {
                    await ResumeIfLeadingAsync(cancellation);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The silo stops.
        }
    }

    private async Task ResumeIfLeadingAsync(CancellationToken cancellation)
    {
        var pauses = CallTimes.Of(time).JobPauses();
        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                // A database records the death of the metadata's leader before there is a new one.
                await host.Metadata.PassBarrierAsync();
                if (host.Metadata.IsLeading)
                {
                    await ResumeAsync();
                }

                return;
            }
            catch (Exception exception)
            {
                // Whatever has failed: nothing else wakes the session of a client that is gone.
                LogNotResumed(isFirst && host.Metadata.IsLeading ? LogLevel.Warning : LogLevel.Debug, exception);
            }

            await Task.Delay(pauses.Next(), time, cancellation);
        }
    }

    [LoggerMessage(2110, LogLevel.Warning, "Closed {Count} client sessions, since the database may have lost subscriptions of theirs")]
    private partial void LogRolledBack(int count);

    [LoggerMessage(EventId = 2105, Message = "Resuming client sessions of a lost server failed, retrying")]
    private partial void LogNotResumed(LogLevel level, Exception exception);
}
