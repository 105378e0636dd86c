using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>The requests that begin and end a stream's move to another cluster. The stream's leader does the rest.</summary>
internal sealed partial class StreamRequests
{
    private IMovesGrain Moves => grains.GetGrain<IMovesGrain>(0);

    /// <summary>Moves a stream for the system account: to the named cluster, or else to the nearest one that has these tags too.</summary>
    public Task<object> MoveAwayAsync(StreamSettings stream, string? cluster, IReadOnlyList<string>? tags)
    {
        var config = SettingsCodec.ConfigOf(stream);
        var placement = config.Placement ?? new Placement();
        tags = tags is null ? placement.Tags : [.. (placement.Tags ?? []).Union(tags, StringComparer.Ordinal)];
        config = config with { Placement = placement with { Cluster = cluster, Tags = tags } };
        return stream.Move is { } move ? Task.FromResult<object>(InProgress(move))
            : cluster is null ? MoveToNearestAsync(stream, config, ApiErrors.PeerRemap)
            : MoveAsync(stream, config, cluster);
    }

    /// <summary>Ends a move to another cluster, and describes the stream.</summary>
    public async Task<object> CancelMoveAsync(StreamSettings stream, bool force) => await Moves.CancelAsync(account.KeyOf(stream.Name), force) switch
    {
        { Outcome: StreamOutcome.Done, Stream: { } staying } => await DescribeChangedAsync(staying),
        { Outcome: StreamOutcome.Changed, Stream.Move: { } move } => InProgress(move),
        var refused => ErrorOf(refused),
    };

    private static ApiError InProgress(StreamMove move) =>
        ApiErrors.StreamMoveInProgress(move.Stage == MoveStage.Given ? $"it is given to cluster {move.Cluster}" : $"to cluster {move.Cluster}");

    /// <summary>An update that names this cluster ends the move. Programs repeat theirs, so one that changes nothing is no error.</summary>
    private async Task<object> UpdateMovingAsync(StreamSettings stream, StreamMove move, StreamConfig config, ReadOnlyMemory<byte> body)
    {
        if (config.Placement?.Cluster is { } named && named == ClusterName)
        {
            return (await CheckStayingAsync(stream, config) ?? await CancelMoveAsync(stream, force: false)) is ApiError error ? error
                : await FindAsync(stream.Name) is { Move: null } staying ? await UpdateAsync(staying, body)
                : InProgress(move);
        }

        return config.IsSameAs(SettingsCodec.ConfigOf(stream)) || config.IsSameAs(SettingsCodec.ConfigOf(stream with { Config = move.Config }))
            ? await DescribeAsync(stream)
            : InProgress(move);
    }

    private async Task<object> MoveToNearestAsync(StreamSettings stream, StreamConfig config, ApiError refusal)
    {
        foreach (var cluster in account.SuperCluster!.Calls.InReach.ToList())
        {
            var answer = await MoveAsync(stream, config, cluster);
            if (answer is not ApiError error || error.ErrorCode != ApiErrors.ClusterNoPeers.ErrorCode)
            {
                return answer;
            }

            // A cluster that lacks only the zones has come closest.
            refusal = error.ErrorCode == refusal.ErrorCode && error.Description.EndsWith(ApiErrors.LackOfZones, StringComparison.Ordinal) ? error : refusal;
        }

        return refusal;
    }

    private async Task<object> MoveAsync(StreamSettings stream, StreamConfig config, string target)
    {
        if (RefuseMove(account.SuperCluster!, stream, config, target) is { } refusal)
        {
            return refusal;
        }

        var moved = OwnWindow.Update(stream, SettingsCodec.ToSettings(config, stream.Channel, stream.Created), Limits);
        var move = new StreamMove { Id = string.Empty, Cluster = target, Config = moved.Config, Tags = moved.Tags ?? [] };
        return await Moves.BeginAsync(account.KeyOf(stream.Name), stream.Version, move) switch
        {
            { Outcome: StreamOutcome.Done, Stream: { } moving } => await DescribeChangedAsync(moving),
            { Outcome: StreamOutcome.NoServers, Reason: var reason } =>
                ApiErrors.ClusterNoPeers with { Description = $"the stream cannot move to cluster {target}: {reason}" },
            { Outcome: StreamOutcome.Changed, Stream.Move: { } other } => InProgress(other),
            var refused => ErrorOf(refused),
        };
    }

    private ApiError? RefuseMove(SuperCluster cluster, StreamSettings stream, StreamConfig config, string target)
    {
        var (current, key) = (SettingsCodec.ConfigOf(stream), account.KeyOf(stream.Name));
        var obstacle = ChannelMetadataKeys.HasChannel(stream) ? "it is a channel of NATS Streaming, which stays with its cluster id"
            : !stream.Allows(StreamUse.MoveAway) ? $"it is {stream.Phase.Describe()}"
            : DirectoryEntry.IsRegional(key) ? "each cluster has its own"
            : !(config with { Placement = current.Placement }).IsSameAs(current) ? "an update that moves it must change nothing but the placement"
            : cluster.Directory.View.FindObstacleToMove(key);
        return !cluster.Calls.Knows(target) ? ApiErrors.ClusterNoPeers
            : !cluster.Calls.Reaches(target) ? ApiErrors.HomeNotAvail(target)
            : config.Replicas != current.Replicas ? ApiErrors.StreamMoveAndScale
            : obstacle is null ? null
            : ApiErrors.StreamUpdate($"the stream cannot move to another cluster: {obstacle}");
    }

    private async Task<object> DescribeChangedAsync(StreamSettings changed)
    {
        var stream = AccountStreams.Shown(changed);
        await account.ReachAsync(stream.Name, stream.Version, CatalogTimeout);
        advisories.Tell(AdvisoryAction.Modify, stream.Name);
        return await DescribeAsync(stream);
    }
}
