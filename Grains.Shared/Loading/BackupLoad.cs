using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Grains.Shared.Loading;

/// <summary>
/// Fills the stream or channel of a <see cref="StreamLoader"/> from a backup, and compares the two: begin, append, open, and abort after any failure.
/// An <see cref="InvalidDataException"/> says, as the end of a sentence, why the stream cannot be restored.
/// </summary>
/// <param name="target">Creates, opens and deletes the stream.</param>
/// <param name="grains">Finds the stream's leader.</param>
/// <param name="time">Times the retries.</param>
/// <param name="settings">The settings that the stream is to have in the end.</param>
/// <param name="encryption">Opens messages, to compare them.</param>
/// <param name="seal">Prepares a message for this cluster's key.</param>
public sealed class BackupLoad(
    ILoadTarget target, IGrainFactory grains, TimeProvider time, StreamSettings settings, RecordEncryption encryption, Func<StoredMessage, StoredMessage> seal)
{
    /// <summary>Bytes of messages to store in one call.</summary>
    private const int PartBytes = 512 * 1024;

    private readonly StreamLoader _loader = new(target, grains, time, settings with { FirstSequence = 0, Version = 0 });
    private readonly StandIns _standIns = new();
    private readonly LoadDigest _digest = new(encryption, hasSubjects: settings.IsCapturing);
    private StreamSettings _wanted = settings with { FirstSequence = 0, Version = 0 };
    private ulong _last;
    private long? _largestLimit;

    /// <summary>How the stream compares with its backup; complete once it is open.</summary>
    public LoadComparison Comparison { get; } = new();

    /// <summary>Creates the closed stream, unless its name, its subjects or a limit of its account stand in the way.</summary>
    /// <param name="bytes">The bytes that the messages of the backup count.</param>
    /// <param name="room">The room for them.</param>
    public async Task<StreamChange> BeginAsync(long bytes, LoadRoom room)
    {
        var created = await _loader.BeginRestoreAsync(bytes, room.Bytes);
        if (created.Outcome == StreamOutcome.Done)
        {
            (_wanted, _largestLimit) = (_wanted with { Channel = created.Stream!.Channel }, room.LargestLimit);
        }

        return created;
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
            await _loader.StoreAsync([.. part], [.. part.SelectMany(one => firings[one.Sequence])]);
            (_last, bytes) = (part[^1].Sequence, 0);
            part.Clear();
        }
    }

    /// <summary>Adds the rest, compares the stream with its backup, and opens it.</summary>
    public async Task<StreamChange> OpenAsync(LoadEnd end)
    {
        await RemoveStandInsAsync(end);
        var digest = await ReadBackAsync();
        var held = await _loader.InspectAsync(new StreamQuestion(WantsMemory: end.Sources.Length > 0 || _wanted.Mirror is not null));
        Comparison.CompareLoaded(_wanted, end, held, digest);
        _wanted = Comparison.MakeRoom(_wanted, held, _largestLimit);
        await PutSourcesAsync(end, held);
        foreach (var consumer in end.Consumers)
        {
            await _loader.PutConsumerAsync(consumer);
        }

        await _loader.EndLogAsync(end);
        if (!_wanted.IsCapturing)
        {
            return new StreamChange(StreamOutcome.Done);
        }

        var age = UnixTime.ToNanoseconds(time.GetUtcNow()) - held.FirstTimestamp;
        if (_wanted is { AllowsTtl: true, MaxAge.Ticks: > 0 } && held.Messages > 0 && age / TimeSpan.NanosecondsPerTick > _wanted.MaxAge.Ticks)
        {
            Comparison.Note("It has messages that are older than its max_age. They are counted, but go now unless their TTL keeps them.");
        }

        if (await ApplyLimitsAsync() is { } refused)
        {
            return refused;
        }

        await _loader.RequireOwnAsync();
        return await _loader.OpenAsync(_wanted);
    }

    /// <inheritdoc cref="StreamLoader.AbortAsync"/>
    public Task<bool> AbortAsync() => _loader.AbortAsync();

    private async Task RemoveStandInsAsync(LoadEnd end)
    {
        // A mirror goes on after its last stored sequence, so that one needs a stand-in if its message is gone.
        if (_wanted.Mirror is not null && _last < end.LastSequence)
        {
            await AppendAsync([], [new GoneId(end.LastSequence, end.LastTimestamp, [])], Array.Empty<NextFiring>().ToLookup(static next => next.Sequence));
        }

        if (_standIns.AreUsed)
        {
            await _loader.PurgeAsync(_standIns.Subject);
        }
    }

    /// <summary>Reads all that the leader has stored; null if an older server has not named the group, which such reads need.</summary>
    private async Task<LoadDigest?> ReadBackAsync()
    {
        if (_loader.Group == 0)
        {
            return null;
        }

        var (standIn, next) = (Encoding.UTF8.GetBytes(_standIns.Subject), 1UL);
        var readNext = () => grains.GetChannel(_wanted.Channel).ReadMessagesAsync(_loader.Group, next, _last);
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

    private async Task PutSourcesAsync(LoadEnd end, StreamStats held)
    {
        if (!_wanted.IsCapturing || (end.Sources.Length == 0 && (_wanted.Mirror is null || held.Memory is null)))
        {
            return;
        }

        // Older leaders can neither report nor restore source positions. The stream then goes on behind the newest message of each source.
        if (held.Memory is null)
        {
            Comparison.Note("It lacks its positions in other streams, since its leader is of an older version, and may copy removed messages again.");
            return;
        }

        // A cluster gives no group number twice. A copy that forgot one here would take an earlier restore of its origin for news, and repeat all since.
        var isOfThisCluster = end.Cluster != Guid.Empty && end.Cluster == held.Memory.Cluster;
        var sources = isOfThisCluster ? end.Sources : Array.ConvertAll(end.Sources, OriginGroups.Forget);
        if (_wanted.Mirror is not null)
        {
            // Other streams get this mark when their log ends as a copy, which that of a mirror never does.
            var mirrored = isOfThisCluster ? Array.Find(sources, static mark => mark.Source == OriginGroups.MirrorKey + OriginGroups.Suffix) : null;
            sources = [.. new RestoreMark(_loader.Group, end.LastSequence, mirrored?.Sequence ?? 0).ToOffsets(), .. sources];
        }

        await _loader.PutSourcesAsync(sources);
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

        await _loader.RequireOwnAsync();
        var change = await _loader.ChangeAsync(limited);
        if (change.Outcome != StreamOutcome.Done)
        {
            return change;
        }

        Comparison.CompareLimited(await _loader.InspectAsync(new StreamQuestion(FollowsChange: true)));
        return null;
    }
}
