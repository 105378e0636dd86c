using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Ends the subscriptions whose sessions no longer exist, as when the sessions are kept elsewhere now or their database was emptied. Only a
/// session tells its channels of its end, so these would stay for ever. Durables keep their positions.
/// </summary>
public sealed partial class OrphanSweep(
    ReplicaHost host, SessionDirectory sessions, SessionStoreSwitch store, IGrainFactory grains, StreamingOptions options, TimeProvider time,
    ILogger<OrphanSweep> logger)
{
    /// <summary>Sweeps the channels of this silo. Where sessions may be lost, that is repeated as often as a mute client would be evicted.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        await SweepAllAsync(cancellation);
        while (sessions.AreInDatabase)
        {
            var beats = Math.Clamp(options.HeartbeatFailCount, 0, 100) + 1;
            await Task.Delay(TimerRange.Fit(TimerRange.Fit(options.HeartbeatInterval) * beats), time, cancellation);
            await SweepAllAsync(cancellation);
        }
    }

    /// <summary>Tries again and again, until each channel has answered.</summary>
    private async Task SweepAllAsync(CancellationToken cancellation)
    {
        var pauses = CallTimes.Of(time).JobPauses();
        while (!await TryAsync(SweepAsync))
        {
            await Task.Delay(pauses.Next(), time, cancellation);
        }
    }

    private static List<Subscriber> SubscribersOf(string channel, ChannelStateMachine machine) =>
    [
        .. machine.Subscriptions.SelectMany(static subscription => subscription.Members)
            .Select(member => new Subscriber(channel, member.Client, member.Session)).Distinct(),
    ];

    private async Task<bool> SweepAsync()
    {
        if (!await store.TryClaimAsync())
        {
            return false;
        }

        // A session is stored before it subscribes, so the channels are read first.
        var found = await Task.WhenAll(host.Channels.Select(static channel => channel.QueryStatsAsync(machine => SubscribersOf(channel.Name.Value, machine))));
        var subscribers = found.SelectMany(static some => some).ToList();
        if (subscribers.Count == 0)
        {
            return true;
        }

        var (open, isDone) = (await sessions.ListAsync(), true);
        foreach (var orphan in subscribers.Where(subscriber => subscriber.HasOutlived(open.GetValueOrDefault(subscriber.Client.Value)?.Epoch)))
        {
            isDone &= store.AllShareSessions && await TryAsync(() => EndAsync(orphan));
        }

        return isDone;
    }

    private async Task<bool> EndAsync(Subscriber orphan)
    {
        // The list may have come from a copy that lags.
        if (orphan.HasOutlived((await grains.GetGrain<IClientGrain>(orphan.Client.Value).FindAsync())?.Session.Value))
        {
            await grains.GetChannel(orphan.Channel).EndSessionAsync(orphan.Client, orphan.Session);
        }

        return true;
    }

    private async Task<bool> TryAsync(Func<Task<bool>> step)
    {
        try
        {
            return await step();
        }
        catch (Exception exception)
        {
            // Whatever has failed, the next sweep tries again.
            LogNotSwept(exception);
            return false;
        }
    }

    [LoggerMessage(2109, LogLevel.Debug, "Ending subscriptions without a session failed, retrying")]
    private partial void LogNotSwept(Exception exception);

    private sealed record Subscriber(string Channel, ClientId Client, SessionEpoch Session)
    {
        /// <summary>Whether its session is over, given the epoch of the client's open session, if any.</summary>
        public bool HasOutlived(ulong? open) => open is null || open > Session.Value;
    }
}
