using System.Buffers;
using System.Runtime.CompilerServices;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// How a new leader reads its stream from the log, in two steps. The ids of the duplicate window are at the end of the log and quick to read: an early tail has
/// only these, and accepts the publishes that need nothing more. The subjects are those of the whole log; the full tail then takes over from the early one.
/// Both steps read a sealed segment's <see cref="SegmentIndex"/> instead of its messages, where it has one.
/// </summary>
internal sealed partial class StreamTail
{
    private const ulong ManyIds = 200_000;

    /// <summary>Messages that are sorted at a time for an index: few enough to stay in the processor's cache.</summary>
    private const int SortedPerIndex = 1 << 15;

    /// <summary>Subjects that went over their message limit while the stream was being read.</summary>
    private readonly Queue<byte[]> _overfull = new();

    /// <summary>The messages that an early tail has accepted; null for a tail that knows all subjects.</summary>
    private EarlyMessages? _early;

    /// <summary>Makes the early tail of a log that ends at <paramref name="last"/>; on any one thread.</summary>
    public static async Task<StreamTail> ReadIdsAsync(
        StreamSettings settings, IChannelLog log, ulong last, long now, IReplicaScheduler scheduler, int maxIds = MessageIds.MaxCount)
    {
        var tail = new StreamTail(settings) { _early = new EarlyMessages() };
        var since = tail.HasWindow ? now - tail.WindowNanoseconds : long.MaxValue;
        using var reader = log.OpenTrimmed(since);

        // Where every message has an id, the newest messages have all the ids that are remembered. Two threads read them if they are many.
        var oldest = reader.NextSequence;
        var newest = Math.Max(oldest, last - Math.Min(last, (ulong)maxIds - 1));
        var middle = last > newest + ManyIds ? newest + ((last - newest) / 2) : newest;
        var halves = await Task.WhenAll(
            middle == newest ? Task.FromResult(new MessageIds()) : Start(() => LoadIds(log, newest, middle - 1, since, maxIds)),
            middle == newest ? Task.FromResult(LoadIds(log, middle, last, since, maxIds)) : Start(() => LoadIds(log, middle, last, since, maxIds)));
        tail._ids = halves[1];
        tail._ids.Follow(halves[0]);

        // Some messages had no id: older ones are read in ever larger steps, since most of the time a few are enough.
        for (var step = 0UL; newest > oldest && maxIds - tail._ids.Count is > 0 and var missing;)
        {
            step = Math.Min(Math.Max(2 * step, (ulong)missing), newest - oldest);
            tail._ids.Follow(LoadIds(log, newest - step, newest - 1, since, missing));
            newest -= step;
        }

        reader.Seek(last);
        if (last > 0 && reader.TryRead(out var batch))
        {
            foreach (var record in batch)
            {
                tail._lastId = record.Sequence == last ? IdOf(record, PublishHeaders.Read(record.Headers)).ToArray() : tail._lastId;
            }
        }

        return tail;

        Task<MessageIds> Start(Func<MessageIds> load)
        {
            var loading = new Task<MessageIds>(load);
            scheduler.RunLong(() =>
            {
                loading.RunSynchronously();
                return Task.CompletedTask;
            });
            return loading;
        }
    }

    /// <summary>
    /// Learns the subject of every message of the channel; on any one thread. <paramref name="onRemoved"/> gets the sequence and size of each message that is
    /// removed but still on the disk.
    /// </summary>
    public static StreamTail ReadSubjects(
        StreamSettings settings, IChannelLog log, ulong first, ulong last, Func<ulong, bool> isRemoved, Action<ulong, uint> onRemoved)
    {
        var tail = new StreamTail(settings);
        var subjects = new SubjectLoader(tail._subjects.AddRange);
        using var reader = log.OpenScan();
        foreach (var range in SegmentIndex.Split(log, first, last, SegmentIndex.SubjectsPart))
        {
            if (range.Index is { } index)
            {
                SegmentIndex.ReadSubjects(index.Span, AddSubject, AddSource, AddDue);
                continue;
            }

            reader.Seek(range.First);
            while (reader.NextSequence <= range.Last && reader.TryRead(out var batch))
            {
                foreach (var record in batch)
                {
                    if (record.Sequence < range.First || record.Sequence > range.Last || record.IsSkipped)
                    {
                        continue;
                    }

                    tail.NoteSource(batch, record, record.Sequence);
                    var size = tail.SizeOf(record, record.Sequence, record.Timestamp);
                    if (Stays(record.Sequence, size))
                    {
                        subjects.Add(tail.SubjectOf(record), record.Sequence, size);
                        FindTimes(record, tail._onDue);
                    }
                }
            }

            subjects.Flush();
        }

        tail._uncheckedBehind = tail.FindExcess(1).Count > 0 ? [] : null;
        return tail;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        bool Stays(ulong sequence, uint size)
        {
            var stays = !isRemoved(sequence);
            if (!stays)
            {
                onRemoved(sequence, size);
            }

            return stays;
        }

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        void AddSubject(ReadOnlySpan<byte> subject, Span<(ulong Sequence, uint Size)> messages)
        {
            var count = 0;
            foreach (var message in messages)
            {
                if (message.Sequence >= first && message.Sequence <= last && Stays(message.Sequence, message.Size))
                {
                    messages[count++] = message;
                }
            }

            tail._subjects.AddRange(subject, messages[..count]);
        }

        void AddSource(string source, ulong origin, ulong own)
        {
            if (own >= first && own <= last)
            {
                tail.Sources.Note(source, origin, own);
            }
        }

        void AddDue(DueKind kind, ulong sequence, long due)
        {
            if (sequence >= first && sequence <= last && !isRemoved(sequence))
            {
                tail.Timers.Add(kind, sequence, due);
            }
        }
    }

