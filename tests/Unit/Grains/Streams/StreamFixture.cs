using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.MirrorsAndSources;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Grains.Streams;

/// <summary>The leader of one stream, which applies every proposal at once.</summary>
internal sealed class StreamFixture : IDisposable
{
    public const long Second = 1_000_000_000;

    private readonly MemoryDisk _disk = new();
    private readonly SiloStore _store;
    private readonly ChannelLog _log;
    private LeaderTail _tail;
    private ulong _index;
    private ulong _journalIndex;

    public StreamFixture(StreamSettings settings)
    {
        _store = Open(_disk);
        _log = _store.OpenLog(Orders);
        _log.KeepIndexes(segment => StreamTail.Index(settings, _log, segment));
        _tail = Lead(settings);
    }

    public List<StreamEvent> Events { get; } = [];

    public MemoryDisk Disk => _disk;

    public IReadOnlyList<SegmentInfo> Segments => _log.Describe().Segments;

    public ChannelStateMachine Machine { get; } = new("*ORDERS");

    public StreamTail Stream => _tail.Stream!;

    public StreamTail Early => _tail.Early!;

    public LeaderTail Tail => _tail;

    /// <summary>Whether trimmed messages are still on the disk.</summary>
    public bool HoldsTrimmed => _log.HoldsTrimmed;

    /// <summary>Sequences of the messages that the stream holds.</summary>
    public IEnumerable<ulong> Messages
    {
        get
        {
            for (var sequence = Machine.FirstSequence; sequence <= Machine.LastSequence; sequence++)
            {
                if (Machine.Holds(sequence))
                {
                    yield return sequence;
                }
            }
        }
    }

    /// <summary>Makes another silo lead, which knows only the log.</summary>
    public LeaderTail Lead(StreamSettings settings, long now = Second)
    {
        var finishReading = LeadEarly(settings, now);
        finishReading();
        return _tail;
    }

    /// <summary>The same for a silo that has read only the ids. It has read the subjects too when the result is called.</summary>
    public Action LeadEarly(StreamSettings settings, long now = Second, int maxIds = MessageIds.MaxCount)
    {
        _tail?.End();
        _tail = new LeaderTail(Machine, _log, new ChannelLimits { MaxMessages = 0, MaxBytes = 0 }, Machine.Name.Length, deduplicationWindow: TimeSpan.Zero)
        {
            Report = Events.Add,
        };
        var (first, last) = (Machine.FirstSequence, Machine.LastSequence);
        _tail.Early = StreamTail.ReadIdsAsync(settings, _log, last, now, PoolScheduler.Instance, maxIds).GetAwaiter().GetResult();
        return () => _tail.Begin(StreamTail.ReadSubjects(settings, _log, first, last, Machine.Removed.Contains, static (_, _) => { }));
    }

    /// <summary>Lets the store do a piece of its background work, compactions and indexes; true if there is no more.</summary>
    public bool Step() => _store.Compact(1 << 20).IsDone;

    /// <summary>Writes to the journal, as another channel does.</summary>
    public void WriteJournal(int bytes) => _store.Commit(Write(new GroupId(8), Entry(++_journalIndex, bytes: bytes)));

    public void Settle() => Assert.Contains(Enumerable.Range(0, 1000), _ => Step());

    /// <summary>The entry that trims the stream, made at a time when the ids before it may have been forgotten.</summary>
    public Trim TakeBelow(ulong first, long now)
    {
        Stream.HasIdsBefore(first, now);
        return _tail.TakeBelow(first)!;
    }

    /// <summary>Compacts the first segment without the messages that are removed.</summary>
    public void CompactFirst() => _log.Compact(++_index, Segments[0].First, Segments[0].Last, Machine.FirstSequence, Machine.Removed, isErasure: false);

    /// <summary>Deletes the files that were given up.</summary>
    public void Checkpoint() => CheckIn(_store, _index);

    public InterestRetention KeepByInterest() => Stream.Interest = new InterestRetention(Machine, Stream, _log.OpenReader());

    /// <summary>Publishes a message on each subject in one batch, with the same headers and id; returns the refused ones with their reasons.</summary>
    public PublishVerdict[] Publish(string[] subjects, string headers = "", string id = "", long now = Second)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        foreach (var subject in subjects)
        {
            builder.Add(NewRecord.Of(Encoding.UTF8.GetBytes(subject), [], Encoding.UTF8.GetBytes(id), Encoding.UTF8.GetBytes(headers), new byte[10]));
        }

