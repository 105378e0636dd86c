using System.Text;
using Bayou.Grains.Backups;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Leaders;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Loading;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Restores;

/// <summary>
/// Reads the parts of one channel or stream from a backup of <c>bayou backup</c>, and passes them to a <see cref="BackupLoad"/>. An
/// <see cref="InvalidDataException"/> says why it cannot be restored.
/// </summary>
internal sealed class ChannelRestore(ReplicaHost host, IGrainFactory grains, TimeProvider time, PayloadCipher? cipher)
{
    private readonly RecordEncryption _encryption = new(cipher, part => host.Level >= FormatLevels.Of(part));
    private BackupHead? _head;
    private StreamSettings? _wanted;
    private ChannelStateMachine? _state;
    private ILookup<ulong, NextFiring>? _firings;
    private BackupLoad? _loader;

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
                _wanted = StreamCodec.ToSettings(creation.Stream, creation.Name, (int)creation.Replicas);
                return null;
            case BackupPart.Channel when _head is not null && _wanted is null && Encoding.UTF8.GetString(body.Span) is var name:
                _wanted = new StreamSettings { Name = StreamChannels.Of(name), Channel = name, IsCapturing = false };
                return null;
            case BackupPart.State when _wanted is not null && _state is null:
                _state = ChannelStateMachine.Restore(body.Span);
                await LoadAsync(CreateAsync);
                return null;
            case BackupPart.Messages when _state is not null:
                await LoadAsync(() => AppendAsync(body));
                return null;
            case BackupPart.End when _state is not null:
                await LoadAsync(async () => Require(await _loader!.OpenAsync(EndOf(_state))));
                return $"Restored {Name.Described}. Messages: {_loader!.Comparison.Messages}"
                    + (_loader.Comparison.Differences is [_, ..] differences ? $". {string.Join(' ', differences)}" : "");
            default:
                throw new InvalidDataException($"The backup has a part in the wrong place: {part}.");
        }
    }

    /// <summary>Deletes what an unfinished restore has made, and returns its name; null if there is nothing.</summary>
    public async Task<string?> UndoAsync() => _loader is not null && await _loader.AbortAsync() ? Name.Described : null;

    private static void Require(StreamChange change)
    {
        if (change.Outcome != StreamOutcome.Done)
        {
            throw new InvalidDataException(ReasonOf(change));
        }
    }

    private static string ReasonOf(StreamChange change) => change.Outcome switch
    {
        StreamOutcome.Exists => "it exists",
        StreamOutcome.CaseClash => "another stream has its name in other upper and lower case",
        StreamOutcome.SubjectsTaken => $"{(change.Stream is { } other ? $"stream {other.Name}" : "another stream")} has its subjects",
        StreamOutcome.TooMany => "the limit of streams is reached",
        StreamOutcome.NoServers or StreamOutcome.NoZones => "too few servers or zones suit its replicas",
        _ => change.Reason.TrimEnd('.'),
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

    /// <summary>Runs a step of the loader, and makes a sentence of its refusal.</summary>
    private async Task LoadAsync(Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (InvalidDataException exception)
        {
            throw new InvalidDataException($"The {Name.Described} cannot be restored: {exception.Message}.", exception);
        }
    }

    private async Task CreateAsync()
    {
        _firings = _state!.Schedules.ToRecords().Select(static firing => new NextFiring(firing.Sequence, firing.Next)).ToLookup(static next => next.Sequence);

        RequireRoomOnServer(long.CreateSaturating(_state.Bytes));
        var streams = new ClusterStreams(host, grains, time);
        _loader = new BackupLoad(streams, grains, time, _wanted!, _encryption, Renew);
        Require(await _loader.BeginAsync(long.CreateSaturating(_state.Bytes), await streams.FindRoomAsync(_wanted!)));
    }

    /// <summary>In a cluster the stream's servers are not known yet, and each may have another limit.</summary>
    private void RequireRoomOnServer(long bytes)
    {
        var (room, isInMemory) = (host.Registry.Room, _wanted!.IsCapturing && _wanted.IsInMemory());
        if (_wanted.IsCapturing && host.Services.Peers.Current.Silos.Count <= 1 && room.Limit(isInMemory) is > 0 and var limit
            && Math.Max(0, limit - room.TakenBytes(isInMemory)) is var left && bytes > left)
        {
            throw new InvalidDataException($"its messages take {bytes} bytes, and the server's limit leaves room for {left}");
        }
    }

    private Task AppendAsync(ReadOnlyMemory<byte> batches)
    {
        var (messages, gone, subjects) = (new List<StoredMessage>(), new List<GoneId>(), new MessageSubjects(_wanted!.Channel));
        var idsFrom = UnixTime.ToNanoseconds(time.GetUtcNow()) - (_wanted.DuplicateWindow.Ticks * TimeSpan.NanosecondsPerTick);
        foreach (var batch in StoredBatches.In(batches))
        {
            foreach (var record in batch)
            {
                if (record.IsSkipped || record.Sequence > _state!.LastSequence)
                {
                    continue;
                }

                if (_state.Holds(record.Sequence))
                {
                    messages.Add(StreamExcerpts.ToMessage(record, subjects));
                }
                else if (_wanted.IsCapturing && !record.MessageId.IsEmpty && record.Timestamp > idsFrom)
                {
                    gone.Add(new GoneId(record.Sequence, record.Timestamp, record.MessageId.ToArray()));
                }
            }
        }

        return _loader!.AppendAsync(messages, gone, _firings!);
    }

    /// <summary>Puts a message under the key in force, since the other servers may not know the keys of the backup.</summary>
    private StoredMessage Renew(StoredMessage message)
    {
        if (!_encryption.TryOpenPayload(message.Payload, message.IsEncrypted, out var plain))
        {
            throw new InvalidDataException($"message {message.Sequence} cannot be decrypted");
        }

        return cipher is null ? message
            : _encryption.Seal(message with { Headers = _encryption.OpenHeaders(message.Headers).ToArray(), Payload = plain.ToArray(), IsEncrypted = false });
    }

    private LoadEnd EndOf(ChannelStateMachine state) => new(state.LastSequence, state.LastTimestamp)
    {
        Messages = state.ReadableCount,
        Sources = [.. state.Sources.Where(static logged => !RestoreMark.IsKey(logged.Key)).Select(static at => new SourceOffset(at.Key, at.Value))],
        Cluster = _head!.Cluster.Length == 16 ? new Guid(_head.Cluster.Span) : Guid.Empty,
        Consumers = StoppedInspection.ConsumersOf(state, name: null, withProgress: true).Select(Resume),
        Durables = [.. state.Subscriptions.Where(static subscription => subscription.IsDurable).Select(ChannelGrain.ToDurable)],
    };

    private ConsumerSettings Resume(ConsumerStats consumer)
    {
        // In a stream that removes acknowledged messages, one that was given up must stay.
        var keepsGivenUp = _wanted!.Retention != StreamRetention.Limits && consumer.FirstGivenUp > 0 && consumer.FirstGivenUp <= consumer.AckFloor;
        return LoadEnd.Resume(consumer.Settings, keepsGivenUp ? consumer.FirstGivenUp - 1 : consumer.AckFloor, consumer.AckFloorCount, consumer.Progress);
    }
}
