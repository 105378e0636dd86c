using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a stream: which messages it takes, and which go because of them. It knows the subjects of everything that is stored and of what is
/// proposed, so that what a publisher expects is compared with what stands before its message in the log. On the channel's worker.
/// </summary>
internal sealed partial class StreamTail
{
    /// <summary>So many messages at most go in one entry when a limit was lowered, but for those of one subject, which go together.</summary>
    private const int MaxExcessPerEntry = 10_000;

    private readonly SubjectIndex _subjects = new();
    private readonly List<(ulong Sequence, uint Size)> _removed = [];
    private readonly List<PublishVerdict> _verdicts = [];
    private readonly MessageSubjects _messageSubjects;
    private readonly int _channelNameBytes;
    private MessageIds _ids = new();
    private byte[] _lastId = [];
    private bool _isErasure;

    /// <summary>Subjects behind this one may have more messages than they may; null if none has.</summary>
    private byte[]? _uncheckedBehind;

    public StreamTail(StreamSettings settings)
    {
        Settings = settings;
        _messageSubjects = new MessageSubjects(settings.Channel);
        _channelNameBytes = Encoding.UTF8.GetByteCount(settings.Channel);
    }

    public StreamSettings Settings
    {
        get;
        set
        {
            var isLower = value.MaxMessagesPerSubject > 0
                && (field is not { MaxMessagesPerSubject: > 0 and var before } || value.MaxMessagesPerSubject < before);
            _uncheckedBehind = isLower ? [] : _uncheckedBehind;
            field = value;
        }
    }

    public SubjectIndex Subjects => _subjects;

    /// <summary>Knows which messages no consumer or copying stream needs any more; null where messages stay for as long as the limits allow.</summary>
    public InterestRetention? Interest { get; set; }

    /// <summary>Counters for the messages that match consumers' filters; null until a consumer needs one.</summary>
    public MatchCounts? Matches { get; set; }

    /// <summary>
    /// The newest message of each source, by the key of the <see cref="StreamOrigin"/>: its sequence there, and here, which is 0 where the log knows it without
    /// the message.
    /// </summary>
    public Dictionary<string, (ulong Origin, ulong Own)> Sources { get; } = new(StringComparer.Ordinal);

    /// <summary>Is told of each message that is to be published once more when it is stored, and of the one of its subject before it.</summary>
    public Action<ulong, ulong> Republish { get; set; } = static (_, _) => { };

    /// <summary>Whether <see cref="RemoveExcess"/> may find something.</summary>
    public bool MayHaveExcess => _uncheckedBehind is not null || _overfull.Count > 0;

    /// <summary>Whether ids are compared here. Channels of NATS Streaming have a policy of their own for that.</summary>
    private bool HasWindow => Settings.DuplicateWindow > TimeSpan.Zero;

    private long WindowNanoseconds => Settings.DuplicateWindow.Ticks * 100;

    public ReadOnlySpan<byte> SubjectOf(in Record record) => _messageSubjects.Of(record);

    /// <summary>
    /// Ends the search for messages that are no longer needed: they stay for as long as the limits allow, or the next leader restarts the search.
    /// </summary>
    public void KeepAll()
    {
        Interest?.Dispose();
        Interest = null;
    }