    /// <summary>Makes the index of a sealed segment. Of the settings only the stream's name counts, so an index outlives their changes. Any thread.</summary>
    public static ReadOnlyMemory<byte>[] Index(StreamSettings settings, IChannelLog log, SegmentInfo segment)
    {
        var (tail, index) = (new StreamTail(settings), new SegmentIndex());
        var subjects = new SubjectLoader(index.AddSubject, SortedPerIndex);
        var onDue = index.AddDue;
        using var reader = log.OpenTrimmed(long.MaxValue);
        reader.Seek(segment.First);
        while (reader.NextSequence <= segment.Last && reader.TryRead(out var batch) && batch.BaseSequence <= segment.Last)
        {
            foreach (var record in batch)
            {
                if (!record.MessageId.IsEmpty)
                {
                    index.AddId(Hash128.Of(record.MessageId), record.Sequence, batch.Timestamp);
                }

                if (!record.IsSkipped)
                {
                    tail.NoteSource(batch, record, record.Sequence);
                    subjects.Add(tail.SubjectOf(record), record.Sequence, tail.SizeOf(record, record.Sequence, record.Timestamp));
                    FindTimes(record, onDue);
                }
            }
        }

        subjects.Flush();
        return index.Finish(tail.Sources.Newest);
    }

    /// <summary>As an early tail: whether a batch can be judged and stored without knowing the subjects of the messages before it.</summary>
    public bool CanAdmit(in RecordBatch batch)
    {
        // Removals by a subject's limit or by acks make room. An early tail cannot see that room, and would trim or refuse other messages.
        var mayMakeRoom = Settings.MaxMessagesPerSubject > 0 || Settings.Retention != StreamRetention.Limits;
        if (_early!.IsFull || IsOfStreams(batch) || (mayMakeRoom && (Settings.MaxMessages > 0 || Settings.MaxBytes > 0))
            || Settings is not { Retention: not StreamRetention.Interest, Republish: null, Sources: [], Mirror: null, DiscardsNewPerSubject: false }
            || Settings.IsCounter)
        {
            return false;
        }

        foreach (var record in batch)
        {
            if (!record.Headers.IsEmpty
                && PublishHeaders.Read(record.Headers) is not { ExpectedLastSubjectSequence: null, Rollup: Rollup.None, Features: PublishFeatures.None })
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Takes over the ids of an early tail, and the messages that it has accepted.</summary>
    public void TakeOver(StreamTail early)
    {
        (_ids, _lastId) = (early._ids, early._lastId);
        var subjects = early._early!.Subjects;
        foreach (var (length, sequence, size) in early._early.Messages)
        {
            var subject = subjects[..length];
            subjects = subjects[length..];
            _subjects.Add(subject, sequence, size);
            if (early.Settings.MaxMessagesPerSubject > 0 && _subjects.CountOf(subject) == early.Settings.MaxMessagesPerSubject + 1)
            {
                _overfull.Enqueue(subject.ToArray());
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void FindTimes(in Record message, Action<DueKind, ulong, long> onDue)
    {
        if (!message.Headers.IsEmpty)
        {
            StreamTimers.Find(message.Headers, message.Sequence, message.Timestamp, onDue);
        }
    }

    /// <summary>
    /// Loads the ids of a range of messages. Optimised up front: it runs rarely, too briefly for tiered compilation, and publishers wait for it.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static MessageIds LoadIds(IChannelLog log, ulong first, ulong last, long since, int maxIds)
    {
        var ids = new MessageIds(maxIds);
        using var reader = log.OpenTrimmed(since);
        foreach (var range in SegmentIndex.Split(log, first, last, SegmentIndex.IdsPart))
        {
            if (range.Index is { } index)
            {
                SegmentIndex.ReadIds(index.Span, range.First, range.Last, since, ids);
                continue;
            }

            reader.Seek(range.First);
            while (reader.NextSequence <= range.Last && reader.TryRead(out var batch))
            {
                foreach (var record in batch)
                {
                    if (batch.Timestamp >= since && !record.MessageId.IsEmpty && record.Sequence >= range.First && record.Sequence <= range.Last)
                    {
                        ids.Load(Hash128.Of(record.MessageId), record.Sequence, batch.Timestamp);
                    }
                }
            }
        }

        ids.BuildTable();
        return ids;
    }

    /// <summary>Messages in the order of their sequences, with their subjects packed into one buffer.</summary>
    private sealed class EarlyMessages
    {
        /// <summary>This many messages can be indexed in a fraction of a second. Further publishes wait.</summary>
        private const int MaxMessages = 1 << 20;
        private const int MaxSubjectBytes = 32 << 20;

        private readonly ArrayBufferWriter<byte> _subjects = new();

        public List<(int SubjectLength, ulong Sequence, uint Size)> Messages { get; } = [];

        public ReadOnlySpan<byte> Subjects => _subjects.WrittenSpan;

        public bool IsFull => Messages.Count >= MaxMessages || _subjects.WrittenCount >= MaxSubjectBytes;

        public void Add(ReadOnlySpan<byte> subject, ulong sequence, uint size)
        {
            _subjects.Write(subject);
            Messages.Add((subject.Length, sequence, size));
        }
    }
}
