using System.Globalization;
using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Copies the messages that a channel's consumers gave up into their streams for dead letters, and back. A copy has a message id by which its stream
/// recognises a second try, also that of another leader. Any thread.
/// </summary>
/// <param name="channel">The channel.</param>
/// <param name="port">Publishes the copies.</param>
/// <param name="findStream">Finds a stream by its name in the cluster.</param>
internal sealed class ConsumerDeadLetters(ChannelReplica channel, IPublishPort port, Func<string, StreamSettings?> findStream)
{
    /// <summary>Copies travel in batches of about this size, as publishes do.</summary>
    private const int TargetBytes = 64 * 1024;

    /// <summary>Stores letters, each on its own account: one that is refused holds up no other. A message that is gone counts as stored.</summary>
    public async Task<LetterOutcome> StoreAsync(ConsumerSettings consumer, IReadOnlyList<DeadLetter> letters)
    {
        var outcome = new LetterOutcome();
        if (letters.Count == 0)
        {
            return outcome;
        }

        var target = findStream(ChannelKey.Parse(consumer.Stream).Beside(consumer.DeadLetters).ToString());
        if (FindObstacle(target) is { } obstacle)
        {
            outcome.Refuse(letters[0].Sequence, obstacle);
            return outcome;
        }

        // A message that fails again after it was sent again must not be taken for a repetition.
        var origin = await channel.QueryAsync(machine => machine.FindConsumer(consumer.Name) is { } state
            ? string.Create(CultureInfo.InvariantCulture, $"{channel.Group.Value}.{state.Number}.{state.Revivals}")
            : null);
        for (var next = 0; next < letters.Count && origin is not null;)
        {
            var (builder, sequences) = (new RecordBatchBuilder(channel.Encryption), new List<ulong>());
            using (var reader = new RecordReader(channel.OpenReader()))
            {
                for (; next < letters.Count && builder.Length < TargetBytes; next++)
                {
                    Copy(letters[next], reader);
                }
            }

            if (sequences.Count > 0)
            {
                outcome.Take(sequences, await port.PublishAsync(new ChannelName(target!.Channel), new BatchBytes(builder.Build(0, 0).ToArray())));
            }

            void Copy(DeadLetter letter, RecordReader reader)
            {
                try
                {
                    if (channel.IsDeleted(letter.Sequence) || !reader.TryRead(letter.Sequence, out var original))
                    {
                        outcome.Stored.Add(letter.Sequence);
                    }
                    else if (Add(builder, target!, consumer, letter, original, $"{origin}.{letter.Sequence}") is { } refusal)
                    {
                        outcome.Refuse(letter.Sequence, refusal);
                    }
                    else
                    {
                        sequences.Add(letter.Sequence);
                    }
                }
                catch (UnreadableException exception)
                {
                    outcome.Refuse(letter.Sequence, exception.Message);
                }
            }
        }

        return outcome;
    }

    /// <summary>Stores a letter whose original is gone at the end of the channel, for its consumer alone. Returns why that failed.</summary>
    public async Task<string?> ResendAsync(ConsumerSettings consumer, StoredMessage letter)
    {
        if (channel.Stream?.Allows(StreamUse.Store) == false)
        {
            return $"its stream is {channel.Stream.Phase.Describe()}";
        }

        var subject = letter.EncodeSubject();
        if (channel.Stream is not { Mirror: null, IsCounter: false } stream || stream is { MaxMessagesPerSubject: > 0, DiscardsNewPerSubject: false }
            || (stream.Retention == StreamRetention.Limits && await HasNewerAsync(subject)))
        {
            return "its original is gone, and a copy could displace or contradict newer messages of this stream";
        }

        if (SubjectFilter.Of(consumer.Filters)?.Matches(subject) == false)
        {
            return "its original is gone, and the consumer's filter no longer matches its subject";
        }

        // In a work queue no other consumer has the subject, and one that gets it later has to take the message.
        var receiver = stream.Retention == StreamRetention.WorkQueue ? [] : Encoding.UTF8.GetBytes(consumer.Name);
        var id = string.Create(CultureInfo.InvariantCulture, $"{consumer.DeadLetters}.{letter.Sequence}.{letter.Timestamp}");
        var headers = DeadLetterHeaders.Remove(channel.Encryption.OpenHeaders(letter.Headers), id);
        var builder = new RecordBatchBuilder(channel.Encryption);
        builder.Add(NewRecord.Of(subject, receiver, Reserve(id), headers, letter.Payload, letter.IsEncrypted));
        var outcome = new LetterOutcome();
        outcome.Take([letter.Sequence], await port.PublishAsync(channel.Name, new BatchBytes(builder.Build(0, 0).ToArray())));
        return outcome.Refused == 0 ? null : outcome.Refusal ?? "the stream's leader has changed";
    }

