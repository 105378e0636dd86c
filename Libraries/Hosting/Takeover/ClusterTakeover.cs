using Bayou.Gateway.Accounts;
using Bayou.Gateway.Peers.Routes;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Import;
using Bayou.Import.JetStream;
using Bayou.Import.JetStreamCluster;
using Bayou.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Hosting.Takeover;

/// <summary>
/// One server's part in the takeover of a cluster. One of them reads the files of all, and makes the only store, as a cluster of one. The others lend it their
/// files, and then join it with empty stores and get their replicas from it. So there is one moment at which the streams appear, whole, for all servers.
/// A lender notes the id of that cluster before it has a store, and so can become part of no other.
/// </summary>
internal sealed class ClusterTakeover
{
    private const int LooksPerAnnouncement = 10;

    /// <summary>A server that has joined a cluster later does not know of its takeover. The routes bring the others within so many looks.</summary>
    private const int LooksForWitness = 50;

    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ReminderPause = TimeSpan.FromSeconds(30);

    /// <summary>How long a server waits for others that may be in another region, from where no route will ever bring them.</summary>
    private static readonly TimeSpan RegionPatience = TimeSpan.FromMinutes(1);

    private readonly ServerOptions _options;
    private readonly LocalFiles _files;
    private readonly TakeoverPeers _peers;

    private ClusterTakeover(ServerOptions options, LocalFiles files, TakeoverPeers peers) => (_options, _files, _peers) = (options, files, peers);

    /// <summary>Describes this server to the others; the host must have it before its routes start.</summary>
    public IRouteInfoExtension Description => _peers;

    /// <summary>Null unless the files are those of a server in a cluster, and this server is to be in one too.</summary>
    /// <exception cref="SourceException">The others could not tell which server this one is.</exception>
    public static ClusterTakeover? Of(ServerOptions options, LocalFiles files)
    {
        if (options.Peers is not { ByRoutes: true } || StoreTakeover.Open(files, options, static _ => { }) is not { IsOfCluster: true } directory)
        {
            return null;
        }

        if (options.Gateway.ServerName is not { Length: > 0 } name)
        {
            throw new SourceException($"{files.Name} is of a server in a cluster. Set the server_name that nats-server had, by which the others know it.");
        }

        var regions = options.Gateway.SuperCluster;
        var places = regions.IsUsed ? NatsCluster.FindPlaces(directory) : null;
        return new ClusterTakeover(options, files, new TakeoverPeers(name, NatsCluster.PeersOf(directory), options.Takeover.Without, RoomOf(options))
        {
            Homes = places is null ? null : ServerHomes.Of(places, regions, options.Takeover.Elsewhere),
        });
    }

    /// <summary>Completes when this server may start: on the store that it has made, or on an empty one with which it joins.</summary>
    /// <param name="host">The services of a host that has the server's routes.</param>
    /// <param name="log">Takes what happens.</param>
    /// <param name="cancellation">Ends the takeover, and leaves no store.</param>
    /// <exception cref="SourceException">The files are refused, or are those of a region that cannot tell its streams.</exception>
    public async Task RunAsync(IServiceProvider host, TakeoverLog log, CancellationToken cancellation)
    {
        try
        {
            await TakePartAsync(host, log, cancellation);
        }
        catch (Exception exception) when (exception is SourceException or (IOException and not StoreInUseException) or UnauthorizedAccessException)
        {
            // Otherwise the others would only see that this server is gone, and advise to go on without it. Its routes are flushed when they close.
            _peers.Refusal = exception.Message;
            host.GetRequiredService<RouteMesh>().Announce();
            throw;
        }
    }

    private static long RoomOf(ServerOptions options) => new DriveInfo(new MissingFolders(options.Streaming.Directory).Base).AvailableFreeSpace;

