using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>The lists of the other clusters, as stored in this cluster's metadata, so that they survive a restart during a network split. Any thread.</summary>
internal sealed class StoredLists(IGrainFactory grains, TimeProvider time)
{
    /// <summary>The grain answers a watch within a second.</summary>
    private static readonly TimeSpan WatchTimeout = TimeSpan.FromSeconds(1.5);

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Cluster, int Part), Part> _parts = [];

    /// <summary>Parts that were fetched while the format level is too low to store them. They override the stored ones.</summary>
    private readonly Dictionary<(string Cluster, int Part), Part> _unstored = [];
    private ulong _version;

    /// <summary>Raised after a change, before the call that caused it returns.</summary>
    public Action? Changed { get; set; }

    public DirectoryEntry[] Entries
    {
        get
        {
            lock (_gate)
            {
                return [.. _unstored.UnionBy(_parts, static part => part.Key).SelectMany(static part => part.Value.Entries)];
            }
        }
    }

    private IDirectoryGrain Grain => grains.GetGrain<IDirectoryGrain>(0);

    /// <summary>The versions and digests of the parts of a cluster's list, zero for a part that was never written.</summary>
    public (ulong Version, ulong Digest)[] Describe(string cluster)
    {
        lock (_gate)
        {
            return [.. Enumerable.Range(0, Listing.PartCount).Select(part => _parts.TryGetValue((cluster, part), out var known) ? known.Stamp : default)];
        }
    }

    public bool HasUnstored(string cluster)
    {
        lock (_gate)
        {
            return _unstored.Keys.Any(key => key.Cluster == cluster);
        }
    }

    /// <summary>Applies the next change of the stored lists, or returns after a short wait.</summary>
    public async Task WatchAsync(CancellationToken stopping)
    {
        // A watch through a dead server would take ten seconds to fail, so the wait is limited. A late answer is still applied.
        var watching = TakeNextAsync();
        watching.Ignore();
        await watching.WaitAsync(WatchTimeout, time, stopping);

        async Task TakeNextAsync() => Take(await Grain.WatchAsync(Volatile.Read(ref _version)));
    }

    /// <summary>Loads everything that any server of this cluster has stored before this call.</summary>
    public async Task CatchUpAsync() => Take(await LeaderCalls.RetryAsync(time, () => Grain.ReadAsync(Volatile.Read(ref _version))));

    /// <summary>Replaces parts that still have the described versions; false if one had another.</summary>
    /// <exception cref="IOException">A part is no list of streams.</exception>
    /// <exception cref="InvalidOperationException">The format level is too low. The parts are kept in memory.</exception>
    public async Task<bool> TryPutAsync(string cluster, (ulong Version, ulong Digest)[] known, Dictionary<int, byte[]> parts)
    {
        foreach (var (part, content) in parts)
        {
            _ = part is >= 0 and < Listing.PartCount ? Listing.Read(content) : throw new IOException("a list of streams has too many parts");
        }

        try
        {
            var outcomes = await Task.WhenAll(parts.Select(part =>
                LeaderCalls.RetryAsync(time, () => Grain.PutAsync(new DirectoryRow(cluster, part.Key, known[part.Key].Version, part.Value)))));
            if (parts.Count > 0)
            {
                await CatchUpAsync();
            }

            KeepUnstored(cluster, []);
            return !outcomes.Contains(false);
        }
        catch (InvalidOperationException)
        {
            // They still differ from the stored parts, so each comparison fetches them and tries again.
            KeepUnstored(cluster, parts);
            throw;
        }
    }

    /// <summary>Replaces the parts of a cluster's list that are kept in memory; false if they were the same.</summary>
    public bool KeepUnstored(string cluster, Dictionary<int, byte[]> parts)
    {
        lock (_gate)
        {
            var former = _unstored.Where(part => part.Key.Cluster == cluster).ToList();
            if (former.Count == parts.Count
                && former.TrueForAll(part => parts.TryGetValue(part.Key.Part, out var content) && Listing.DigestOf(content) == part.Value.Stamp.Digest))
            {
                return false;
            }

            former.ForEach(part => _unstored.Remove(part.Key));
            foreach (var (part, content) in parts)
            {
                _unstored[(cluster, part)] = new Part((0, Listing.DigestOf(content)), Listing.Read(content));
            }

            Changed?.Invoke();
            return true;
        }
    }

    private void Take(DirectoryRow[] rows)
    {
        lock (_gate)
        {
            var news = Array.FindAll(rows, row => row.Version > _version);
            foreach (var row in news)
            {
                _unstored.Remove((row.Cluster, row.Part));
                _parts[(row.Cluster, row.Part)] = new Part((row.Version, Listing.DigestOf(row.Content)), Listing.Read(row.Content));
            }

            if (news.Length > 0)
            {
                // Under the lock, so that a concurrent caller that finds no change returns only after this one has taken effect.
                Changed?.Invoke();
                Volatile.Write(ref _version, news.Max(static row => row.Version));
            }
        }
    }

    private sealed record Part((ulong Version, ulong Digest) Stamp, DirectoryEntry[] Entries);
}