    /// <summary>An id that neither a header nor a client of NATS Streaming can spell. Otherwise a publisher could have a copy taken for a repetition.</summary>
    private static byte[] Reserve(string id) => [.. Encoding.UTF8.GetBytes(id), 0xFF, .. "\r\n"u8];

    private static string? FindObstacle(StreamSettings? target) => target switch
    {
        null => "there is no such stream",
        _ when !target.Allows(StreamUse.Store) => $"it is {target.Phase.Describe()}",
        { Mirror: not null } => "it is a mirror",
        { IsCounter: true } => "it holds counters",
        { Retention: StreamRetention.Interest } => "it has interest retention, and would drop what no consumer wants",
        { DuplicateWindow.Ticks: <= 0 } => "it has no duplicate window",
        _ => null,
    };

    /// <summary>Whether the last message of a subject is any other than a letter that was sent again.</summary>
    private async Task<bool> HasNewerAsync(byte[] subject)
    {
        var newest = await channel.QueryStreamAsync(tail => tail.Subjects.TryFindNewest(subject, out var sequence, out _) ? sequence : 0);
        using var reader = new RecordReader(channel.OpenReader());
        return newest > 0 && !(reader.TryRead(newest, out var message) && DeadLetterHeaders.IsResent(message));
    }

    private string? Add(RecordBatchBuilder builder, StreamSettings target, ConsumerSettings consumer, DeadLetter letter, in Record original, string id)
    {
        var headers = new DeadLetterHeaders(
                ChannelKey.Parse(consumer.Stream).Name, consumer.Name, letter.Sequence, original.Timestamp, letter.Deliveries, letter.IsTerminated,
                letter.Reason)
            .AddTo(channel.Encryption.OpenHeaders(original.Headers), id);
        if (target.MaxMessageBytes > 0 && headers.Length + original.Payload.Length > target.MaxMessageBytes)
        {
            return "the message exceeds its max_msg_size";
        }

        var fault = NewRecord.Check(
            channel.Subjects.Of(original), replyTo: [], Reserve(id), headers, original.Payload, original.IsEncrypted, out var copy);
        if (fault != RecordFault.None)
        {
            return fault.Describe();
        }

        builder.Add(copy);
        return null;
    }
}

/// <summary>A message that a consumer has given up.</summary>
/// <param name="Sequence">Its sequence.</param>
/// <param name="Deliveries">How often it was delivered.</param>
/// <param name="IsTerminated">Whether a client ended it.</param>
/// <param name="Reason">The reason that the client gave; null for none.</param>
internal sealed record DeadLetter(ulong Sequence, uint Deliveries, bool IsTerminated, string? Reason);

/// <summary>The result of one try to store dead letters.</summary>
internal sealed class LetterOutcome
{
    /// <summary>The messages whose letters are durable.</summary>
    public List<ulong> Stored { get; } = [];

    /// <summary>A message whose letter is not; 0 for none.</summary>
    public ulong Refused { get; private set; }

    /// <summary>Why that is; null if only a leader has changed.</summary>
    public string? Refusal { get; private set; }

    public void Refuse(ulong sequence, string? reason) => (Refused, Refusal) = Refusal is null ? (sequence, reason) : (Refused, Refusal);

    /// <summary>Takes the result of a batch with the letters of these messages.</summary>
    public void Take(List<ulong> sequences, in PublishResult result)
    {
        if (result.Error is { } error)
        {
            Refuse(sequences[0], result.Retry == PublishRetry.Elsewhere ? null : error);
            return;
        }

        var refused = new HashSet<ulong>();
        foreach (var verdict in (result.Verdicts ?? []).Where(static verdict => !verdict.IsStored && verdict.Reason != PublishRefusal.Duplicate))
        {
            refused.Add(sequences[verdict.Place]);
            Refuse(sequences[verdict.Place], Describe(verdict));
        }

        Stored.AddRange(sequences.Except(refused));
    }

    private static string Describe(in PublishVerdict verdict) => verdict.Reason switch
    {
        PublishRefusal.TooManyMessages => "maximum messages exceeded",
        PublishRefusal.TooManyBytes => "maximum bytes exceeded",
        PublishRefusal.TooManyOfSubject => "maximum messages per subject exceeded",
        PublishRefusal.Sealed => "it is sealed",
        _ => verdict.Detail.Length > 0 ? verdict.Detail : $"{verdict.Reason}",
    };
}
