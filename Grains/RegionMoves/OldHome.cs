using System.Buffers;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.RegionMoves.Wire;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Loading;
using Google.Protobuf;

namespace Bayou.Grains.RegionMoves;

/// <summary>
/// The steps of a move in the cluster that the stream leaves, on any of its silos. Each step changes the stream's settings only if they still have the version
/// that it has read, so a move is either given away or ended, never both.
/// </summary>
internal sealed class OldHome(ReplicaHost host, IGrainFactory grains, IOtherHomes homes, TimeProvider time)
{
    /// <summary>A page ends with the first excerpt that reaches this size. Clients' messages wait behind it on the connection.</summary>
    private const int PageBytes = 640 * 1024;

    /// <summary>Tries of a cancellation, which the other steps of the move may overtake.</summary>
    private const int MaxTries = 5;

    private string IdPrefix => $"{host.Cluster:N}.";

    /// <inheritdoc cref="IMovesGrain.BeginAsync"/>
    public async Task<StreamChange> BeginAsync(string name, ulong version, StreamMove move)
    {
        if (await host.RequireLevelAsync(FormatLevels.SuperClusters) is { } obstacle)
        {
            return new StreamChange(StreamOutcome.Unavailable, Reason: obstacle);
        }

        if (await FindAsync(name) is not { } stream)
        {
            return new StreamChange(StreamOutcome.NotFound);
        }

        if (!stream.Allows(StreamUse.MoveAway) || stream.Version != version)
        {
            return new StreamChange(StreamOutcome.Changed, stream);
        }

        var stats = await AskLeaderAsync(stream, static grain => grain.InspectAsync(new StreamQuestion()));
        stream = stream with { Move = move with { Id = $"{IdPrefix}{version}" } };
        return await homes.OfferAsync(stream, OfferKind.Check, long.CreateSaturating(stats?.Bytes ?? 0)) is { Problem.Length: > 0 } refusal
            ? new StreamChange(StreamOutcome.NoServers, Reason: refusal.Problem)
            : new StreamChange(await TryChangeAsync(stream) ? StreamOutcome.Done : StreamOutcome.Changed, await FindAsync(name));
    }

    /// <inheritdoc cref="IMovesGrain.CancelAsync"/>
    public async Task<StreamChange> CancelAsync(string name, bool force)
    {
        for (var tries = 0; ; tries++)
        {
            if (await FindAsync(name) is not { Phase: StreamPhase.Leaving or StreamPhase.Held, Move: { } move } stream)
            {
                return new StreamChange(StreamOutcome.NoMove);
            }

            if (tries == MaxTries || (move.Stage == MoveStage.Given && !force))
            {
                return new StreamChange(StreamOutcome.Changed, stream);
            }

            // If the new home has opened the stream after all, the fork shows the two as a conflict, wherever either moves next.
            var staying = move.Stage == MoveStage.Given ? stream with { Generation = stream.Generation + 1, Fork = stream.Generation + 1 } : stream;
            if (await TryChangeAsync(staying with { Move = null }))
            {
                return new StreamChange(StreamOutcome.Done, await FindAsync(name));
            }
        }
    }

    /// <summary>Opens a held stream again, unless it has been given away meanwhile.</summary>
    public Task<bool> ReleaseAsync(StreamSettings held) => TryChangeAsync(held with { Move = held.Move! with { Stage = MoveStage.Copying } });

    /// <summary>Sends clients on to the new home, which has said that the stream is open there.</summary>
    public Task<bool> LeaveAsync(StreamSettings given) => TryChangeAsync(given with { MovedTo = given.Move!.Cluster });