    private async Task TakePartAsync(IServiceProvider host, TakeoverLog log, CancellationToken cancellation)
    {
        var (mesh, time) = (host.GetRequiredService<RouteMesh>(), host.GetRequiredService<TimeProvider>());
        await using var target = new StagedStore(_options.Streaming.Directory);
        using var exchange = new FileExchange(host.GetRequiredService<AccountTable>(), _peers.Name, _files);
        using var timer = new PeriodicTimer(LookPause, time);
        var (looks, told, toldAt) = (0, "", time.GetTimestamp());
        var waitsSince = toldAt;
        long? lackingSince = null;

        // The note of a store that was removed.
        TakeoverNote.Delete(_options.Streaming.Directory);
        while (await timer.WaitForNextTickAsync(cancellation) && _peers.Met is null)
        {
            var outlook = _peers.Look();

            // A route that cannot be reached leads to a server of this cluster, which may be the missing one.
            var isInVain = _options.Gateway.SuperCluster.IsUsed && outlook.MayWaitForOtherRegions && mesh.Survey().Failures.Count == 0;
            lackingSince = isInVain ? lackingSince ?? time.GetTimestamp() : null;
            if (lackingSince is { } since && time.GetElapsedTime(since) >= RegionPatience)
            {
                throw new SourceException(
                    $"Some of the {_peers.Count} servers that shared this JetStream have not come over the routes in a minute, and nothing was written. "
                        + "Without them this region cannot be sure of its streams. If they are of this cluster, start them together. If they are of other "
                        + "regions and have no streams, name them in bayou { takeover { elsewhere: [ NAME ] } }. Otherwise bring the directories of all "
                        + $"regions to one machine, and run \"bayou import --region {_options.Gateway.SuperCluster.Name}\" with a --from for each.");
            }

            // Again and again, since a route that is being made at that moment misses the news.
            if (outlook.Reader != _peers.Announced || ++looks % LooksPerAnnouncement == 0)
            {
                _peers.Announced = outlook.Reader;
                mesh.Announce();
            }

            var others = outlook.Lenders.Keys.ToList();
            var obstacle = outlook.Obstacle ?? (others.Find(server => !exchange.Reaches(server)) is { } silent ? $"for {silent} to offer its files" : null);
            if (obstacle is null && await TryTakeOverAsync(outlook, exchange, target, log, cancellation))
            {
                return;
            }

            if (obstacle is not null && (obstacle != told || time.GetElapsedTime(toldAt) >= ReminderPause))
            {
                waitsSince = obstacle == told ? waitsSince : time.GetTimestamp();
                (told, toldAt) = (obstacle, time.GetTimestamp());
                var advice = outlook.AdviseAfter(time.GetElapsedTime(waitsSince));
                log.Tell(string.Join("; ", mesh.Survey().Failures.Prepend($"Takeover of the cluster: waiting {obstacle}{advice}")));
            }
        }

        for (var waited = 0; waited < LooksForWitness && _peers.Met is not { IsTakenOver: true }; waited++)
        {
            await timer.WaitForNextTickAsync(cancellation);
        }

        if (_peers.Met is not { IsTakenOver: true } cluster)
        {
            throw new SourceException(
                $"The streams of nats-server in {_files.Name} are not read: the routes lead to a cluster of Bayou that has other streams. Nothing is merged. "
                    + "To take them over, stop the servers of that cluster. To join it without them, move them out of the way.");
        }

        TakeoverNote.Write(_options.Streaming.Directory, _files, cluster.Awaited);
        log.Tell("The streams of the cluster have been taken over. This server joins it, and gets its replicas from there");
    }

    private async Task<bool> TryTakeOverAsync(
        TakeoverOutlook outlook, FileExchange exchange, StagedStore target, TakeoverLog log, CancellationToken cancellation)
    {
        try
        {
            IStoreFiles[] servers = [_files, .. outlook.Lenders.Keys.Select(server => exchange.FilesOf(server, cancellation))];
            var takeover = new StoreTakeover(_options, log)
            {
                LenderRoom = outlook.Lenders,
                OtherRegions = outlook.HasOtherRegions ? ServerHomes.OtherRegionsOf(_options.Gateway.SuperCluster) : [],
                HasAllReplicas = !outlook.GivesUpServers,
            };
            await takeover.RunAsync(servers, target, TakeoverOccasion.StartOfCluster, cancellation);
            return true;
        }
        catch (TimeoutException exception)
        {
            log.Warn($"The takeover begins again when all servers are there: {exception.Message}");
            target.Discard();
            return false;
        }
    }
}
