using System.Text;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Limits;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>The reasons for which a stream refuses a message. Nothing here changes the stream.</summary>
internal sealed partial class StreamTail
{
    /// <summary>An earlier version let a stream begin at any sequence. This leaves room for the leader's own messages before the numbers wrap.</summary>
    private const ulong MaxSequence = ulong.MaxValue - (1UL << 40);

    /// <summary>The size of the oldest message with the subject of a record; 0 if there is none.</summary>
    public uint FindOldestBytes(in Record record) => _subjects.TryFindOldest(SubjectOf(record), out _, out var bytes) ? bytes : 0;

    /// <summary>
    /// How many of the next messages a mirror that discards new ones can take in one go; 0 only if the first one has no room. <c>count</c> and <c>size</c>
    /// are the stream's totals.
    /// </summary>
    public int CountFitting(ReadOnlySpan<StoredMessage> messages, ulong count, ulong size)
    {
        var (taken, written) = (0, new SubjectIndex());
        for (; taken < messages.Length; taken++)
        {
            var (subject, headers) = (messages[taken].EncodeSubject(), messages[taken].Headers);
            var bytes = Accounting.SizeOf(NewRecord.Of(subject, replyTo: [], messageId: [], headers, messages[taken].Payload, messages[taken].IsEncrypted));

            // What a second message of a subject replaces is not known yet, so it counts as replacing nothing.
            var isRepeated = written.CountOf(subject) > 0;
            var fits = !isRepeated ? JudgeRoom(subject, headers, count, size, bytes, taken) is null
                : !Settings.DiscardsNewPerSubject && (Settings.MaxMessages <= 0 || count < (ulong)Settings.MaxMessages)
                    && (Settings.MaxBytes <= 0 || size + bytes <= (ulong)Settings.MaxBytes);
            if (!fits)
            {
                break;
            }

            var replaced = 0u;
            var replaces = !isRepeated && IsFull(subject) && IsWanted(subject) && _subjects.TryFindOldest(subject, out _, out replaced);
            (count, size) = (replaces ? count : count + 1, size + bytes - replaced);
            written.Add(subject, messages[taken].Sequence, bytes);
        }

        return taken;
    }

    /// <summary>Whether a batch is stored whole or not at all. A gateway sends the messages of a client's atomic batch together, and without others.</summary>
    private static bool IsAtomic(in RecordBatch batch)
    {
        var offset = 0;
        return !IsOfStreams(batch) && batch.TryReadAt(ref offset, 0, out var first) && HeaderBlock.Find(first.Headers, "Nats-Batch-Sequence"u8) is [(byte)'1']
            && !HeaderBlock.Find(first.Headers, "Nats-Batch-Id"u8).IsEmpty;
    }

    /// <summary>
    /// Judges an atomic batch against the stream as it is before the batch, and returns its first refusal. So no message may depend on an earlier one of the
    /// batch, and the room that one would make does not count.
    /// </summary>
    private PublishVerdict? JudgeWhole(in RecordBatch batch, ulong last, ulong count, ulong size, long now)
    {
        var (ids, written) = (new HashSet<Hash128>(), new SubjectIndex());
        if (Settings.IsCounter && JudgeIncrements(batch) is { } refusal)
        {
            return refusal;
        }

        foreach (var record in batch)
        {
            var headers = PublishHeaders.Read(record.Headers);
            var subject = SubjectOf(record);
            var isRepeated = !record.MessageId.IsEmpty && !ids.Add(Hash128.Of(record.MessageId));
            var verdict = isRepeated ? new(0, PublishRefusal.DuplicateInBatch)
                : JudgeAfter(written, record, headers, last) ?? Judge(record, headers, last, count, size, now, place: 0);
            if (verdict is not null)
            {
                return verdict is { Reason: PublishRefusal.Duplicate } ? new(0, PublishRefusal.DuplicateInBatch) : verdict;
            }

            var bytes = SizeOf(record, ++last, now);
            written.Add(subject, last, bytes);
            (count, size) = (count + 1, size + bytes);
        }

        return null;
    }