    /// <summary>Answers a request of the new home.</summary>
    /// <exception cref="IOException">The request cannot be served now.</exception>
    public async Task<MoveAnswer> AnswerAsync(string cluster, MoveRequest request)
    {
        if (await FindAsync(request.Stream) is not { Phase: not StreamPhase.Arriving, Move: { } move } stream
            || (move.Id, move.Cluster) != (request.Move, cluster))
        {
            // A cluster that has lost its data knows no move either, and then the copy may be all that is left.
            return request.Move.StartsWith(IdPrefix, StringComparison.Ordinal)
                ? new MoveAnswer { IsOver = true }
                : throw new IOException("the old home was set up again and does not know the move; the copy stays until it is deleted");
        }

        // Copying may take hours, in which clients are free to create streams. Conflicts are checked each round, so most show before publishes are paused.
        if (request.StepCase != MoveRequest.StepOneofCase.Read && move.Stage != MoveStage.Given && homes.FindObstacle(stream.Name) is { } obstacle)
        {
            throw new IOException(obstacle);
        }

        return request.StepCase switch
        {
            MoveRequest.StepOneofCase.Look => new MoveAnswer { Extent = await LookAsync(stream, request.Look.WithGaps) },
            MoveRequest.StepOneofCase.Read => new MoveAnswer { Page = await ReadAsync(stream, request.Read) },
            MoveRequest.StepOneofCase.Hold => await HoldAsync(stream),
            MoveRequest.StepOneofCase.Give when move.Stage == MoveStage.Given => new MoveAnswer(),
            MoveRequest.StepOneofCase.Give => move.Stage == MoveStage.Held && stream.Version == request.Give.Hold
                && await TryChangeAsync(stream with { Move = move with { Stage = MoveStage.Given, Hold = stream.Version } })
                    ? new MoveAnswer()
                    : throw new IOException("the handover took too long, and the stream is open again at its old home"),
            MoveRequest.StepOneofCase.Opened when move.Stage == MoveStage.Given =>
                new MoveAnswer { IsOpen = stream.Phase == StreamPhase.Left || await LeaveAsync(stream) },
            _ => throw new IOException("the old home does not know this step of a move"),
        };
    }

    private static IOException Deleted() => new("the stream was deleted at its old home");

    private static Extent ExtentOf(ChannelStateMachine machine)
    {
        var (gaps, written) = (machine.Removed, new ArrayBufferWriter<byte>());
        foreach (var range in machine.Deleted.Ranges.Concat(machine.Lost.Ranges))
        {
            gaps.Add(range.First, range.Last);
        }

        gaps.WriteTo(written);
        return new Extent
        {
            First = machine.FirstSequence,
            Last = machine.LastSequence,
            LastTimestamp = machine.LastTimestamp,
            Messages = machine.LastSequence + 1 - machine.FirstSequence - gaps.Count,
            Gaps = UnsafeByteOperations.UnsafeWrap(written.WrittenMemory),
        };
    }

    private Task<StreamSettings?> FindAsync(string name) => LeaderCalls.RetryAsync(time, () => grains.GetGrain<IStreamsGrain>(0).FindAsync(name));

    private Task<T> AskLeaderAsync<T>(StreamSettings stream, Func<IStreamGrain, Task<T>> ask) =>
        LeaderCalls.RetryAsync(time, () => ask(grains.GetStream(stream.Channel)));

    /// <summary>False if the settings no longer have the version of the changed ones.</summary>
    private async Task<bool> TryChangeAsync(StreamSettings changed) =>
        await host.Metadata.UpdateStreamAsync(changed) is { Error: null, StreamOutcome: StreamOutcome.Done };

    /// <summary>Each round pins what it is to copy, in place of the round before. Null while a server of this cluster knows no pins.</summary>
    private string? PinOf(StreamSettings stream) =>
        host.Services.Level.KnownByAll(host.Services.Peers.Current.Silos.Keys) >= FormatLevels.Moments ? stream.Move!.Id : null;

    private async Task<Extent> LookAsync(StreamSettings stream, bool withGaps)
    {
        if (!withGaps)
        {
            var stats = await AskLeaderAsync(stream, grain => grain.InspectAsync(new StreamQuestion(Pin: PinOf(stream)))) ?? throw Deleted();
            return new Extent { First = stats.FirstSequence, Last = stats.LastSequence, LastTimestamp = stats.LastTimestamp, Messages = (ulong)stats.Messages };
        }

        var group = host.Registry.PlacementOf(new ChannelName(stream.Channel))?.Group ?? throw Deleted();
        var state = await LeaderCalls.RetryAsync(time, () => grains.GetChannel(stream.Channel).CaptureAsync(group.Value)) ?? throw Deleted();
        return ExtentOf(ChannelStateMachine.Restore(state.Bytes.Span));
    }

