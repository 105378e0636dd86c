using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.RegionMoves.Wire;
using Bayou.Grains.Replicas;
using Bayou.Grains.Restores;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Loading;

namespace Bayou.Grains.RegionMoves;

/// <summary>Answers the offer of a stream that is to move here, on any silo. The copy's leader does the rest: see <see cref="Arrival"/>.</summary>
internal sealed class NewHome(ReplicaHost host, IGrainFactory grains, IOtherHomes homes, TimeProvider time)
{
    private IStreamsGrain Streams => grains.GetGrain<IStreamsGrain>(0);

    /// <summary>The reason for a refused change of a stream, as the end of a sentence.</summary>
    public static string ReasonOf(StreamChange change) => change.Outcome switch
    {
        StreamOutcome.CaseClash => "the new home has a stream of this name in other upper and lower case",
        StreamOutcome.SubjectsTaken => "another stream of the new home has its subjects",
        StreamOutcome.TooMany => "the new home has reached its limit of streams",
        StreamOutcome.NoServers => "too few servers of the new home suit its replicas",
        StreamOutcome.NoZones => "too few zones of the new home suit its replicas, server tag not unique",
        StreamOutcome.Unavailable => change.Reason,
        _ => "the copy at the new home has changed",
    };

    /// <exception cref="IOException">The stream is refused.</exception>
    public async Task<MoveAnswer> AnswerAsync(string cluster, MoveRequest request)
    {
        var (offer, name) = (request.Offer, request.Stream);
        var offered = offer.Stream?.Name == name
            ? StreamCodec.ToSettings(offer.Stream, StreamChannels.ChannelOf(name), offer.Replicas)
            : throw new IOException("the offer names two streams");
        var present = await LeaderCalls.RetryAsync(time, () => Streams.FindAsync(name));
        switch (present)
        {
            case { Phase: StreamPhase.Arriving } copy when copy.Move?.Id == request.Move:
                var stats = await LeaderCalls.RetryAsync(time, () => grains.GetStream(copy.Channel).InspectAsync(new StreamQuestion()));
                return new MoveAnswer { Copied = stats?.LastSequence ?? 0, Problem = stats?.Origins.FirstOrDefault()?.Trouble ?? string.Empty };
            case { Phase: not StreamPhase.Arriving } open
                when offer.Kind == OfferKind.Given && open.Created == offered.Created && open.Generation >= offered.Generation:
                return new MoveAnswer { IsOpen = true };
            case var _ when offer.Kind == OfferKind.Given:
                throw new IOException("the new home has neither the copy nor the stream; the data stay here until the move is cancelled by force");
            case { } other when other.Allows(StreamUse.Find):
                throw new IOException("the new home has a stream of this name");
            case not null when offer.Kind == OfferKind.Copy:
                throw new IOException("the new home has yet to delete what an earlier move has left");
        }

        if ((await host.RequireLevelAsync(FormatLevels.SuperClusters) ?? await homes.CheckAsync(offered)) is { } problem)
        {
            throw new IOException(problem);
        }

        var wanted = offered.ForMove() with
        {
            IsArriving = true,
            Generation = offered.Generation,
            Fork = offered.Fork,
            Move = new() { Id = request.Move, Cluster = cluster },
        };

        // What an earlier move has left takes the name and the room for a few seconds more, so only the servers can be checked now.
        var change = present is null ? await BeginAsync(offer, offered, wanted) : await Streams.CheckAsync(wanted);
        return change.Outcome == StreamOutcome.Done ? new MoveAnswer() : throw new IOException(ReasonOf(change));
    }

    private async Task<StreamChange> BeginAsync(Offer offer, StreamSettings offered, StreamSettings copy)
    {
        var streams = new ClusterStreams(host, grains, time);
        var (loader, room) = (new StreamLoader(streams, grains, time, offered), (await streams.FindRoomAsync(offered)).Bytes);
        return offer.Kind == OfferKind.Check ? await loader.CheckAsync(offer.Bytes, room) : await loader.BeginCopyAsync(copy, offer.Bytes, room);
    }
}
