using System.Text;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Protocol;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Keeps the members of shared subscriptions in step with their sessions, where a connection could not do so, and limits their time.</summary>
internal sealed partial class Sweeper
{
    /// <summary>
    /// Takes the messages back from members that have lost their connections, and takes out those whose sessions have ended. A session is saved before it
    /// joins, and both records are in one stream, so what is known of a session is never older than its membership.
    /// </summary>
    private void TendMembers(string key, SessionRecord share)
    {
        foreach (var member in share.Share!.Members)
        {
            var session = _sessions.GetValueOrDefault(member.Session);
            var isConnected = member.Server is { } server && server == session?.Session.Record?.Server
                && (server != owners.Server || shares.Has(key, member.Id));
            var stays = session is not null && Array.BinarySearch(session.SharedFilters, share.ClientId, StringComparer.Ordinal) >= 0;
            if (!isConnected && (member.Server is not null || !stays))
            {
                shares.Dismiss(share.ClientId, new Dismissal(member.Id, stays));
            }
        }
    }

    /// <summary>The member with the oldest of too many messages holds the log for all. So any other member gets a try before some are dropped.</summary>
    /// <param name="entry">The shared subscription.</param>
    /// <param name="record">Its record.</param>
    /// <param name="holder">The member.</param>
    /// <param name="waiting">The messages that are not dealt yet.</param>
    /// <param name="lastPassed">The sequence up to which too many have passed an open message; null if only too many wait.</param>
    private async Task LimitHolderAsync(Entry entry, SessionRecord record, MemberRecord holder, List<Stretch> waiting, ulong? lastPassed)
    {
        // The shared subscription, and all that waits for it, may end with its last connection. A lasting session can get a forgotten message again.
        var hasOther = record.Share!.Members.Any(one => one.Id != holder.Id && one is { Window: > 0, Server: { } server } && shares.IsReachable(server));
        var mayComeBack = lastPassed is not null && _sessions.GetValueOrDefault(holder.Session)?.Session.Record is { Expiry: > 0 };
        var stall = entry.Stall!;
        var disconnects = stall.IsLate && (hasOther || mayComeBack);
        var isGivenUp = stall.IsGivenUp(canHandOn: disconnects);
        stall.Restart();
        if (isGivenUp || !disconnects)
        {
            await DropOldestAsync(entry, record, waiting);
        }

        ulong[] dropped = isGivenUp ? [.. holder.Taken.Intersect(stall.FirstTaken).Where(sequence => sequence <= (lastPassed ?? ulong.MaxValue))] : [];
        if (disconnects)
        {
            shares.Dismiss(record.ClientId, new Dismissal(holder.Id, Stays: true) { Dropped = dropped });
            CountDisconnect(record, dropped.Length);
        }
        else if (isGivenUp)
        {
            shares.Dismiss(record.ClientId, new Dismissal(holder.Id, Stays: true) { Dropped = dropped, KeepsConnection = true });
            stores.Account.Counts.Count(stores.Account.Name, "mqtt.max_waiting");
            LogGivenUp(logger, GoQuote.Quote(Encoding.UTF8.GetBytes(record.ClientId)), stores.Account.Name, dropped.Length, shares.MaxWaiting);
        }
    }

    [LoggerMessage(3452, LogLevel.Warning,
        "Shared MQTT subscription {Filter} in account {Account} drops {Count} messages that stay unacknowledged, with more than {Limit} behind them")]
    private static partial void LogGivenUp(ILogger logger, string filter, string account, int count, int limit);
}
