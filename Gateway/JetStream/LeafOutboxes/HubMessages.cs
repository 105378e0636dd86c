using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Transforms;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Reads the ids of single messages in the hub's streams. Only a consumer can give headers without their payload, so each read makes one. Where that is not
/// permitted or refused, as on a work queue, whole messages are fetched. Any thread.
/// </summary>
internal sealed class HubMessages(RemoteApi api)
{
    /// <summary>A server further on may drop the requests for consumers without a word, so after this many failures in a row none is tried.</summary>
    private const int MaxFailures = 3;

    private static readonly TimeSpan DeliveryTime = TimeSpan.FromSeconds(5);

    private int _failures;

    /// <summary>The streams that take a subject, which may have wildcards; null if the hub may not be asked.</summary>
    /// <exception cref="IOException">The hub cannot say now.</exception>
    public async Task<IReadOnlyList<string>?> ListStreamsAsync(string subject, CancellationToken end) =>
        await AskAsync<RemoteNames>("STREAM.NAMES", new() { ["subject"] = subject }, end) is { } names ? names.Streams ?? [] : null;

    /// <summary>The subject under which a stream stores the messages of another. The same one if the hub does not say, which it need not.</summary>
    /// <exception cref="IOException">The hub cannot say now.</exception>
    public async Task<string> FindStoredSubjectAsync(string stream, string subject, CancellationToken end)
    {
        try
        {
            return await AskAsync<RemoteStream>($"STREAM.INFO.{stream}", [], end) is { } info
                && RemoteApi.Read<StreamConfig>(info.Config).SubjectTransform is { } given
                && SubjectTransform.Parse(given.Source is "" ? ">" : given.Source, given.Destination, out var transform) is null && transform is not null
                    ? Apply(transform)
                    : subject;
        }
        catch (UnansweredException)
        {
            // A server further on may drop this request without a word.
            return subject;
        }

        string Apply(SubjectTransform known) => known.TryApply(Encoding.UTF8.GetBytes(subject), out var stored) ? Encoding.UTF8.GetString(stored) : subject;
    }

    /// <summary>The first message of a subject from a sequence on; without one, the last. Null if there is none, or if the hub may not be asked.</summary>
    /// <exception cref="IOException">The hub cannot say now.</exception>
    public async Task<StoredId?> ReadAsync(string stream, string subject, ulong? from, CancellationToken end)
    {
        if (Volatile.Read(ref _failures) < MaxFailures)
        {
            try
            {
                var (isServed, id) = await ConsumeAsync(stream, subject, from, end);
                Volatile.Write(ref _failures, isServed ? 0 : MaxFailures);
                if (isServed)
                {
                    return id;
                }
            }
            catch (IOException)
            {
                Interlocked.Increment(ref _failures);
                throw;
            }
        }

        JsonObject request = from is null ? new() { ["last_by_subj"] = subject } : new() { ["seq"] = from, ["next_by_subj"] = subject };
        return (await AskAsync<RemoteGet>($"STREAM.MSG.GET.{stream}", request, end))?.Message is { Sequence: > 0 } found
            ? new StoredId(found.Sequence, ForwardedId.Find(found.Headers))
            : null;
    }

    /// <summary>Null if the request is not permitted, or is refused for good.</summary>
    private static async Task<T?> TryAsync<T>(Task<T> asking)
        where T : RemoteAnswer
    {
        try
        {
            var answer = await asking;
            var isPassing = answer.Error?.ErrorCode is { } code && (code == ApiErrors.ClusterNotAvail.ErrorCode || code == ApiErrors.StreamStopped.ErrorCode);
            return answer.Error is null || isPassing ? RemoteApi.Require(answer) : null;
        }
        catch (UnansweredException exception) when (exception.InnerException is not TimeoutException)
        {
            return null;
        }
    }

    private Task<T?> AskAsync<T>(string request, JsonObject body, CancellationToken end)
        where T : RemoteAnswer, new() => TryAsync(api.AskAsync<T>(request, body.ToJsonString(), end));

    /// <summary>The consumer sends one message and waits for an ack that never comes, so it removes nothing from any stream.</summary>
    private async Task<(bool IsServed, StoredId? Id)> ConsumeAsync(string stream, string subject, ulong? from, CancellationToken end)
    {
        var config = new ConsumerConfig
        {
            Name = $"FORWARD_{RemoteApi.NewName()}",
            DeliverSubject = $"_INBOX.{RemoteApi.NewName()}",
            DeliverPolicy = from is null ? DeliverPolicy.Last : DeliverPolicy.ByStartSequence,
            StartSequence = from ?? 0,
            FilterSubject = subject,
            HeadersOnly = true,
            AckPolicy = AckPolicy.Explicit,
            MaxAckPending = 1,
            InactiveThreshold = DeliveryTime,
            Replicas = 1,
            MemoryStorage = true,
        };
        var delivered = new TaskCompletionSource<StoredId>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var subscription = await api.Connection.SubscribeAsync(config.DeliverSubject, Take);
        if (await TryAsync(api.PutConsumerAsync(stream, config, end)) is not { } consumer)
        {
            return (false, null);
        }

        try
        {
            return (true, consumer is { PendingCount: 0, Delivered.Consumer: 0 } ? null : await delivered.Task.WaitAsync(DeliveryTime, api.Time, end));
        }
        catch (TimeoutException exception)
        {
            throw new IOException($"a consumer of {stream} delivers nothing", exception);
        }
        finally
        {
            await api.TellAsync($"CONSUMER.DELETE.{stream}.{config.Name}");
        }

        void Take(ReceivedMessage message)
        {
            if (AckSubject.TryParse(message.ReplyTo, out var ack))
            {
                delivered.TrySetResult(new StoredId(ack.Numbers.StreamSequence, ForwardedId.Find(message.Headers)));
            }
        }
    }
}

/// <summary>The sequence of a message in a stream of the hub, and its <see cref="ForwardedId"/>.</summary>
internal readonly record struct StoredId(ulong Sequence, string? Id);
