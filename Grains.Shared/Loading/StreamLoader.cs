using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Grains.Shared.Loading;

/// <summary>
/// Creates a stream or channel in a running cluster and fills it from a backup: begin, append, open, and abort after any failure. Until it opens, the stream is
/// <see cref="StreamPhase.Restoring"/>. Every call names the group that the loader has created, since the name may pass to another stream meanwhile.
/// An <see cref="InvalidDataException"/> says, as the end of a sentence, why the stream cannot be restored.
/// </summary>
/// <param name="target">Creates, opens and deletes the stream.</param>
/// <param name="grains">Finds the stream's leader.</param>
/// <param name="time">Times the retries.</param>
/// <param name="settings">The settings that the stream is to have in the end.</param>
/// <param name="encryption">Opens messages, to compare them.</param>
/// <param name="seal">Prepares a message for this cluster's key.</param>
public sealed class StreamLoader(
    ILoadTarget target, IGrainFactory grains, TimeProvider time, StreamSettings settings, RecordEncryption encryption, Func<StoredMessage, StoredMessage> seal)
{
    /// <summary>Bytes of messages to store in one call.</summary>
    private const int PartBytes = 512 * 1024;

    private readonly LoaderMark _mark = new();
    private readonly StandIns _standIns = new();
    private readonly LoadDigest _digest = new(encryption, hasSubjects: settings.IsCapturing);
    private StreamSettings _wanted = settings with { FirstSequence = 0, Version = 0 };

    /// <summary>0 if an older server has created the stream, and has not named its group.</summary>
    private ulong _group;
    private ulong _last;
    private long? _largestLimit;

    /// <summary>Whether the stream is this loader's alone, so that deleting it loses nothing that a client was promised.</summary>
    private bool _mayDelete;

    /// <summary>How the stream compares with its backup; complete once it is open.</summary>
    public LoadComparison Comparison { get; } = new();

    /// <summary>Creates the closed stream, unless its name, its subjects or a limit of its account stand in the way.</summary>
    /// <param name="bytes">The bytes that the messages of the backup count.</param>
    /// <param name="room">The room for them.</param>
    public async Task<StreamChange> BeginAsync(long bytes, LoadRoom room)
    {
        if (_wanted.IsCapturing && await target.CheckNewAsync(_wanted) is { Outcome: not StreamOutcome.Done } refused)
        {
            return refused;
        }

        if (bytes > room.Bytes)
        {
            throw new InvalidDataException($"its messages take {bytes} bytes, and its account has room for {room.Bytes}");
        }

        _largestLimit = room.LargestLimit;

        // A call that was repeated finds its own stream, and one that succeeds may have lost a race for the name.
        var created = await target.CreateAsync(_mark.PutOn(_wanted.ForRestore()));
        var isOwn = _wanted.IsCapturing ? _mark.IsOn(created.Stream) : created is { Outcome: StreamOutcome.Done, Stream: not null };
        if (!isOwn)
        {
            return created.Outcome == StreamOutcome.Done ? created with { Outcome = StreamOutcome.Exists } : created;
        }

        // A channel has no phase. Until its leader has closed it, clients may publish to it, and it must not be deleted.
        (_wanted, _group, _mayDelete) = (_wanted with { Channel = created.Stream!.Channel }, created.Group, _wanted.IsCapturing);
        try
        {
            await StoreAsync([], []);
        }
        catch (LeaderMovedException exception) when (!_wanted.IsCapturing)
        {
            throw new InvalidDataException("it has no leader, or a client has published to it. Stop its publishers, and delete it", exception);
        }

        _mayDelete = true;
        return created with { Outcome = StreamOutcome.Done };
    }

    /// <summary>Stores the next messages under their sequences, with their times.</summary>
    /// <param name="messages">The messages, in order.</param>
    /// <param name="gone">The ids of messages that are gone, in order, which the stream shall still recognise.</param>
    /// <param name="firings">The next times of the schedules that have fired, by sequence.</param>
    public async Task AppendAsync(IEnumerable<StoredMessage> messages, IEnumerable<GoneId> gone, ILookup<ulong, NextFiring> firings)
    {
        var (part, bytes) = (new List<StoredMessage>(), 0L);
        foreach (var message in _standIns.Mix(messages.Select(Comparison.Count), gone))
        {
            part.Add(seal(message));
            _digest.Advance(message.Timestamp);
            if (message.Subject != _standIns.Subject)
            {
                _digest.AddGiven(message, part[^1].Headers);
            }

            bytes += message.Subject.Length + message.Headers.Length + message.Payload.Length + 64;
            if (bytes >= PartBytes)
            {
                await FlushAsync();
            }
        }

        if (part.Count > 0)
        {
            await FlushAsync();
        }

        async Task FlushAsync()
        {
            await StoreAsync([.. part], [.. part.SelectMany(one => firings[one.Sequence])]);
            (_last, bytes) = (part[^1].Sequence, 0);
            part.Clear();
        }
    }

    /// <summary>Adds the rest, compares the stream with its backup, and opens it.</summary>
    public async Task<StreamChange> OpenAsync(LoadEnd end)
    {
        await RemoveStandInsAsync(end);
        var digest = await ReadBackAsync();
        var held = await InspectAsync(new StreamQuestion(WantsMemory: end.Sources.Length > 0));
        Comparison.CompareLoaded(_wanted, end, held, digest);
        _wanted = Comparison.MakeRoom(_wanted, held, _largestLimit);
        await PutSourcesAsync(end.Sources, held);

        // A stream may keep only the messages that a consumer has yet to read, so all consumers are there before it begins to drop any.
        foreach (var consumer in end.Consumers)
        {
            await PutConsumerAsync(consumer);
        }

        if (!_wanted.IsCapturing)
        {
            _mayDelete = false;
            await EndLogAsync(end);
            return new StreamChange(StreamOutcome.Done);
        }

        await EndLogAsync(end);
        if (await ApplyLimitsAsync() is { } refused)
        {
            return refused;
        }

        // If the answer is lost or unclear, the stream may be open and have new messages.
        await RequireOwnAsync();
        _mayDelete = false;
        var opened = await LeaderCalls.RetryAsync(time, () => target.UpdateAsync(_wanted, _group));
        _mayDelete = opened.Outcome is not (StreamOutcome.Done or StreamOutcome.Unavailable);
        return opened.Outcome == StreamOutcome.NotFound ? throw Deleted() : opened;
    }

    /// <summary>Deletes the unfinished stream; false if this loader has made none, if that is gone, or if it may be open.</summary>
    public async Task<bool> AbortAsync()
    {
        if (!_mayDelete)
        {
            return false;
        }

        // Another restore of the same channel may have opened it, which its leader knows.
        _mayDelete = false;
        var isClosed = _wanted.IsCapturing
            ? _mark.IsOn(await target.FindAsync(_wanted.Name))
            : await LeaderCalls.RetryAsync(time, async () => await IsOwnAsync() && await Leader.RestoreAsync([], group: _group) == true);
        return isClosed && (await target.DeleteAsync(_wanted, _group)).Outcome == StreamOutcome.Done;
    }

    private IStreamGrain Leader => grains.GetStream(_wanted.Channel);

    private static InvalidDataException Deleted() => new("it was deleted while it was restored");

    private async Task StoreAsync(StoredMessage[] messages, NextFiring[] schedules)
    {
        if (await CallAsync(leader => leader.RestoreAsync(messages, schedules, _group)) == false)
        {
            _mayDelete = false;
            throw new InvalidDataException("another restore has completed it");
        }
    }

    private async Task RemoveStandInsAsync(LoadEnd end)
    {
        // A mirror goes on after its last stored sequence, so that one needs a stand-in if its message is gone.
        if (_wanted.Mirror is not null && _last < end.LastSequence)
        {
            await AppendAsync([], [new GoneId(end.LastSequence, end.LastTimestamp, [])], Array.Empty<NextFiring>().ToLookup(static next => next.Sequence));
        }

        if (_standIns.AreUsed)
        {
            await CallAsync(leader => leader.PurgeAsync(new StreamPurge(_standIns.Subject), _group));
        }
    }

    /// <summary>Reads all that the leader has stored; null if an older server has not named the group, which such reads need.</summary>
    private async Task<LoadDigest?> ReadBackAsync()
    {
        if (_group == 0)
        {
            return null;
        }

        var (standIn, next) = (Encoding.UTF8.GetBytes(_standIns.Subject), 1UL);
        var readNext = () => grains.GetChannel(_wanted.Channel).ReadMessagesAsync(_group, next, _last);
        while (next <= _last && await LeaderCalls.RetryAsync(time, readNext) is { Bytes.Length: > 0 } read)
        {
            next = AddStored(read.Bytes, next, standIn);
        }

        return _digest;
    }

    /// <summary>Adds batches to the digest from a sequence on, and returns the sequence after them. A compaction may have moved their borders.</summary>
    private ulong AddStored(ReadOnlyMemory<byte> batches, ulong next, byte[] standIn)
    {
        while (!batches.IsEmpty)
        {
            if (RecordBatch.TryRead(batches, out var batch) != RecordBatchError.None || batch.LastSequence < next)
            {
                throw new InvalidDataException($"its messages from {next} on cannot be read back");
            }

            foreach (var record in batch)
            {
                if (record.Sequence >= next && !record.IsSkipped && !record.Subject.SequenceEqual(standIn))
                {
                    _digest.AddStored(record);
                }
            }

            next = batch.LastSequence + 1;
            batches = batches[batch.Bytes.Length..];
        }

        return next;
    }

    private async Task PutSourcesAsync(SourceOffset[] sources, StreamStats held)
    {
        if (!_wanted.IsCapturing || sources.Length == 0)
        {
            return;
        }

        // Older leaders can neither report nor restore source positions. The stream then goes on behind the newest message of each source.
        if (held.Memory is null)
        {
            Comparison.Note("It lacks its positions in other streams, since its leader is of an older version, and may copy removed messages again.");
            return;
        }

        await CallAsync(leader => leader.RestoreSourcesAsync(sources, _group));
    }

    private async Task PutConsumerAsync(ConsumerSettings consumer)
    {
        var change = await CallAsync(leader => leader.PutConsumerAsync(consumer, ConsumerIntent.Create, _group));
        if (change!.Outcome != ConsumerOutcome.Done)
        {
            var reason = change.Outcome == ConsumerOutcome.TooMany ? "maximum consumers limit reached" : change.Reason;
            throw new InvalidDataException($"consumer {consumer.Name} cannot be created: {(string.IsNullOrEmpty(reason) ? "the stream refuses it" : reason)}");
        }
    }

    /// <summary>Ends the copying in the stream's own log, which opens a channel. The log of a mirror stays a copy.</summary>
    private async Task EndLogAsync(LoadEnd end)
    {
        if (_wanted.Mirror is null)
        {
            // The oldest leaders know only the call without durables.
            await CallAsync(leader => end.Durables.Length == 0
                ? leader.EndRestoreAsync(end.LastSequence, end.LastTimestamp, _group)
                : leader.EndChannelRestoreAsync(end.LastSequence, end.LastTimestamp, end.Durables, _group));
        }
    }

    /// <summary>Switches the limits on while the stream is still closed, and counts what they leave. Returns the refusal of that change, if any.</summary>
    private async Task<StreamChange?> ApplyLimitsAsync()
    {
        // With TTLs the age limit spares some messages and leaves markers, so it waits until the stream is open.
        var limited = _wanted.ForRestore() with
        {
            MaxMessages = _wanted.MaxMessages,
            MaxBytes = _wanted.MaxBytes,
            MaxAge = _wanted.AllowsTtl ? TimeSpan.Zero : _wanted.MaxAge,
            DiscardsNew = _wanted.DiscardsNew,
        };
        if (limited is { MaxMessages: <= 0, MaxBytes: <= 0, MaxAge.Ticks: <= 0 })
        {
            return null;
        }

        await RequireOwnAsync();
        var change = await LeaderCalls.RetryAsync(time, () => target.UpdateAsync(_mark.PutOn(limited), _group));
        if (change.Outcome != StreamOutcome.Done)
        {
            return change.Outcome == StreamOutcome.NotFound ? throw Deleted() : change;
        }

        Comparison.CompareLimited(await InspectAsync(new StreamQuestion(FollowsChange: true)));
        return null;
    }

    private async Task<StreamStats> InspectAsync(StreamQuestion question)
    {
        var stats = await CallAsync(leader => leader.InspectAsync(question));

        // This call names no group, so the figures count only if the stream is still the same.
        await RequireOwnAsync();
        return stats!;
    }

    /// <summary>Calls the leader, and never returns null. A leader of an older version ignores the group in a call, so it is asked for that first.</summary>
    private Task<T> CallAsync<T>(Func<IStreamGrain, Task<T>> call) =>
        LeaderCalls.RetryAsync(time, async () => await IsOwnAsync() && await call(Leader) is { } answer ? answer : throw Deleted());

    private async Task RequireOwnAsync()
    {
        if (!await LeaderCalls.RetryAsync(time, IsOwnAsync))
        {
            throw Deleted();
        }
    }

    private async Task<bool> IsOwnAsync()
    {
        if (_group == 0)
        {
            return await target.FindAsync(_wanted.Name) is { } found && (!_wanted.IsCapturing || _mark.IsOn(found));
        }

        // No message is below 0, so this removes nothing. Leaders of all versions answer it only for their own group.
        return (await grains.GetChannel(_wanted.Channel).PurgeAsync(_group, before: 0)).Outcome != ChannelChangeOutcome.Gone;
    }
}
