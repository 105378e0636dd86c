using System.Collections.Frozen;
using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a stream: decides which messages are accepted, and which are removed because of them. Knows the subjects of all stored and proposed
/// messages, so a publisher's expectations are checked against everything that precedes its message in the log. On the channel's worker.
/// </summary>
internal sealed partial class StreamTail
{
    /// <summary>Most messages removed in one entry after a limit was lowered. The excess of one subject is removed together, even beyond this.</summary>
    private const int MaxExcessPerEntry = 10_000;

    private readonly SubjectIndex _subjects = new();
    private readonly List<(ulong Sequence, uint Size)> _removed = [];
    private readonly List<PublishVerdict> _verdicts = [];
    private readonly MessageSubjects _messageSubjects;
    private readonly int _channelNameBytes;
    private readonly List<ScheduleTime> _scheduleTimes = [];
    private readonly Action<DueKind, ulong, long> _onDue;

    /// <summary>Sequences of the schedules in the batch that is being judged, whose messages cannot be read yet.</summary>
    private readonly List<ulong> _newSchedules = [];
    private Counters? _counters;
    private RepeatedMessages? _repeated;
    private FrozenSet<string> _sourceKeys = FrozenSet<string>.Empty;
    private MessageIds _ids = new();
    private byte[] _lastId = [];
    private bool _isErasure;

    /// <summary>Subjects after this one may be over their message limit; null if none is.</summary>
    private byte[]? _uncheckedBehind;

    public StreamTail(StreamSettings settings)
    {
        Settings = settings;
        _messageSubjects = new MessageSubjects(settings.Channel);
        _channelNameBytes = Encoding.UTF8.GetByteCount(settings.Channel);
        Timers = new StreamTimers(this);
        _onDue = Timers.Add;
    }

    public StreamSettings Settings
    {
        get;
        set
        {
            var isLower = value.MaxMessagesPerSubject > 0
                && (field is not { MaxMessagesPerSubject: > 0 and var before } || value.MaxMessagesPerSubject < before);
            _uncheckedBehind = isLower ? [] : _uncheckedBehind;
            _sourceKeys = value.Sources.Length == 0 ? FrozenSet<string>.Empty : value.Sources.Select(static source => source.Key).ToFrozenSet();
            field = value;
        }
    }

    public SubjectIndex Subjects => _subjects;

    public StreamTimers Timers { get; }

    /// <summary>The stream's messages; set once the leader has read the stream.</summary>
    public ITailMessages Messages { get; set; } = null!;

    /// <summary>Knows which messages no consumer or copying stream needs any more; null where messages stay for as long as the limits allow.</summary>
    public InterestRetention? Interest { get; set; }

    /// <summary>Counters for the messages that match consumers' filters; null until a consumer needs one.</summary>
    public MatchCounts? Matches { get; set; }

    /// <summary>How far the stream is with the streams that it copies.</summary>
    public SourcePositions Sources { get; } = new();

    /// <summary>Called for each message to republish once it is stored, with its sequence and the previous sequence of its subject.</summary>
    public Action<ulong, ulong> Republish { get; set; } = static (_, _) => { };

    /// <summary>Whether <see cref="RemoveDeleted"/> has run. The leader of a stream proposes no further such deletions.</summary>
    public bool HasRemovedDeleted { get; private set; }

    /// <summary>Whether <see cref="RemoveExcess"/> may find something.</summary>
    public bool MayHaveExcess => _uncheckedBehind is not null || _overfull.Count > 0;

    /// <summary>Whether ids are compared here. Channels of NATS Streaming have a policy of their own for that.</summary>
    private bool HasWindow => Settings.DuplicateWindow > TimeSpan.Zero;

    private long WindowNanoseconds => Settings.DuplicateWindow.Ticks * 100;

    public ReadOnlySpan<byte> SubjectOf(in Record record) => _messageSubjects.Of(record);

    public bool IsFull(ReadOnlySpan<byte> subject) => Settings.MaxMessagesPerSubject > 0 && _subjects.CountOf(subject) >= Settings.MaxMessagesPerSubject;

