using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>
/// This gateway's view of the streams that store core messages, under the cluster's names. Their subjects are subscribed in their accounts like any client's,
/// so that a publish finds its stream in the usual subject match, and a server without streams pays nothing.
/// </summary>
internal sealed partial class StreamCatalog(
    AccountTable accounts, IGrainFactory grains, Func<StreamSettings, StreamPublisher> listen, InterestScope scope, ClientGate gate, TimeProvider time,
    ILogger logger) : IDisposable
{
    /// <summary>A watch is answered within a second. One that went through a server which is gone would keep new streams unknown here for ten.</summary>
    private static readonly TimeSpan WatchTimeout = TimeSpan.FromSeconds(1.5);

    private readonly ConcurrentDictionary<string, Entry> _streams = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _known = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ILookup<string, string> _mirrors = Array.Empty<string>().ToLookup(static name => name);
    private ulong _version;
    private volatile int _level;
    private volatile int _knownLevel;
    private volatile int _wantedLevel;

    /// <summary>The accounts that have such streams, and the global account.</summary>
    public IEnumerable<string> Accounts => _streams.Keys.Select(static stream => ChannelKey.Parse(stream).Account).Append(ChannelKey.Global).Distinct();

    /// <summary>Asks leaves for the acks of a stream's consumers, until the result is disposed of.</summary>
    public Func<ChannelKey, IDisposable?> ExpectAcks { get; init; } = static _ => null;

    /// <summary>Is told which channels belong to streams that name their senders.</summary>
    public SenderPolicy? Senders { get; init; }

    /// <summary>Null for a cluster by itself.</summary>
    public SuperCluster? SuperCluster { get; init; }

    /// <summary>All streams, also those that are not served here.</summary>
    public IEnumerable<StreamSettings> All => _streams.Select(static entry => entry.Value.Stream);

    /// <summary>Completes with the next news from the cluster, which come at least once a second.</summary>
    public Task Changed => Volatile.Read(ref _changed).Task;

    /// <summary>Servers that can have replicas; 1 for a server alone.</summary>
    public int ServerCount { get; private set; } = 1;

    /// <summary>The format level that is in force, as of a moment ago.</summary>
    public int Level => _level;

    /// <summary>Completes when the cluster has told its streams.</summary>
    public Task Known => _known.Task;

    public bool HasJetStream(string account) => accounts.Find(account) is { HasJetStream: true };

    /// <summary>The mirrors of a stream, under the names that they have in its account.</summary>
    public IEnumerable<string> FindMirrors(string name) => Volatile.Read(ref _mirrors)[name];

    /// <summary>Finds a stream by name; null if this gateway does not know it.</summary>
    public StreamSettings? Find(string name) => _streams.TryGetValue(name, out var entry) ? entry.Stream : null;

    /// <inheritdoc cref="StreamPublisher.Held"/>
    public HandoverQueue? FindHeld(string name) => _streams.GetValueOrDefault(name)?.Publisher.Held;

    /// <summary>The publisher of a served stream, if it is in this account and has this subject; else null.</summary>
    public IInternalSubscriber? FindPublisher(SubjectRouter account, ReadOnlySpan<byte> name, ReadOnlySpan<byte> subject)
    {
        var key = name.Length <= 512 ? stackalloc char[name.Length] : new char[name.Length];
        if (_streams.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(key[..Encoding.UTF8.GetChars(name, key)], out var entry) && entry.Router == account)
        {
            foreach (var subscription in entry.Subscriptions)
            {
                if (Wildcards.Matches(subscription.Subject, subject))
                {
                    return entry.Publisher;
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether a format level is in force, and requests it if not. It comes into force within a second of all servers supporting it. Any thread.
    /// </summary>
    public bool WantLevel(int level)
    {
        if (_level < level)
        {
            _wantedLevel = level;
        }

        return _level >= level;
    }

    /// <summary>Whether no server of the cluster is known to be older than a format level, as of a second ago. Any thread.</summary>
    public bool IsKnownToAll(int level) => _knownLevel == 0 || _knownLevel >= level;

    /// <inheritdoc cref="CatalogUpdate.KnownLevel"/>
    public int KnownLevel => _knownLevel;

    /// <summary>Keeps the catalog up to date with the cluster's streams, until the catalog is disposed of.</summary>
    public Task FollowAsync()
    {
        var (takesRemoved, known, timeoutCount, stopping) = (true, -1, 0, _stopping.Token);
        return WatchLoop.RunAsync(WatchAsync, LogNotFollowed, time, stopping);

        async Task<bool> WatchAsync()
        {
            // A long list on a busy machine may simply take longer, so each timeout in a row doubles the next one. The first list is the longest.
            var timeout = known < 0 ? 8 * WatchTimeout : Backoff.After(timeoutCount, WatchTimeout, 8 * WatchTimeout);
            var watching = grains.GetGrain<IStreamsGrain>(0).WatchAsync(_version, known, _wantedLevel, takesRemoved);
            watching.Ignore();
            CatalogUpdate news;
            try
            {
                news = await watching.WaitAsync(timeout, time, stopping);
            }
            catch (TimeoutException)
            {
                timeoutCount++;
                throw;
            }

            timeoutCount = 0;
            Take(news);
            gate.Open();
            known = _streams.Count;

            // The last deletions may be others than those that this gateway has missed. Then only the full list helps.
            takesRemoved = news.Removed is null || known == news.Count;
            return false;
        }
    }

    /// <summary>Waits, up to the limit, until this gateway knows the given version of a stream or, for a null version, has dropped the stream.</summary>
    public async Task ReachAsync(string stream, ulong? version, TimeSpan limit)
    {
        using var deadline = new CancellationTokenSource(limit, time);
        while (version is { } wanted ? !(Find(stream)?.Version >= wanted) : Find(stream) is not null)
        {
            var changed = Changed;
            if (version is { } still ? Find(stream)?.Version >= still : Find(stream) is null)
            {
                return;
            }

            try
            {
                await changed.WaitAsync(deadline.Token);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    public void Dispose()
    {
        if (!_stopping.IsCancellationRequested)
        {
            _stopping.Cancel();
        }

        _stopping.Dispose();
    }

    private static bool IsLocalMirror(StreamSettings stream) => stream is { Mirror.IsLocal: true } && stream.Allows(StreamUse.Find);

    private void Take(CatalogUpdate news)
    {
        (_level, _knownLevel) = (Math.Max(_level, news.Level), news.KnownLevel);
        List<string> gone = news.IsComplete
            ? [.. _streams.Keys.Except(news.Changed.Select(static stream => stream.Name))]
            : [.. (news.Removed ?? []).Where(stream => Find(stream.Name)?.Version <= stream.Version).Select(static stream => stream.Name)];
        var concernsMirrors = gone.Exists(name => Find(name)?.Mirror is not null)
            || news.Changed.Any(stream => (stream.Mirror ?? Find(stream.Name)?.Mirror) is not null);
        gone.ForEach(Forget);

        foreach (var stream in news.Changed.Where(stream => Find(stream.Name)?.Version != stream.Version))
        {
            Follow(stream);
            if (stream.Phase == StreamPhase.Restoring && !_known.Task.IsCompleted)
            {
                LogRestoreNotFinished(stream.Name);
            }
        }

        if (concernsMirrors)
        {
            Volatile.Write(ref _mirrors, _streams.Select(static entry => entry.Value.Stream).Where(IsLocalMirror).ToLookup(
                static stream => ChannelKey.PrefixOf(ChannelKey.Parse(stream.Name).Account) + stream.Mirror!.Name,
                static stream => ChannelKey.Parse(stream.Name).Name,
                StringComparer.Ordinal));
        }

        SuperCluster?.Directory.Conclude();
        _version = news.Version;
        ServerCount = Math.Max(1, news.ServerCount);
        _known.TrySetResult();
        Interlocked.Exchange(ref _changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    /// <summary>
    /// Subscribes to the subjects of a new or updated stream. An updated stream keeps its publisher, which preserves the order of its messages.
    /// </summary>
    private void Follow(StreamSettings stream)
    {
        var account = accounts.GetOrAdd(ChannelKey.Parse(stream.Name).Account);
        var router = account.Router;

        // The stream stores what its account imports, also if that is an operator's account without a client here.
        _ = accounts.LoadAsync(account.Name);
        var known = _streams.GetValueOrDefault(stream.Name);
        if (known is not null && known.Router != router)
        {
            // The stream's account was deleted and created again.
            known.Router.Replace(known.Subscriptions, []);
            known = null;
        }

        var kept = known is not null && (known.Stream.Created, known.Stream.Channel) == (stream.Created, stream.Channel) ? known : null;
        kept?.Publisher.Change(stream);
        var publisher = kept?.Publisher ?? listen(stream);
        if (kept is null)
        {
            // Another stream had this name, and may still hold publishes.
            known?.Publisher.FollowMove(settings: null);
        }

        // Before the subscriptions change, so that no new publish overtakes those that were held.
        publisher.FollowMove(stream);
        var staying = (kept?.Subscriptions ?? []).ToDictionary(static old => (Encoding.UTF8.GetString(old.Subject), old.Scope));
        InterestScope[] scopes = SuperCluster is null || DirectoryEntry.IsRegional(stream.Name) ? [scope] : [scope, InterestScope.OtherDomains];
        InternalSubscription[] subscriptions =
        [
            .. from subject in (stream.Allows(StreamUse.Find) ? stream.Subjects : []).Distinct(StringComparer.Ordinal)
               from clients in scopes
               select staying.GetValueOrDefault((subject, clients))
                   ?? new InternalSubscription(Encoding.UTF8.GetBytes(subject), publisher, predicate: null, clients) { TakesImports = true },
        ];
        var former = _streams.GetValueOrDefault(stream.Name);
        var entry = new Entry(stream, router, publisher, subscriptions, ExpectAcks(ChannelKey.Parse(stream.Name)));

        // Publishes of other clusters find the stream by its entry or by its route, so one of them must be there at all times.
        if (SuperCluster is not null && former?.Stream.Allows(StreamUse.Find) == false)
        {
            _streams[stream.Name] = entry;
        }

        Replace(stream.Name, stream, router, [.. (known?.Subscriptions ?? []).Except(subscriptions)], [.. subscriptions.Except(staying.Values)]);
        publisher.OnSubscribed(subscriptions);
        if (former is not null && former.Publisher != publisher)
        {
            former.Publisher.OnGone();
        }

        if (former is not null && former.Stream.Channel != stream.Channel)
        {
            Senders?.Set(former.Stream.Channel, isOn: false);
        }

        Senders?.Set(stream.Channel, ChannelMetadataKeys.HasChannel(stream) && ChannelMetadataKeys.NamesSenders(SettingsCodec.ConfigOf(stream)));
        _streams[stream.Name] = entry;
        former?.Acks?.Dispose();
    }

    private void Replace(string stream, StreamSettings? settings, SubjectRouter router, InternalSubscription[] former, InternalSubscription[] added)
    {
        if (SuperCluster is { } cluster)
        {
            cluster.Directory.Swap(stream, settings, router, former, added);
        }
        else
        {
            router.Replace(former, added);
        }
    }

    private void Forget(string stream)
    {
        if (_streams.TryRemove(stream, out var entry))
        {
            entry.Publisher.FollowMove(settings: null);
            Replace(stream, settings: null, entry.Router, entry.Subscriptions, []);
            entry.Publisher.OnGone();
            entry.Acks?.Dispose();
            Senders?.Set(entry.Stream.Channel, isOn: false);
        }
    }

    [LoggerMessage(3201, LogLevel.Warning, "Reading the JetStream streams of the cluster failed, retrying")]
    private partial void LogNotFollowed(Exception exception);

    [LoggerMessage(3242, LogLevel.Warning,
        "The restore of stream {Stream} is not finished: it lacks messages and takes no new ones. If the restore was cut off, delete the stream and repeat it")]
    private partial void LogRestoreNotFinished(string stream);

    private sealed record Entry(
        StreamSettings Stream, SubjectRouter Router, StreamPublisher Publisher, InternalSubscription[] Subscriptions, IDisposable? Acks);
}