    /// <summary>
    /// The batch without what the stream does not take; the same bytes if it takes everything. The first message gets <paramref name="next"/>, and the stream
    /// counts so many messages and bytes before it. What was judged elsewhere, as it is a copy, is taken as it is.
    /// </summary>
    public Memory<byte> Admit(Memory<byte> bytes, ulong next, long now, ulong count, ulong size, bool isCopy = false)
    {
        var batch = ChannelReplica.Read(bytes);
        _verdicts.Clear();
        _ids.ForgetBefore(now - WindowNanoseconds);
        var place = 0;
        foreach (var record in batch)
        {
            var headers = record.Headers.IsEmpty ? default : PublishHeaders.Read(record.Headers);
            var judged = isCopy || Settings.Mirror is not null ? null
                : IsOfStreams(batch) ? JudgeSourced(record, next - 1, count, size, now, place)
                : Judge(record, headers, next - 1, count, size, now, place);
            if (judged is { } verdict)
            {
                _verdicts.Add(verdict);
            }
            else
            {
                var bytesOfMessage = SizeOf(record, next, now);
                var before = _removed.Count;
                NoteSource(batch, record, next, isCopy);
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

        return _verdicts.Count == 0 ? bytes : batch.Without(_verdicts.Select(static verdict => verdict.Place).ToHashSet(), VerdictCodec.Encode(_verdicts));
    }

    /// <summary>The entry that takes out what went for the messages that came last; null for nothing.</summary>
    public Remove? TakeRemoved()
    {
        if (_removed.Count == 0)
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
    /// Whether the next leader has to read something between two sequences, although the message may be deleted: ids of messages that may come again, or
    /// how far the stream is with a source.
    /// </summary>
    public bool Needs(ulong first, ulong last, long now)
    {
        _ids.ForgetBefore(now - WindowNanoseconds);
        return last >= _ids.FirstSequence || Sources.Values.Any(source => first <= source.Own && source.Own <= last);
    }

    /// <summary>Facts about the trimmed messages before <paramref name="first"/> that the next leader has to know; null for none.</summary>
    public Remains? TakeRemains(ulong first)
    {
        if (_ids.FirstSequence >= first && Sources.Count == 0)
        {
            return null;
        }

        var remains = new Remains { KeptFrom = _ids.FirstSequence < first ? _ids.FirstSequence : 0 };
        foreach (var (source, (sequence, _)) in Sources.Where(source => source.Value.Own > 0 && source.Value.Own < first).ToList())
        {
            remains.Sources.Add(new SourcePosition { Source = source, Sequence = sequence });
            Sources[source] = (sequence, 0);
        }

        return remains;
    }

    /// <summary>Whether publishers may repeat the id of a message before <paramref name="first"/>.</summary>
    public bool HasIdsBefore(ulong first, long now)
    {
        _ids.ForgetBefore(now - WindowNanoseconds);
        return _ids.FirstSequence < first;
    }

    /// <summary>How long publishers may repeat ids.</summary>
    public TimeSpan UntilForgotten(long now) => new(Math.Max(0, (_ids.NewestTimestamp + WindowNanoseconds - now) / 100));

    /// <summary>Takes over how far the stream is with others, where none of its messages says more.</summary>
    public void AddSources(IReadOnlyDictionary<string, ulong> positions)
    {
        foreach (var (source, sequence) in positions)
        {
            if (Sources.GetValueOrDefault(source).Origin < sequence)
            {
                Sources[source] = (sequence, 0);
            }
        }
    }

    /// <summary>Takes out a message for a client. An erased one leaves no copy on the disk.</summary>
    public bool Delete(ReadOnlySpan<byte> subject, ulong sequence, bool isErasure)
    {
        // Older messages that it has replaced may still wait for their removal, and would be the newest ones after this.
        var before = _removed.Count;
        if (Settings.MaxMessagesPerSubject > 0)
        {
            RemoveOldest(subject, Settings.MaxMessagesPerSubject);
        }

        var isDeleted = Remove(subject, sequence) || _removed.Skip(before).Any(removed => removed.Sequence == sequence);
        _isErasure = isErasure && isDeleted;
        return isDeleted;
    }

    /// <summary>Takes messages out; <see cref="TakeRemoved"/> has the entry for it.</summary>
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

    /// <summary>Takes out messages that a filter finds, below a sequence, or all but the newest; how many.</summary>
    public ulong Purge(SubjectFilter filter, ulong before, ulong keep)
    {
        var found = _subjects.MatchingMessages(filter, before == 0 ? ulong.MaxValue : before).ToList();
        if (keep > 0)
        {
            found.Sort(static (one, other) => one.Sequence.CompareTo(other.Sequence));
            found.RemoveRange(found.Count - (int)Math.Min(keep, (ulong)found.Count), (int)Math.Min(keep, (ulong)found.Count));
        }

        if (found.Count > 0)
        {
            // Those that are kept are the newest of all, so a line can be drawn below them.
            _subjects.TrimBelow(filter, found.Max(static message => message.Sequence) + 1);
            _removed.AddRange(found);
            Matches?.OnRemoving(found);
        }

        return (ulong)found.Count;
    }

    /// <summary>
    /// Takes out the oldest messages of subjects that have more than they may, since the limit was lowered; how many. It does not look at all subjects at once.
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

    /// <summary>Finds the next subjects that have more messages than they may, until that makes <paramref name="limit"/> messages too many.</summary>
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
    /// Whether the messages come from other streams. Gateways have numbers, so what a client publishes counts as its own, whatever its headers say.
    /// </summary>
    private static bool IsOfStreams(in RecordBatch batch) => batch.Origin == 0;

    /// <summary>The id that a publisher may expect of the last message. Those of other streams have it in their headers alone.</summary>
    private static ReadOnlySpan<byte> IdOf(in Record record, in PublishHeaders headers) => record.MessageId.IsEmpty ? headers.MessageId : record.MessageId;

    /// <summary>
    /// Judges a message of another stream. It is taken whatever its publisher expected there, but once, and in order: nothing is taken behind a message that
    /// there is no room for.
    /// </summary>
    private PublishVerdict? JudgeSourced(in Record record, ulong last, ulong count, ulong size, long now, int place)
    {
        if (_verdicts is [.., { Reason: not PublishRefusal.Duplicate } refused])
        {
            return refused with { Place = place };
        }

        if (Settings.IsSealed)
        {
            return new(place, PublishRefusal.Sealed);
        }

        if (SourceHeader.TryRead(record.Headers, out var source, out var sequence)
            && Sources.TryGetValue(source, out var known) && sequence <= known.Origin)
        {
            return new(place, PublishRefusal.Duplicate, known.Own);
        }

        return Settings.DiscardsNew ? JudgeRoom(record, count, size + SizeOf(record, last + 1, now), place) : null;
    }

    private PublishVerdict? Judge(in Record record, in PublishHeaders headers, ulong last, ulong count, ulong size, long now, int place)
    {
        if (Settings.IsSealed)
        {
            return new(place, PublishRefusal.Sealed);
        }

        if (!record.MessageId.IsEmpty && _ids.TryFind(record.MessageId, out var original))
        {
            return new(place, PublishRefusal.Duplicate, original);
        }

        if (headers.ExpectedLastSubjectSequence is { } expectedOfSubject)
        {
            ulong newest;
            if (headers.ExpectedSubject.IsEmpty)
            {
                _subjects.TryFindNewest(SubjectOf(record), out newest, out _);
            }
            else
            {
                _subjects.TryFindNewest(new SubjectFilter(headers.ExpectedSubject.ToArray()), out newest, out _);
            }

            if (newest != expectedOfSubject)
            {
                return new(place, PublishRefusal.WrongLastSequence, newest);
            }
        }

        if (headers.ExpectedLastSequence is { } expected && expected != last)
        {
            return new(place, PublishRefusal.WrongLastSequence, last);
        }

        if (!headers.ExpectedLastMessageId.IsEmpty && !headers.ExpectedLastMessageId.SequenceEqual(_lastId))
        {
            return new(place, PublishRefusal.WrongLastMessageId, 0, Encoding.UTF8.GetString(_lastId));
        }

        if (headers.Rollup != Rollup.None && !Settings.AllowsRollup)
        {
            return new(place, PublishRefusal.RollupNotAllowed);
        }

        return Settings.DiscardsNew ? JudgeRoom(record, count, size + SizeOf(record, last + 1, now), place) : null;
    }

    /// <summary>A message that takes the place of an older one of its subject needs no room.</summary>
    private PublishVerdict? JudgeRoom(in Record record, ulong count, ulong size, int place)
    {
        var isSubjectFull = Settings.MaxMessagesPerSubject > 0 && _subjects.CountOf(SubjectOf(record)) >= Settings.MaxMessagesPerSubject;
        return isSubjectFull && Settings.DiscardsNewPerSubject ? new(place, PublishRefusal.TooManyOfSubject)
            : isSubjectFull ? null
            : Settings.MaxMessages > 0 && count >= (ulong)Settings.MaxMessages ? new(place, PublishRefusal.TooManyMessages)
            : Settings.MaxBytes > 0 && size > (ulong)Settings.MaxBytes
                ? new(place, PublishRefusal.TooManyBytes)
            : null;
    }

    private void Take(in Record record, in PublishHeaders headers, ulong sequence, uint size, long now)
    {
        var subject = SubjectOf(record);
        var isWanted = Settings.Retention != StreamRetention.Interest || Interest?.IsWanted(subject) != false;
        if (isWanted)
        {
            TakeWanted(subject, headers, sequence);
        }

        if (_early is null)
        {
            _subjects.Add(subject, sequence, size);
        }
        else
        {
            _early.Add(subject, sequence, size);
        }

        _lastId = IdOf(record, headers).ToArray();
        if (!record.MessageId.IsEmpty && HasWindow)
        {
            _ids.Add(record.MessageId, sequence, now);
        }

        if (!isWanted)
        {
            Remove(subject, sequence);
        }
    }

    /// <summary>
    /// Removes the messages that a new one displaces, and has the new one republished. Not called for a message that interest retention drops at once.
    /// </summary>
    private void TakeWanted(ReadOnlySpan<byte> subject, in PublishHeaders headers, ulong sequence)
    {
        if (Settings.Republish is not null)
        {
            _subjects.TryFindNewest(subject, out var previous, out _);
            Republish(sequence, previous);
        }

        switch (Settings.AllowsRollup ? headers.Rollup : Rollup.None)
        {
            case Rollup.All:
                Purge(SubjectFilter.All, before: 0, keep: 0);
                break;
            case Rollup.Subject:
                RemoveOldest(subject, keep: 0);
                break;
            default:
                if (Settings.MaxMessagesPerSubject > 0)
                {
                    RemoveOldest(subject, keep: Settings.MaxMessagesPerSubject - 1);
                }

                break;
        }
    }

    private uint SizeOf(in Record record, ulong sequence, long timestamp) => record.Subject.IsEmpty
        ? Accounting.SizeOf(sequence, timestamp, _channelNameBytes, record.ReplyTo.Length, record.Payload.Length)
        : Accounting.SizeOf(record, channelNameBytes: 0);

    /// <summary>A stream that is restored gets its sources when it is complete.</summary>
    private void NoteSource(in RecordBatch batch, in Record record, ulong own, bool isCopy = false)
    {
        if ((Settings.Sources.Length > 0 || isCopy) && IsOfStreams(batch) && SourceHeader.TryRead(record.Headers, out var key, out var sequence))
        {
            Sources[key] = (sequence, own);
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