    /// <summary>
    /// Ends the search for messages that are no longer needed: they stay for as long as the limits allow, or the next leader restarts the search.
    /// </summary>
    public void KeepAll()
    {
        Interest?.Dispose();
        Interest = null;
    }

    /// <summary>
    /// Returns the batch without the messages that the stream refuses; the same bytes if it accepts all. The first message gets <paramref name="next"/>;
    /// <c>count</c> and <c>size</c> are the stream's totals before it. Copied messages were judged elsewhere, and are accepted unchecked, as are the leader's.
    /// <paramref name="repeated"/> has the ids that the policy of a channel of NATS Streaming remembers.
    /// </summary>
    public Memory<byte> Admit(
        Memory<byte> bytes, ulong next, long now, ulong count, ulong size, bool isCopy = false, RepeatedMessages? repeated = null, RefusedRuns? runs = null)
    {
        var batch = LoggedBatch.Read(bytes);
        _verdicts.Clear();
        _newSchedules.Clear();
        _repeated = repeated;
        _ids.ForgetBefore(now - WindowNanoseconds);
        var isJudged = !isCopy && Settings.Mirror is null;
        var counted = isJudged && Settings.IsCounter && !batch.IsGap ? BeginCounting() : null;
        if (isJudged && IsAtomic(batch))
        {
            if (JudgeWhole(batch, next - 1, count, size, now) is { } refusal)
            {
                _verdicts.AddRange(Enumerable.Range(0, batch.Count).Select(place => refusal with { Place = place }));
                return Finish(bytes, batch, counted: null);
            }

            isJudged = false;
        }

        var place = 0;
        foreach (var published in batch)
        {
            var record = published;
            var headers = record.Headers.IsEmpty ? default : PublishHeaders.Read(record.Headers);
            var judged = !isJudged ? null
                : _verdicts is [.., { IsStored: false, Reason: not PublishRefusal.Duplicate } ending] && batch.IsSeries ? ending with { Place = place }
                : IsOfStreams(batch) ? JudgeSourced(record, next - 1, count, size, now, place)
                : Judge(record, headers, next - 1, count, size, now, place);
            if (isJudged && runs is not null)
            {
                judged = runs.Judge(record, judged, now, place);
            }

            if (judged is null && counted is not null)
            {
                judged = Count(published, next, IsOfStreams(batch), place, counted, out record);
            }

            if (judged is { } verdict)
            {
                _verdicts.Add(verdict);
            }

            if (judged is null or { IsStored: true })
            {
                var bytesOfMessage = SizeOf(record, next, now);
                var before = _removed.Count;
                NoteSource(batch, record, next);
                Take(record, headers, next++, bytesOfMessage, now);
                count = count + 1 - (ulong)(_removed.Count - before);
                size += bytesOfMessage;
                for (var i = before; i < _removed.Count; i++)
                {
                    size -= _removed[i].Size;
                }
            }

            place++;
        }

        return Finish(bytes, batch, counted);
    }

    /// <summary>Notes a schedule's next time. It reaches the log in the next batch that is admitted, together with the schedule's copy.</summary>
    public void NoteSchedule(ulong sequence, long next) => _scheduleTimes.Add(new ScheduleTime { Sequence = sequence, Next = next });

    /// <summary>Removes a schedule, and notes its end for a leader that gets the batch but not the removal.</summary>
    public void EndSchedule(ReadOnlySpan<byte> subject, ulong sequence)
    {
        NoteSchedule(sequence, MessageSchedule.Never);
        Remove(subject, sequence);
    }

    /// <summary>The log entry for the messages removed since the last call, and for news of <see cref="Sources"/>; null for none.</summary>
    public Remove? TakeRemoved()
    {
        if (_removed.Count == 0 && !Sources.HaveNews)
        {
            return null;
        }

        var entry = RemovedRuns.ToEntry(_removed);
        entry.IsErasure = _isErasure;
        _removed.Clear();
        _isErasure = false;
        return entry;
    }

    /// <summary>
    /// Whether the next leader has to read messages between two sequences, even deleted ones: for ids in the duplicate window, or for a source's position.
    /// </summary>
    public bool Needs(ulong first, ulong last, long now)
    {
        _ids.ForgetBefore(now - WindowNanoseconds);
        return last >= _ids.FirstSequence || Sources.AreShownBy(first, last);
    }

