using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Replication;
using Bayou.Storage;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>The state of a stream beside its messages, on its way into a backup and back: positions in sources, times of schedules, ids.</summary>
public sealed partial class ChannelReplica
{
    /// <summary>Bytes of batches that are searched for one page of ids, and bytes of ids in it.</summary>
    private const int MaxSearchedBytes = 64 << 20;

    private const int MaxGoneIdBytes = 512 << 10;

    /// <summary>The time from which publishers may repeat ids; null if the channel compares none.</summary>
    private long? WindowStart => _stream is { DuplicateWindow.Ticks: > 0 and var ticks } ? NowNanoseconds - (ticks * TimeSpan.NanosecondsPerTick) : null;

    /// <summary>The positions in the sources, and their marks. Completes when the messages up to them are committed, so that a backup has them.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel.</exception>
    internal async Task<SourceOffset[]> ReadSourcesAsync()
    {
        var (places, last, tail) = await QueryStreamAsync(stream => (
            stream.Sources.Newest.Select(static source => new SourceOffset(source.Key, source.Value.Origin))
                .Concat(_machine.Sources.Where(static logged => CopyMarks.IsMark(logged.Key)).Select(static mark => new SourceOffset(mark.Key, mark.Value)))
                .ToArray(),
            _tail!.NextSequence - 1,
            stream));
        return places.Length == 0 || (await ReachesAsync(last, CommitTimeout) && await QueryStreamAsync(stream => stream == tail))
            ? places
            : throw new ReplicaUnavailableException("The messages of the sources are not committed yet.") { Reason = ReplicaUnavailability.Unknown };
    }

    /// <summary>Notes the next times of schedules that are about to be restored. They reach the log with the next batch.</summary>
    internal Task RestoreSchedulesAsync(NextFiring[] firings) => firings.Length == 0 ? Task.CompletedTask : QueryStreamAsync(stream =>
    {
        Array.ForEach(firings, firing => stream.NoteSchedule(firing.Sequence, firing.Time));
        return true;
    });

    /// <summary>Whether publishers may repeat the id of a message before a sequence. Does not wait for the stream to be read: until then they may.</summary>
    internal Task<bool> HasIdsBeforeAsync(ulong sequence) =>
        _replica.QueryAsync(() => _stream is not null && TailReader.Current?.HasIdsBefore(sequence, NowNanoseconds) != false);

    /// <summary>On the channel's worker: keeps the applied state and its messages readable.</summary>
    internal PinnedChannel Pin() => new(Name.Value, _machine.Save(), _log.Pin())
    {
        AppliedIndex = _replica.AppliedIndex,
        FirstSequence = _machine.FirstSequence,
        IdsSince = TailReader.Current?.HasIdsBefore(_machine.FirstSequence, NowNanoseconds) != false ? WindowStart : null,
    };

    /// <summary>Opens a reader at a sequence. With <paramref name="withTrimmed"/> it also reads trimmed messages of the duplicate window. Any thread.</summary>
    internal IBatchReader OpenAt(ulong first, bool withTrimmed)
    {
        var oldest = FirstSequence;
        var since = withTrimmed ? WindowStart : null;
        var reader = since is { } time ? _log.OpenTrimmed(time) : _log.OpenReader();
        reader.Seek(since is null ? first : Math.Min(Math.Max(first, reader.NextSequence), oldest));
        return reader;
    }

    /// <summary>Reads the ids within the duplicate window whose messages are gone, between two sequences. Reads from the disk, so not on the worker.</summary>
    internal GoneIdPage ReadGoneIds(ulong after, ulong until = ulong.MaxValue)
    {
        if (WindowStart is not { } since || (FirstSequence == 1 && Committed.Removed.Count == 0))
        {
            return new GoneIdPage([], ulong.MaxValue);
        }

        var (ids, idBytes, searched) = (new List<GoneId>(), 0, 0L);
        using var reader = _log.OpenTrimmed(since);
        reader.Seek(Math.Max(after + 1, reader.NextSequence));
        while (reader.NextSequence <= until && reader.TryRead(out var batch))
        {
            foreach (var record in batch)
            {
                // A restore brings ids back as headers. One that no header can spell is the server's own, as that of a dead letter.
                if (record.Sequence > after && batch.Timestamp >= since && !record.MessageId.IsEmpty && !record.MessageId.ContainsAny("\r\n"u8)
                    && record.Sequence <= until && IsDeleted(record.Sequence))
                {
                    ids.Add(new GoneId(record.Sequence, batch.Timestamp, record.MessageId.ToArray()));
                    idBytes += record.MessageId.Length + (2 * sizeof(long));
                }
            }

            searched += batch.Bytes.Length;
            if (batch.LastSequence > after && (idBytes >= MaxGoneIdBytes || searched >= MaxSearchedBytes))
            {
                return new GoneIdPage([.. ids], batch.LastSequence);
            }
        }

        return new GoneIdPage([.. ids], ulong.MaxValue);
    }
}
