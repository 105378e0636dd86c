using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Import.JetStreamCluster;

/// <summary>Maps a subject by the source and the destination of a stream's transform.</summary>
public delegate byte[] SubjectMapper(string source, string destination, byte[] subject);

/// <summary>
/// Finds what the Raft log of a stream has beyond its files. From 2.12 on, nats-server acknowledges a message once it is in the log, and writes the stream's
/// files later. An entry has the number of the messages before it, those that the stream has refused included.
/// </summary>
/// <param name="stream">The stream.</param>
/// <param name="files">Its messages on the server that has the most.</param>
/// <param name="log">The furthest copy of its log.</param>
/// <param name="hasAllReplicas">Whether the files of every replica were looked at.</param>
/// <param name="map">Applies the stream's transform.</param>
/// <param name="report">Takes what is lost.</param>
/// <param name="note">Takes what is left out on purpose.</param>
internal sealed class StreamReplay(
    AssignedStream stream, StreamMessages files, RaftLog log, bool hasAllReplicas, SubjectMapper map, Action<Damage> report, Action<string> note)
{
    private const byte StateMagic = 42;

    /// <summary>2.15 can add the positions of sources at the end of a snapshot's figures.</summary>
    private const byte NewestStateVersion = 2;

    /// <summary>The level of the API that came with 2.12.</summary>
    private const int LevelOfEarlyAcks = 2;

    private readonly LoggedChanges _changes = new(stream.Name, files.LastSequence);
    private readonly List<LoggedMessage> _batch = [];
    private string _batchId = "";

    /// <summary>Messages of the log that have no sequence.</summary>
    private ulong _refused;

    /// <summary>No message of the entries so far has a higher sequence.</summary>
    private ulong _reached;

    /// <summary>The refused messages before the last one in the files; null if the log does not show that one.</summary>
    private ulong? _aligned;

    /// <summary>Whether refusals may be missing from the count, so that a message that seems new may be in the files already.</summary>
    private bool _mayLackRefusals;

    private JsonElement Config => stream.Assignment.Description.Config;

    /// <summary>
    /// Whether the files and the log show all that frees room in the stream, and the leader has judged each message as it is stored. Then no version
    /// acknowledges a message that does not fit.
    /// </summary>
    private bool IsRoomKnown => !IsRemovedByAcks && !stream.HasChangedLimits && !Config.Flag("allow_msg_ttl")
        && Config.Field("subject_transform").Text("dest").Length == 0;

    private bool IsRemovedByAcks => Config.Text("retention") is "workqueue" or "interest";

    /// <summary>Reads the log. Its messages never push stored ones out of a stream that refuses new messages when it is full.</summary>
    /// <param name="isConsumed">Whether the consumers have finished with a message.</param>
    /// <exception cref="InvalidDataException">An entry is malformed, or of an unknown kind.</exception>
    public LoggedChanges Run(Func<BlockRecord, bool> isConsumed)
    {
        ReadLog();

        // A mirror stores whatever its origin has.
        if (_changes.LastSequence == files.LastSequence || Config.Text("discard") != "new" || Config.Field("mirror").ValueKind == JsonValueKind.Object)
        {
            return _changes;
        }

        var matters = Matters(isConsumed, _changes.LastTimestamp);
        if (!files.PushesOut(Config, _changes, _changes.LastSequence, matters))
        {
            return _changes;
        }

        // 2.11 finds a stream full only after the log, though its entries look like those of later versions. It writes its files before it answers, so it
        // has acknowledged no message that the files of all replicas lack. A later version may have, above all if there was room for the first one.
        if (!IsRoomKnown || !hasAllReplicas || stream.Assignment.Description.RequiredLevel >= LevelOfEarlyAcks
            || !files.PushesOut(Config, _changes, files.LastSequence + 1, matters))
        {
            report(log.DamageOf($"the messages of stream {stream.Name} after {files.LastSequence} are only in the log and break its limits, so they may "
                + "have been refused; they are left out"));
        }
        else
        {
            note($"Stream {stream.Account} > {stream.Name} was full at sequence {files.LastSequence}. The later messages in its log count as refused, "
                + "and are left out");
        }

        return _changes.WithoutMessagesAfter(files.LastSequence);
    }

    /// <summary>Judges whether a message is still owed at a time: it is not too old, and no ack has ended it.</summary>
    public Func<BlockRecord, bool> Matters(Func<BlockRecord, bool> isConsumed, long now)
    {
        var (expiredUpTo, isRemovedByAcks) = (Config.Number("max_age") is > 0 and var maxAge ? now - maxAge : long.MinValue, IsRemovedByAcks);
        return message => message.Timestamp > expiredUpTo && !(isRemovedByAcks && isConsumed(message));
    }

    private void ReadLog()
    {
        var end = 0UL;
        _aligned = Align();
        foreach (var entry in log.Read(report))
        {
            if (entry.IsSnapshot)
            {
                (end, _refused) = ReadSnapshot(entry.Data);
                _mayLackRefusals = false;
                continue;
            }

            _refused = Math.Max(_refused, _aligned ?? 0);
            switch (entry.Operation)
            {
                case Operation.Message or Operation.CompressedMessage:
                    Add(LoggedMessage.Read(entry.Data));
                    break;
                case Operation.BatchMessage or Operation.BatchCommit:
                    AddToBatch(entry);
                    break;
                case Operation.DeleteMessage:
                    // A request for a message that had yet to come is in the log too, and has failed.
                    if ((ulong)Json.Parse(entry.Body).Number("seq") is var deleted && deleted <= Math.Max(end, _reached))
                    {
                        _changes.Deleted.Add(deleted);
                    }

                    break;
                case Operation.Purge:
                    AddPurge(Json.Parse(entry.Body));
                    break;
                case Operation.DeleteRange when Json.Parse(entry.Body) is var range:
                    var skipped = Math.Max(1, (ulong)range.Number("First") + (ulong)range.Number("Num")) - 1;
                    _reached = Math.Max(_reached, skipped);
                    _changes.SkipTo(skipped);
                    break;
                default:
                    throw entry.Unknown();
            }
        }

        PassTo(end);
    }

    /// <summary>The last sequence of a snapshot, and the number of refused messages up to there.</summary>
    private static (ulong Last, ulong Refused) ReadSnapshot(byte[] data)
    {
        if (data is not [StateMagic, var version, ..])
        {
            var fields = data.Length == 0 ? default : Json.Parse(data);
            return ((ulong)fields.Number("last_seq"), (ulong)fields.Number("clfs"));
        }

        if (version > NewestStateVersion)
        {
            throw new InvalidDataException($"its snapshot has version {version}, which is not known");
        }

        var reader = new FieldReader(data.AsSpan(2));
        reader.SkipNumbers(3);
        return (reader.ReadNumber(), reader.ReadNumber());
    }

    /// <summary>Counts the refused messages up to the last one in the files, which its time shows in the log; null if the log does not have it.</summary>
    private ulong? Align()
    {
        ulong? refused = null;
        foreach (var entry in log.Read(report).Where(static entry => !entry.IsSnapshot))
        {
            var message = entry.Operation switch
            {
                Operation.Message or Operation.CompressedMessage => LoggedMessage.Read(entry.Data),
                Operation.BatchMessage or Operation.BatchCommit => LoggedMessage.ReadOfBatch(entry.Body).Message,
                _ => null,
            };
            if (message is { Timestamp: not 0 } && message.Timestamp == files.TimeOfLastSequence && message.Number >= files.LastSequence)
            {
                refused ??= message.Number - files.LastSequence;
            }
        }

        return refused;
    }

    private void AddToBatch(LogEntry entry)
    {
        var (id, place, message) = LoggedMessage.ReadOfBatch(entry.Body);
        if (id != _batchId || place == 1)
        {
            _batch.Clear();
        }

        (_batchId, _reached) = (id, Math.Max(_reached, message.Number));
        _batch.Add(message);

        // The beginning of a batch may lie before the snapshot, and is in the files then.
        if (entry.Operation == Operation.BatchCommit && (place == (ulong)_batch.Count || _batch[0].Number - _refused <= _changes.LastSequence + 1))
        {
            _batch.ForEach(Add);
            _batch.Clear();
        }
    }

    private void Add(LoggedMessage message)
    {
        _reached = Math.Max(_reached, message.Number);
        if (message.IsControl || message.Number <= _refused || message.Number - _refused <= _changes.LastSequence)
        {
            _mayLackRefusals |= _aligned is null && message is { IsControl: false, IsJudged: false } && !IsSureToBeStored(message);
            return;
        }

        if (!IsSureToBeStored(message) || (_mayLackRefusals && !message.IsJudged))
        {
            // Versions that judge so late write their files before they answer. So only a server that is left out can have stored it.
            if (!hasAllReplicas)
            {
                report(log.DamageOf($"a message of stream {stream.Name} after {_changes.LastSequence} is only in the log, and may have been refused"));
            }

            _refused++;
            return;
        }

        var sequence = message.Number - _refused;
        PassTo(sequence - 1);
        if (message.Subject.Length == 0)
        {
            _changes.SkipTo(sequence);
            return;
        }

        var transform = Config.Field("subject_transform");
        var subject = transform.Text("dest").Length > 0 ? map(transform.Text("src"), transform.Text("dest"), message.Subject) : message.Subject;
        _changes.Add(message.Timestamp, subject, HeaderLines.Without(message.Headers, "Nats-Request-Info"u8), message.Payload);
        EndSchedule(sequence, message.Headers);
    }

    /// <summary>Whether a message was judged before it went into the log, or has nothing that the stream could refuse it for.</summary>
    private bool IsSureToBeStored(LoggedMessage message) => message.IsJudged
        ? !Utf8Parser.TryParse(HeaderLines.Find(message.Headers, "Nats-Expected-Last-Sequence"u8), out ulong expected, out _)
            || expected == _changes.LastSequence
        : message.Headers.AsSpan().IndexOf("\r\nNats-"u8) < 0 && Config.Text("discard") != "new" && Config.Number("max_msg_size") == 0
            && !Config.Flag("sealed");

    /// <summary>The last copy of a schedule ends it.</summary>
    private void EndSchedule(ulong sequence, byte[] headers)
    {
        if (Config.Flag("allow_msg_schedules") && HeaderLines.Find(headers, "Nats-Schedule-Next"u8).SequenceEqual("purge"u8)
            && HeaderLines.Find(headers, "Nats-Scheduler"u8) is { IsEmpty: false } schedule)
        {
            _changes.Purges.Add(new Purge(sequence, schedule.ToArray(), keep: 0) { IsLiteral = true });
        }
    }

    /// <summary>A purge takes no message that came after its request.</summary>
    private void AddPurge(JsonElement purge)
    {
        var (request, next) = (purge.Field("request"), (ulong)purge.Number("last_seq") + 1);
        var before = request.Number("seq") > 0 ? Math.Min((ulong)request.Number("seq"), next) : next;
        var keep = request.Field("keep") is { ValueKind: JsonValueKind.Number } given && given.TryGetUInt64(out var count) ? long.CreateSaturating(count) : 0;
        if (keep == 0 || CanCount(request.Text("filter")))
        {
            _changes.Purges.Add(new Purge(before, Encoding.UTF8.GetBytes(request.Text("filter")), keep));
        }
    }

    /// <summary>
    /// Whether the blocks show which messages a purge has kept. A newer one that was gone without a trace would be counted in the place of an older one.
    /// Where they do not, only the files say what the purge has removed, as at a restart of nats-server.
    /// </summary>
    private bool CanCount(string filter) => !IsRemovedByAcks && !stream.HasChangedLimits && !Config.Flag("allow_msg_ttl")
        && (Config.Number("max_msgs_per_subject") == 0 || (filter.Length > 0 && !filter.AsSpan().ContainsAny('*', '>')));

    /// <summary>Goes on after sequences that the log knows of, and whose messages no file has. A stream may begin at any sequence.</summary>
    private void PassTo(ulong last)
    {
        if (last > _changes.LastSequence && (_changes.LastSequence > 0 || Config.Field("mirror").ValueKind != JsonValueKind.Object))
        {
            report(log.DamageOf($"no server has the messages {_changes.LastSequence + 1} to {last} of stream {stream.Name}"));
        }

        _changes.SkipTo(last);
    }
}