    /// <summary>Facts about the trimmed messages before <paramref name="first"/> that the next leader has to know; null for none.</summary>
    public Remains? TakeRemains(ulong first) => _ids.FirstSequence >= first && Sources.IsEmpty
        ? null
        : new Remains { KeptFrom = _ids.FirstSequence < first ? _ids.FirstSequence : 0, Sources = { Sources.TakeNews(first) } };

    /// <summary>Whether publishers may repeat the id of a message before <paramref name="first"/>.</summary>
    public bool HasIdsBefore(ulong first, long now)
    {
        _ids.ForgetBefore(now - WindowNanoseconds);
        return _ids.FirstSequence < first;
    }

    /// <summary>How long until the newest id leaves the duplicate window.</summary>
    public TimeSpan UntilForgotten(long now) => new(Math.Max(0, (_ids.NewestTimestamp + WindowNanoseconds - now) / 100));

    /// <summary>Deletes a message for a client. An erased message leaves no copy on the disk.</summary>
    public bool Delete(ReadOnlySpan<byte> subject, ulong sequence, bool isErasure)
    {
        // Older messages that this one replaced may still await removal, and would become the subject's newest once it is deleted.
        var before = _removed.Count;
        if (Settings.MaxMessagesPerSubject > 0)
        {
            RemoveOldest(subject, Settings.MaxMessagesPerSubject);
        }

        var isDeleted = Remove(subject, sequence) || _removed.Skip(before).Any(removed => removed.Sequence == sequence);
        _isErasure = isErasure && isDeleted;
        return isDeleted;
    }

    /// <summary>Removes a message; <see cref="TakeRemoved"/> returns the log entry for it.</summary>
    public bool Remove(ReadOnlySpan<byte> subject, ulong sequence)
    {
        if (!_subjects.Remove(subject, sequence, out var size))
        {
            return false;
        }

        _removed.Add((sequence, size));
        Matches?.OnRemoving(subject, sequence);
        return true;
    }

    /// <summary>Removes the messages that were deleted from a channel of NATS Streaming. They have no subject of their own.</summary>
    public void RemoveDeleted(IEnumerable<SequenceRange> ranges)
    {
        HasRemovedDeleted = true;
        foreach (var range in ranges)
        {
            for (var sequence = range.First; sequence <= range.Last; sequence++)
            {
                Remove(_messageSubjects.Default, sequence);
            }
        }
    }

    /// <summary>Removes the messages that match a filter: those below a sequence, or all but the newest <c>keep</c>. Returns their number.</summary>
    /// <remarks>A channel that became a stream before 0.5.0 may still have <paramref name="deleted"/> messages in its index. They do not count.</remarks>
    public ulong Purge(SubjectFilter filter, ulong before, ulong keep, RangeSet? deleted = null)
    {
        var found = _subjects.MatchingMessages(filter, before == 0 ? ulong.MaxValue : before).ToList();
        if (keep > 0)
        {
            found.Sort(static (one, other) => one.Sequence.CompareTo(other.Sequence));
            for (; keep > 0 && found is [.., var newest]; found.RemoveAt(found.Count - 1))
            {
                keep -= deleted?.Contains(newest.Sequence) == true ? 0UL : 1;
            }
        }

        if (found.Count > 0)
        {
            // The kept messages are the newest matches, so one trim below them removes all others.
            _subjects.TrimBelow(filter, found.Max(static message => message.Sequence) + 1);
            _removed.AddRange(found);
            Matches?.OnRemoving(found);
        }

        return (ulong)(found.Count - (deleted is { IsEmpty: false } ? found.Count(one => deleted.Contains(one.Sequence)) : 0));
    }

    /// <summary>
    /// Removes the oldest messages of subjects that are over their limit since it was lowered, and returns their number. One call covers only some subjects.
    /// </summary>
    public ulong RemoveExcess()
    {
        var before = _removed.Count;
        while (_removed.Count - before < MaxExcessPerEntry && _overfull.TryDequeue(out var subject))
        {
            RemoveOldest(subject, Settings.MaxMessagesPerSubject > 0 ? Settings.MaxMessagesPerSubject : long.MaxValue);
        }

        foreach (var subject in _uncheckedBehind is null ? [] : FindExcess(MaxExcessPerEntry))
        {
            RemoveOldest(subject, Settings.MaxMessagesPerSubject);
        }

        return (ulong)(_removed.Count - before);
    }

