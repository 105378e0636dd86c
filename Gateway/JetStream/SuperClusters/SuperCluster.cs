using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Settings;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// One JetStream over several clusters. Each stream has one home cluster, and the clusters share a directory of names, not a log: a cluster that is cut off
/// keeps all of its own streams, and goes on making new ones.
/// </summary>
internal sealed partial class SuperCluster
{
    /// <summary>How often the lists are compared, for changes whose announcement was lost.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>How long after its start a server holds requests for unknown streams, while it has yet to hear from a configured cluster.</summary>
    private static readonly TimeSpan Introduction = TimeSpan.FromSeconds(2.5);

    private readonly TaskCompletionSource _introduced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SuperClusterMesh _mesh;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    public SuperCluster(
        SuperClusterMesh mesh, AccountTable accounts, IGrainFactory grains, PublishBacklog backlog, Func<bool> isServing, CurrentSettings settings,
        string? domain, TimeProvider time, ILogger logger)
    {
        (_mesh, _time, _logger) = (mesh, time, logger);
        Calls = new HomeCalls(mesh, isServing, settings, time);
        Stored = new StoredLists(grains, time);
        Exchange = new ListExchange(Name, Calls, Stored, grains, time, logger);
        Publishes = new PublishRoutes(accounts, Calls, backlog, domain, time);
        Directory = new StreamDirectory(Name, Stored, Exchange, Publishes);
        Names = new NameClaims(Directory, Exchange, Calls, grains, time);
        Usage = new RemoteUsage(Directory, Calls, grains, time);
    }

    /// <summary>The name of this server's cluster.</summary>
    public string Name => _mesh.Name;

    public HomeCalls Calls { get; }

    public StoredLists Stored { get; }

    public ListExchange Exchange { get; }

    public PublishRoutes Publishes { get; }

    public StreamDirectory Directory { get; }

    public NameClaims Names { get; }

    public RemoteUsage Usage { get; }

    /// <summary>Completes when the stored lists are known here.</summary>
    public Task Loaded => _loaded.Task;

    /// <summary>Completes when this server has compared its lists with the configured clusters, or has waited a moment for them.</summary>
    public Task Introduced => _introduced.Task;

    private TimeSpan Pause => CallTimes.Of(_time).LongestPause;

    /// <summary>The cluster that has a stream which this one does not serve; null if it is served here, or does not exist.</summary>
    public string? FindHome(string key) => Publishes.Find(key)?.Home;

    /// <summary>Orders clusters by their distance: this one first, those out of reach last.</summary>
    public IEnumerable<T> NearestFirst<T>(IEnumerable<T> items, Func<T, string> clusterOf)
    {
        List<string> order = [Name, .. Calls.InReach];
        return items.OrderBy(item => (uint)order.IndexOf(clusterOf(item)));
    }

    /// <summary>Keeps the directory up to date until it is stopped. Call once the grains can be called.</summary>
    public async Task FollowAsync(CancellationToken stopping)
    {
        var loops = Task.WhenAll(WatchAsync(stopping), CompareAsync(stopping), IntroduceAsync(stopping));
        await loops.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stopping.IsCancellationRequested)
        {
            await loops;
        }
    }

    private async Task WatchAsync(CancellationToken stopping)
    {
        await WatchLoop.RunAsync(FollowAsync, LogNotFollowed, _time, stopping);
        stopping.ThrowIfCancellationRequested();

        async Task<bool> FollowAsync()
        {
            await (Loaded.IsCompleted ? Stored.WatchAsync(stopping) : Stored.CatchUpAsync().WaitAsync(stopping));
            _loaded.TrySetResult();
            return false;
        }
    }

    private async Task CompareAsync(CancellationToken stopping)
    {
        await Loaded.WaitAsync(stopping);
        _mesh.Changed += Compare;
        try
        {
            for (string[] apart = []; ; apart = WarnOfApart(apart))
            {
                await Task.Delay(Interval, _time, stopping);
                Compare();
            }
        }
        finally
        {
            _mesh.Changed -= Compare;
        }

        void Compare() => _ = CompareAllAsync();
    }

    /// <summary>
    /// Returns the clusters that have left this domain and are still listed, and logs the new ones. Their names stay taken, since the regions of one JetStream
    /// get a new domain one after the other.
    /// </summary>
    private string[] WarnOfApart(string[] known)
    {
        string[] apart = [.. _mesh.Clusters.Select(static cluster => cluster.Name)
            .Where(name => Calls.FindApart(name) is not null && Directory.View.Entries.Any(entry => entry.Home == name))];
        foreach (var cluster in apart.Except(known, StringComparer.Ordinal))
        {
            LogApart(cluster, $"$JS.API.META.FORGET.{cluster}");
        }

        return apart;
    }

    /// <summary>
    /// Fetches the other clusters' lists at the start, since programs that start with their servers create their streams in all regions at once.
    /// </summary>
    private async Task IntroduceAsync(CancellationToken stopping)
    {
        using var deadline = new CancellationTokenSource(Introduction, _time);
        await using var late = deadline.Token.Register(() => _introduced.TrySetResult());
        await Loaded.WaitAsync(stopping);
        while (!Introduced.IsCompleted && (Calls.AreSomeUnmet || (await CompareAllAsync().WaitAsync(stopping)).Contains(false)))
        {
            await Task.Delay(Pause, _time, stopping);
        }

        _introduced.TrySetResult();
    }

    private Task<bool[]> CompareAllAsync() => Task.WhenAll(Calls.InReach.Select(cluster => Exchange.CompareAsync(cluster, isExact: false)));

    [LoggerMessage(3302, LogLevel.Warning, "Reading the stored streams of other clusters failed, retrying")]
    private partial void LogNotFollowed(Exception exception);

    [LoggerMessage(3304, LogLevel.Warning, "Cluster {Cluster} has another JetStream domain by now, and its streams count as out of reach. "
        + "Give both clusters the same domain, or free the names of these streams by a request to {Subject} in the system account")]
    private partial void LogApart(string cluster, string subject);
}