/// <summary>A message in the log of a stream.</summary>
/// <param name="Number">Its place among the stream's stored and refused messages, from 1.</param>
/// <param name="Timestamp">Its time.</param>
/// <param name="Subject">Empty for one that only takes a sequence.</param>
/// <param name="Headers">Its header block.</param>
/// <param name="Payload">Its content.</param>
internal sealed record LoggedMessage(ulong Number, long Timestamp, byte[] Subject, byte[] Headers, byte[] Payload)
{
    private const int MaxBytes = 80 << 20;

    /// <summary>Whether it is flow control of a mirror or a source, which is not stored.</summary>
    public bool IsControl { get; private init; }

    /// <summary>Whether the leader has checked most of its conditions already. The versions that do so, from 2.11 on, end the entry with flags.</summary>
    public bool IsJudged { get; private init; }

    /// <summary>Reads an entry, beginning with its operation.</summary>
    public static LoggedMessage Read(ReadOnlySpan<byte> entry)
    {
        var outer = new FieldReader(entry);
        var reader = new FieldReader((Operation)outer.ReadByte() == Operation.CompressedMessage ? S2Format.Decode(outer.Rest, MaxBytes) : outer.Rest);
        var (number, timestamp, subject) = (reader.ReadUInt64() + 1, (long)reader.ReadUInt64(), reader.Read(reader.ReadUInt16()).ToArray());
        var hasReply = !reader.Read(reader.ReadUInt16()).IsEmpty;
        var (headers, payload) = (reader.Read(reader.ReadUInt16()).ToArray(), reader.Read(reader.ReadUInt32()).ToArray());
        return new LoggedMessage(
            number < BlockRecord.TombstoneFlag ? number : throw new InvalidDataException("a sequence is too high"), timestamp, subject, headers, payload)
        {
            IsControl = hasReply && payload.Length == 0 && headers.AsSpan().StartsWith("NATS/1.0 100 "u8),
            IsJudged = !reader.Rest.IsEmpty,
        };
    }

    public static (string Id, ulong Place, LoggedMessage Message) ReadOfBatch(ReadOnlySpan<byte> body)
    {
        var reader = new FieldReader(body);
        return (Encoding.Latin1.GetString(reader.Read(reader.ReadUInt16())), reader.ReadNumber(), Read(reader.Rest));
    }
}
