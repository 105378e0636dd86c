using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;

namespace Bayou.Grains.Feeds;

/// <summary>
/// Mirrors another stream: the same messages with the same sequences and timestamps. If that stream is replaced, the mirror may hold the last copy of its
/// messages, so the new ones follow them, under higher sequences than their own.
/// </summary>
internal sealed class MirrorFeed(ChannelReplica channel, StreamSettings stream, UpstreamReader reader, TimeProvider time)
    : UpstreamFeed(channel, stream, reader, time)
{
    private readonly StreamCopy _copy = new(channel);

    /// <summary>The distance from the origin's sequences to the mirror's.</summary>
    private ulong _offset;

    protected override string Key => "mirror ";

    protected override async Task<(ulong After, long Timestamp)> BeginAsync(CopyMarks marks)
    {
        await _copy.BeginAsync();

        // The logged position is the one at which the mirror went on when its origin was replaced.
        var (resumed, timestamp) = await Channel.QueryAsync(machine => (machine.Sources.GetValueOrDefault(Key), machine.LastTimestamp));
        _offset = marks.From == 0 ? 0 : marks.From - 1 - resumed;
        return (_copy.Last - _offset, _copy.Last < marks.From ? 0 : timestamp);
    }

    protected override StoredMessage Convert(StoredMessage message) => Reader.Transform(message) with { Sequence = message.Sequence + _offset };

    protected override async Task<PublishVerdict[]> AppendAsync(StoredMessage[] messages)
    {
        await _copy.AppendAsync(messages);
        return [];
    }

    protected override ulong? PositionToLog(ulong passed) => null;
}
