using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>
/// Restores streams from backups that clients send chunk by chunk. A backup is read once it is complete, and counts against the limits from its first chunk on.
/// A <see cref="BackupLoad"/> then fills the stream.
/// </summary>
internal sealed partial class StreamRestores(
    StreamRequests streams, IGrainFactory grains, StoredMessages stored, InternalPublishers replies, Advisories advisories, TimeProvider time, ILogger logger)
    : IInternalSubscriber
{
    private const string Prefix = "$JS.SNAPSHOT.RESTORE.";

    /// <summary>Most backups that may be uploaded or restored at a time.</summary>
    private const int MaxUnderWay = 16;

    /// <summary>Most sequences between a backup's first and last one. Gaps are written too, and no limit of bytes counts them.</summary>
    private const ulong MaxSpan = 1UL << 44;

    /// <summary>An upload is abandoned after this long without a chunk.</summary>
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(30);

    /// <summary>The restores by the subjects of their chunks, from the request to the last answer.</summary>
    private readonly ConcurrentDictionary<string, Restore> _restores = new(StringComparer.Ordinal);

    private readonly Lock _gate = new();

    /// <summary>Says why a sender with these rights may not name a stream for dead letters; null if it may.</summary>
    public required Func<string, WriteRights?, Task<string?>> CheckLetters { get; init; }

    /// <summary>The domain of this JetStream; null for none.</summary>
    public required string? Domain { get; init; }

    /// <summary>The subjects on which clients send their chunks.</summary>
    public static string ChunkSubjects => Prefix + ">";

    /// <summary>The end of the subjects on which a cluster of a super-cluster takes chunks. The stream is in no directory yet.</summary>
    public static string MarkOf(string cluster) => "-" + SubjectNames.Hash(cluster);

    /// <summary>Answers a restore request with the subject for its chunks.</summary>
    public async Task<byte[]> HandleAsync(string name, ApiCall call)
    {
        var (request, config, error) = await CheckAsync(name, call.Body, call.Rights);
        if (error is not null)
        {
            return ApiAnswer.Refuse(ApiOperation.StreamRestore, error);
        }

        var subject = $"{Prefix}{name}.{Chance.NewGuid():N}{(streams.Account.SuperCluster is { } cluster ? MarkOf(cluster.Name) : "")}";
        var quota = await RestoreQuota.FindAsync(streams, config);
        var restore = new Restore(request.State, config, quota, TemporaryFile.Create()) { TellEnd = advisories.TellTransfer(name, call, state: null) };
        restore.Rights = call.Rights;
        restore.Offer = replies.OfferToLeaves(subject);
        _restores[subject] = restore;
        restore.Deadline = time.CreateTimer(_ => Abandon(subject, restore), state: null, TimeLimit, Timeout.InfiniteTimeSpan);
        return ApiAnswer.Write(ApiOperation.StreamRestore, new RestoreResult(subject));
    }

    public void OnMessage(in PublishedMessage message)
    {
        var subject = Encoding.UTF8.GetString(message.Subject);
        if (_restores.TryGetValue(subject, out var restore))
        {
            lock (restore)
            {
                if (!restore.IsClosed)
                {
                    OnChunk(subject, restore, message);
                    return;
                }
            }
        }

        // If the account imports the subject, the restore may be one of another account, which answers itself.
        if (!message.ReplyTo.IsEmpty && streams.Account.TakeRequests(message.Subject) && !replies.MayBeForLeaf(message))
        {
            replies.SendWithHeaders(message.ReplyTo, ServerWriter.NoRespondersOn(message.Subject), payload: []);
        }
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each chunk is handled on arrival.
    }

    /// <summary>Under the restore's lock. After a refusal every chunk gets the same error, since some clients read only the last answer.</summary>
    private void OnChunk(string subject, Restore restore, in PublishedMessage chunk)
    {
        if (chunk.Payload.IsEmpty)
        {
            restore.IsClosed = true;
            var replyTo = chunk.ReplyTo.ToArray();
            _ = Task.Run(() => AnswerAsync(subject, restore, replyTo));
            return;
        }

        restore.Refusal ??= Append(restore, chunk.Payload);
        restore.Deadline?.Change(TimeLimit, Timeout.InfiniteTimeSpan);
        replies.Send(chunk.ReplyTo, replyTo: [], restore.Refusal is { } error ? ApiAnswer.Refuse(ApiOperation.StreamCreate, error) : []);
    }

    private ApiError? Append(Restore restore, ReadOnlySpan<byte> chunk)
    {
        var quota = restore.Quota.Without(TakenBeside(restore));
        try
        {
            if (chunk.Length <= quota.ForUpload - restore.Bytes)
            {
                restore.File.Write(chunk);
                restore.Bytes += chunk.Length;
                return null;
            }

            restore.Bytes = 0;
            restore.File.SetLength(0);
            return quota.ErrorOf(restore.Config);
        }
        catch (IOException exception)
        {
            LogNotRestored(exception, restore.Config.Name);
            return ApiErrors.InsufficientResources;
        }
    }

    private long TakenBeside(Restore restore) => _restores.Sum(other => ReferenceEquals(other.Value, restore) ? 0 : other.Value.Bytes);

    private void Abandon(string subject, Restore restore)
    {
        lock (restore)
        {
            if (!restore.IsClosed)
            {
                restore.IsClosed = true;
                End(subject, restore);
            }
        }
    }

    private void End(string subject, Restore restore)
    {
        _restores.TryRemove(subject, out _);
        restore.Offer?.Dispose();
        restore.Deadline?.Dispose();
        restore.File.Dispose();
    }

    private async Task<(RestoreRequest Request, StreamConfig Config, ApiError? Error)> CheckAsync(string name, ReadOnlyMemory<byte> body, WriteRights? rights)
    {
        var request = ApiJson.Read<RestoreRequest>(body.Span);

        // Updates can give a stream what a new one must not have: a seal, and the flag that a promoted mirror keeps.
        var settled = request.Config with
        {
            Name = request.Config.Name is { Length: > 0 } given ? given : name,
            Sealed = false,
            MirrorDirect = request.Config is { MirrorDirect: true, Mirror: not null },
        };

        // The backup may be of a version that took more subjects and transforms.
        var former = settled with { Subjects = [.. settled.Subjects.Where(static subject => !StreamSubjectRules.CapturesApi(subject))] };
        var (config, error) = await streams.SettleAsync(name, settled, former);
        config = config with { Sealed = request.Config.Sealed };
        error ??= TargetChecks.CheckStream(streams, config, current: null, rights) is { } reason ? ApiErrors.StreamInvalidConfig(reason) : null;
        error ??= await streams.CheckHomeAsync(config) ?? await streams.FindAsync(name) switch
        {
            { Phase: StreamPhase.Restoring } =>
                ApiErrors.StreamRestore("an earlier restore of this stream is not finished; if it was cut off, delete the stream"),
            not null => ApiErrors.StreamNameExistRestoreFailed,
            _ => _restores.Count >= MaxUnderWay ? ApiErrors.InsufficientResources : null,
        };
        return (request, config, error ?? await CheckNewAsync(config));
    }

    /// <summary>Refuses before the upload what the loader would refuse after it. Only the backup says whether a channel's name is a subject too.</summary>
    private async Task<ApiError?> CheckNewAsync(StreamConfig config)
    {
        var stream = SettingsCodec.ToSettings(config, channel: string.Empty, created: 0);
        var mayBeChannel = config.Metadata?.ContainsKey(ChannelMetadataKeys.Channel) == true;
        return ErrorOf(await streams.Account.CheckNewAsync(mayBeChannel ? stream with { Subjects = [] } : stream));
    }

    private async Task AnswerAsync(string subject, Restore restore, byte[] replyTo)
    {
        byte[] answer;
        var (bytes, quota) = (restore.Bytes, restore.Quota);
        try
        {
            quota = await RestoreQuota.FindAsync(streams, restore.Config);
            var error = restore.Refusal ?? await RestoreAsync(restore, quota);
            answer = error is null && await streams.FindAsync(restore.Config.Name) is { } restored
                ? ApiAnswer.Write(ApiOperation.StreamCreate, await streams.DescribeAsync(restored, new StreamQuestion(FollowsChange: true)))
                : ApiAnswer.Refuse(ApiOperation.StreamCreate, error ?? ApiErrors.StreamRestore("the stream was deleted meanwhile"));
            restore.TellEnd(bytes);
        }
        catch (QuotaExceededException)
        {
            answer = ApiAnswer.Refuse(ApiOperation.StreamCreate, quota.ErrorOf(restore.Config));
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

        End(subject, restore);
        replies.Send(replyTo, replyTo: [], answer);
    }

    /// <summary>Checks a backup, and takes the room for its messages before the first of them is stored.</summary>
    private StreamBackupReader Read(Restore restore, RestoreQuota quota)
    {
        var backup = new StreamBackupReader(restore.File, quota.ForMessages);
        if (quota.ForMessages < long.MaxValue)
        {
            var bytes = backup.Measure(restore.State.FirstSequence);
            lock (_gate)
            {
                restore.Bytes = bytes <= quota.Without(TakenBeside(restore)).ForMessages ? bytes : throw new QuotaExceededException();
            }
        }

        return backup;
    }

    private async Task<ApiError?> RestoreAsync(Restore restore, RestoreQuota quota)
    {
        var (config, backup) = (restore.Config, Read(restore, quota));
        if (!backup.IsOf(config.Name))
        {
            return ApiErrors.StreamRestore("stream names do not match");
        }

        if (UploadedNames.FindFault(backup, config.Name) is { } fault)
        {
            return ApiErrors.StreamRestore(fault);
        }

        if (backup.Consumers.Values.Any(static consumer => consumer.Config.ApiLevel > 0) && await streams.Account.RequireCurrentLevelAsync() is { } obstacle)
        {
            return obstacle;
        }

        // A sender without restrictions may restore the stream for letters later. Each letter is checked against that stream anyway.
        foreach (var (name, consumer) in backup.Consumers.Where(_ => restore.Rights is not null))
        {
            if (ConsumerMetadata.DeadLettersOf(consumer.Config) is { Length: > 0 } letters && await CheckLetters(letters, restore.Rights) is { } reason)
            {
                return ApiErrors.StreamRestore($"for its dead letters, consumer {name} {reason}");
            }

            // A backup may have messages pending that the filter leaves out.
            var unfiltered = consumer.Config with { FilterSubject = null, FilterSubjects = null };
            if (TargetChecks.CheckConsumer(streams, unfiltered, current: null, restore.Rights) is { } refusal)
            {
                return ApiErrors.StreamRestore($"consumer {name}: {refusal}");
            }
        }

        await LeaveOutConsumersOfCopiesAsync(backup, config.Name);
        var channel = backup.Channel?.Name ?? ChannelMetadataKeys.ChannelOf(config);

        // The year 1 says that a stream began as a channel, and has no creation time.
        var created = Math.Max(0, UnixTime.ToNanoseconds(backup.Created ?? time.GetUtcNow()));
        var wanted = SettingsCodec.ToSettings(config, channel, created) with
        {
            IsCapturing = backup.Channel is not { IsCapturing: false },
        };
        var end = EndOf(restore, backup);
        var loader = new BackupLoad(streams.Account, grains, time, OwnWindow.Write(wanted, backup.Memory?.OwnWindow), stored.Encryption, Seal);
        var isOpen = false;
        try
        {
            // The client can name another max_bytes, so none is raised.
            var change = await loader.BeginAsync(restore.Bytes, new LoadRoom(quota.ForMessages, LargestLimit: null));
            if (change.Outcome == StreamOutcome.Done)
            {
                var gone = wanted.IsCapturing ? backup.ReadGoneIds().Where(id => id.Sequence <= end.LastSequence) : [];
                var firings = (config.AllowSchedules ? backup.Memory?.Schedules ?? [] : []).ToLookup(static firing => firing.Sequence);
                await loader.AppendAsync(backup.ReadMessages(restore.State.FirstSequence), gone, firings);
                change = await loader.OpenAsync(end);
            }

            isOpen = change.Outcome == StreamOutcome.Done;
            if (isOpen && loader.Comparison.Differences is [_, ..] differences)
            {
                LogDiffers(config.Name, string.Join(' ', differences));
            }

            return change is { Outcome: StreamOutcome.Done, Stream: not null } ? await streams.FinishAsync(change) : ErrorOf(change);
        }
        finally
        {
            if (!isOpen && await loader.AbortAsync())
            {
                LogUndone(config.Name);
            }
        }

        StoredMessage Seal(StoredMessage message) => end.LastSequence - message.Sequence <= MaxSpan
            ? stored.Seal(message)
            : throw new InvalidDataException($"the first and the last sequence are more than {MaxSpan} apart");
    }

    /// <summary>
    /// A local mirror or source reads without the consumer that nats-server has made for it, so that one would keep every message for ever. It stays while
    /// its copy is missing, since nothing else would keep the messages for that.
    /// </summary>
    private async Task LeaveOutConsumersOfCopiesAsync(StreamBackupReader backup, string stream)
    {
        foreach (var (name, consumer) in backup.Consumers.Where(_ => backup.Memory is null).ToList())
        {
            if (ImportedSettings.FindLocalCopy(consumer.Config, streams.Account.Name, Domain) is { } copier && SubjectNames.IsName(copier)
                && await streams.FindAsync(copier) is { } copy
                && copy.Origins.Any(origin => origin is { IsLocal: true, Consumer: "" } && origin.Name == stream))
            {
                backup.Consumers.Remove(name);
            }
        }
    }

    private static ApiError? ErrorOf(StreamChange change) => change.Outcome switch
    {
        StreamOutcome.Done => null,
        StreamOutcome.Exists => ApiErrors.StreamNameExistRestoreFailed,
        _ => StreamRequests.ErrorOf(change),
    };

    private LoadEnd EndOf(Restore restore, StreamBackupReader backup)
    {
        var last = Math.Max(restore.State.LastSequence, backup.LastSequence);
        if (last > StreamRules.MaxStartSequence)
        {
            throw new InvalidDataException($"the last sequence is above {StreamRules.MaxStartSequence}");
        }

        if (restore.Config.Retention == RetentionPolicy.WorkQueue)
        {
            backup.HandOverJobs();
        }

        return new LoadEnd(last, UnixTime.ToNanoseconds(restore.State.LastTime))
        {
            Messages = long.CreateSaturating(restore.State.Messages),
            Sources = backup.Memory?.Sources ?? [],
            Cluster = backup.Memory?.Cluster ?? Guid.Empty,
            Consumers = backup.Consumers.Select(saved => Resume(saved.Key, saved.Value)),
            Durables = backup.Channel?.Durables ?? [],
        };

        ConsumerSettings Resume(string name, ArchivedConsumer consumer)
        {
            // nats-server saves its consumers after the messages, so that they can be ahead by mistake. Those of Bayou are ahead only where they wait there.
            var furthest = backup.Memory is null ? Math.Max(last, Math.Max(1, consumer.Config.StartSequence) - 1) : ulong.MaxValue;
            var after = restore.Config.Retention == RetentionPolicy.Limits ? consumer.Position.Sequence : consumer.Position.BeforeGivenUp;
            var saved = SettingsCodec.ToSettings(consumer.Config, name, streams.Account.KeyOf(restore.Config.Name), UnixTime.ToNanoseconds(consumer.Created));
            return LoadEnd.Resume(saved, Math.Min(after, furthest), consumer.Position.Deliveries, consumer.Progress) with { IsVolatile = false };
        }
    }

    [LoggerMessage(3204, LogLevel.Warning, "Restoring stream {Stream} failed")]
    private partial void LogNotRestored(Exception exception, string stream);

    [LoggerMessage(3241, LogLevel.Warning, "Stream {Stream} is restored, and differs from its backup. {Differences}")]
    private partial void LogDiffers(string stream, string differences);

    [LoggerMessage(3297, LogLevel.Warning, "A restore has failed, and its unfinished stream {Stream} is deleted")]
    private partial void LogUndone(string stream);

    /// <summary>A backup that is being received or restored.</summary>
    private sealed record Restore(StreamState State, StreamConfig Config, RestoreQuota Quota, Stream File)
    {
        /// <summary>Announces the end of the restore, with the bytes of the backup.</summary>
        public required Action<long?> TellEnd { get; init; }

        /// <summary>Where the sender of the request may publish; null for everywhere.</summary>
        public WriteRights? Rights { get; set; }

        public ITimer? Deadline { get; set; }

        /// <summary>Asks leaves for the chunks; null on a server without leaves.</summary>
        public IDisposable? Offer { get; set; }

        /// <summary>The room that it has taken: for its chunks, and then for its messages.</summary>
        public long Bytes { get; set; }

        /// <summary>Why a chunk was refused; null if none was.</summary>
        public ApiError? Refusal { get; set; }

        /// <summary>Whether it takes no more chunks, because it is complete or abandoned.</summary>
        public bool IsClosed { get; set; }
    }
}