    /// <summary>Finds the next subjects that are over their message limit, until their excess adds up to <paramref name="limit"/> messages.</summary>
    private List<byte[]> FindExcess(long limit)
    {
        var found = new List<byte[]>();
        var subjects = _subjects.Subjects(SubjectFilter.All, _uncheckedBehind);
        _uncheckedBehind = null;
        while (limit > 0 && Settings.MaxMessagesPerSubject > 0 && subjects.MoveNext())
        {
            if (subjects.Count > Settings.MaxMessagesPerSubject)
            {
                limit -= subjects.Count - Settings.MaxMessagesPerSubject;
                _uncheckedBehind = subjects.Subject.ToArray();
                found.Add(_uncheckedBehind);
            }
        }

        _uncheckedBehind = limit > 0 ? null : _uncheckedBehind;
        return found;
    }

    /// <summary>
    /// Whether a batch comes from other streams. A gateway's batch always has an origin, so a client's message never counts as sourced, whatever its headers
    /// say.
    /// </summary>
    private static bool IsOfStreams(in RecordBatch batch) => batch.ProducerId == 0;

    /// <summary>The id that a publisher may expect of the last message. Messages from other streams have their id only in their headers.</summary>
    private static ReadOnlySpan<byte> IdOf(in Record record, in PublishHeaders headers) => record.MessageId.IsEmpty ? headers.MessageId : record.MessageId;

    private RecordBatchBuilder BeginCounting()
    {
        (_counters ??= new Counters(this)).Begin();
        return new RecordBatchBuilder(Messages.Encryption);
    }

    /// <summary>Adds an increment to its counter, and the message with the new total to <paramref name="counted"/>.</summary>
    private PublishVerdict? Count(scoped in Record increment, ulong sequence, bool isSourced, int place, RecordBatchBuilder counted, out Record stored)
    {
        string? total;
        try
        {
            total = _counters!.Add(increment, sequence, isSourced, out stored);
        }
        catch (Storage.UnreadableException)
        {
            stored = default;
            return Unreadable(place);
        }

        if (total is null)
        {
            return new(place, PublishRefusal.CounterBroken);
        }

        counted.Add(NewRecord.Of(stored));
        return isSourced ? null : new(place, PublishRefusal.None, Detail: Messages.Encryption.SealTotal(total));
    }

    /// <summary>The batch for the log: the accepted records, or their totals, followed by what the leader says of them.</summary>
    private Memory<byte> Finish(Memory<byte> bytes, in RecordBatch batch, RecordBatchBuilder? counted)
    {
        if (_verdicts.Count == 0 && _scheduleTimes.Count == 0 && counted is null)
        {
            return bytes;
        }

        var verdicts = VerdictCodec.Encode(_verdicts, _scheduleTimes);
        _scheduleTimes.Clear();
        return counted is { Count: > 0 }
            ? LoggedBatch.Read(counted.Build(batch.ProducerId, batch.BatchNumber, batch.Ahead)).Without(FrozenSet<int>.Empty, verdicts)
            : batch.Without(_verdicts.Select(static verdict => verdict.Place).ToHashSet(), verdicts);
    }

    private void Take(in Record record, in PublishHeaders headers, ulong sequence, uint size, long now)
    {
        var subject = SubjectOf(record);
        var isWanted = IsWanted(subject);
        if (isWanted && Settings.Republish is not null)
        {
            _subjects.TryFindNewest(subject, out var previous, out _);
            Republish(sequence, previous);
        }

        RemoveDisplaced(subject, headers, isWanted);
        if (_early is null)
        {
            _subjects.Add(subject, sequence, size);
        }
        else
        {
            _early.Add(subject, sequence, size);
        }

        Timers.OnTaken(now);
        if (headers.Features != PublishFeatures.None)
        {
            TakeTimes(record.Headers, headers.Features, sequence, now);
        }

        _lastId = IdOf(record, headers).ToArray();
        _repeated?.Add(record);
        if (!record.MessageId.IsEmpty && HasWindow)
        {
            _ids.Add(record.MessageId, sequence, now);
        }

        if (!isWanted)
        {
            Remove(subject, sequence);
        }
    }

