using System.Collections.Concurrent;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// Fetches the lists of the other clusters, and serves this one's. Any server may do so at any time, yet an older list never replaces a newer one: the reader
/// notes the versions of its rows, the home reads its list behind a barrier, and a row is written only if its version is unchanged.
/// </summary>
internal sealed partial class ListExchange
{
    private const string ListVerb = "JS_LIST";
    private const string LookVerb = "JS_LOOK";

    /// <summary>Attempts of one comparison. An attempt is repeated when another server of this cluster has written the rows first.</summary>
    private const int MaxTries = 8;

    /// <summary>Long enough for a large list on a slow connection. A connection that is dead ends the call earlier.</summary>
    private static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Together with the wait for a claim, this stays below the five seconds that clients wait for an answer.</summary>
    public static readonly TimeSpan AnnounceTimeout = TimeSpan.FromSeconds(1.5);

    private readonly ConcurrentDictionary<string, Comparison> _comparisons = new(StringComparer.Ordinal);
    private readonly string _own;
    private readonly HomeCalls _calls;
    private readonly StoredLists _stored;
    private readonly IGrainFactory _grains;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private volatile Lazy<Listing> _listing = new(static () => new Listing([]));

    public ListExchange(string own, HomeCalls calls, StoredLists stored, IGrainFactory grains, TimeProvider time, ILogger logger)
    {
        (_own, _calls, _stored, _grains, _time, _logger) = (own, calls, stored, grains, time, logger);
        calls.Handle(ListVerb, (_, body) => AnswerAsync(DirectoryJson.Read<ListQuestion>(body)));
        calls.Handle(LookVerb, async (cluster, _) =>
        {
            await CompareAsync(cluster, isExact: true);
            return [];
        });
    }

    /// <summary>Sets this cluster's entries as this server knows them. They may be stale, and serve only to tell a reader that nothing has changed.</summary>
    public void Offer(DirectoryEntry[] own) => _listing = new(() => new Listing(own));

    /// <summary>This cluster's entries, with all changes that were made before this call.</summary>
    public async Task<IEnumerable<DirectoryEntry>> ReadOwnAsync() =>
        (await LeaderCalls.RetryAsync(_time, () => _grains.GetGrain<IDirectoryGrain>(0).ListOwnAsync()))
        .Select(stream => DirectoryEntry.Of(stream, _own)).OfType<DirectoryEntry>();

    /// <summary>
    /// Asks the clusters in reach to store this one's list, and waits briefly. A cluster that misses the announcement asks by itself within a second.
    /// </summary>
    public Task AnnounceAsync() => Task.WhenAll(_calls.InReach.Select(cluster => _calls.CallAsync(cluster, LookVerb, [], AnnounceTimeout)));

    /// <summary>Stores what has changed in a cluster's list; false if that has failed. Callers share a comparison that begins after their call.</summary>
    public Task<bool> CompareAsync(string cluster, bool isExact) =>
        _comparisons.GetOrAdd(cluster, static (name, self) => new(self, name), this).JoinAsync(isExact);

    /// <summary>Empties the list of a cluster that is gone; false if there is none.</summary>
    public async Task<bool> ForgetAsync(string cluster)
    {
        await _stored.CatchUpAsync();
        var isKnown = _stored.KeepUnstored(cluster, []);
        while (_stored.Describe(cluster) is var known && Array.Exists(known, static part => part.Digest != 0))
        {
            isKnown = true;
            await _stored.TryPutAsync(cluster, known, new Listing([]).Without(Array.ConvertAll(known, static part => part.Digest)));
        }

        _comparisons.TryRemove(cluster, out _);
        return isKnown;
    }

    private async Task<byte[]> AnswerAsync(ListQuestion question) => DirectoryJson.Write(
        !question.IsExact && _listing.Value.Digests.SequenceEqual(question.Digests) ? [] : new Listing(await ReadOwnAsync()).Without(question.Digests));

    private async Task<bool> TryCompareAsync(string cluster, bool isExact)
    {
        if (isExact)
        {
            await _stored.CatchUpAsync();
        }

        for (var tries = 0; tries < MaxTries; tries++)
        {
            // A stale "nothing has changed" would take back the parts that are only in memory, since the digests are those of the stored ones.
            var known = _stored.Describe(cluster);
            var question = DirectoryJson.Write(new ListQuestion(Array.ConvertAll(known, static part => part.Digest), isExact || _stored.HasUnstored(cluster)));
            if (await _calls.CallAsync(cluster, ListVerb, question, ListTimeout) is not { } answer)
            {
                return false;
            }

            if (await _stored.TryPutAsync(cluster, known, DirectoryJson.Read<Dictionary<int, byte[]>>(answer)))
            {
                return true;
            }
        }

        return false;
    }

    [LoggerMessage(3301, LogLevel.Warning, "The list of the streams of cluster {Cluster} cannot be stored, retrying: {Reason}")]
    private partial void LogNotStored(string cluster, string reason);

    /// <summary>One comparison with a cluster is under way at a time, and one more waits for it.</summary>
    private sealed class Comparison(ListExchange exchange, string cluster)
    {
        private readonly Lock _gate = new();
        private Task _running = Task.CompletedTask;
        private Task<bool>? _next;
        private bool _isExact;
        private string? _trouble;

        public Task<bool> JoinAsync(bool isExact)
        {
            lock (_gate)
            {
                _isExact |= isExact;
                return _next ??= RunAsync(_running);
            }
        }

        private async Task<bool> RunAsync(Task before)
        {
            await before.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            bool isExact;
            lock (_gate)
            {
                (_running, _next, isExact, _isExact) = (_next!, null, _isExact, false);
            }

            try
            {
                var isDone = await exchange.TryCompareAsync(cluster, isExact);
                _trouble = null;
                return isDone;
            }
            catch (Exception exception)
            {
                // The next comparison tries again, whatever failed. One warning for each reason is enough.
                if (exception.Message != _trouble && exception is not ObjectDisposedException)
                {
                    exchange.LogNotStored(cluster, _trouble = exception.Message);
                }

                return false;
            }
        }
    }
}
