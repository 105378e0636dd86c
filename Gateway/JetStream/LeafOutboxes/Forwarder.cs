using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records.Jobs;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Publishes the messages of an outbox at the hub, and removes those that a stream there has acknowledged. They go in bursts, each after the last is
/// stored. After any failure the next burst is one message, so that none overtakes a message that the hub goes on refusing. Two servers that forward at once
/// do no harm: each sends in order, and the ids keep repetitions out. One caller at a time.
/// </summary>
/// <param name="outbox">The stream.</param>
/// <param name="maxInFlight">The longest burst.</param>
/// <param name="time">The clock for timeouts.</param>
/// <param name="status">Gets the reason why the next message is not stored at the hub.</param>
internal sealed class Forwarder(Outbox outbox, int maxInFlight, TimeProvider time, JobStatus status)
{
    /// <summary>The wait for the next ack, before and after the hub has shown that it has read the burst.</summary>
    private static readonly TimeSpan AckWait = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestSearch = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>The hub is trusted to remember an id for this long. Its duplicate window is two minutes by default.</summary>
    private static readonly TimeSpan Remembered = TimeSpan.FromSeconds(20);

    private readonly AccountConnection _connection = new(() => (outbox.Api.Router, outbox.Api.Replies));
    private readonly HubAcks _acks = new(time);

    /// <summary>How far an unfinished search has come; 0 if there is none. Nothing is sent meanwhile.</summary>
    private ulong _searchedTo;
    private ulong _lastSent;

    /// <summary>Messages that the hub may have without an ack were first sent after this time; null if that is not known.</summary>
    private long? _sentSince;

    /// <summary>Forwards until <paramref name="end"/> is cancelled.</summary>
    /// <exception cref="IOException">The outbox has been deleted.</exception>
    public async Task RunAsync(HubConnection hub, CancellationToken end)
    {
        await using var subscription = await _connection.SubscribeAsync(_acks.Subjects, _acks.Take);

        // The hub has announced its interest by the time it answers.
        await hub.SettleAsync().WaitAsync(end);
        await using var api = new RemoteApi(_connection, $"$JS.{hub.Domain}.API", "_INBOX", time);
        var (search, length, isInDoubt) = (new HubSearch(api, outbox.Created), 1, true);
        while (true)
        {
            var waiting = await outbox.ReadAsync(end);
            var (storedCount, problem) = isInDoubt && IsForgotten(hub) ? await SearchAsync(search, waiting, end) : (0, null);
            if (storedCount == 0 && problem is null && waiting is not [] && !(isInDoubt && IsForgotten(hub)))
            {
                search.End();
                (storedCount, problem) = await SendAsync(hub, waiting[..Math.Min(length, waiting.Length)], end);
                (length, isInDoubt) = problem is null ? (Math.Min(2 * length, maxInFlight), false) : (1, true);
            }

            if (storedCount > 0 && !await TrySendMqttCopiesAsync(hub, waiting[..storedCount], end))
            {
                (storedCount, problem) = (0, "the connection has ended before its copy for MQTT sessions");
            }

            if (storedCount > 0)
            {
                var last = waiting[storedCount - 1].Sequence;
                await outbox.RemoveAsync(last, end);
                _acks.ForgetBefore(last + 1);
                hub.Count(storedCount);
            }

            if (problem is null)
            {
                status.Proceed();
                end.ThrowIfCancellationRequested();
            }
            else
            {
                status.Stand($"message {waiting[storedCount].Sequence} of {outbox.Name} waits: {problem}");
                await Task.Delay(Pause, time, end);
            }
        }
    }

    /// <summary>Whether the hub may have forgotten the ids of messages that it has stored, and can be asked for them.</summary>
    private bool IsForgotten(HubConnection hub) => hub.Domain.Length > 0 && (_sentSince is not { } since || time.GetElapsedTime(since) > Remembered);

