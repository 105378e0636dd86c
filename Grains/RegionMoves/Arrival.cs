using System.Runtime.CompilerServices;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.LiveMigration;
using Bayou.Grains.Metadata;
using Bayou.Grains.RegionMoves.Wire;
using Bayou.Grains.Replicas;
using Bayou.Grains.Restores;
using Bayou.Grains.Shared.Loading;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.RegionMoves;

/// <summary>
/// One try to bring a stream from its old home, on the leader of the copy: catch up, have it held, take the rest, have it given, open it. A try may end at any
/// step, and the next one, of this leader or another, does all steps again.
/// </summary>
internal sealed class Arrival(ChannelReplica channel, StreamSettings copy, ReplicaHost host, IGrainFactory grains, IOtherHomes homes, TimeProvider time)
    : IOldStreams
{
    /// <summary>The stream is held once a round of copying has taken less than this, or only a few pages: the last round will be as short.</summary>
    private static readonly TimeSpan ShortRound = TimeSpan.FromMilliseconds(500);

    private const int FewPages = 2;

    private readonly StreamLoader _loader = StreamLoader.Resume(new ClusterStreams(host, grains, time), grains, time, copy, channel.Group.Value);
    private int _pageCount;
    private bool _isOver;

    /// <summary>The messages of the held stream; null before it is held.</summary>
    private Extent? _held;

    /// <summary>Called after each round of copying.</summary>
    public required Action OnProgress { get; init; }

    /// <summary>Whether this try has asked the old home to hold its clients up.</summary>
    public bool HasAskedToHold { get; private set; }

    /// <summary>Whether this try has all that the held stream has.</summary>
    public bool HasAll { get; private set; }

    /// <summary>Opens the stream, and returns true. If the old home has ended the move, deletes the copy instead.</summary>
    /// <exception cref="IOException">The try has failed.</exception>
    public async Task<bool> RunAsync(CancellationToken end)
    {
        try
        {
            await CatchUpAsync(end);
            var handover = await TakeRestAsync(end);
            HasAll = true;
            await AskAsync(new MoveRequest { Give = new Give { Hold = handover.State.Hold } }, end);
            await OpenAsync(StreamCodec.ToSettings(handover.Stream, copy.Channel, copy.Replicas));
            return true;
        }
        catch (IOException) when (_isOver)
        {
            // The old home also forgets a move that is complete, but only after this cluster's metadata have opened the stream.
            // The loader looks there, and spares a stream that is open.
            await _loader.AbortAsync();
            return false;
        }
    }

    public async Task<OldStream?> FindAsync(string name, CancellationToken end) =>
        ToOld(_held ?? (await AskAsync(new MoveRequest { Look = new Look() }, end)).Extent);

    public async IAsyncEnumerable<StoredMessage[]> ReadAsync(OldStream stream, ulong after, [EnumeratorCancellation] CancellationToken end)
    {
        // The next page is on its way while this one is stored.
        for (var reading = ReadPage(after); reading is not null; _pageCount++)
        {
            var page = (await reading).Page;
            reading = ReadPage(page.Last);
            if (page.Messages.Count > 0)
            {
                yield return [.. page.Messages.Select(Seal)];
            }
        }

        Task<MoveAnswer>? ReadPage(ulong from)
        {
            var asked = from < stream.State.Last ? AskAsync(new MoveRequest { Read = new Read { After = from, Until = stream.State.Last } }, end) : null;
            asked?.Ignore();
            return asked;
        }
    }

    public async IAsyncEnumerable<SequenceRange> ListRemovedAsync(OldStream stream, [EnumeratorCancellation] CancellationToken end)
    {
        var extent = _held ?? (await AskAsync(new MoveRequest { Look = new Look { WithGaps = true } }, end)).Extent;
        yield return new SequenceRange(1, extent.First - 1);
        foreach (var (first, last) in SequenceSet.Read(extent.Gaps.Span).Ranges())
        {
            yield return new SequenceRange(first, last);
        }
    }

    private OldStream ToOld(Extent extent) =>
        new(copy.Name, copy.Created, Config: string.Empty, new OldState(extent.Messages, extent.First, extent.Last, extent.LastTimestamp));

    private StoredMessage Seal(MovedMessage message) => channel.Encryption.Seal(
        new StoredMessage(message.Sequence, message.Timestamp, string.Empty, message.Headers.ToByteArray(), message.Payload.ToByteArray())
            .WithSubject(message.Subject.Span));

    private async Task<MoveAnswer> AskAsync(MoveRequest request, CancellationToken end)
    {
        end.ThrowIfCancellationRequested();
        var answer = await homes.AskAsync(copy, request).WaitAsync(end);
        _isOver |= answer.IsOver;
        return answer is { IsOver: false, Problem: "" } ? answer : throw new IOException(answer.Problem);
    }

    private async Task CopyAsync(CancellationToken end) =>
        await new MovingStream(channel, time) { KeepsIds = true }.CatchUpAsync(this, (await FindAsync(copy.Name, end))!, end);

    private async Task CatchUpAsync(CancellationToken end)
    {
        long begun;
        do
        {
            (begun, _pageCount) = (time.GetTimestamp(), 0);
            await CopyAsync(end);
            OnProgress();
        }
        while (time.GetElapsedTime(begun) > ShortRound && _pageCount > FewPages);
    }

    /// <summary>Completes when this cluster's log has all that the held stream has.</summary>
    private async Task<Handover> TakeRestAsync(CancellationToken end)
    {
        HasAskedToHold = true;
        var answer = await AskAsync(new MoveRequest { Hold = new Hold() }, end);
        var (held, handover) = (_held = answer.Extent, answer.Handover);
        await CopyAsync(end);

        // The copy lacks no message that the old home still has, so equal counts mean equal messages.
        var (copied, adopted) = await channel.QueryAsync(static machine => (new LoadCount((ulong)machine.MessageCount, machine.LastSequence), machine.Adopted));
        if (copied.Judge(new LoadCount(held.Messages, held.Last)) != LoadVerdict.Equal)
        {
            throw new IOException($"the copy has {copied}, and the stream has {held.Messages} up to {held.Last}");
        }

        if (adopted < handover.State.Hold)
        {
            SourceOffset[] sources = [.. handover.Sources.Select(static source => new SourceOffset(source.Source, source.Sequence))];
            await channel.LogSourcesAsync(stream => stream.Sources.Restore(sources));
            foreach (var consumer in handover.State.Consumers)
            {
                SavedProgress.MarkTimes(consumer, isSaved: host.Level >= FormatLevels.ConsumerTimes);
            }

            await channel.ProposeAsync(new ChannelCommand { Adopt = handover.State });
        }

        return handover;
    }

    private async Task OpenAsync(StreamSettings stream)
    {
        if (await _loader.OpenAsync(stream with { Version = copy.Version }) is { Outcome: not StreamOutcome.Done } refused)
        {
            throw new IOException(NewHome.ReasonOf(refused));
        }

        // If this is lost, the old home hears it with its next offer.
        await Task.WhenAll(homes.AskAsync(copy, new MoveRequest { Opened = new Opened() }), homes.AnnounceAsync());
    }
}
