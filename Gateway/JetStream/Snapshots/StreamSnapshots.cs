using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Bayou.Gateway.JetStream.Consumers;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>
/// Sends backups of streams, chunk by chunk, to the clients that request them. The receiver acks each chunk, which limits the bytes in flight.
/// </summary>
internal sealed class StreamSnapshots(
    StreamRequests streams, ConsumerRequests consumers, IGrainFactory grains, StoredMessages stored, InternalPublishers replies, Advisories advisories,
    TimeProvider time) : IInternalSubscriber
{
    private const int DefaultChunkBytes = 128 * 1024;
    private const int LargestChunkBytes = 1024 * 1024;

    /// <summary>Most bytes that may be sent and not yet acknowledged, unless the request says otherwise.</summary>
    private const long DefaultWindowBytes = 8 * 1024 * 1024;

    private const long LargestWindowBytes = 32 * 1024 * 1024;

    /// <summary>The backup is aborted if the window is full and the receiver acks no chunk for this long.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, Flow> _flows = new(StringComparer.Ordinal);

    /// <summary>The subjects on which receivers ack chunks: <c>$JS.SNAPSHOT.ACK.stream.backup.bytes.number</c>.</summary>
    public static string AckSubjects => "$JS.SNAPSHOT.ACK.>";

    /// <summary>Answers a snapshot request, and then sends the backup.</summary>
    public async Task HandleAsync(string name, ApiCall call, Action<byte[]> answer)
    {
        var (request, stream, error) = await CheckAsync(name, call);
        if (error is not null)
        {
            answer(ApiAnswer.Refuse(ApiOperation.StreamSnapshot, error));
            return;
        }

        // Consumers are read first: a consumer that is ahead of the backup's messages would miss messages published after a restore.
        var id = Chance.NewGuid().ToString("N");
        var (places, channel, stats) = await streams.UnlessAbsentAsync(stream!, async () => (
            request.NoConsumers ? [] : await consumers.DescribeAllAsync(stream!, withProgress: true),
            await FindChannelAsync(stream!),
            await InspectAsync(stream!, new StreamQuestion(WantsMemory: true, Pin: id))));
        var info = streams.Describe(stream!, stats);
        answer(ApiAnswer.Write(ApiOperation.StreamSnapshot, new SnapshotResult(info.Config, info.State)));
        var tellEnd = advisories.TellTransfer(name, call, info.State);
        await SendAsync(id, request, stream!, info, places, channel, stats);
        tellEnd(null);
    }

    public void OnMessage(in PublishedMessage message)
    {
        var tokens = Encoding.UTF8.GetString(message.Subject).Split('.');
        if (tokens.Length == 7 && int.TryParse(tokens[5], NumberStyles.None, CultureInfo.InvariantCulture, out var bytes)
            && _flows.TryGetValue(tokens[4], out var flow))
        {
            flow.OnAnswered(bytes);
        }
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each ack is handled on arrival.
    }

    private async Task<(SnapshotRequest Request, StreamSettings? Stream, ApiError? Error)> CheckAsync(string name, ApiCall call)
    {
        if (await streams.FindAsync(name) is not { } stream)
        {
            return (new(), null, ApiErrors.StreamNotFound);
        }

        if (!stream.Allows(StreamUse.Read))
        {
            return (new(), null, ApiErrors.StreamNotOpen(stream.Phase));
        }

        var request = ApiJson.Read<SnapshotRequest>(call.Body);
        return !SubjectNames.IsSubject(request.DeliverSubject) || !SubjectNames.IsLiteral(request.DeliverSubject)
            || Encoding.UTF8.GetByteCount(request.DeliverSubject) > SizeRules.MaxSubjectBytes
            ? (request, null, ApiErrors.SnapshotDeliverSubjectInvalid)
            : TargetChecks.CheckSnapshot(streams, request.DeliverSubject, call.Rights) is { } reason
                ? (request, null, ApiErrors.SnapshotDeliverSubjectInvalid with { Description = reason })
            : (request, stream, null);
    }

    private async Task SendAsync(
        string id, SnapshotRequest request, StreamSettings stream, StreamInfo info, IEnumerable<ConsumerInfo> places, ArchivedChannel? channel,
        StreamStats? stats)
    {
        using var acks = replies.OfferToLeaves($"$JS.SNAPSHOT.ACK.*.{id}.>");
        var flow = _flows.GetOrAdd(id, _ => new Flow(request.WindowSize > 0 ? Math.Min(request.WindowSize, LargestWindowBytes) : DefaultWindowBytes, time));
        var hasPin = stats is { PinnedCount: not null, Messages: > 0 };
        try
        {
            using var backup = new StreamBackupWriter(info);
            var chunks = new Chunks(
                replies, request.DeliverSubject, $"$JS.SNAPSHOT.ACK.{stream.Name}.{id}", flow,
                Math.Clamp(request.ChunkSize == 0 ? DefaultChunkBytes : request.ChunkSize, 1024, LargestChunkBytes), time);
            await chunks.WaitForReceiverAsync();
            var (first, last) = (info.State.FirstSequence, info.State.LastSequence);
            var (newest, count, isPinned) = (0UL, 0L, stats?.PinnedCount is not null);
            for (var after = Math.Max(first, 1) - 1; after < last && info.State.Messages > 0;)
            {
                var excerpt = isPinned ? await LeaderCalls.RetryAsync(time, () => grains.GetChannel(stream.Channel).ReadPinnedAsync(id, after)) : null;
                (isPinned, hasPin) = (excerpt is not null, excerpt is { PendingCount: > 0 });
                excerpt ??= await LeaderCalls.RetryAsync(
                    time, () => grains.GetStream(stream.Channel).CopyAsync(new ExcerptRequest(after, Since: 0, Filters: [], Copier: string.Empty)));
                if (excerpt is null)
                {
                    replies.SendStatus(request.DeliverSubject, "500 Stream Deleted");
                    return;
                }

                foreach (var message in excerpt.Messages.Where(message => message.Sequence <= last))
                {
                    // Decrypted, so that the backup can be read without the server's key.
                    backup.Add(stored.Open(message));
                    (newest, count) = (message.Sequence, count + 1);
                }

                after = excerpt.Last;
                await chunks.SendAsync(backup.Output, isLast: false);
            }

            // Without its pin the stream was read by its name, which may have passed to another one.
            if (!isPinned && await IsReplacedAsync(stream, stats))
            {
                replies.SendStatus(request.DeliverSubject, "500 Stream Deleted");
                return;
            }

            // A pin checks its own messages, but stays with its leader. Under another one, a key that was overwritten meanwhile would have neither value.
            if (!isPinned && count < stats?.PinnedCount)
            {
                replies.SendStatus(request.DeliverSubject, "500 Stream Changed During Snapshot");
                return;
            }

            backup.EndMessages(last, UnixTimeOf(info.State.LastTime), isLastThere: newest == last);
            foreach (var consumer in places)
            {
                backup.Add(consumer);
            }

            if (channel is not null)
            {
                backup.Add(channel);
            }

            if (stats?.Memory is { } memory)
            {
                backup.Add(new ArchivedMemory
                {
                    Sources = memory.Sources,
                    Cluster = memory.Cluster,
                    Schedules = memory.Schedules,
                    OwnWindow = OwnWindow.Read(stream),
                });
                await SendGoneIdsAsync(stream, last, backup, chunks);
            }

            backup.End();
            await chunks.SendAsync(backup.Output, isLast: true);
            replies.SendStatus(request.DeliverSubject, "204");
        }
        catch (TimeoutException)
        {
            replies.SendStatus(request.DeliverSubject, "408 No Flow Response");
        }
        catch (Exception)
        {
            // The request is already answered, so the client now waits on the deliver subject.
            replies.SendStatus(request.DeliverSubject, "500 Snapshot Failed");
            throw;
        }
        finally
        {
            _flows.TryRemove(id, out _);
            if (hasPin)
            {
                await EndPinAsync(id, stream, stats!.LastSequence);
            }
        }
    }

    /// <summary>Ends the pin of a snapshot that has broken off, by asking for its last excerpt.</summary>
    private async Task EndPinAsync(string id, StreamSettings stream, ulong last)
    {
        try
        {
            await grains.GetChannel(stream.Channel).ReadPinnedAsync(id, after: last);
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            // The pin ends by itself when it has been idle for a while.
        }
    }

    /// <summary>Called after the messages are read, so that one that went meanwhile leaves its id.</summary>
    private async Task SendGoneIdsAsync(StreamSettings stream, ulong last, StreamBackupWriter backup, Chunks chunks)
    {
        var after = 0UL;
        while (after < last && await InspectAsync(stream, new StreamQuestion(GoneIdsAfter: after)) is { GoneIds: { } page })
        {
            if (Array.FindAll(page.Ids, gone => gone.Sequence <= last) is { Length: > 0 } ids)
            {
                backup.Add(new ArchivedIds { Ids = ids });
                await chunks.SendAsync(backup.Output, isLast: false);
            }

            after = page.Last;
        }
    }

    /// <summary>Compares the groups, since a channel has no time of creation and a restored stream keeps its own. An older server tells no group.</summary>
    private async Task<bool> IsReplacedAsync(StreamSettings stream, StreamStats? before) =>
        before?.Group is { Number: > 0 } former && (await InspectAsync(stream, new StreamQuestion()))?.Group is { Number: > 0 } present
            ? present.Number != former.Number
            : (await streams.FindAsync(stream.Name))?.Created != stream.Created;

    private Task<StreamStats?> InspectAsync(StreamSettings stream, StreamQuestion question) =>
        LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).InspectAsync(question));

    private async Task<ArchivedChannel?> FindChannelAsync(StreamSettings stream) => !ChannelMetadataKeys.HasChannel(stream) ? null : new ArchivedChannel
    {
        Name = ChannelKey.Parse(stream.Channel).Name,
        IsCapturing = stream.IsCapturing,
        Durables = await LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).InspectDurablesAsync()) ?? [],
    };

    private static long UnixTimeOf(DateTimeOffset moment) => moment == default ? 0 : UnixTime.ToNanoseconds(moment);

    /// <summary>Flow control of one backup: counts the bytes that are sent and not acknowledged.</summary>
    private sealed class Flow(long windowBytes, TimeProvider time)
    {
        private readonly Lock _gate = new();
        private long _bytes;
        private TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnAnswered(int bytes)
        {
            lock (_gate)
            {
                _bytes -= bytes;
                _answered.TrySetResult();
            }
        }

        /// <exception cref="TimeoutException">The window is full, and the receiver acks no chunk in time.</exception>
        public async Task AddAsync(int bytes)
        {
            while (!TryAdd(bytes, out var answered))
            {
                await answered.WaitAsync(Timeout, time);
            }
        }

        private bool TryAdd(int bytes, out Task answered)
        {
            lock (_gate)
            {
                if (_bytes < windowBytes)
                {
                    _bytes += bytes;
                    answered = Task.CompletedTask;
                    return true;
                }

                _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
                answered = _answered.Task;
                return false;
            }
        }
    }

    /// <summary>Cuts a backup into pieces and sends them.</summary>
    private sealed class Chunks(InternalPublishers replies, string receiver, string answers, Flow flow, int size, TimeProvider time)
    {
        private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

        /// <summary>How long to wait for the receiver to subscribe; the same as in nats-server.</summary>
        private static readonly TimeSpan SubscriptionTimeout = TimeSpan.FromSeconds(2);

        private int _count;

        /// <summary>
        /// Waits for the receiver to subscribe. Clients subscribe only after the answer to their request, and earlier chunks would go to their inbox for
        /// answers. After the timeout the receiver is assumed to use a wildcard subscription.
        /// </summary>
        public async Task WaitForReceiverAsync()
        {
            for (var begun = time.GetTimestamp(); !replies.HasSubscriber(receiver) && time.GetElapsedTime(begun) < SubscriptionTimeout;)
            {
                await Task.Delay(Pause, time);
            }
        }

        /// <summary>Sends the output in whole chunks. A smaller remainder stays in the output, unless this is the last call.</summary>
        public async Task SendAsync(MemoryStream output, bool isLast)
        {
            var (bytes, length, at) = (output.GetBuffer(), (int)output.Length, 0);
            while (length - at >= size || (isLast && at < length))
            {
                var chunk = bytes.AsMemory(at, Math.Min(size, length - at));
                await flow.AddAsync(chunk.Length);
                var replyTo = string.Create(CultureInfo.InvariantCulture, $"{answers}.{chunk.Length}.{++_count}");
                if (replies.Send(Encoding.UTF8.GetBytes(receiver), Encoding.UTF8.GetBytes(replyTo), chunk.Span) == 0)
                {
                    throw new TimeoutException();
                }

                at += chunk.Length;
            }

            var rest = bytes.AsSpan(at, length - at).ToArray();
            output.SetLength(0);
            output.Write(rest);
        }
    }
}