    /// <summary>
    /// Looks for all messages that may have been sent, since the hub may have refused one and stored the next. Counts the first ones that it has. Stops after a
    /// second, so that they are removed before the connection breaks again.
    /// </summary>
    private async Task<(int StoredCount, string? Problem)> SearchAsync(HubSearch search, StoredMessage[] waiting, CancellationToken end)
    {
        var (begun, problem, isOver) = (time.GetTimestamp(), default(string), true);
        try
        {
            var doubted = waiting.Take(maxInFlight).Where(message => message.Sequence > _searchedTo).ToList();
            foreach (var (place, message) in doubted.Index())
            {
                if (!search.Knows(message))
                {
                    await search.PrepareAsync(doubted.Skip(place), end);
                }

                if (await search.HasAsync(message, end))
                {
                    _acks.NoteStored(message.Sequence);
                }
                else if (_sentSince is not null && message.Sequence >= _lastSent)
                {
                    break;
                }

                _searchedTo = message.Sequence;
                if (time.GetElapsedTime(begun) >= LongestSearch)
                {
                    isOver = false;
                    break;
                }
            }

            (_sentSince, _searchedTo) = isOver ? (time.GetTimestamp(), 0) : (_sentSince, _searchedTo);
        }
        catch (IOException exception)
        {
            problem = $"the hub does not say whether it has it: {exception.Message}";
        }

        var count = waiting.TakeWhile(message => _acks.IsStored(message.Sequence)).Count();
        return (count, count < waiting.Length ? problem : null);
    }

    /// <summary>Sends a burst, and counts its first messages that are stored. The problem is that of the next one.</summary>
    private async Task<(int StoredCount, string? Problem)> SendAsync(HubConnection hub, StoredMessage[] burst, CancellationToken end)
    {
        _sentSince = burst[0].Sequence > _lastSent ? time.GetTimestamp() : _sentSince;
        _acks.ForgetBefore(burst[0].Sequence);
        _acks.Read();
        var (sentCount, obstacle) = (0, default(string));
        while (sentCount < burst.Length && (obstacle = Send(hub, burst[sentCount])) is null)
        {
            sentCount++;
        }

        hub.Flush();
        for (var answered = 0; answered < sentCount;)
        {
            if (_acks.IsAnswered(burst[answered].Sequence))
            {
                answered++;
            }
            else if (!await HearAsync(hub, end))
            {
                break;
            }
        }

        var first = Array.FindIndex(burst, message => !_acks.IsStored(message.Sequence));
        return first < 0 ? (burst.Length, null)
            : first == sentCount ? (first, obstacle)
            : (first, _acks.FindRefusal(burst[first].Sequence) is { } error ? $"the hub says: {error.Description}" : "no stream of the hub acknowledges it");
    }

    private string? Send(HubConnection hub, StoredMessage message)
    {
        _lastSent = Math.Max(_lastSent, message.Sequence);
        return _acks.IsStored(message.Sequence) ? null : hub.Send(new PublishedMessage
        {
            Subject = message.EncodeSubject(),
            ReplyTo = _acks.Expect(message.Sequence),
            Headers = ForwardedId.Add(outbox.Created, message),
            Payload = message.Payload,
        });
    }

    /// <summary>
    /// Sends the copies from which the hub's MQTT sessions get messages of QoS 1 and 2, if it wants them; false if it may not have read them. They follow the
    /// acks, so that a message that the hub goes on refusing is not copied with each try.
    /// </summary>
    private async Task<bool> TrySendMqttCopiesAsync(HubConnection hub, StoredMessage[] stored, CancellationToken end)
    {
        var isSent = false;
        foreach (var message in stored)
        {
            // Sessions take a republished message as it comes.
            if (HeaderBlock.Find(message.Headers, "Nmqtt-Pub"u8) is [(byte)'1' or (byte)'2'] && HeaderBlock.Find(message.Headers, "Nats-Stream"u8).IsEmpty)
            {
                byte[] subject = [.. SubjectRules.MqttCopyPrefix, .. message.EncodeSubject()];
                var headers = ForwardedId.AddToCopy(outbox.Created, message);
                isSent |= hub.Send(new PublishedMessage { Subject = subject, Headers = headers, Payload = message.Payload }) is null;
            }
        }

        if (!isSent)
        {
            return true;
        }

        hub.Flush();
        await hub.SettleAsync().WaitAsync(end);
        return hub.IsOurs;
    }

    /// <summary>Waits for the next acks; false if none comes. Waits again once the hub has read all messages, since the connection may be slow.</summary>
    private async Task<bool> HearAsync(HubConnection hub, CancellationToken end)
    {
        if (await _acks.ReadAsync(AckWait, end))
        {
            return true;
        }

        await hub.SettleAsync().WaitAsync(end);
        return await _acks.ReadAsync(AckWait, end);
    }
}