    private async Task<Page> ReadAsync(StreamSettings stream, Read request)
    {
        var (page, bytes, standIns) = (new Page { Last = request.After }, 0, new StandIns());
        var pin = PinOf(stream);
        while (bytes < PageBytes && page.Last < request.Until)
        {
            var excerpt = pin is null ? null : await LeaderCalls.RetryAsync(time, () => grains.GetChannel(stream.Channel).ReadPinnedAsync(pin, page.Last));
            if (excerpt is null || excerpt.Last <= page.Last)
            {
                // The pin has ended, or has stayed with another leader. What changes meanwhile is put right by the next round, and none does in the last.
                var wanted = new ExcerptRequest(page.Last, Since: 0, Filters: [], Copier: string.Empty) { WantsGoneIds = true };
                (pin, excerpt) = (null, await AskLeaderAsync(stream, grain => grain.CopyAsync(wanted)) ?? throw Deleted());
            }

            foreach (var message in standIns.Mix(excerpt.Messages, excerpt.GoneIds ?? []).Select(Open))
            {
                page.Messages.Add(message);
                bytes += message.CalculateSize();
            }

            page.Last = excerpt.Last > page.Last ? excerpt.Last : throw new IOException("the old home has lost messages that it had");
        }

        return page;
    }

    private MovedMessage Open(StoredMessage message) => new()
    {
        Sequence = message.Sequence,
        Timestamp = message.Timestamp,
        Subject = UnsafeByteOperations.UnsafeWrap(message.EncodeSubject()),
        Headers = ByteString.CopyFrom(message.IsEncrypted ? host.Registry.Encryption.OpenHeaders(message.Headers) : message.Headers),
        Payload = host.Registry.Encryption.TryOpenPayload(message.Payload, message.IsEncrypted, out var payload)
            ? ByteString.CopyFrom(payload)
            : throw new IOException($"message {message.Sequence} is encrypted with a key that the old home lacks"),
    };

    /// <summary>The settings come first, so that gateways keep publishes back before the leader would refuse them.</summary>
    private async Task<MoveAnswer> HoldAsync(StreamSettings stream)
    {
        if (stream.Move is { Stage: MoveStage.Copying } copying)
        {
            await TryChangeAsync(stream with { Move = copying with { Stage = MoveStage.Held, HoldCount = copying.HoldCount + 1 } });
            stream = await FindAsync(stream.Name) is { Phase: StreamPhase.Held } held && held.Move!.Id == copying.Id
                ? held
                : throw new IOException("the move has changed at the old home");
        }

        var hold = stream.Move!.Stage == MoveStage.Given ? stream.Move.Hold : stream.Version;
        var state = await AskLeaderAsync(stream, grain => grain.HoldAsync(hold)) ?? throw new IOException("messages kept coming while the stream was held");
        var stats = await AskLeaderAsync(stream, grain => grain.InspectAsync(new StreamQuestion(WantsMemory: true, Pin: PinOf(stream)))) ?? throw Deleted();
        var machine = ChannelStateMachine.Restore(state.Bytes.Span);
        return new MoveAnswer
        {
            Extent = ExtentOf(machine),
            Handover = new Handover
            {
                State = new Adopt
                {
                    Hold = hold,

                    // The new home may have older servers, and decides itself whether the times are saved.
                    Consumers = { machine.Consumers.Select(static consumer => SavedProgress.MarkTimes(consumer.ToMovedRecord(), isSaved: false)) },
                    Schedules = { machine.Schedules.ToRecords() },
                },
                Sources = { stats.Memory!.Sources.Select(static source => new SourcePosition { Source = source.Source, Sequence = source.Sequence }) },
                Stream = StreamCodec.ToRecord(MoveCalls.Moved(stream)),
            },
        };
    }
}
