using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Connections;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Backups;

/// <summary>
/// Restores streams from backups that clients send chunk by chunk. A backup is read once it is complete. The stream gets its subjects and all its automatic
/// behaviour only after its messages are restored, so that no new message comes between them.
/// </summary>
internal sealed partial class StreamRestores(
    StreamRequests streams, IGrainFactory grains, StoredMessages stored, InternalPublishers replies, Advisories advisories, TimeProvider time, ILogger logger)
    : IInternalSubscriber
{
    private const string Prefix = "$JS.SNAPSHOT.RESTORE.";

    /// <summary>Most backups that may be uploaded at a time.</summary>
    private const int MaxUnderWay = 16;

    /// <summary>Bytes of messages to restore in one call.</summary>
    private const int TargetBytes = 512 * 1024;

    /// <summary>An upload is abandoned after this long without a chunk.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, Restore> _restores = new(StringComparer.Ordinal);

    /// <summary>The subjects on which clients send their chunks.</summary>
    public static string ChunkSubjects => Prefix + ">";

    /// <summary>Answers a restore request with the subject for its chunks.</summary>
    public async Task<byte[]> HandleAsync(string name, ApiCall call)
    {
        var (request, config, error) = await CheckAsync(name, call.Body);
        if (error is not null)
        {
            return ApiAnswer.Refuse(ApiOperation.StreamRestore, error);
        }

        var subject = $"{Prefix}{name}.{Guid.NewGuid():N}";
        var restore = new Restore(request.State, config, TemporaryFile.Create()) { TellEnd = advisories.TellTransfer(name, call, state: null) };
        restore.Deadline = time.CreateTimer(_ => Take(subject)?.Dispose(), state: null, Patience, Timeout.InfiniteTimeSpan);
        _restores[subject] = restore;
        return ApiAnswer.Write(ApiOperation.StreamRestore, new RestoreResult(subject));
    }

    public void OnMessage(in PublishedMessage message)
    {
        var subject = Encoding.UTF8.GetString(message.Subject);
        if (message.Payload.IsEmpty)
        {
            if (Take(subject) is { } complete)
            {
                _ = AnswerAsync(complete, Encoding.UTF8.GetString(message.ReplyTo));
            }
        }
        else if (_restores.TryGetValue(subject, out var restore))
        {
            lock (restore)
            {
                if (!restore.File.CanWrite)
                {
                    return;
                }

                restore.File.Write(message.Payload);
            }

            restore.Deadline?.Change(Patience, Timeout.InfiniteTimeSpan);
            replies.Send(message.ReplyTo, replyTo: [], payload: []);
        }
    }

    public void OnReadCompleted(Connection publisher)
    {
        // Nothing to flush: each chunk is handled on arrival.
    }

    private static StreamSettings Plain(StreamSettings stream) => new()
    {
        Name = stream.Name,
        Channel = stream.Channel,
        Replicas = stream.Replicas,
        Tags = stream.Tags,
        MaxMessagesPerSubject = stream.MaxMessagesPerSubject,
        Created = stream.Created,
        Config = stream.Config,
        IsCapturing = stream.IsCapturing,
    };

    private Restore? Take(string subject) => _restores.TryRemove(subject, out var restore) ? restore : null;

    private async Task<(RestoreRequest Request, StreamConfig Config, ApiError? Error)> CheckAsync(string name, ReadOnlyMemory<byte> body)
    {
        if (ApiJson.IsEmpty(body.Span))
        {
            return (new(), new(), ApiErrors.BadRequest);
        }

        if (!ApiJson.TryRead<RestoreRequest>(body.Span, out var request))
        {
            return (new(), new(), ApiErrors.InvalidJson);
        }

        // The rules refuse a new stream that is sealed, but a restored stream may be sealed, so it is checked without that flag.
        var settled = request.Config with { Name = request.Config.Name is { Length: > 0 } given ? given : name, Sealed = false };
        var (config, error) = await streams.SettleAsync(name, settled);
        config = config with { Sealed = request.Config.Sealed };
        error ??= await streams.FindAsync(name) is not null ? ApiErrors.StreamNameExistRestoreFailed
            : _restores.Count >= MaxUnderWay ? ApiErrors.InsufficientResources
            : null;
        return (request, config, error);
    }

    private async Task AnswerAsync(Restore restore, string replyTo)
    {
        byte[] answer;
        try
        {
            using (restore)
            {
                var bytes = restore.File.Length;
                restore.File.Position = 0;
                using var backup = await Task.Run(() => new StreamBackupReader(restore.File));
                answer = await RestoreAsync(restore, backup) is { } error
                    ? ApiAnswer.Refuse(ApiOperation.StreamCreate, error)
                    : ApiAnswer.Write(ApiOperation.StreamCreate, await streams.DescribeAsync((await streams.FindAsync(restore.Config.Name))!));
                restore.TellEnd(bytes);
            }
        }
        catch (Exception exception) when (exception is InvalidDataException or EndOfStreamException)
        {
            answer = ApiAnswer.Refuse(ApiOperation.StreamCreate, ApiErrors.StreamRestore(exception.Message));
        }
        catch (Exception exception)
        {
            LogNotRestored(exception, restore.Config.Name);
            answer = ApiAnswer.Refuse(ApiOperation.StreamCreate, ApiErrors.StreamRestore(exception.Message));
        }

        replies.Send(Encoding.UTF8.GetBytes(replyTo), replyTo: [], answer);
    }

    private async Task<ApiError?> RestoreAsync(Restore restore, StreamBackupReader backup)
    {
        var config = restore.Config;
        if (!backup.IsOf(config.Name))
        {
            return ApiErrors.StreamRestore("stream names do not match");
        }

        if (backup.Consumers.Values.Any(static consumer => consumer.Config.ApiLevel > 0) && await streams.Account.RequireCurrentLevelAsync() is { } obstacle)
        {
            return obstacle;
        }

        var channel = backup.Channel?.Name ?? ChannelWishes.ChannelOf(config);
        var wanted = SettingsCodec.ToSettings(config, channel, UnixTime.ToNanoseconds(backup.Created ?? time.GetUtcNow())) with
        {
            FirstSequence = 0,
            IsCapturing = backup.Channel is not { IsCapturing: false },
        };
        var created = await streams.Account.CreateAsync(Plain(wanted));
        if (created is not { Outcome: StreamOutcome.Done, Stream: { } stream })
        {
            return created.Outcome == StreamOutcome.Exists ? ApiErrors.StreamNameExistRestoreFailed : StreamRequests.ErrorOf(created);
        }

        try
        {
            await FillAsync(restore, backup, stream);
            var completed = wanted.IsCapturing
                ? await streams.FinishAsync(await streams.Account.UpdateAsync(wanted with { Channel = stream.Channel }))
                : null;
            if (completed is null)
            {
                return null;
            }

            await streams.Account.DeleteAsync(stream.Name);
            return completed;
        }
        catch
        {
            // A channel that has no restored messages yet is kept, because clients may have published to it meanwhile.
            if (wanted.IsCapturing || restore.HasBegun)
            {
                await streams.Account.DeleteAsync(stream.Name);
            }

            throw;
        }
    }

    private async Task FillAsync(Restore restore, StreamBackupReader backup, StreamSettings stream)
    {
        var grain = () => grains.GetStream(stream.Channel);
        foreach (var messages in Split(backup.ReadMessages(restore.State.FirstSequence)))
        {
            StoredMessage[] part = [.. messages.Select(stored.Seal)];
            await LeaderCalls.RetryAsync(time, () => grain().RestoreAsync(part));
            restore.HasBegun = true;
        }

        var (last, lastTime) = (Math.Max(restore.State.LastSequence, backup.LastSequence), UnixTime.ToNanoseconds(restore.State.LastTime));
        if (backup.Channel is { } channel)
        {
            // A channel may retain only messages that a consumer has yet to read, so all consumers are restored before it starts to drop any.
            await PutConsumersAsync(backup, stream, restore.Config.Retention);
            await LeaderCalls.RetryAsync(time, () => grain().EndChannelRestoreAsync(last, lastTime, channel.Durables));
            return;
        }

        if (restore.Config.Mirror is null)
        {
            await LeaderCalls.RetryAsync(time, () => grain().EndRestoreAsync(last, lastTime));
        }

        await PutConsumersAsync(backup, stream, restore.Config.Retention);
    }

    private async Task PutConsumersAsync(StreamBackupReader backup, StreamSettings stream, RetentionPolicy retention)
    {
        foreach (var (name, consumer) in backup.Consumers)
        {
            var settings = SettingsCodec.ToSettings(consumer.Config, name, streams.Account.KeyOf(stream.Name), UnixTime.ToNanoseconds(consumer.Created)) with
            {
                Start = ConsumerStart.Sequence,
                StartAfter = retention == RetentionPolicy.Limits ? consumer.Position.Sequence : consumer.Position.BeforeGivenUp,
                StartDeliveries = consumer.Position.Deliveries,
                TakesOver = string.Empty,
                IsVolatile = false,
            };
            var change = await LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).PutConsumerAsync(settings, ConsumerIntent.Create));
            if (change is not { Outcome: ConsumerOutcome.Done })
            {
                var reason = change?.Outcome == ConsumerOutcome.TooMany ? ApiErrors.MaximumConsumersLimit.Description : change?.Reason;
                throw new InvalidDataException($"consumer {name} cannot be created: {(string.IsNullOrEmpty(reason) ? "the stream refuses it" : reason)}");
            }
        }
    }

    private static IEnumerable<List<StoredMessage>> Split(IEnumerable<StoredMessage> messages)
    {
        var (part, bytes) = (new List<StoredMessage>(), 0);
        foreach (var message in messages)
        {
            part.Add(message);
            bytes += message.Headers.Length + message.Payload.Length + 64;
            if (bytes >= TargetBytes)
            {
                yield return part;
                (part, bytes) = ([], 0);
            }
        }

        if (part.Count > 0)
        {
            yield return part;
        }
    }

    [LoggerMessage(3204, LogLevel.Warning, "Restoring stream {Stream} failed")]
    private partial void LogNotRestored(Exception exception, string stream);

    /// <summary>A backup that is being received.</summary>
    private sealed record Restore(StreamState State, StreamConfig Config, FileStream File) : IDisposable
    {
        /// <summary>Announces the end of the restore, with the bytes of the backup.</summary>
        public required Action<long?> TellEnd { get; init; }

        public ITimer? Deadline { get; set; }

        /// <summary>Whether restored messages are in the new stream or channel, which then takes no others until the restore is complete.</summary>
        public bool HasBegun { get; set; }

        public void Dispose()
        {
            Deadline?.Dispose();
            lock (this)
            {
                File.Dispose();
            }
        }
    }
}

/// <summary><c>STREAM.RESTORE</c>: the configuration and state from the answer to the snapshot request.</summary>
internal sealed record RestoreRequest
{
    public StreamConfig Config { get; init => field = value ?? new(); } = new();

    public StreamState State { get; init => field = value ?? new(); } = new();
}

internal sealed record RestoreResult(string DeliverSubject);