    /// <summary>Notes when a new message falls due, and ends the schedule that it names.</summary>
    private void TakeTimes(ReadOnlySpan<byte> headers, PublishFeatures features, ulong sequence, long now)
    {
        StreamTimers.Find(headers, sequence, now, _onDue);
        if (features.HasFlag(PublishFeatures.Schedule))
        {
            _newSchedules.Add(sequence);
        }

        // A schedule replaces all earlier messages of its subject, so it is the oldest one. Later messages are not the schedule's, and stay.
        if (Settings.AllowsSchedules && EndedBy(headers) is { IsEmpty: false } ended && _subjects.TryFindOldest(ended, out var schedule, out _)
            && schedule != sequence && IsSchedule(schedule) == true)
        {
            EndSchedule(ended, schedule);
        }
    }

    /// <summary>The subject of the schedule that a message ends; empty for none.</summary>
    private static ReadOnlySpan<byte> EndedBy(ReadOnlySpan<byte> headers) =>
        HeaderBlock.Find(headers, "Nats-Schedule-Next"u8).SequenceEqual("purge"u8) ? HeaderBlock.Find(headers, "Nats-Scheduler"u8) : [];

    /// <summary>Removes the messages that a new one displaces. One that interest retention drops at once needs no room, but its rollup holds.</summary>
    private void RemoveDisplaced(ReadOnlySpan<byte> subject, in PublishHeaders headers, bool isWanted)
    {
        switch (Settings.AllowsRollup ? headers.Rollup : Rollup.None)
        {
            case Rollup.All:
                Purge(SubjectFilter.All, before: 0, keep: 0);
                break;
            case Rollup.Subject:
                RemoveOldest(subject, keep: 0);
                break;
            default:
                if (isWanted && Settings.MaxMessagesPerSubject > 0)
                {
                    RemoveOldest(subject, keep: Settings.MaxMessagesPerSubject - 1);
                }

                break;
        }
    }

    private uint SizeOf(in Record record, ulong sequence, long timestamp) => record.Subject.IsEmpty
        ? Accounting.SizeOf(sequence, timestamp, _channelNameBytes, record.ReplyTo.Length, record.Payload.Length)
        : Accounting.SizeOf(record, channelNameBytes: 0);

    /// <summary>Records a message's position in its source, whatever the settings say: a source that is removed and added again goes on from there.</summary>
    private void NoteSource(in RecordBatch batch, in Record record, ulong own)
    {
        if (IsOfStreams(batch) && !record.Headers.IsEmpty && SourceHeader.TryRead(record.Headers, out var key, out var sequence))
        {
            Sources.Note(key, sequence, own);
        }
    }

    private void RemoveOldest(ReadOnlySpan<byte> subject, long keep)
    {
        for (var excess = _subjects.CountOf(subject) - keep; excess > 0; excess--)
        {
            _subjects.TryFindOldest(subject, out var oldest, out _);
            Remove(subject, oldest);
        }
    }
}

/// <summary>A stream's messages as they will be once everything that its leader has proposed is applied. On the channel's worker.</summary>
internal interface ITailMessages
{
    /// <summary>The encryption of the store.</summary>
    RecordEncryption Encryption { get; }

    /// <summary>Tells the stream's owner of an event.</summary>
    Action<StreamEvent> Report { get; }

    ulong NextSequence { get; }

    /// <summary>Whether messages come only from elsewhere, with their sequences.</summary>
    bool IsMirror { get; }

    bool Holds(ulong sequence);

    /// <summary>The first sequence from this one on that has not been removed; null if there is none.</summary>
    ulong? NextHeld(ulong sequence);

    /// <summary>Reads a stored or proposed message; false if there is none.</summary>
    /// <exception cref="Storage.UnreadableException">The message cannot be read now.</exception>
    bool TryRead(ulong sequence, out Record message);

    /// <inheritdoc cref="ScheduleTimes.Find"/>
    long? FindNextTime(ulong schedule);
}
