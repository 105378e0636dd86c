using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Feeds;

/// <summary>
/// Copies the messages of another stream, as a mirror or from a source, and resumes after the last one that is stored. Runs on the leader of the copy.
/// The origin may remove what is reported as stored. So only committed messages are, and the log knows of a message that is passed over before it has a
/// position behind it.
/// </summary>
internal abstract class OriginFeed(ChannelReplica channel, StreamSettings stream, OriginReader reader, TimeProvider time)
{
    /// <summary>How soon to try again where the stream has no room.</summary>
    private static readonly TimeSpan FullPause = TimeSpan.FromSeconds(1);

    private CopyMarks _marks;

    /// <summary>No message that was copied is newer than this; 0 if that is not known.</summary>
    private long _lastTimestamp;

    protected ChannelReplica Channel => channel;

    protected StreamSettings Stream => stream;

    protected OriginReader Reader => reader;

    /// <summary>The key under which the log has the position and the marks.</summary>
    protected abstract string Key { get; }

    /// <summary>Copies until it is ended, or until the origin is found to be replaced. Then it has to be run again.</summary>
    public async Task RunAsync(CancellationToken end)
    {
        // The empty query waits until the stream has been read, and so until the entries of earlier leaders are applied.
        await channel.QueryStreamAsync(static _ => true);
        _marks = await channel.QueryAsync(machine => CopyMarks.Read(machine.Sources, Key));
        var (after, timestamp) = await BeginAsync(_marks);
        _lastTimestamp = Math.Max(_lastTimestamp, timestamp);
        var isNew = after == 0 && _marks.From == 0;
        var origin = reader.Origin;
        after = isNew && origin.StartSequence > 0 ? origin.StartSequence - 1 : after;
        var since = isNew && after == 0 ? origin.StartTime : 0;
        SequenceRange[]? stored = null;
        while (!end.IsCancellationRequested)
        {
            // A new copy names no incarnation, so that the origin first tells where the start lies.
            var report = new CopyReport(isNew ? default : _marks.Origin, _lastTimestamp, _marks.PassedTo, stored ?? []);
            var excerpt = await reader.ReadAsync(after, since, report, isResumed: stored is null).WaitAsync(end);
            if (excerpt.Origin is { } found && found != report.Origin)
            {
                after = since == 0 ? after : excerpt.Last;
                if (!await TryAdoptAsync(found, after, Math.Min(after, excerpt.Last), isNew))
                {
                    return;
                }

                stored = [];
            }
            else
            {
                // The consumer's filter may be changed, so a later run must not report again what the origin has been told by now.
                await PassAsync(origin.Consumer.Length > 0 ? after : 0);
                (after, stored, var isFull) = await CopyAsync(excerpt);
                await Task.Delay(isFull ? FullPause : TimeSpan.Zero, time, end);
            }

            (isNew, since) = (false, 0);
        }
    }

    /// <summary>The sequence in the origin up to which everything is copied, 0 for nothing; and the time of that message, if it is known.</summary>
    protected abstract Task<(ulong After, long Timestamp)> BeginAsync(CopyMarks marks);

    /// <summary>A message of the origin as this stream would store it.</summary>
    protected abstract StoredMessage Convert(StoredMessage message);

    /// <summary>Stores converted messages, and returns the verdicts on those that are not stored.</summary>
    protected abstract Task<PublishVerdict[]> AppendAsync(StoredMessage[] messages);

    /// <summary>The position that the log gets when the last message was passed over; null where that message is just read again after a restart.</summary>
    protected virtual ulong? PositionToLog(ulong passed) => passed;

    /// <summary>Why a converted message cannot be stored; null if it can.</summary>
    private string? FindObstacle(StoredMessage original, StoredMessage converted)
    {
        if (StreamCopy.Check(converted, out var record) is not RecordFault.None and var fault)
        {
            return fault.Describe();
        }

        var size = stream.MaxMessageBytes == 0 ? 0
            : original.IsEncrypted ? channel.Encryption.OpenHeaders(original.Headers).Length + original.Payload.Length - PayloadCipher.OverheadBytes
            : original.Headers.Length + original.Payload.Length;
        return size > stream.MaxMessageBytes ? "it is larger than max_msg_size"
            : stream is { DiscardsNew: true, MaxBytes: > 0 } && Accounting.SizeOf(record) > stream.MaxBytes ? "it is larger than max_bytes"
            : stream.IsCounter && !Counters.IsTotal(original, channel.Encryption) ? "it is no message of a counter"
            : null;
    }