    /// <summary>Judges a message of an atomic batch against the messages before it in the batch.</summary>
    private PublishVerdict? JudgeAfter(SubjectIndex written, in Record record, in PublishHeaders headers, ulong last)
    {
        var subject = SubjectOf(record);
        var earlier = written.CountOf(subject);
        var isOvertaken = headers.ExpectedLastSubjectSequence is not null
            && (headers.ExpectedSubject.IsEmpty ? earlier > 0 : written.TryFindNewest(new SubjectFilter(headers.ExpectedSubject.ToArray()), out _, out _));
        return written.MessageCount == 0 ? null
            : isOvertaken || headers.ExpectedLastSequence == last ? new(0, PublishRefusal.ExpectationInBatch)
            : headers.Features.HasFlag(PublishFeatures.Scheduler) && written.CountOf(EndedBy(record.Headers)) > 0 ? new(0, PublishRefusal.NoSchedule)
            : headers.Rollup == Rollup.All ? new(0, PublishRefusal.RollupInBatch, Detail: "all")
            : headers.Rollup == Rollup.Subject && earlier > 0 ? new(0, PublishRefusal.RollupInBatch, Detail: "sub")
            : Settings.DiscardsNewPerSubject && earlier + _subjects.CountOf(subject) >= Settings.MaxMessagesPerSubject && !IsRollup(record.Headers)
                ? new(0, PublishRefusal.TooManyOfSubject)
            : null;
    }

    /// <summary>
    /// Judges a message from another stream. Its publisher's expectations are ignored, but it is accepted only once and in order: after a message that found no
    /// room, the rest of the batch is refused too. That does not hold for dead letters, which do not depend on each other.
    /// </summary>
    private PublishVerdict? JudgeSourced(in Record record, ulong last, ulong count, ulong size, long now, int place)
    {
        if (_verdicts is [.., { Reason: not PublishRefusal.Duplicate } refused] && !DeadLetterHeaders.IsReserved(record.MessageId))
        {
            return refused with { Place = place };
        }

        if (Settings.IsSealed)
        {
            return new(place, PublishRefusal.Sealed);
        }

        if (last >= MaxSequence)
        {
            return new(place, PublishRefusal.TooManyMessages);
        }

        // The giver has checked that too, but the settings may have changed since.
        if (DeadLetterHeaders.IsLetter(record) && LetterStreams.FindObstacle(Settings) is { } obstacle)
        {
            return new(place, PublishRefusal.Other, Detail: obstacle);
        }

        if (SourceHeader.TryRead(record.Headers, out var source, out var sequence))
        {
            // A source that was removed may have had messages under way.
            if (!_sourceKeys.Contains(source))
            {
                return new(place, PublishRefusal.SourceRemoved);
            }

            if (Sources.Newest.TryGetValue(source, out var known) && sequence <= known.Origin)
            {
                return new(place, PublishRefusal.Duplicate, known.Own);
            }
        }

        if (!record.MessageId.IsEmpty && _ids.TryFind(record.MessageId, out var original))
        {
            return new(place, PublishRefusal.Duplicate, original);
        }

        return Settings.DiscardsNew ? JudgeRoom(record, count, size, SizeOf(record, last + 1, now), place) : null;
    }

