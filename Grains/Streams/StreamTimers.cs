using System.Globalization;
using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Transforms;
using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a stream: the changes that fall due by time. Messages expire by their TTL or the stream's age limit, the last one of a subject may leave a
/// marker, and schedules publish their copies. Time is an argument, in Unix nanoseconds. On the channel's worker.
/// </summary>
/// <remarks>Headers are noted whatever the settings say, so that a change of the settings needs no new read of the stream.</remarks>
internal sealed class StreamTimers(StreamTail stream)
{
    /// <summary>Most messages of each kind that are looked at in one turn, before other work gets to run.</summary>
    private const int MaxPerTurn = 10_000;

    /// <summary>Most bytes that <see cref="MayExpire"/> reads in one turn. A message counts as at least its share of <see cref="MaxPerTurn"/>.</summary>
    private const int MaxReadBytes = 16 << 20;

    private const int TargetBatchBytes = 256 * 1024;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly DueOrder _expiries = new();
    private readonly DueOrder _schedules = new();

    /// <summary>For schedules whose subjects get the copies of others: up to which sequence there are only such copies.</summary>
    private readonly Dictionary<ulong, ulong> _copiesTo = [];

    /// <summary>For full subjects, by their oldest message: up to which sequence none leaves by itself, with or without an age limit.</summary>
    private readonly Dictionary<(ulong Oldest, bool HasAge), ulong> _staysTo = [];

    /// <summary>Where the age limit goes on: the messages before it are gone, or live for ever.</summary>
    private ulong _agesFrom;

    /// <summary>No message from there on is older than this; null if there is no such message.</summary>
    private long? _oldest = 0;

    private long _notBefore;

    /// <summary>Entries that wait for their time.</summary>
    public int Count => _expiries.Count + _schedules.Count;

    /// <summary>When <see cref="Run"/> has work next; <see cref="DueOrder.Never"/> for never.</summary>
    public long NextDue => Settings.IsSealed ? DueOrder.Never : Math.Max(_notBefore, Math.Min(
        Settings.AllowsTtl ? Math.Min(_expiries.Next, AgeDue) : DueOrder.Never, Settings.AllowsSchedules ? _schedules.Next : DueOrder.Never));

    private StreamSettings Settings => stream.Settings;

    private long AgeDue => Settings.MaxAge > TimeSpan.Zero && _oldest is { } oldest ? UnixTime.Add(oldest, Settings.MaxAge) : DueOrder.Never;

    /// <summary>Calls <paramref name="onDue"/> for each time that a message's headers set.</summary>
    public static void Find(ReadOnlySpan<byte> headers, ulong sequence, long timestamp, Action<DueKind, ulong, long> onDue)
    {
        if (MessageTtl.EndOf(headers, timestamp) is { } end)
        {
            onDue(DueKind.Expiry, sequence, end);
        }

        if (MessageSchedule.Read(headers) is { } schedule)
        {
            onDue(DueKind.Schedule, sequence, schedule.First(timestamp));
        }
    }

    public void Add(DueKind kind, ulong sequence, long due) => (kind == DueKind.Expiry ? _expiries : _schedules).Add(sequence, due);

    /// <summary>
    /// Whether a message of a subject will go by its age or its TTL. True in doubt. A publisher can ask with each message, so each call goes on where the last
    /// one stopped. <paramref name="readBytes"/> adds up what the calls of one turn read.
    /// </summary>
    public bool MayExpire(ReadOnlySpan<byte> subject, ref long readBytes)
    {
        var hasAge = Settings.MaxAge > TimeSpan.Zero;
        if (!Settings.AllowsTtl || (!hasAge && !_expiries.HasHeld(stream.Messages)))
        {
            return hasAge;
        }

        try
        {
            stream.Subjects.TryFindOldest(subject, out var oldest, out _);
            var (filter, key) = (new SubjectFilter(subject.ToArray()), (oldest, hasAge));
            while (stream.Subjects.TryFindNext(filter, _staysTo.GetValueOrDefault(key), out var sequence))
            {
                if (readBytes >= MaxReadBytes || !stream.Messages.TryRead(sequence, out var message))
                {
                    return true;
                }

                readBytes += Math.Max(message.Length, MaxReadBytes / MaxPerTurn);
                if (MessageTtl.Of(message.Headers) is { } life ? life != MessageTtl.Never : hasAge)
                {
                    return true;
                }

                _staysTo[key] = sequence;
            }

            return false;
        }
        catch (UnreadableException)
        {
            // A damaged log is being repaired, and an unreachable store comes back.
            return true;
        }
    }

    /// <summary>Notes the time of a new message.</summary>
    public void OnTaken(long timestamp) => _oldest ??= timestamp;

