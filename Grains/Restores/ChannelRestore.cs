using System.Text;
using Bayou.Grains.Administration;
using Bayou.Grains.Backups;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Leaders;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Replicas;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Replication;

namespace Bayou.Grains.Restores;

/// <summary>
/// Restores one channel or stream into a running cluster, through its leader. A stream gets its subjects and all its automatic behaviour last, so that no new
/// message comes between the restored ones. An <see cref="InvalidDataException"/> says why it cannot be done.
/// </summary>
internal sealed class ChannelRestore(ReplicaHost host, IGrainFactory grains, TimeProvider time, PayloadCipher? cipher)
{
    private readonly RecordEncryption _encryption = new(cipher, part => host.Level >= FormatLevels.Of(part));
    private readonly StandIns _standIns = new();
    private BackupHead? _head;
    private StreamSettings? _wanted;
    private ChannelStateMachine? _state;
    private ILookup<ulong, NextFiring>? _firings;

    /// <summary>The group that this restore has made. Its name may pass to another stream meanwhile.</summary>
    private GroupId? _group;
    private ulong _last;

    private IStreamsGrain Streams => grains.GetGrain<IStreamsGrain>(0);

    private ChannelName Name => new(_wanted!.Channel);

    /// <summary>Takes the next part; returns a sentence about the result after the last one, and null before.</summary>
    public async Task<string?> AddAsync(BackupPart part, ReadOnlyMemory<byte> body)
    {
        switch (part)
        {
            case BackupPart.Head when _head is null:
                await BeginAsync(BackupHead.Parser.ParseFrom(body.Span));
                return null;
            case BackupPart.Stream when _head is not null && _wanted is null && CreateChannel.Parser.ParseFrom(body.Span) is { Stream: not null } creation:
                _wanted = StreamCodec.ToSettings(creation.Stream, creation.Name, (int)creation.Replicas) with { FirstSequence = 0 };
                return null;
            case BackupPart.Channel when _head is not null && _wanted is null && Encoding.UTF8.GetString(body.Span) is var name:
                _wanted = new StreamSettings { Name = StreamChannels.Of(name), Channel = name, IsCapturing = false };
                return null;
            case BackupPart.State when _wanted is not null && _state is null:
                await CreateAsync(_wanted, _state = ChannelStateMachine.Restore(body.Span));
                return null;
            case BackupPart.Messages when _state is not null:
                await StoreAsync(Read(body));
                return null;
            case BackupPart.End when _state is not null:
                await FinishAsync(_wanted!, _state);
                return $"Restored {Name.Described}. Messages: {_state.MessageCount}";
            default:
                throw new InvalidDataException($"The backup has a part in the wrong place: {part}.");
        }
    }

    /// <summary>Deletes what an unfinished restore has made, and returns its name; null if there is nothing.</summary>
    public async Task<string?> UndoAsync()
    {
        if (_group is not { } group || await FindGroupAsync() != group)
        {
            return null;
        }

        await ChannelDeletion.DeleteAsync(host, grains, Name, group);
        return Name.Described;
    }

    private static string ReasonOf(StreamChange change) => change.Outcome switch
    {
        StreamOutcome.Exists => "it exists",
        StreamOutcome.CaseClash => "another stream has its name in other upper and lower case",
        StreamOutcome.SubjectsTaken => "another stream has its subjects",
        StreamOutcome.TooMany => "the limit of streams is reached",
        StreamOutcome.NoServers or StreamOutcome.NoZones => "too few servers or zones suit its replicas",
        _ => change.Reason,
    };

    private async Task BeginAsync(BackupHead head)
    {
        _head = head;
        if (BackupKeys.Open(head, cipher) is { } refusal)
        {
            throw new InvalidDataException(refusal);
        }

        if (await host.RequireLevelAsync(Math.Max((int)head.Level, FormatLevels.Streams)) is { } obstacle)
        {
            throw new InvalidDataException($"The backup needs format level {head.Level}: {obstacle}");
        }
    }

    private async Task CreateAsync(StreamSettings wanted, ChannelStateMachine state)
    {
        _firings = state.Schedules.ToRecords().Select(static firing => new NextFiring(firing.Sequence, firing.Next)).ToLookup(static next => next.Sequence);
        if (wanted.IsCapturing)
        {
            Require(await LeaderCalls.RetryAsync(time, () => Streams.CreateAsync(wanted.ForRestore())));
            _group = await FindGroupAsync();
            return;
        }

        if (await FindGroupAsync() is not null || await host.CreateChannelAsync(Name) is { Error: not null })
        {
            throw new InvalidDataException($"Channel {Name} exists, or cannot be created.");
        }

        // Until its leader closes it to publishers, the channel is not this restore's alone, and must not be deleted.
        try
        {
            await LeaderCalls.RetryAsync(time, () => grains.GetStream(Name.Value).RestoreAsync([]));
            _group = await FindGroupAsync();
        }
        catch (LeaderMovedException exception)
        {
            throw new InvalidDataException($"Channel {Name} has no leader, or a client has published to it. Stop its publishers, and delete it.", exception);
        }
    }

