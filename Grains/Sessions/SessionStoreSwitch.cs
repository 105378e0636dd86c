using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Notices that the sessions have been kept elsewhere since this store of them was last used. Those in it have lost their subscriptions meanwhile, and only
/// their end tells their clients. A row of the metadata names the store in use; a cluster that never had a database has none.
/// </summary>
public sealed partial class SessionStoreSwitch(
    ReplicaHost host, SessionDirectory sessions, SessionRecovery recovery, ILogger<SessionStoreSwitch> logger)
{
    private const string Key = "session-store";

    private static readonly byte[] Database = "database"u8.ToArray();
    private static readonly byte[] Servers = "servers"u8.ToArray();

    /// <summary>Ends the sessions from before a switch. Each server does this before it serves, so all sessions are old until the row is written.</summary>
    public async Task EndEarlierSessionsAsync()
    {
        var (own, row) = (sessions.AreInDatabase ? Database : Servers, await host.Metadata.ReadRowAsync(Key));
        if (own.AsSpan().SequenceEqual((row?.Value ?? Servers).Span))
        {
            return;
        }

        if (row is not null)
        {
            await EndAllAsync(row.Value);
        }

        // A conflict means that another server has done the same.
        await host.Metadata.PutRowAsync(Key, row?.Version ?? 0, own);
    }

    private async Task EndAllAsync(MetadataRow row)
    {
        var earlier = await sessions.ListAsync();
        if (earlier.Count == 0 || (await host.Metadata.ReadRowAsync(Key))?.Version != row.Version)
        {
            // A faster server may have opened some of these since.
            return;
        }

        await recovery.EndAsync(earlier, isLatest: false);
        LogEnded(earlier.Count);
    }

    [LoggerMessage(2117, LogLevel.Warning, "Closed {Count} client sessions from before the setting metadata was changed")]
    private partial void LogEnded(int count);
}
