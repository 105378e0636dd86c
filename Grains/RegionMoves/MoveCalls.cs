using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.RegionMoves.Wire;
using Bayou.Grains.Shared.Calls;
using Google.Protobuf;

namespace Bayou.Grains.RegionMoves;

/// <summary>Calls from one home of a move to the other.</summary>
internal static class MoveCalls
{
    /// <summary>Whether an exception tells of something that is out of reach or refused, and not of a fault of the program.</summary>
    public static bool IsTrouble(Exception exception) =>
        exception.IsFailedCall() || exception is IOException or InvalidDataException;

    /// <summary>Sends a request about a stream's move, and returns the answer, which may name a problem.</summary>
    public static async Task<MoveAnswer> AskAsync(this IOtherHomes homes, StreamSettings stream, MoveRequest request)
    {
        var move = stream.Move!;
        (request.Stream, request.Move) = (stream.Name, move.Id);
        return await homes.CallAsync(move.Cluster, request.ToByteArray()) is { } answer
            ? MoveAnswer.Parser.ParseFrom(answer)
            : new MoveAnswer { Problem = $"cluster {move.Cluster} does not answer" };
    }

    /// <summary>Offers a stream to its new home, or asks how far that is.</summary>
    public static Task<MoveAnswer> OfferAsync(this IOtherHomes homes, StreamSettings stream, OfferKind kind, long bytes = 0)
    {
        var offer = new Offer { Stream = StreamCodec.ToRecord(Moved(stream)), Replicas = stream.Replicas, Kind = kind, Bytes = bytes };
        return homes.AskAsync(stream, new MoveRequest { Offer = offer });
    }

    /// <summary>The settings that a moving stream is to have at its new home, where it begins as a copy.</summary>
    public static StreamSettings Moved(StreamSettings stream) => stream with
    {
        Config = stream.Move!.Config,
        Tags = stream.Move.Tags is [] ? null : stream.Move.Tags,
        Generation = stream.Generation + 1,
        IsPromoted = stream.Mirror is null,
        FirstSequence = 0,
        Version = 0,
        Move = null,
        MovedTo = string.Empty,
    };
}