    private PublishVerdict? Judge(in Record record, in PublishHeaders headers, ulong last, ulong count, ulong size, long now, int place)
    {
        if (Settings.IsSealed)
        {
            return new(place, PublishRefusal.Sealed);
        }

        if (last >= MaxSequence)
        {
            return new(place, PublishRefusal.TooManyMessages);
        }

        if (!record.MessageId.IsEmpty && _ids.TryFind(record.MessageId, out var original))
        {
            return new(place, PublishRefusal.Duplicate, original);
        }

        if (Settings.MaxMessageBytes > 0 && IsOversizedStreamingPublish(record))
        {
            return new(place, PublishRefusal.Other, Detail: "message size exceeds maximum allowed");
        }

        if (Settings.Retention == StreamRetention.Interest && IsLetterOfChannel(record) && !IsWanted(SubjectOf(record)))
        {
            // The original ends once its letter has a sequence.
            return new(place, PublishRefusal.Other, Detail: "it has interest retention, and no subscriber or consumer wants the letter");
        }

        if (_repeated?.Contains(record, now) == true)
        {
            return new(place, PublishRefusal.Duplicate);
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

        if (headers.Features.HasFlag(PublishFeatures.Scheduler) && JudgeEnd(EndedBy(record.Headers), place) is { } refusal)
        {
            return refusal;
        }

        return Settings.DiscardsNew ? JudgeRoom(record, count, size, SizeOf(record, last + 1, now), place) : null;
    }

    /// <summary>
    /// Gateways check the size for clients of JetStream only. The dead letters of channels, which have no headers, are exempt: one that never fits would keep
    /// its message pending for ever.
    /// </summary>
    private bool IsOversizedStreamingPublish(in Record record) =>
        record.Payload.Length - (record.IsEncrypted ? PayloadCipher.OverheadBytes : 0) > Settings.MaxMessageBytes
        && (record.Subject.IsEmpty || MessageSchedule.IsDelayed(record)) && !IsLetterOfChannel(record);

    private static bool IsLetterOfChannel(in Record record) => record.Headers.IsEmpty && ReservedHeaders.IsDeadLetter(record.ReplyTo);

    /// <summary>Judges whether a message fits the limits. A message that replaces one of its subject needs no room, unless it is larger.</summary>
    private PublishVerdict? JudgeRoom(in Record record, ulong count, ulong size, uint bytes, int place) =>
        JudgeRoom(SubjectOf(record), record.Headers, count, size, bytes, place);

    private PublishVerdict? JudgeRoom(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ulong count, ulong size, uint bytes, int place)
    {
        if (!IsWanted(subject))
        {
            return null;
        }

        var replaced = 0u;
        var isSubjectFull = IsFull(subject) && _subjects.TryFindOldest(subject, out _, out replaced);
        return isSubjectFull && Settings.DiscardsNewPerSubject && !IsRollup(headers) ? new(place, PublishRefusal.TooManyOfSubject)
            : !isSubjectFull && Settings.MaxMessages > 0 && count >= (ulong)Settings.MaxMessages ? new(place, PublishRefusal.TooManyMessages)
            : Settings.MaxBytes > 0 && size + bytes > (ulong)Settings.MaxBytes && bytes > replaced ? new(place, PublishRefusal.TooManyBytes)
            : null;
    }

    /// <summary>A stream of interest gives a message that no reader wants a sequence, but no room.</summary>
    private bool IsWanted(ReadOnlySpan<byte> subject) => Settings.Retention != StreamRetention.Interest || Interest?.IsWanted(subject) != false;

    private bool IsRollup(ReadOnlySpan<byte> headers) => Settings.AllowsRollup && PublishHeaders.Read(headers).Rollup is Rollup.Subject or Rollup.All;

    /// <summary>A refusal that may pass, so that a source waits and a client can try again.</summary>
    private static PublishVerdict Unreadable(int place) => new(place, PublishRefusal.Other, Detail: "the message that it depends on cannot be read now");

    private PublishVerdict? JudgeIncrements(in RecordBatch batch)
    {
        try
        {
            return _counters!.CanAdd(batch) ? null : new(0, PublishRefusal.CounterBroken);
        }
        catch (UnreadableException)
        {
            return Unreadable(place: 0);
        }
    }

    /// <summary>Refuses the end of a schedule if its subject has messages, and the newest one is no schedule.</summary>
    private PublishVerdict? JudgeEnd(ReadOnlySpan<byte> subject, int place) => subject.IsEmpty || !_subjects.TryFindNewest(subject, out var newest, out _)
        ? null
        : IsSchedule(newest) switch { true => null, false => new(place, PublishRefusal.NoSchedule), null => Unreadable(place) };

    /// <summary>Null if the message cannot be read now.</summary>
    private bool? IsSchedule(ulong sequence)
    {
        try
        {
            return _newSchedules.BinarySearch(sequence) >= 0
                || (Messages.TryRead(sequence, out var message) && !HeaderBlock.Find(message.Headers, "Nats-Schedule"u8).IsEmpty);
        }
        catch (UnreadableException)
        {
            // The reader has reported the damage. Until it is repaired, the message must not be removed on a guess.
            return null;
        }
    }
}
