using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.RegionMoves.Wire;
using Bayou.Grains.Replicas;
using Bayou.Replication;
using Google.Protobuf;
using Orleans.Concurrency;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.RegionMoves;

/// <summary>Takes the requests of clients and of other clusters that concern moves.</summary>
[Reentrant]
[StatelessWorker(1)]
[GrainType("moves")]
public sealed partial class MovesGrain(ReplicaHost host, IGrainFactory grains, IOtherHomes homes, TimeProvider time, ILogger<MovesGrain> logger)
    : Grain, IMovesGrain
{
    private readonly OldHome _old = new(host, grains, homes, time);
    private readonly NewHome _new = new(host, grains, homes, time);

    public Task<StreamChange> BeginAsync(string name, ulong version, StreamMove move) => ChangeAsync(() => _old.BeginAsync(name, version, move));

    public async Task<StreamChange> CancelAsync(string name, bool force)
    {
        var change = await ChangeAsync(() => _old.CancelAsync(name, force));
        if (change.Outcome == StreamOutcome.Done)
        {
            LogCancelled(name);
        }

        return change;
    }

    public async Task<byte[]> AnswerAsync(string cluster, byte[] request)
    {
        try
        {
            var asked = MoveRequest.Parser.ParseFrom(request);
            return (await (asked.Offer is null ? _old.AnswerAsync(cluster, asked) : _new.AnswerAsync(cluster, asked))).ToByteArray();
        }
        catch (Exception exception) when (MoveCalls.IsTrouble(exception))
        {
            return new MoveAnswer { Problem = exception.Message }.ToByteArray();
        }
    }

    private static async Task<StreamChange> ChangeAsync(Func<Task<StreamChange>> change)
    {
        try
        {
            return await change();
        }
        catch (ReplicaUnavailableException exception)
        {
            return new StreamChange(StreamOutcome.Unavailable, Reason: exception.Message);
        }
    }

    [LoggerMessage(2466, LogLevel.Information, "Stream {Stream} stays here: its move is cancelled")]
    private partial void LogCancelled(string stream);
}
