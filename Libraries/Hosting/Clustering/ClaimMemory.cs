using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Keeps <see cref="OtherClaims"/> through restarts, since this server may come up before the group or partition that has its cluster id. A claim is forgotten
/// once all configured routes answer without it. Also tells the operator of the messages that this server has stored for itself.
/// </summary>
internal sealed partial class ClaimMemory(OtherClaims claims, RouteMesh mesh, ReplicaHost replicas, TimeProvider time, ILogger<ClaimMemory> logger)
{
    private const string RowKey = "claimed";

    /// <summary>Longest wait of a start for the first answers of its routes. A dial gives up after one second.</summary>
    private static readonly TimeSpan Introduction = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(30);

    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Before clients are served: hears the routes, and leaves to the others what is not known to be free.</summary>
    public async Task RecallAsync(CancellationToken cancellation)
    {
        var remembered = Decode(await SiloRequests.InsistAsync(time, ReadAsync, cancellation));

        // A server of a cluster has waited for its routes already, and must not wait for a member that hangs.
        var start = time.GetTimestamp();
        while ((!replicas.HasOtherSilos || !remembered.IsEmpty) && !HasTriedRoutes() && time.GetElapsedTime(start) < Introduction)
        {
            await Task.Delay(LookPause, time, cancellation);
        }

        claims.Leave(Revise(remembered));
    }

    /// <summary>Stores each change of the claims, until cancelled.</summary>
    public async Task FollowAsync(CancellationToken stopping)
    {
        mesh.Changed += () => Volatile.Read(ref _changed).TrySetResult();
        for (var counted = ClaimedChannels.None; !stopping.IsCancellationRequested;)
        {
            Volatile.Write(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously));
            var (left, pause) = (claims.Left, Timeout.InfiniteTimeSpan);
            try
            {
                if (left != counted)
                {
                    await TellStrandedAsync(left).WaitAsync(stopping);
                    counted = left;
                }

                await StoreAsync().WaitAsync(stopping);
            }
            catch (Exception exception) when (exception is OperationCanceledException || exception.IsFailedCall())
            {
                LogNotStored(stopping.IsCancellationRequested || left.IsEmpty ? LogLevel.Debug : LogLevel.Warning, exception.Message);
                pause = RetryPause;
            }

            await _changed.Task.WaitAsync(pause, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static ClaimedChannels Decode(MetadataRow? row) => row is { } stored ? ClaimedChannels.Decode(stored.Value.Span) : ClaimedChannels.None;

    private bool HasTriedRoutes() => mesh.Survey() is var routes && routes.Missing <= routes.Failures.Count
        && mesh.ListClaims().TrueForAll(static claim => claim.Group is not null || claim.Channels is not null);

    /// <summary>The claims that may hold now. A route that comes or goes while they are read must not count as an answer without a claim.</summary>
    private ClaimedChannels Revise(ClaimedChannels remembered)
    {
        var (before, (claimed, isClear), after) = (mesh.Survey(), claims.Survey(), mesh.Survey());
        return isClear && before.Missing == 0 && before.Reached.SequenceEqual(after.Reached) ? claimed : remembered.With(claimed);
    }

    /// <summary>Reads this server's copy, which needs no leader.</summary>
    private Task<MetadataRow?> ReadAsync() => replicas.Metadata.PeekRowAsync(RowKey);

    private async Task StoreAsync()
    {
        var row = await ReadAsync();
        var remembered = Decode(row);

        // Without configured routes there would be no server to hear from that a claim has ended.
        var claimed = mesh.Survey().Count == 0 ? ClaimedChannels.None : Revise(remembered);
        if (claimed.Encode().SequenceEqual(remembered.Encode()))
        {
            return;
        }

        // After a conflict another server of the cluster has stored the same.
        await (claimed.IsEmpty
            ? replicas.Metadata.RemoveRowAsync(RowKey, row!.Value.Version)
            : replicas.Metadata.PutRowAsync(RowKey, row?.Version ?? 0, claimed.Encode()));
        LogStored(claimed.IsEmpty ? "no channel to others" : claimed.ToString());
    }

    private async Task TellStrandedAsync(ClaimedChannels left)
    {
        var channels = replicas.Channels
            .Where(channel => channel.Name.Shown == channel.Name.Value && left.Covers(ChannelKey.Parse(channel.Name.Value).Name)).ToList();
        var counts = await Task.WhenAll(channels.Select(static channel => channel.QueryStatsAsync(static state => state.MessageCount)));
        if (Array.FindIndex(counts, static count => count > 0) is >= 0 and var first)
        {
            LogStranded(counts.Sum(), channels[first].Name);
        }
    }

    [LoggerMessage(5114, LogLevel.Error,
        "This server has stored {Messages} messages in channels that it leaves to others, such as {Channel}. Subscribers do not get them from here. "
        + "They are kept: see them with bayou channel, or start this server without its cluster block")]
    private partial void LogStranded(long messages, ChannelName channel);

    [LoggerMessage(5115, LogLevel.Information, "At its next start this server leaves {Claimed}")]
    private partial void LogStored(string claimed);

    [LoggerMessage(EventId = 5116, Message = "This server cannot store which channels it leaves to others, retrying: {Reason}")]
    private partial void LogNotStored(LogLevel level, string reason);
}
