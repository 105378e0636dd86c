using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Loading;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Records.Retries;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>
/// Copies the messages of another stream, as a mirror or from a source, and resumes after the last one that is stored. Runs on the leader of the copy.
/// The origin may remove what is reported as stored. So only committed messages are, and the log knows of a message that is passed over before it has a
/// position behind it.
/// </summary>
internal abstract class UpstreamFeed(ChannelReplica channel, StreamSettings stream, UpstreamReader reader, TimeProvider time)
{
    /// <summary>Is added to <see cref="CopyMarks.Ahead"/>, so that a clock that is ahead costs few entries of the log.</summary>
    private static readonly TimeSpan AheadMargin = TimeSpan.FromMilliseconds(100);

    private CopyMarks _marks;

    /// <summary>No message that was copied is newer than this; 0 if that is not known.</summary>
    private long _lastTimestamp;

    protected ChannelReplica Channel => channel;

    protected StreamSettings Stream => stream;

    protected UpstreamReader Reader => reader;

    /// <summary>Whether the stream has other settings by now, under which another feed goes on.</summary>
    public bool IsOutdated => channel.Stream?.Version != stream.Version;

    /// <summary>The key under which the log has the position and the marks.</summary>
    protected abstract string Key { get; }

    /// <summary>How soon to try again where the stream has no room.</summary>
    private TimeSpan FullPause => CallTimes.Of(time).JobPause;

