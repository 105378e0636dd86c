using System.Buffers;
using System.Runtime.InteropServices;
using Bayou.Grains.Backups;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Shared.Headers;
using Bayou.Import;
using Bayou.Import.Blocks;
using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Importing;

/// <summary>
/// Writes the messages of one of nats-server's streams into an empty channel, as the batches that a leader would have stamped. A batch has one time, so each
/// message gets its own. A message that is gone, and whose id publishers may still repeat, is stored without content and then removed. Without a
/// store it does all but the writing, for a dry run.
/// </summary>
internal sealed class StreamFiller(ISiloStore? store, GroupId group, ImportedStream stream, RecordEncryption encryption, ulong index, ulong term)
{
    /// <summary>Most sequences that one gap may cover. Gaps are written too, and no limit of bytes counts them.</summary>
    private const ulong MaxGap = 1UL << 44;

    private const int ProgressBytes = 1 << 20;

    /// <summary>Bytes of the batches that go to the store at a time. They fit the processor's cache, together with their frames.</summary>
    private const int RunBytes = 256 << 10;

    private readonly ChannelStateMachine _machine = new(StreamChannels.ChannelOf(stream.Settings));
    private readonly RecordBatchBuilder _builder = new(encryption, isKept: false);
    private readonly List<(ulong Sequence, uint Size)> _standIns = [];
    private readonly List<RecordBatch> _run = [];
    private readonly PassedJobs _jobs = new(stream.Settings.Retention != StreamRetention.WorkQueue ? []
        : [.. stream.Consumers.Where(static one => one.Progress is not null).Select(static one => (one.Settings.Filters, one.Progress!))]);

    private byte[] _runBuffer = [];
    private int _runLength;
    private long _found;
    private long _foundBytes;
    private long _expired;

    /// <summary>The log index of the last batch.</summary>
    public ulong Index { get; private set; } = index;

    /// <summary>The stream's sources as its files show them.</summary>
    public ImportedSources Sources { get; } = new(stream.Source.Messages);

    public StreamTally Tally => new(stream, _found, _expired, _machine.MessageCount, _machine.LastSequence)
    {
        Size = ChannelSize.Of(_machine.Name, stream.Settings, _machine.Bytes),
        FoundBytes = _foundBytes,
    };

    /// <summary>Writes the messages, and returns the state of the channel after them.</summary>
    public ChannelStateMachine Fill(long now, Action<Damage> report, Action<long> advance)
    {
        if (stream.Settings.Mirror is not null)
        {
            _machine.Apply(new ChannelCommand { BeginMirror = new BeginMirror { FirstSequence = 1 } });
        }

        if (stream.Source.Messages is not { } messages)
        {
            return _machine;
        }

        var (windowStart, bytes) = (UnixTime.Add(now, -stream.Settings.DuplicateWindow), 0L);
        _expired = messages.Read(
            now,
            (in record, isGone) =>
            {
                _jobs.Note(record.Sequence, record.Subject);
                _found += isGone ? 0 : 1;
                _foundBytes += isGone ? 0 : Accounting.SizeInStream(record.Subject, record.Headers, record.Payload);
                if (Take(record, isGone, windowStart) is not RecordFault.None and var fault)
                {
                    report(new Damage($"stream {stream.Source}", (long)record.Sequence, $"the message cannot be stored: {fault.Describe()}"));
                }

                if ((bytes += isGone ? 0 : record.Length) >= ProgressBytes)
                {
                    advance(bytes);
                    bytes = 0;
                }
            },
            report);
        advance(bytes);
        if (_machine.LastSequence < messages.LastSequence)
        {
            Begin(messages.LastSequence);
            Skip(messages.LastSequence + 1, messages.LastTimestamp);
        }

        Flush(nextBytes: 0);
        var removal = RemovedRuns.ToEntry(_standIns);
        removal.Remains = new Remains { Sources = { Sources.Positions } };
        _machine.Apply(new ChannelCommand { Remove = removal });
        foreach (var (sequence, next) in messages.ReadSchedules().Where(schedule => _machine.Holds(schedule.Key)))
        {
            _machine.Schedules.Set(new ScheduleTime { Sequence = sequence, Next = next });
        }

        // The leader gives up the trimmed messages when the duplicate window has passed.
        store?.OpenLog(group).TrimTo(_machine.FirstSequence, kept: 1);
        return _machine;
    }

