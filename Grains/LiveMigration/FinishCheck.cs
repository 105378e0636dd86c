using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Import.RunningServer;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Grains.LiveMigration;

/// <summary>Checks whether clients can switch to this server without losing anything. Pure.</summary>
internal static class FinishCheck
{
    private const int MaxNamed = 5;

    /// <summary>Lists the obstacles to finishing the copies.</summary>
    /// <param name="copies">The channels that are to be finished.</param>
    /// <param name="missing">Channels of the other server that should be copied, and are not.</param>
    /// <param name="source">The other server.</param>
    /// <param name="options">The limits and the key of this server.</param>
    public static IEnumerable<string> FindObstacles(
        IReadOnlyList<ChannelStats> copies, IReadOnlyList<string> missing, SourceState source, StreamingOptions options)
    {
        if (source.Problem is { } problem)
        {
            yield return $"{problem}: nobody can say whether everything is here, and where durables are.";
        }

        // The pages of a standby, or of another partition, answer as if all were well.
        if (source.Problem is null && copies.Select(static copy => copy.Name).Where(name => source.Find(name) is null).ToList() is { Count: > 0 } unlisted)
        {
            yield return $"The monitoring of the other server does not list {Name(unlisted)}: nobody can say whether everything is here, and where durables "
                + "are. It must be that of the active server.";
        }

        if (missing.Count > 0)
        {
            yield return $"Channels of the other server are not copied: {Name(missing)}. The log says why, if it is not for a moment only.";
        }

        // If all of a channel's messages have expired, nothing is left to copy.
        if (Find(static (here, there) => there.LastSeq > here.LastSequence && there.Msgs > 0) is { Count: > 0 } behind)
        {
            yield return $"Messages are still to come, in {Name(behind)}. Ask again in a moment.";
        }

        if (Find(static (here, there) => there.LastSeq < here.LastSequence) is { Count: > 0 } ahead)
        {
            yield return $"The other server has lost messages that are here, and what came to it since is not copied, in {Name(ahead)}.";
        }

        if (Find((here, there) => here.FirstSequence > there.FirstSeq && ExceedsLimits(there, options)) is { Count: > 0 } overfilled)
        {
            yield return $"max_bytes or max_msgs has dropped messages that the other server still has, in {Name(overfilled)}. Messages can count more "
                + "bytes here. Raise the limit here, and delete these copies to have them made again.";
        }

        List<string> Find(Func<ChannelStats, MonitoredChannel, bool> compare) =>
            [.. copies.Where(copy => source.Find(copy.Name) is { } other && compare(copy, other)).Select(static copy => copy.Name)];
    }

    /// <summary>Clients that would go on publishing to the other server; null if there are none.</summary>
    public static string? FindClients(SourceState source) => source.Clients.Count == 0
        ? null
        : $"Clients are connected to the other server, and what they publish there from now on is lost: {Name(source.Clients)}.";

    /// <summary>Names some of a list, and counts the rest.</summary>
    public static string Name(IReadOnlyList<string> all) =>
        string.Join(", ", all.Take(MaxNamed)) + (all.Count > MaxNamed ? $" and {all.Count - MaxNamed} more" : "");

    /// <summary>
    /// Tells this loss from that by age, which the two servers apply at different moments. The other server may have a store that counts no overhead, and the
    /// length of an encrypted payload may take two more bytes.
    /// </summary>
    private static bool ExceedsLimits(MonitoredChannel there, StreamingOptions options)
    {
        var growth = Accounting.FileOverheadBytes + (options.EncryptionKey.Length > 0 ? PayloadCipher.OverheadBytes + 2 : 0);
        return ChannelLimitsResolver.Resolve(options, there.Name).AreExceededBy(there.Msgs, there.Bytes + (ulong)(there.Msgs * growth));
    }
}