    /// <summary>Copies until it is ended or outdated, or until the origin is found to be replaced. Then it has to be run again.</summary>
    public async Task RunAsync(CancellationToken end)
    {
        // The empty query waits until the stream has been read, and so until the entries of earlier leaders are applied.
        await channel.QueryStreamAsync(static _ => true);
        _marks = await channel.QueryAsync(machine => CopyMarks.Read(machine.Sources, Key));
        var (after, timestamp) = await BeginAsync(_marks);
        _lastTimestamp = Math.Max(_lastTimestamp, timestamp == 0 ? 0 : Math.Max(timestamp, _marks.Ahead));
        var isNew = after == 0 && _marks.From == 0;
        var (origin, isDirect) = (reader.Origin, reader is { Origin.IsLocal: true, External: null });
        after = isNew && origin.StartSequence > 0 ? origin.StartSequence - 1 : after;
        var since = isNew && after == 0 ? origin.StartTime : 0;
        SequenceRange[]? stored = null;
        while (!end.IsCancellationRequested)
        {
            // A new copy names no incarnation, so that the origin first tells where the start lies.
            var newest = isDirect ? _lastTimestamp : _marks.Newest;
            var report = new CopyReport(isNew ? default : _marks.Origin, newest, _marks.PassedTo, stored ?? []);
            reader.External?.StoredFrom = _marks.First == 0 ? 0 : Math.Max(_marks.First, _marks.PassedTo + 1);
            var excerpt = await reader.ReadAsync(after, since, report, isResumed: stored is null, end);
            if (IsOutdated)
            {
                // A change holds from its answer on, and the messages may be newer than that.
                return;
            }

            if (excerpt.IsReplaced)
            {
                // The new origin's clock may be behind that of the old one.
                await BeginAgainAsync(excerpt.Origin ?? default, excerpt.Last, newest: excerpt.Last == 0 ? 0 : _marks.Newest);
                return;
            }

            if (reader.External is not null)
            {
                // That reader has judged the origin already.
                await MarkAsync(_marks with { Origin = excerpt.Origin ?? _marks.Origin });
            }
            else
            {
                // Only a reader of another cluster keeps the newest time, and would be misled by an old one if the origin leaves this cluster again.
                await MarkAsync(_marks with { Newest = 0 });
            }

            if (reader.External is null && excerpt.Origin is { } found && found != report.Origin)
            {
                after = since == 0 ? after : excerpt.Last;
                if (!await TryAdoptAsync(found, after, excerpt, isNew))
                {
                    return;
                }

                stored = [];
            }
            else
            {
                // The consumer's filter may be changed, so a later run must not report again what the origin has been told by now.
                await PassAsync(isDirect && origin.Consumer.Length > 0 ? after : 0);
                var step = await CopyAsync(excerpt, after, end);
                reader.ShowObstacle(step.Obstacle);
                (after, stored) = (step.After, step.StoredUpTo(origin.Consumer.Length > 0 ? ulong.MaxValue : _marks.PassedTo));
                await Task.Delay(step.IsHeldUp ? FullPause : TimeSpan.Zero, time, end);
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

        // The sender's header did not count at the origin either.
        var size = stream.MaxMessageBytes == 0 ? 0
            : SenderHeader.Remove(original.IsEncrypted ? channel.Encryption.OpenHeaders(original.Headers) : original.Headers).Length
                + original.Payload.Length - (original.IsEncrypted ? PayloadCipher.OverheadBytes : 0);
        return size > stream.MaxMessageBytes ? "it is larger than max_msg_size"
            : stream is { DiscardsNew: true, MaxBytes: > 0 } && Accounting.SizeOf(record) > stream.MaxBytes ? "it is larger than max_bytes"
            : stream.IsCounter && !Counters.IsTotal(original, channel.Encryption) ? "it is no message of a counter"
            : null;
    }

    /// <summary>
    /// Meets an incarnation of the origin that the log does not name. True if it has what was copied so far, as after an upgrade or the restore of a current
    /// backup. Otherwise the copy begins again at the end of what they have in common.
    /// </summary>
    private async Task<bool> TryAdoptAsync(StreamIncarnation found, ulong after, StreamExcerpt answer, bool isNew)
    {
        var (known, common) = (_marks.Origin, Math.Min(after, answer.Last));

        // A copy that has got nothing from a lost origin still has to obey its start option. If that origin is back from a backup, the times tell what is new.
        var isBack = known == OriginGroups.Lost && (isNew || (answer.IsRestored && _lastTimestamp > 0));
        var isAnother = known != default && known != found && (known.Created != found.Created || found.Created == 0) && !isBack;
        if (!isAnother && (isNew || common == after))
        {
            // An origin from the same backup may still have jobs that are copied. They go, as they would have.
            var passed = (answer.IsRestored || known.Group == OriginGroups.Restored) && !isNew && !isBack ? Math.Min(_marks.PassedTo, after) : after;
            await MarkAsync(_marks with { Origin = found, PassedTo = passed });
            return true;
        }

        // Where neither side knows where the earlier state ends and new messages begin, copies that come twice are better than none.
        await BeginAgainAsync(found, isAnother || (_lastTimestamp == 0 && !answer.IsRestored) ? 0 : common, newest: 0);
        return false;
    }

    /// <summary>Goes on behind a sequence of an origin that was replaced, and says so.</summary>
    private async Task BeginAgainAsync(StreamIncarnation found, ulong resume, long newest)
    {
        await MarkAsync(tail => new CopyMarks(found, PassedTo: resume, From: tail.Messages.NextSequence) { Newest = newest }, resume);
        _lastTimestamp = 0;
        channel.Report(new StreamEvent(stream.Name, StreamEventKind.OriginReplaced, reader.Origin.Name, resume + 1));
    }

    /// <summary>Stores an excerpt, and has the log note what it passes over.</summary>
    private async Task<CopyStep> CopyAsync(StreamExcerpt excerpt, ulong after, CancellationToken end)
    {
        var step = new CopyStep(excerpt.Last);
        var offered = await SortAsync(excerpt, step);
        await ReportBeforePassingAsync(excerpt, step, after, end);
        await PassAsync(step.PassedTo);
        if (excerpt.Messages.Length > 0)
        {
            // Before the messages: a time that is too late only costs a second request, while one too early would show a replaced origin.
            await MarkAsync(WithTimesOf(excerpt.Messages));
        }

        step.Settle(offered.Length == 0 ? [] : await AppendAsync(offered));
        _lastTimestamp = step.LastStored?.Timestamp ?? _lastTimestamp;
        await ReportBeforePassingAsync(excerpt, step, after, end);

        // No stored message shows a position behind the last one.
        await PassAsync(step.PassedTo, step.PassedTo > (step.LastStored?.Sequence ?? 0) ? PositionToLog(step.PassedTo) : null);
        foreach (var (sequence, reason) in step.Aside)
        {
            channel.Report(StreamEvent.SetAside(stream.Name, reader.Origin.Name, sequence, reason));
        }

        return step;
    }

    /// <summary>The marks with the times of messages that are about to be stored, where the stream itself will not show them.</summary>
    private CopyMarks WithTimesOf(StoredMessage[] messages)
    {
        var (marks, newest) = (_marks, messages.Max(static message => message.Timestamp));
        if (reader.External is not null)
        {
            marks = marks with { Newest = Math.Max(marks.Newest, newest), First = marks.First > 0 ? marks.First : messages[0].Sequence };
        }

        // A source stores its own time. If that is earlier, the origin's messages would look like new ones after a restore or a move.
        var isAhead = stream.Mirror is null && newest > Math.Max(channel.NowNanoseconds, marks.Ahead);
        return isAhead ? marks with { Ahead = UnixTime.Add(newest, AheadMargin) } : marks;
    }

    /// <summary>
    /// Has the origin remove what was stored before a message that is passed over. Once the log notes that message, the position no longer shows that
    /// earlier ones were stored, and a crash of the origin would leave them there for ever.
    /// </summary>
    private async Task ReportBeforePassingAsync(StreamExcerpt excerpt, CopyStep step, ulong after, CancellationToken end)
    {
        if (!excerpt.RemovesCopied || step.PassedTo <= _marks.PassedTo)
        {
            return;
        }

        SequenceRange[] earlier = after > _marks.PassedTo ? [new SequenceRange(_marks.PassedTo + 1, after)] : [];
        SequenceRange[] stored = [.. earlier, .. step.StoredUpTo(step.PassedTo)];
        if (stored.Length > 0)
        {
            // The position lies before a message, so the origin answers at once.
            var report = new CopyReport(_marks.Origin, _lastTimestamp, step.PassedTo, stored);
            await reader.ReadAsync(stored[^1].Last, since: 0, report, isResumed: false, end);
        }
    }

    /// <summary>Converts the messages of an excerpt, and sets aside those that cannot be stored.</summary>
    private async Task<StoredMessage[]> SortAsync(StreamExcerpt excerpt, CopyStep step)
    {
        var converted = Array.ConvertAll(excerpt.Messages, Convert);

        // A stream of interest drops at once what no reader wants. A job would then be in neither stream.
        var areWanted = excerpt.IsOfWorkQueue && stream.Retention == StreamRetention.Interest && converted.Length > 0
            ? await channel.QueryStreamAsync(tail => Array.ConvertAll(converted, message => tail.Interest?.IsWanted(message.EncodeSubject()) != false))
            : null;
        var offered = new List<StoredMessage>(converted.Length);
        foreach (var (place, message) in excerpt.Messages.Index())
        {
            if ((areWanted?[place] == false ? "no consumer wants it" : FindObstacle(message, converted[place])) is { } reason)
            {
                if (excerpt.IsOfWorkQueue && reader.External is not null)
                {
                    // The ack of a later message would remove this one from the origin.
                    step.HoldAt(message.Sequence, reason);
                    break;
                }

                if (excerpt.RemovesCopied && offered.Count > 0)
                {
                    // The origin has to hear of the stored messages first.
                    step.EndBefore(message.Sequence);
                    break;
                }

                step.SetAside(message.Sequence, reason);
            }
            else
            {
                step.Take(message);
                offered.Add(converted[place]);
            }
        }

        return [.. offered];
    }

    private Task PassAsync(ulong sequence, ulong? position = null) => MarkAsync(_marks with { PassedTo = Math.Max(_marks.PassedTo, sequence) }, position);

    private Task MarkAsync(CopyMarks marks, ulong? position = null) =>
        marks == _marks && position is null ? Task.CompletedTask : MarkAsync(_ => marks, position);

    /// <summary>Logs the marks that <paramref name="make"/> gives at the moment of the proposal, and a position that no message shows.</summary>
    private async Task MarkAsync(Func<StreamTail, CopyMarks> make, ulong? position)
    {
        var marks = _marks;
        await channel.LogSourcesAsync(tail => tail.Sources.Mark(Key, marks = make(tail), position, _marks));
        _marks = marks;
    }
}