    private RecordFault Take(in BlockRecord record, bool isGone, long windowStart)
    {
        var headers = SenderHeader.Distrust(record.Headers);
        if (stream.Settings.Sources.Length > 0)
        {
            Sources.Note(headers, record.Sequence, record.Timestamp);
        }

        var id = !headers.IsEmpty && stream.Settings.DuplicateWindow > TimeSpan.Zero
            && PublishHeaders.Read(headers).MessageId is { Length: <= NewRecord.MaxNameBytes } given ? given : [];
        if (isGone && (id.IsEmpty || record.Timestamp < windowStart))
        {
            return RecordFault.None;
        }

        var fault = NewRecord.Check(record.Subject, replyTo: [], id, isGone ? [] : headers, isGone ? [] : record.Payload, isEncrypted: false, out var message);
        if (fault != RecordFault.None || record.Subject.IsEmpty)
        {
            return isGone ? RecordFault.None : record.Subject.IsEmpty ? RecordFault.SubjectInvalid : fault;
        }

        Begin(record.Sequence);
        Skip(record.Sequence, record.Timestamp);
        var size = Append(message, record.Timestamp);
        if (isGone)
        {
            _standIns.Add((record.Sequence, size));
        }

        return RecordFault.None;
    }

    /// <summary>Lets a channel that is still empty begin at a sequence.</summary>
    private void Begin(ulong first)
    {
        if (_machine.LastSequence == 0 && first > 1)
        {
            _machine.Apply(new ChannelCommand { StartAt = new StartAt { FirstSequence = first } });
            store?.OpenLog(group).SkipTo(first);
        }
    }

    private void Skip(ulong next, long timestamp)
    {
        if (next - _machine.LastSequence > MaxGap)
        {
            throw new SourceException($"Stream {stream.Source} has a gap of more than {MaxGap} sequences before {next}.");
        }

        if (next > _machine.LastSequence + 1)
        {
            foreach (var gap in ImportedBatches.EncodeGap(_machine.LastSequence + 1, next, Math.Max(timestamp, _machine.LastTimestamp), term))
            {
                Apply(gap);
            }
        }
    }

    /// <summary>Appends a message and returns its size. Searches by time need times that never fall, so one from a clock that was set back is raised.</summary>
    private uint Append(in NewRecord message, long timestamp)
    {
        _builder.Add(message);
        if (_runLength + _builder.Length > _runBuffer.Length)
        {
            Flush(Math.Max(RunBytes, _builder.Length));
        }

        var bytes = _runBuffer.AsMemory(_runLength, _builder.Length);
        _runLength += bytes.Length;
        var (sequence, time, size) = (_machine.LastSequence + 1, Math.Max(timestamp, _machine.LastTimestamp), Accounting.SizeOf(message));
        var batch = _builder.BuildStamped(bytes, sequence, time, term, size);
        if (encryption.Cipher is not null)
        {
            RecordBatchStamp.Apply(bytes, sequence, time, term, size = Accounting.SizeOf(batch, channelNameBytes: 0));
        }

        Apply(batch);
        return size;
    }

    private void Apply(in RecordBatch batch)
    {
        _machine.Apply(batch);
        _run.Add(batch);
    }

    /// <summary>Gives the gathered batches to the store, and makes room for the next ones.</summary>
    private void Flush(int nextBytes)
    {
        store?.Import(group, CollectionsMarshal.AsSpan(_run), Index + 1);
        Index += (ulong)_run.Count;
        _run.Clear();
        ArrayPool<byte>.Shared.Return(_runBuffer);
        (_runBuffer, _runLength) = (ArrayPool<byte>.Shared.Rent(nextBytes), 0);
    }
}
