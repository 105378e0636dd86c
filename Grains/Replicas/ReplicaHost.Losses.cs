using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Replication;
using Bayou.Storage;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Replicas;

/// <summary>Handling of acknowledged messages that are lost: by a database, or by a power cut where a stream asked for speed.</summary>
public sealed partial class ReplicaHost
{
    /// <summary>Maximum number of channels named in one log line.</summary>
    private const int MaxNamed = 100;

    /// <summary>Number of channels handled at once.</summary>
    private const int MaxAtOnce = 8;

    /// <summary>Whether the database may have gone back to an earlier state. Each start says so until <see cref="ConfirmRollback"/>.</summary>
    public bool IsRolledBack { get; }

    /// <summary>Notes in the store that the lost sequences are left out and the sessions have ended.</summary>
    public void ConfirmRollback() => _store.ConfirmLosses();

    /// <summary>
    /// Skips the sequences of lost messages, so that no sequence that a client may know is reused, and logs the loss once. Call it after
    /// <see cref="ReadyAsync"/> and before any publish.
    /// </summary>
    public async Task LeaveOutLostAsync(CancellationToken cancellation)
    {
        if (_store.Files is { MayLackUnsynced: true })
        {
            // Each such stream holds its publishes back by itself, and one that cannot be read must not hold up the server.
            _services.Scheduler.RunLong(LeaveOutUnsyncedAsync);
        }

        ChannelReplica[] suspects = [.. _channels.All.Where(static channel => channel.Gaps.LostCount > 0)];
        if (suspects.Length == 0)
        {
            return;
        }

        var lost = new List<(string Channel, SequenceRange Range)>();
        foreach (var some in suspects.Chunk(MaxAtOnce))
        {
            var ranges = await Task.WhenAll(some.Select(channel => channel.Gaps.LeaveOutLostAsync(cancellation)));
            lost.AddRange(some.Zip(ranges).Where(static pair => pair.Second is not null).Select(static pair => (pair.First.Name.Shown, pair.Second!.Value)));
        }

        var named = lost.OrderBy(static entry => entry.Channel, StringComparer.Ordinal).Take(MaxNamed)
            .Select(static entry => $"{entry.Channel} ({entry.Range.First} to {entry.Range.Last})");
        LogLost(string.Join(", ", named) + (lost.Count > MaxNamed ? $" and {lost.Count - MaxNamed} more" : ""));
    }

    private async Task LeaveOutUnsyncedAsync()
    {
        ChannelReplica[] suspects = [.. _channels.All.Where(static channel => channel.Gaps.MayLackUnsynced)];
        if (suspects.Length > 0)
        {
            LogUnsyncedLost(suspects.Length, SiloStore.MaxUnsyncedMessages);
        }

        if ((await Task.WhenAll(suspects.Select(TryAsync))).All(static isLeftOut => isLeftOut) && !_isDisposed)
        {
            _store.ConfirmLosses();
        }

        static async Task<bool> TryAsync(ChannelReplica channel)
        {
            try
            {
                await channel.Gaps.LeaveOutUnsyncedAsync();
                return true;
            }
            catch (ReplicaUnavailableException)
            {
                // The stream or the server has stopped, and the next start tries again.
                return channel.IsEnded;
            }
        }
    }

    [LoggerMessage(2240, LogLevel.Warning,
        "The machine stopped before this server. Streams with memory storage or persist_mode async may lack their last messages: {Count} of them go on "
            + "{Sequences} sequences later")]
    private partial void LogUnsyncedLost(int count, int sequences);

    [LoggerMessage(2212, LogLevel.Error,
        "Database lost confirmed writes, as after a failover to a standby that lacked them. Lost at most these messages: {Channels}. Their sequences "
            + "are not used again")]
    private partial void LogLost(string channels);
}