    /// <summary>Gives back the memory for messages that went before their time.</summary>
    public void Sweep()
    {
        _expiries.Sweep(stream.Subjects.MessageCount, stream.Messages);
        _schedules.Sweep(stream.Subjects.MessageCount, stream.Messages);
        if (_copiesTo.Count > _schedules.Count)
        {
            _copiesTo.Clear();
        }

        if (_staysTo.Count > stream.Subjects.SubjectCount)
        {
            _staysTo.Clear();
        }
    }

    /// <summary>
    /// Removes the messages that have expired, as many as one turn allows, and returns the batch of markers and copies to store; empty for none. Without
    /// <paramref name="hasRoom"/> schedules wait, while markers only replace messages.
    /// </summary>
    public Memory<byte> Run(long now, bool hasRoom)
    {
        var batch = new RecordBatchBuilder(stream.Messages.Encryption);
        try
        {
            if (Settings.AllowsTtl)
            {
                ExpireByTtl(now, batch);
                ExpireByAge(now, batch);
            }

            if (Settings.AllowsSchedules && hasRoom)
            {
                Fire(now, batch);
            }

            _notBefore = !hasRoom && Settings.AllowsSchedules && _schedules.Next <= now ? UnixTime.Add(now, RetryPause) : 0;
        }
        catch (UnreadableException)
        {
            // A damaged log is being repaired, and an unreachable store comes back. The message keeps its place until then.
            _notBefore = UnixTime.Add(now, RetryPause);
        }

        return batch.Count > 0 ? batch.Build(producerId: 0, batchNumber: 0) : default;
    }

    private static bool IsMarker(ReadOnlySpan<byte> headers) =>
        !HeaderBlock.Find(headers, "Nats-Marker-Reason"u8).IsEmpty || HeaderBlock.Find(headers, "KV-Operation"u8).SequenceEqual("PURGE"u8);

    private void ExpireByTtl(long now, RecordBatchBuilder batch)
    {
        for (var looks = 0; looks < MaxPerTurn && batch.Length < TargetBatchBytes && _expiries.TryPeek(now, out var sequence, out _); looks++)
        {
            if (stream.Messages.TryRead(sequence, out var message))
            {
                Expire(message, batch);
            }

            _expiries.RemoveFirst();
        }
    }

    /// <summary>Removes old messages one by one. A trim would take those that live for ever along, and leave no markers.</summary>
    private void ExpireByAge(long now, RecordBatchBuilder batch)
    {
        for (var looks = 0; looks < MaxPerTurn && batch.Length < TargetBatchBytes && AgeDue <= now; looks++, _agesFrom++)
        {
            if (stream.Messages.NextHeld(_agesFrom) is not { } sequence)
            {
                _oldest = null;
                return;
            }

            _agesFrom = sequence;
            if (stream.Messages.TryRead(sequence, out var message) && MessageTtl.Of(message.Headers) != MessageTtl.Never)
            {
                _oldest = message.Timestamp;
                if (AgeDue > now)
                {
                    return;
                }

                Expire(message, batch);
            }
        }
    }

    private void Expire(in Record message, RecordBatchBuilder batch)
    {
        var subject = stream.SubjectOf(message);
        if (stream.Remove(subject, message.Sequence) && Settings.MarkerTtl > TimeSpan.Zero && stream.Subjects.CountOf(subject) == 0
            && !IsMarker(message.Headers) && !stream.Messages.IsMirror)
        {
            var life = GoDuration.Format(TimeSpan.FromSeconds(Settings.MarkerTtl.Ticks / TimeSpan.TicksPerSecond));
            var headers = HeaderBlock.Rewrite([], $"Nats-Marker-Reason: MaxAge\r\nNats-TTL: {life}\r\nNats-Rollup: sub\r\n");
            var fault = NewRecord.Check(subject, replyTo: [], messageId: [], headers, payload: [], isEncrypted: false, out var marker);
            TryAdd(batch, marker, fault, message.Sequence);
        }
    }

    private void Fire(long now, RecordBatchBuilder batch)
    {
        var transform = SubjectTransform.Of(Settings.Transform);
        for (var looks = 0; looks < MaxPerTurn && batch.Length < TargetBatchBytes && _schedules.TryPeek(now, out var sequence, out var due); looks++)
        {
            var next = stream.Messages.TryRead(sequence, out var message) ? Fire(message, due, now, transform, batch) : MessageSchedule.Never;
            _schedules.RemoveFirst();
            _schedules.Add(sequence, next);
            if (next == MessageSchedule.Never)
            {
                _copiesTo.Remove(sequence);
            }
        }
    }

