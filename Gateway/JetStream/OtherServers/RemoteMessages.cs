using System.Globalization;
using System.Runtime.CompilerServices;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.OtherServers;

/// <summary>
/// Reads the messages of a stream on another server, and leaves them there. A consumer is fastest, but would remove them from a work queue or a stream of
/// interest. These streams, and the last messages of all others, are read by requests for single messages.
/// </summary>
internal static class RemoteMessages
{
    /// <summary>A consumer is made for more sequences than this.</summary>
    private const ulong Backlog = 1000;

    private const int MaxRequests = 128;
    private const int TargetBytes = 2 << 20;
    private const int MaxSilentHeartbeats = 5;

    /// <inheritdoc cref="IOldStreams.ReadAsync"/>
    public static async IAsyncEnumerable<List<StoredMessage>> ReadAsync(
        RemoteApi api, OldStream stream, ulong after, bool needsPayloads, [EnumeratorCancellation] CancellationToken end)
    {
        after = Math.Max(after, Math.Max(1, stream.State.First) - 1);
        for (var requests = 1; after < stream.State.Last;)
        {
            if (!stream.RemovesAcknowledged && stream.State.Last - after > Backlog && stream.State.Messages > Backlog)
            {
                await foreach (var pushed in ConsumeAsync(api, stream, after, needsPayloads, end))
                {
                    after = pushed[^1].Sequence;
                    yield return pushed;
                }
            }

            var messages = after < stream.State.Last ? await GetAsync(api, stream.Name, after, Math.Min((ulong)requests, stream.State.Last - after), end) : [];
            if (messages is [])
            {
                yield break;
            }

            after = messages[^1].Sequence;
            var largest = messages.Max(static message => 1 + message.Headers.Length + message.Payload.Length);
            requests = Math.Clamp(Math.Min(4 * messages.Count, TargetBytes / largest), 1, MaxRequests);
            yield return messages;
        }
    }

    /// <summary>Asks for the next message from each of some sequences on. The answers leave out none, up to the first that finds no message.</summary>
    private static async Task<List<StoredMessage>> GetAsync(RemoteApi api, string stream, ulong after, ulong count, CancellationToken end)
    {
        var answers = await Task.WhenAll(Enumerable.Range(1, (int)count).Select(place => api.AskAsync<RemoteGet>(
            $"STREAM.MSG.GET.{stream}", string.Create(CultureInfo.InvariantCulture, $$"""{"seq":{{after + (ulong)place}},"next_by_subj":">"}"""), end)));
        var messages = new List<StoredMessage>();
        foreach (var answer in answers.TakeWhile(static answer => answer.Error?.ErrorCode != ApiErrors.NoMessageFound.ErrorCode))
        {
            var message = RemoteApi.Require(answer).Message ?? throw new IOException("the other side answers a get without a message");
            if (message.Sequence > after)
            {
                after = message.Sequence;
                messages.Add(message.ToStored());
            }
        }

        return messages;
    }

    /// <summary>Reads by one consumer, until it has no more or loses a message.</summary>
    private static async IAsyncEnumerable<List<StoredMessage>> ConsumeAsync(
        RemoteApi api, OldStream stream, ulong after, bool needsPayloads, [EnumeratorCancellation] CancellationToken end)
    {
        var config = PushSession.Reading($"BAYOU_{RemoteApi.NewName()}", api.NewSubject()) with
        {
            DeliverPolicy = DeliverPolicy.ByStartSequence,
            StartSequence = after + 1,
            HeadersOnly = !needsPayloads,
            InactiveThreshold = default,
            MemoryStorage = true,
            Direct = true,
        };
        var consumer = await api.PutConsumerAsync(stream.Name, config, end);
        if (consumer.Error is not null)
        {
            // The limits of the stream or the account allow no further consumer. Requests for single messages work without one.
            yield break;
        }

        // Until it has a subscriber the consumer takes nothing, even if the stream has become a work queue since it was listed.
        var now = RemoteApi.Require(await api.AskAsync<RemoteStream>($"STREAM.INFO.{stream.Name}", "", end));
        if (RemoteApi.Read<StreamConfig>(now.Config).Retention != RetentionPolicy.Limits)
        {
            throw new IOException("its retention has changed");
        }

        await using var session = await PushSession.BeginAsync(api, stream.Name, consumer, config.DeliverSubject!, after, newest: 0);
        for (var (silent, pendingCount) = (0, 1UL); silent < MaxSilentHeartbeats && pendingCount > 0 && after < stream.State.Last;)
        {
            (var messages, pendingCount) = await session.ReadAsync(after, end);
            silent = messages.Count > 0 ? 0 : silent + 1;
            if (messages.Count > 0)
            {
                after = messages[^1].Sequence;
                yield return messages;
            }
        }

        await api.TellAsync($"CONSUMER.DELETE.{stream.Name}.{consumer.Name}");
    }
}