    /// <summary>
    /// Meets an incarnation of the origin that the log does not name. True if it has what was copied so far, as after an upgrade or the restore of a current
    /// backup. Otherwise the copy begins again at the end of what they have in <paramref name="common"/>.
    /// </summary>
    private async Task<bool> TryAdoptAsync(StreamIncarnation found, ulong after, ulong common, bool isNew)
    {
        var known = _marks.Origin;
        var isAnother = known != default && known != found && (known.Created != found.Created || found.Created == 0);
        if (!isAnother && (isNew || common == after))
        {
            await MarkAsync(_marks with { Origin = found, PassedTo = after });
            return true;
        }

        // Without a time it is not known where an earlier state ends and its new messages begin. Copies that come twice are better than none.
        var resume = isAnother || _lastTimestamp == 0 ? 0 : common;
        await channel.RemoveAsync(tail =>
        {
            tail.Sources.Mark(Key, new CopyMarks(found, resume, From: tail.Messages.NextSequence), resume);
            return 0;
        });
        _lastTimestamp = 0;
        channel.Report(new StreamEvent(stream.Name, StreamEventKind.OriginReplaced, reader.Origin.Name, resume + 1));
        return false;
    }

    /// <summary>Stores an excerpt. Returns the new position, the messages to report one by one, and whether there was no room for more.</summary>
    private async Task<(ulong After, SequenceRange[] Stored, bool IsFull)> CopyAsync(StreamExcerpt excerpt)
    {
        var (taken, converted, aside) = (new List<StoredMessage>(), new List<StoredMessage>(), new List<(ulong Sequence, string Reason)>());
        foreach (var message in excerpt.Messages)
        {
            var copy = Convert(message);
            if (FindObstacle(message, copy) is { } reason)
            {
                aside.Add((message.Sequence, reason));
            }
            else
            {
                taken.Add(message);
                converted.Add(copy);
            }
        }

        await PassAsync(aside.LastOrDefault().Sequence);
        var verdicts = converted.Count == 0 ? [] : await AppendAsync([.. converted]);
        var (after, isFull) = (excerpt.Last, false);
        if (Array.FindIndex(verdicts, static verdict => verdict.Reason != PublishRefusal.Duplicate) is >= 0 and var first)
        {
            // All behind a refused message are refused with it, and come again.
            var refused = taken[verdicts[first].Place].Sequence;
            isFull = verdicts[first].Reason != PublishRefusal.CounterBroken;
            after = isFull ? refused - 1 : refused;
            aside.RemoveAll(message => message.Sequence > refused);
            aside.AddRange(isFull ? [] : [(refused, "the counter of its subject is broken")]);
        }

        var notStored = verdicts.Select(verdict => taken[verdict.Place].Sequence).ToHashSet();
        taken.RemoveAll(message => notStored.Contains(message.Sequence));
        _lastTimestamp = taken.Count > 0 ? taken[^1].Timestamp : _lastTimestamp;
        var passed = Math.Max(aside.LastOrDefault().Sequence, notStored.Where(sequence => sequence <= after).DefaultIfEmpty().Max());
        if (passed > (taken.LastOrDefault()?.Sequence ?? 0))
        {
            await MarkAsync(_marks with { PassedTo = Math.Max(_marks.PassedTo, passed) }, PositionToLog(passed));
        }

        await PassAsync(passed);
        if (aside is [var (sequence, why), ..])
        {
            channel.Report(StreamEvent.SetAside(stream.Name, reader.Origin.Name, sequence, why, aside.Count));
        }

        var stored = new RangeSet();
        foreach (var message in taken.Where(message => message.Sequence <= _marks.PassedTo || reader.Origin.Consumer.Length > 0))
        {
            stored.Add(new SequenceRange(message.Sequence, message.Sequence));
        }

        return (after, [.. stored.Ranges], isFull);
    }

    private Task PassAsync(ulong sequence) => sequence > _marks.PassedTo ? MarkAsync(_marks with { PassedTo = sequence }) : Task.CompletedTask;

    private async Task MarkAsync(CopyMarks marks, ulong? position = null)
    {
        if (marks != _marks || position is not null)
        {
            await channel.RemoveAsync(tail =>
            {
                tail.Sources.Mark(Key, marks, position);
                return 0;
            });
            _marks = marks;
        }
    }
}