    /// <summary>Adds the copy of a schedule, unless an earlier leader has stored the copy for this time. Returns the schedule's next time.</summary>
    private long Fire(in Record message, long due, long now, SubjectTransform? transform, RecordBatchBuilder batch)
    {
        var subject = stream.SubjectOf(message);
        if (stream.Messages.FindNextTime(message.Sequence) is { } logged && logged > due)
        {
            if (logged == MessageSchedule.Never)
            {
                // The leader that ended the schedule was lost before it removed the message.
                stream.Remove(subject, message.Sequence);
            }

            return logged;
        }

        var target = HeaderBlock.Find(message.Headers, "Nats-Schedule-Target"u8);
        if (target.IsEmpty || IsReplaced(subject, message.Sequence) || MessageSchedule.Read(message.Headers) is not { } schedule)
        {
            return MessageSchedule.Never;
        }

        var source = HeaderBlock.Find(message.Headers, "Nats-Schedule-Source"u8);
        var content = !source.IsEmpty && stream.Subjects.TryFindNewest(source, out var found, out _) && stream.Messages.TryRead(found, out var sampled)
            ? sampled
            : message;
        var next = schedule.Next(due, now);
        var fault = NewRecord.Check(
            transform?.TryApply(target, out var transformed) == true ? transformed : target, content.ReplyTo, messageId: [],
            HeadersOfCopy(message, WithSenderOf(message, content), next), content.Payload, content.IsEncrypted, out var copy);
        if (!TryAdd(batch, copy, fault, message.Sequence))
        {
            return MessageSchedule.Never;
        }

        if (next == MessageSchedule.Never)
        {
            stream.EndSchedule(subject, message.Sequence);
        }
        else
        {
            stream.NoteSchedule(message.Sequence, next);
        }

        return next;
    }

    /// <summary>The headers of a schedule's content with the schedule's sender, who could otherwise publish in the name of the content's.</summary>
    private ReadOnlySpan<byte> WithSenderOf(in Record schedule, in Record content)
    {
        if (content.Sequence == schedule.Sequence)
        {
            return content.Headers;
        }

        var encryption = stream.Messages.Encryption;
        var headers = SenderHeader.Replace(encryption.OpenHeaders(content.Headers), encryption.OpenHeaders(schedule.Headers));
        return content.IsEncrypted ? encryption.SealHeaders(headers) : headers;
    }

    /// <summary>Whether a client has published on a schedule's subject since, which ends the schedule. The copies of other schedules do not.</summary>
    private bool IsReplaced(ReadOnlySpan<byte> subject, ulong schedule)
    {
        if (!stream.Subjects.TryFindNewest(subject, out var newest, out _) || newest == schedule)
        {
            return newest != schedule;
        }

        var filter = new SubjectFilter(subject.ToArray());
        for (var after = _copiesTo.GetValueOrDefault(schedule, schedule); stream.Subjects.TryFindNext(filter, after, out after);)
        {
            if (stream.Messages.TryRead(after, out var later) && HeaderBlock.Find(later.Headers, "Nats-Scheduler"u8).IsEmpty)
            {
                return true;
            }
        }

        _copiesTo[schedule] = newest;
        return false;
    }

    /// <summary>Adds what the message at <paramref name="cause"/> gives rise to, or sets that message aside.</summary>
    private bool TryAdd(RecordBatchBuilder batch, in NewRecord record, RecordFault fault, ulong cause)
    {
        if (fault == RecordFault.None)
        {
            batch.Add(record);
        }
        else
        {
            stream.Messages.Report(StreamEvent.SetAside(Settings.Name, origin: null, cause, $"what it is to publish cannot be stored: {fault.Describe()}"));
        }

        return fault == RecordFault.None;
    }

    private byte[] HeadersOfCopy(in Record schedule, ReadOnlySpan<byte> headers, long next)
    {
        var time = next == MessageSchedule.Never
            ? "purge"
            : UnixTime.FromNanoseconds(next).ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture);
        ReadOnlySpan<byte> added =
        [
            .. HeaderBlock.Line("Nats-Scheduler"u8, stream.SubjectOf(schedule)),
            .. HeaderBlock.Line("Nats-Schedule-Next"u8, Encoding.ASCII.GetBytes(time)),
            .. HeaderBlock.Line("Nats-TTL"u8, HeaderBlock.Find(schedule.Headers, "Nats-Schedule-TTL"u8)),
            .. HeaderBlock.Line("Nats-Rollup"u8, HeaderBlock.Find(schedule.Headers, "Nats-Schedule-Rollup"u8)),
        ];
        return HeaderBlock.Rewrite(
            headers, added, "Nats-Schedule", "Nats-Expected-", "Nats-Batch-", "Nats-Msg-Id:", "Nats-TTL:", "Nats-Rollup:", "Nats-Stream-Source:",
            DeadLetterHeaders.Prefix);
    }
}

/// <summary>Reasons for which a message falls due. The numbers are stored in the indexes of segments.</summary>
internal enum DueKind
{
    Expiry = 0,
    Schedule = 1,
}
