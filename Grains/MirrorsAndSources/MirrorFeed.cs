using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Loading;
using Bayou.Grains.Streams;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>
/// Mirrors another stream: the same messages with the same sequences and timestamps. If that stream is replaced, the mirror may hold the last copy of its
/// messages, so the new ones follow them, under higher sequences than their own.
/// </summary>
internal sealed class MirrorFeed(ChannelReplica channel, StreamSettings stream, UpstreamReader reader, TimeProvider time)
    : UpstreamFeed(channel, stream, reader, time)
{
    /// <summary>The longest gap that an external origin may leave, as with a purge. Gaps are written too, and no limit of bytes counts them.</summary>
    private const ulong MaxSkipped = 1UL << 36;

    /// <summary>As for the first sequence of a new stream.</summary>
    private const ulong MaxSequence = 1UL << 62;

    private readonly StreamCopy _copy = new(channel);

    /// <summary>The distance from the origin's sequences to the mirror's.</summary>
    private ulong _offset;

    protected override string Key => OriginGroups.MirrorKey;

    protected override async Task<(ulong After, long Timestamp)> BeginAsync(CopyMarks marks)
    {
        await _copy.BeginAsync();

        // The logged position is the one at which the mirror went on when its origin was replaced.
        var (resumed, timestamp) = await Channel.QueryAsync(machine => (machine.Sources.GetValueOrDefault(Key), machine.LastTimestamp));
        _offset = marks.From == 0 ? 0 : marks.From - 1 - resumed;
        return (_copy.Last - _offset, _copy.Last < marks.From ? 0 : timestamp);
    }

    protected override StoredMessage Convert(StoredMessage message) =>
        Reader.Transform(message) with { Sequence = message.Sequence + _offset, Headers = WithoutConditions(message.Headers) };

    protected override async Task<PublishVerdict[]> AppendAsync(StoredMessage[] messages)
    {
        var first = Channel.MessageCount == 0 ? messages[0].Sequence : _copy.Last;
        if (Reader.External is not null && (messages[^1].Sequence > MaxSequence || messages[^1].Sequence - first > MaxSkipped))
        {
            const string Obstacle = "the origin skips more sequences than a mirror can";
            Reader.ShowObstacle(Obstacle);
            throw new InvalidDataException(Obstacle);
        }

        // Copied batches are not judged, since they have their sequences already. Nothing else adds messages, so the room cannot shrink meanwhile.
        var hasLimit = Stream.DiscardsNew && (Stream.MaxMessages > 0 || Stream.MaxBytes > 0 || Stream.DiscardsNewPerSubject);
        for (var stored = 0; stored < messages.Length;)
        {
            var fitting = !hasLimit ? messages.Length
                : await Channel.QueryStreamAsync(tail => tail.CountFitting(messages.AsSpan(stored), Channel.Tail!.Count, Channel.Tail.Bytes));
            if (fitting == 0)
            {
                var refused = Enumerable.Range(stored, messages.Length - stored);
                return [.. refused.Select(static place => new PublishVerdict(place, PublishRefusal.TooManyMessages))];
            }

            await _copy.AppendAsync(messages[stored..(stored + fitting)]);
            stored += fitting;
        }

        return [];
    }

    protected override ulong? PositionToLog(ulong passed) => null;

    /// <summary>Drops the expectations and the batch headers, which were meant for the origin. A block that has no other lines goes too.</summary>
    private static byte[] WithoutConditions(byte[] headers)
    {
        var lines = HeaderBlock.LinesOf(headers);
        if (lines.IndexOf("\r\nNats-Expected-"u8) < 0 && lines.IndexOf("\r\nNats-Batch-"u8) < 0)
        {
            return headers;
        }

        var rest = HeaderBlock.Rewrite(headers, "", "Nats-Expected-", "Nats-Batch-");
        return rest.AsSpan().SequenceEqual("NATS/1.0\r\n\r\n"u8) ? [] : rest;
    }
}