    private IEnumerable<StoredMessage> Read(ReadOnlyMemory<byte> batches)
    {
        var (messages, gone, subjects) = (new List<StoredMessage>(), new List<GoneId>(), new MessageSubjects(_wanted!.Channel));
        var idsFrom = UnixTime.ToNanoseconds(time.GetUtcNow()) - (_wanted.DuplicateWindow.Ticks * TimeSpan.NanosecondsPerTick);
        foreach (var batch in StoredBatches.In(batches))
        {
            foreach (var record in batch)
            {
                if (!record.IsSkipped && _state!.Holds(record.Sequence))
                {
                    messages.Add(Renew(StreamExcerpts.ToMessage(record, subjects)));
                }
                else if (_wanted.IsCapturing && !record.IsSkipped && !record.MessageId.IsEmpty && record.Timestamp > idsFrom)
                {
                    gone.Add(new GoneId(record.Sequence, record.Timestamp, record.MessageId.ToArray()));
                }
            }
        }

        return _standIns.Mix(messages, gone);
    }

    /// <summary>Puts a message under the key in force, since the other servers may not know the keys of the backup.</summary>
    private StoredMessage Renew(StoredMessage message)
    {
        if (!_encryption.TryOpenPayload(message.Payload, message.IsEncrypted, out var plain))
        {
            throw new InvalidDataException($"Message {message.Sequence} cannot be decrypted.");
        }

        return cipher is null ? message
            : _encryption.Seal(message with { Headers = _encryption.OpenHeaders(message.Headers).ToArray(), Payload = plain.ToArray(), IsEncrypted = false });
    }

    private async Task StoreAsync(IEnumerable<StoredMessage> messages)
    {
        foreach (var (part, schedules) in RestoreSteps.Split(messages, _firings!))
        {
            // This server's own knowledge has to do for each part: asking the leader of the metadata would cost a round trip.
            if (await host.Metadata.QueryAsync(machine => machine.Channels.GetValueOrDefault(Name.Value)?.Group) != _group
                || await LeaderCalls.RetryAsync(time, () => grains.GetStream(Name.Value).RestoreAsync(part, schedules)) is null)
            {
                throw Deleted();
            }

            _last = part[^1].Sequence;
        }
    }

    private async Task FinishAsync(StreamSettings wanted, ChannelStateMachine state)
    {
        // A mirror goes on after its last sequence, whether or not that message is still there.
        if (wanted.Mirror is not null && _last < state.LastSequence)
        {
            await StoreAsync(_standIns.Mix([], [new GoneId(state.LastSequence, state.LastTimestamp, [])]));
        }

        if (_standIns.AreUsed)
        {
            await CallAsync(stream => stream.PurgeAsync(new StreamPurge(_standIns.Subject)));
        }

        SourceOffset[] sources =
            [.. state.Sources.Where(static logged => !RestoreMark.IsKey(logged.Key)).Select(static at => new SourceOffset(at.Key, at.Value))];
        if (wanted.IsCapturing && sources.Length > 0)
        {
            await CallAsync(stream => stream.RestoreSourcesAsync(sources));
        }

        // A channel may retain only messages that a consumer has yet to read, so all consumers are restored before it starts to drop any.
        await PutConsumersAsync(wanted, state);
        MirroredDurable[] durables = [.. state.Subscriptions.Where(static subscription => subscription.IsDurable).Select(ChannelGrain.ToDurable)];
        if (wanted.Mirror is null)
        {
            await CallAsync(stream => stream.EndChannelRestoreAsync(state.LastSequence, state.LastTimestamp, durables));
        }

        if (wanted.IsCapturing)
        {
            await RequireOwnAsync();
            Require(await LeaderCalls.RetryAsync(time, () => Streams.UpdateAsync(wanted)));
        }
    }

    private async Task PutConsumersAsync(StreamSettings wanted, ChannelStateMachine state)
    {
        foreach (var consumer in StoppedInspection.ConsumersOf(state, name: null))
        {
            // In a stream that removes acknowledged messages, one that was given up must stay.
            var keepsGivenUp = wanted.Retention != StreamRetention.Limits && consumer.FirstGivenUp > 0 && consumer.FirstGivenUp <= consumer.AckFloor;
            var settings = consumer.Settings.ForRestore(keepsGivenUp ? consumer.FirstGivenUp - 1 : consumer.AckFloor, consumer.AckFloorCount);
            var change = await CallAsync(stream => stream.PutConsumerAsync(settings, ConsumerIntent.Create));
            if (change is not { Outcome: ConsumerOutcome.Done })
            {
                throw new InvalidDataException($"Consumer {settings.Name} of {wanted.Name} cannot be created: {change?.Outcome} {change?.Reason}");
            }
        }
    }

    private async Task<T> CallAsync<T>(Func<IStreamGrain, Task<T>> call)
    {
        await RequireOwnAsync();
        return await LeaderCalls.RetryAsync(time, () => call(grains.GetStream(Name.Value))) ?? throw Deleted();
    }

    /// <summary>The group that has the name now. A restore outlasts a time without a leader of the metadata.</summary>
    private Task<GroupId?> FindGroupAsync() => LeaderCalls.RetryAsync(time, async () =>
    {
        try
        {
            return await host.Metadata.FindChannelAsync(Name.Value);
        }
        catch (ReplicaUnavailableException exception)
        {
            throw new LeaderMovedException("The metadata have no leader now.", exception);
        }
    });

    private async Task RequireOwnAsync()
    {
        if (await FindGroupAsync() is not { } group || group != _group)
        {
            throw Deleted();
        }
    }

    private InvalidDataException Deleted() => new($"The {Name.Described} was deleted while it was restored.");

    private void Require(StreamChange change)
    {
        if (change.Outcome != StreamOutcome.Done)
        {
            throw new InvalidDataException($"{_wanted!.Name} cannot be restored: {ReasonOf(change)}.");
        }
    }
}