        return VerdictCodec.Decode(Append(builder.Build(producerId: 1, batchNumber: ++_index), now).Verdicts.Span) ?? [];
    }

    /// <summary>Proposes a message, which is applied when the result is called.</summary>
    public Action Propose(string subject)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of(Encoding.UTF8.GetBytes(subject), [], [], [], []));
        var stamped = _tail.Stamp(builder.Build(producerId: 1, batchNumber: ++_index), term: 1, Second, isOwn: false);
        return () => Apply(LoggedBatch.Read(stamped));
    }

    /// <summary>Publishes a message with each number as its id, in one batch; returns the refused ones with their reasons.</summary>
    public PublishVerdict[] PublishIds(IEnumerable<int> ids)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        foreach (var id in ids)
        {
            builder.Add(NewRecord.Of("orders.a"u8, [], BitConverter.GetBytes(id), [], []));
        }

        return VerdictCodec.Decode(Append(builder.Build(producerId: 1, batchNumber: ++_index), Second).Verdicts.Span) ?? [];
    }

    /// <summary>Brings messages of another stream in one batch, by their subjects and sequences there; returns the refused ones with their reasons.</summary>
    public PublishVerdict[] Bring(StreamSource origin, string headers, params (string Subject, ulong Sequence)[] messages)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        foreach (var (subject, sequence) in messages)
        {
            var written = SourceHeader.Write(Encoding.UTF8.GetBytes($"NATS/1.0\r\n{headers}\r\n\r\n"), origin, sequence, subject);
            builder.Add(NewRecord.Of(Encoding.UTF8.GetBytes(subject), [], PublishHeaders.Read(written).MessageId, written, new byte[10]));
        }

        _index++;
        return VerdictCodec.Decode(Append(builder.Build(producerId: 0, batchNumber: 0), now: Second).Verdicts.Span) ?? [];
    }

    /// <summary>Brings a message as a consumer does with a letter, or with the copy of one; returns its refusal, if any.</summary>
    public PublishVerdict[] BringReserved(string subject, byte[] headers)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of(Encoding.UTF8.GetBytes(subject), [], DeadLetterHeaders.Reserve($"{++_index}"), headers, []));
        return VerdictCodec.Decode(Append(builder.Build(producerId: 0, batchNumber: 0), Second).Verdicts.Span) ?? [];
    }

    /// <summary>Publishes one batch of a device's run, and returns it as it is in the log.</summary>
    public RecordBatch PublishInRun(long run, params string[] subjects)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        foreach (var subject in subjects)
        {
            builder.Add(NewRecord.Of(Encoding.UTF8.GetBytes(subject), replyTo: [], messageId: [], headers: [], []).InRun(run, new byte[RunMark.Bytes]));
        }

        _index++;
        _tail.RefusedRuns ??= new RefusedRuns(RecordEncryption.None, isMqttLog: false);
        return Append(builder.Build(producerId: 0, batchNumber: 0), Second);
    }

    /// <summary>Stores a message unjudged, as a restore does.</summary>
    public void Restore(string subject, string headers)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        StreamCopy.Add(builder, new StoredMessage(0, 0, subject, Encoding.UTF8.GetBytes(headers), []));
        _index++;
        Append(builder.Build(producerId: 0, batchNumber: 0), Second, isOwn: true);
    }

    /// <summary>Runs one turn of the timers, and returns the subjects of the messages that it has stored.</summary>
    public string[] RunTimers(long now)
    {
        var subjects = new List<string>();
        if (Stream.Timers.Run(now, hasRoom: true) is { IsEmpty: false } bytes)
        {
            _index++;
            foreach (var message in Append(bytes, now, isOwn: true))
            {
                subjects.Add(Encoding.UTF8.GetString(message.Subject));
            }
        }

        ApplyRemoved();
        return [.. subjects];
    }

    /// <summary>Leaves out some sequences, as a copy does.</summary>
    public void Skip(int count)
    {
        _index++;
        Append(RecordBatchBuilder.BuildGap(count), now: Second);
    }

    /// <summary>Applies the entry for the messages that were removed from the stream.</summary>
    public void ApplyRemoved()
    {
        if (_tail.TakeRemoved() is { } removed)
        {
            Apply(new ChannelCommand { Remove = removed });
        }
    }

    /// <summary>Applies the entry that gives up trimmed messages, if it is time for it.</summary>
    public void Forget(long now)
    {
        if (_tail.TakeForgotten(now) is { } trim)
        {
            Apply(new ChannelCommand { Trim = trim });
        }
    }

    public void Apply(ChannelCommand command)
    {
        _index++;
        Machine.Apply(command);
        if ((command.Trim, command.Remove) is not (null, null))
        {
            _log.TrimTo(Machine.FirstSequence, (command.Trim?.Remains ?? command.Remove?.Remains)?.KeptFrom ?? 0);
        }
    }

    private RecordBatch Append(Memory<byte> bytes, long now, bool isOwn = false) => Apply(LoggedBatch.Read(_tail.Stamp(bytes, term: 1, now, isOwn)));

    private RecordBatch Apply(RecordBatch batch)
    {
        if (Machine.Apply(batch) && batch.Count > 0)
        {
            _log.Append(batch, _index);
        }

        _tail.OnApplied(batch);
        ApplyRemoved();
        return batch;
    }

    public void Dispose()
    {
        _tail.End();
        _store.Dispose();
        _disk.Dispose();
    }
}
