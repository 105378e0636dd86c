using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;
using Bayou.Grains.Streams;
using Bayou.Import.Blocks;
using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Importing;

/// <summary>Tells an imported mirror or source where it stands in its origins, and which of their messages it has stored and not yet acknowledged.</summary>
internal sealed class ImportedCopy(ImportedStream stream, ChannelStateMachine machine, IChannelLog log)
{
    /// <param name="source">A source in the same account.</param>
    /// <param name="last">The last message that came from it.</param>
    /// <param name="origin">Null if no such stream is imported, as for one that was in memory.</param>
    public void LinkSource(StreamSource source, LastCopied last, ImportedOrigin? origin)
    {
        // This cannot wait until the copy meets its origin: by then clients may have filled a new one beyond the position.
        if (origin is not null && FindCommonEnd(origin, last) is > 0 and var common)
        {
            var marks = new CopyMarks(origin.Incarnation, FindAcknowledged(source, origin, common), From: machine.LastSequence + 1);
            Log([.. marks.ToRecords(source.Key), new SourcePosition { Source = source.Key, Sequence = common }]);
        }
        else if (last.Sequence > 0 && (origin is null ? !stream.MayHaveOriginsElsewhere : IsReplaced(origin, last)))
        {
            Log(new CopyMarks(OriginGroups.Lost, PassedTo: 0, From: 0).ToRecords(source.Key));
        }
        else if (origin is not null && Math.Max(last.Sequence, Place(source, last.Sequence, origin)) is > 0 and var position)
        {
            // Messages of an earlier origin must not show the position.
            var from = last.Highest > position ? machine.LastSequence + 1 : 0;
            Log(new CopyMarks(origin.Incarnation, FindAcknowledged(source, origin, position), from).ToRecords(source.Key));
        }
    }

    /// <summary>A mirror that does not know its origin compares times with it, and those of the sequences that a filter skips are not the origin's.</summary>
    public void LinkMirror(StreamSource mirror, ImportedOrigin origin)
    {
        var position = machine.LastSequence;
        if (position > 0 && !IsReplaced(origin, new LastCopied(position, Identity: null, machine.LastTimestamp, Highest: 0)))
        {
            // nats-server may have gone on in a new origin. The messages before that have the sequences of others.
            var older = log.TryFindByTime(origin.Incarnation.Created, out var next) && next > machine.FirstSequence ? next - 1 : 0;
            Log(new CopyMarks(origin.Incarnation, Math.Max(older, FindAcknowledged(mirror, origin, position)), From: 0).ToRecords(OriginGroups.MirrorKey));
        }
    }

    /// <summary>
    /// Whether the position belongs to another stream of that name. The creation time alone does not show that, since older versions renew it when a stream is
    /// updated after a restart. So all messages must be newer than the copy too, and then none of them comes twice.
    /// </summary>
    private static bool IsReplaced(ImportedOrigin origin, LastCopied last) => last.Sequence > origin.Machine.LastSequence
        || (last.Identity is { Length: > 0 } && origin.Stream.Identity is { } identity
            ? last.Identity != identity
            : origin.Incarnation.Created > last.Timestamp && origin.Machine.FirstSequence <= last.Sequence
                && origin.Log.TryFindByTime(last.Timestamp + 1, out var newer) && newer <= origin.Machine.FirstSequence);

    /// <summary>
    /// Where a source goes on whose origin has lost its last messages, as in a power cut; 0 for any other. Their sequences may have been given again since,
    /// but only to messages that are newer than the last copy.
    /// </summary>
    private static ulong FindCommonEnd(ImportedOrigin origin, LastCopied last)
    {
        var isSame = last.Identity is { Length: > 0 } && origin.Stream.Identity is { } identity
            ? last.Identity == identity
            : origin.Incarnation.Created <= last.Shown;
        return !isSame || last.Shown == 0 || last.Sequence <= origin.Machine.LastSequence ? 0
            : origin.Log.TryFindByTime(last.Shown + 1, out var newer) ? newer - 1
            : origin.Machine.LastSequence;
    }

    private static ulong? FloorOf(ConsumerFile? progress) => progress?.Pending.Select(static sequence => sequence - 1).Append(progress.LastSent).Min();

    /// <summary>The ack floors of the consumers through which nats-server has read a work queue or a stream of interest; null where no file has one.</summary>
    private IEnumerable<ulong?> ListFloors(StreamSource source, ImportedOrigin origin) => source.Consumer.Length > 0
        ? origin.Stream.Consumers.Where(consumer => consumer.Settings.Name == source.Consumer).Select(static consumer => FloorOf(consumer.Progress))
        : origin.Stream.Copiers?[ImportedStream.CopierKey(stream.Source.Name, source.Filters)].Select(FloorOf) ?? [];

    /// <summary>
    /// nats-server acknowledges a message some time after it has stored it. The copy reports those behind the floor as stored, or they would stay for ever.
    /// </summary>
    private ulong FindAcknowledged(StreamSource source, ImportedOrigin origin, ulong position) =>
        ListFloors(source, origin).Select(floor => Math.Min(floor ?? position, position)).DefaultIfEmpty(position).Max();

    /// <summary>Gives a source the position that its messages do not show, and returns it; 0 for none. An ack floor knows better than the time.</summary>
    private ulong Place(StreamSource source, ulong shown, ImportedOrigin origin)
    {
        var last = origin.Machine.LastSequence;
        var after = source.Consumer.Length > 0 ? 0
            : ListFloors(source, origin).Min(static floor => (ulong?)(floor ?? 0)) is { } acknowledged ? Math.Min(acknowledged, last)
            : !GoesOnByTime(source) ? 0
            : origin.Log.TryFindByTime(machine.LastTimestamp, out var next) ? next - 1
            : last;
        if (after < source.StartSequence || after <= Math.Max(shown, machine.Sources.GetValueOrDefault(source.Name)))
        {
            return 0;
        }

        Log([new SourcePosition { Source = source.Key, Sequence = after }]);
        return after;
    }

    /// <summary>Whether no message is left that shows the position of a source, so that nats-server would go on at the stream's last time.</summary>
    private bool GoesOnByTime(StreamSource source) => source.StartSequence == 0
        && !machine.Sources.ContainsKey(source.Key) && !machine.Sources.ContainsKey(source.Name)
        && machine.LastTimestamp > source.StartTime && (machine.FirstSequence > 1 || source.StartTime > 0);

    private void Log(SourcePosition[] records) => machine.Apply(new ChannelCommand { Remove = new Remove { Remains = new Remains { Sources = { records } } } });
}

/// <summary>A stream that another one copies, with all its messages written.</summary>
internal sealed record ImportedOrigin(ImportedStream Stream, GroupId Group, ChannelStateMachine Machine, IChannelLog Log)
{
    public StreamIncarnation Incarnation => new(Group.Value, Stream.Settings.Created);
}
