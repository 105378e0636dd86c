using Bayou.Gateway.Settings;
using Bayou.Grains.Backups;

namespace Bayou.Hosting.Stores;

/// <summary>
/// Compares a new store with the limits of its server and of the accounts in its configuration. These limits remove nothing, and the store may be the only
/// copy of its messages, so a store beyond them is not refused.
/// </summary>
internal static class StoreLimits
{
    /// <summary>A sentence for each limit that the store exceeds with one replica of each stream.</summary>
    public static List<string> FindExcess(GatewayOptions options, IReadOnlyList<ChannelSize> sizes)
    {
        List<string> excess = [];
        foreach (var kind in sizes.Where(static size => size.IsStream).GroupBy(static size => size.IsInMemory))
        {
            var (name, limit) = kind.Key ? ("max_memory_store", options.JetStream.MaxMemoryBytes) : ("max_file_store", options.JetStream.MaxFileBytes);
            if (limit > 0 && kind.Sum(static size => size.Bytes) is var bytes && bytes > limit)
            {
                excess.Add($"The streams take {bytes} bytes, and {name} is {limit}. Raise it, or they take no publishes.");
            }
        }

        var byAccount = sizes.ToLookup(static size => size.Account, StringComparer.Ordinal);
        foreach (var account in options.Accounts)
        {
            if (account.Storage is [{ Replicas: 0 } limits])
            {
                excess.AddRange(FindExcess(account.Name, limits, [.. byAccount[account.Name]]).Distinct(StringComparer.Ordinal));
            }
        }

        return excess;
    }

    private static IEnumerable<string> FindExcess(string account, StorageLimits limits, List<ChannelSize> sizes)
    {
        if (sizes.Count > limits.MaxStreams)
        {
            yield return $"Account {account} has {sizes.Count} streams, and its limit is {limits.MaxStreams}. Raise it, or it gets no new ones.";
        }

        foreach (var quota in sizes.Select(static size => size.IsInMemory).Distinct().Select(limits.ToQuota))
        {
            var bytes = sizes.Where(size => (quota.IsOfMemory ?? size.IsInMemory) == size.IsInMemory).Sum(static size => size.Bytes);
            if (bytes > quota.MaxBytes)
            {
                yield return $"Account {account} takes {bytes} bytes, and its limit is {quota.MaxBytes}. Raise it, or its streams take no publishes.";
            }
        }
    }
}
