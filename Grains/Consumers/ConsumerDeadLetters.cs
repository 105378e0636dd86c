using System.Globalization;
using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Limits;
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

    /// <summary>Stores letters, each on its own account: one that is refused holds up no other. A message that is gone gets none.</summary>
    public async Task<LetterOutcome> StoreAsync(ConsumerSettings consumer, IReadOnlyList<DeadLetter> letters)
    {
        var outcome = new LetterOutcome();
        if (letters.Count == 0)
        {
            return outcome;
        }

        var target = FindBeside(consumer, consumer.DeadLetters);
        if (FindObstacle(target) is { } obstacle)
        {
            outcome.Refuse(letters[0].Sequence, obstacle);
            return outcome;
        }

        // A message that fails again after it was sent again must not be taken for a repetition.
        var (number, revivals) = await channel.QueryAsync(machine => machine.FindConsumer(consumer.Name) is { } state
            ? (state.Number, letters.Select(letter => state.LetterRevivalsOf(letter.Sequence)).ToArray())
            : (0UL, []));
        for (var next = 0; next < revivals.Length;)
        {
            var (builder, sequences) = (new RecordBatchBuilder(channel.Encryption), new List<ulong>());
            using (var reader = new RecordReader(channel.OpenReader()))
            {
                for (; next < letters.Count && builder.Length < TargetBytes; next++)
                {
                    Copy(letters[next], string.Create(CultureInfo.InvariantCulture, $"{channel.Group.Value}.{number}.{revivals[next]}"), reader);
                }
            }

            if (sequences.Count > 0)
            {
                outcome.Take(sequences, await port.PublishAsync(new ChannelName(target!.Channel), new BatchBytes(builder.Build(0, 0).ToArray())));
            }

            void Copy(DeadLetter letter, string origin, RecordReader reader)
            {
                try
                {
                    if (channel.IsDeleted(letter.Sequence) || !reader.TryRead(letter.Sequence, out var original))
                    {
                        outcome.Gone.Add(letter.Sequence);
                    }
                    else if (Add(builder, target!, consumer, letter, original, origin) is { } refusal)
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

    /// <summary>Stores a letter whose original is gone at the end of the channel, for its consumer alone. Returns its sequence, or why that failed.</summary>
    /// <param name="consumer">The consumer.</param>
    /// <param name="letter">The letter.</param>
    /// <param name="isUnfinished">Whether the channel has a message that the consumer has yet to finish.</param>
    public async Task<(ulong Sequence, string? Refusal)> ResendAsync(ConsumerSettings consumer, StoredMessage letter, Func<ulong, bool> isUnfinished)
    {
        var subject = letter.EncodeSubject();
        if (await FindObstacleToCopyAsync(consumer, subject, OriginOf(letter)!) is { } obstacle)
        {
            return (0, obstacle);
        }

        // In a work queue no other consumer has the subject, and one that gets it later has to take the message.
        var stream = channel.Stream!;
        var receiver = stream.Retention == StreamRetention.WorkQueue ? [] : Encoding.UTF8.GetBytes(consumer.Name);
        var id = string.Create(CultureInfo.InvariantCulture, $"{consumer.DeadLetters}.{letter.Sequence}.{letter.Timestamp}");
        var headers = DeadLetterHeaders.Remove(channel.Encryption.OpenHeaders(letter.Headers), id);
        for (var tried = id; ;)
        {
            var builder = new RecordBatchBuilder(channel.Encryption);
            builder.Add(NewRecord.Of(subject, receiver, DeadLetterHeaders.Reserve(tried), headers, letter.Payload, letter.IsEncrypted));

            // A stream with limits retention is often full for good. There it does no harm to push out what the consumer has finished.
            if (WouldPushOut(stream, builder.Length)
                && (stream.Retention != StreamRetention.Limits || WouldPushOutAny(stream, builder.Length, isUnfinished)))
            {
                return (0, "its stream is full, and a copy would push out a message that is not finished");
            }

            var result = await port.PublishAsync(channel.Name, new BatchBytes(builder.Build(0, 0).ToArray()));
            if (result.Verdicts is not [{ Reason: PublishRefusal.Duplicate, Sequence: var earlier }])
            {
                var outcome = new LetterOutcome();
                outcome.Take([letter.Sequence], result);
                return outcome.Refused == 0 ? (result.FirstSequence, null) : (0, outcome.Refusal ?? "the stream's leader has changed");
            }

            if (isUnfinished(earlier))
            {
                return (earlier, null);
            }

            // A limit may have dropped the earlier copy, so another one is needed.
            tried = string.Create(CultureInfo.InvariantCulture, $"{id}.{earlier}");
        }
    }

    /// <summary>Deletes a letter that was sent again; false if its stream cannot be changed now. A letter that is gone or sealed in needs no more.</summary>
    public async Task<bool> TryDeleteAsync(ConsumerSettings consumer, ResentLetter letter)
    {
        if (FindBeside(consumer, letter.Stream) is not { IsSealed: false } stream)
        {
            return true;
        }

        if (!stream.Allows(StreamUse.Store))
        {
            return false;
        }

        await port.DeleteAsync(new ChannelName(stream.Channel), letter.Letter, letter.Timestamp);
        return true;
    }

    /// <summary>
    /// Searches a consumer's stream for the letters of some messages. No log says where they are, so this may read the whole stream. A message that the
    /// result calls neither stored nor gone has no letter, unless the search was refused.
    /// </summary>
    public async Task<LetterOutcome> SearchAsync(ConsumerSettings consumer, List<ulong> sequences)
    {
        var (outcome, name) = (new LetterOutcome(), ChannelKey.Parse(consumer.Stream).Name);
        outcome.Gone.AddRange(sequences.Where(channel.IsDeleted));
        var wanted = sequences.Except(outcome.Gone).ToHashSet();
        try
        {
            for (var from = 1UL; wanted.Count > 0 && FindBeside(consumer, consumer.DeadLetters) is { } target;)
            {
                if (!target.Allows(StreamUse.Store))
                {
                    // A stream that is being filled may get the letters yet.
                    outcome.Refuse(sequences[0], FindObstacle(target));
                    break;
                }

                var page = await port.ScanAsync(new ChannelName(target.Channel), new MessageScan { From = from, Count = int.MaxValue });
                if (page is not { Messages.Length: > 0 })
                {
                    break;
                }

                Take(page.Messages);
                from = page.Messages[^1].Sequence + 1;
            }
        }
        catch (Exception exception)
        {
            // The trouble is that of another stream, or of a segment that is being repaired, and must not stop this stream.
            outcome.Refuse(sequences[0], exception.IsPassing() ? null : exception.Message);
        }

        return outcome;

        void Take(StoredMessage[] letters)
        {
            using var reader = new RecordReader(channel.OpenReader());
            foreach (var origin in letters.Select(OriginOf).OfType<DeadLetterHeaders>())
            {
                if ((origin.Stream, origin.Consumer) == (name, consumer.Name) && wanted.Contains(origin.Sequence)
                    && reader.TryRead(origin.Sequence, out var original) && original.Timestamp == origin.Timestamp)
                {
                    wanted.Remove(origin.Sequence);
                    outcome.Stored.Add(origin.Sequence);
                }
            }
        }
    }

    /// <summary>The headers of a letter that was sent again; null if the consumer's present stream does not have it, or cannot tell now.</summary>
    public async Task<DeadLetterHeaders?> TryReadAsync(ConsumerSettings consumer, ResentLetter letter)
    {
        try
        {
            return letter.Stream == consumer.DeadLetters && FindBeside(consumer, letter.Stream) is { } target
                && await port.ScanAsync(new ChannelName(target.Channel), new MessageScan { From = letter.Letter, Count = 1 }) is { Messages: [var found] }
                && (found.Sequence, found.Timestamp) == (letter.Letter, letter.Timestamp)
                    ? OriginOf(found)
                    : null;
        }
        catch (Exception)
        {
            // The trouble is that of another stream. The new letter stays owed, and its next try asks again.
            return null;
        }
    }

    /// <summary>Whether the stream exists that a consumer names for its letters.</summary>
    public bool HasStream(ConsumerSettings consumer) => FindBeside(consumer, consumer.DeadLetters) is not null;

    /// <summary>Why a consumer's stream takes no letters, which earlier versions did not check when it was named; null if it does, or is missing.</summary>
    public string? FindWrongKind(ConsumerSettings consumer) =>
        FindBeside(consumer, consumer.DeadLetters) is { } target ? LetterStreams.FindObstacle(target) : null;

    private static string? FindObstacle(StreamSettings? target) =>
        target?.Allows(StreamUse.Store) == false ? $"it is {target.Phase.Describe()}" : LetterStreams.FindObstacle(target);

    private DeadLetterHeaders? OriginOf(StoredMessage letter) => DeadLetterHeaders.Read(channel.Encryption.OpenHeaders(letter.Headers));

    private StreamSettings? FindBeside(ConsumerSettings consumer, string name) => findStream(ChannelKey.Parse(consumer.Stream).Beside(name).ToString());

    private async Task<string?> FindObstacleToCopyAsync(ConsumerSettings consumer, byte[] subject, DeadLetterHeaders origin)
    {
        const string Gone = "its original is gone or released for removal, and";
        return channel.Stream switch
        {
            null => $"{Gone} its channel is no stream",
            var stream when !stream.Allows(StreamUse.Store) => $"its stream is {stream.Phase.Describe()}",
            { Mirror: not null } => $"{Gone} a mirror takes messages only from its origin",
            { IsCounter: true } => $"{Gone} a stream of counters takes no copy",
            var stream when LetterStreams.IsBucket(stream) => $"{Gone} a copy could bring back what was replaced or deleted in this bucket",
            _ when SubjectFilter.Of(consumer.Filters)?.Matches(subject) == false => $"{Gone} the consumer's filter no longer matches its subject",
            { Retention: StreamRetention.Limits } when await HasNewerAsync(subject, origin) => $"{Gone} its subject has got a newer message",
            { MaxMessagesPerSubject: > 0 and var most, DiscardsNewPerSubject: false }
                when await channel.QueryStreamAsync(tail => tail.Subjects.CountOf(subject)) >= most =>
                "its subject has max_msgs_per_subject messages, and a copy would push out the oldest",
            _ => null,
        };
    }

    /// <summary>Whether the stream would drop its oldest message for a new one of about this size.</summary>
    private bool WouldPushOut(StreamSettings stream, int bytes) => !stream.DiscardsNew && channel.MessageCount > 0
        && ((stream.MaxMessages > 0 && (long)channel.MessageCount >= stream.MaxMessages)
            || (stream.MaxBytes > 0 && (long)channel.StoredBytes + bytes > stream.MaxBytes));

    /// <summary>Whether a certain kind of message is among those that a full stream would drop for a new one of about this size.</summary>
    private bool WouldPushOutAny(StreamSettings stream, int bytes, Func<ulong, bool> isMeant)
    {
        using var reader = new RecordReader(channel.OpenReader());
        var excess = stream.MaxBytes > 0 ? (long)channel.StoredBytes + bytes - stream.MaxBytes : 0;
        for (var sequence = channel.NextHeld(channel.FirstSequence); sequence <= channel.LastSequence; sequence = channel.NextHeld(sequence + 1))
        {
            if (isMeant(sequence))
            {
                return true;
            }

            excess -= excess > 0 && reader.TryRead(sequence, out var message)
                ? Accounting.SizeInStream(channel.Subjects.Of(message), message.Headers, message.Payload)
                : 0;
            if (excess <= 0)
            {
                break;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether a subject has got a message since the original of a letter, other than letters that were sent again. Those can be thousands, so this reads
    /// only the next and the newest message.
    /// </summary>
    private async Task<bool> HasNewerAsync(byte[] subject, DeadLetterHeaders origin)
    {
        var (next, newest) = await channel.QueryStreamAsync(tail => (
            tail.Subjects.TryFindNext(new SubjectFilter(subject), origin.Sequence, out var after) ? after : 0,
            tail.Subjects.TryFindNewest(subject, out var last, out _) ? last : 0));
        using var reader = new RecordReader(channel.OpenReader());
        return IsNewer(next) || IsNewer(newest);

        // The time counts too, since a stream that was made again numbers its messages from the start.
        bool IsNewer(ulong sequence) => sequence > 0 && reader.TryRead(sequence, out var message) && !DeadLetterHeaders.IsResent(message)
            && (sequence > origin.Sequence || message.Timestamp > origin.Timestamp);
    }

    private string? Add(RecordBatchBuilder builder, StreamSettings target, ConsumerSettings consumer, DeadLetter letter, in Record original, string origin)
    {
        // The time tells apart two streams that had the same group, one before a restore into a new store and one after it.
        var id = string.Create(CultureInfo.InvariantCulture, $"{origin}.{original.Timestamp}.{letter.Sequence}");
        var headers = new DeadLetterHeaders(
                ChannelKey.Parse(consumer.Stream).Name, consumer.Name, letter.Sequence, original.Timestamp, letter.Deliveries, letter.IsTerminated,
                letter.Reason)
            .AddTo(channel.Encryption.OpenHeaders(original.Headers), id);
        if (target.MaxMessageBytes > 0 && headers.Length + original.Payload.Length > target.MaxMessageBytes)
        {
            return $"the letter has {headers.Length + original.Payload.Length} bytes with its headers, more than max_msg_size";
        }

        var fault = NewRecord.Check(
            channel.Subjects.Of(original), replyTo: [], DeadLetterHeaders.Reserve(id), headers, original.Payload, original.IsEncrypted, out var copy);
        if (fault != RecordFault.None)
        {
            return fault.Describe();
        }

        // A stream that discards old messages would drop all other letters for this one.
        if (target is { MaxBytes: > 0, DiscardsNew: false } && Accounting.SizeOf(copy) > target.MaxBytes)
        {
            return $"the letter takes {Accounting.SizeOf(copy)} bytes in its stream, more than max_bytes";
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

    /// <summary>The messages that were removed, and get no letter.</summary>
    public List<ulong> Gone { get; } = [];

    /// <summary>The messages for whose letters the stream is too full.</summary>
    public List<ulong> LackRoom { get; } = [];

    /// <summary>A message whose letter is refused; 0 for none.</summary>
    public ulong Refused { get; private set; }

    /// <summary>Why that is; null if only a leader has changed.</summary>
    public string? Refusal { get; private set; }

    public void Refuse(ulong sequence, string? reason) => (Refused, Refusal) = Refusal is null ? (sequence, reason) : (Refused, Refusal);

    /// <summary>Takes the result of a batch with the letters of these messages.</summary>
    public void Take(List<ulong> sequences, in PublishResult result)
    {
        if (result.Error is { } error)
        {
            Refuse(sequences[0], result.Retry == PublishRetry.Elsewhere ? null : error == Refusals.LeadershipLost ? "it has no leader" : error);
            return;
        }

        var refused = new HashSet<ulong>();
        foreach (var verdict in (result.Verdicts ?? []).Where(static verdict => !verdict.IsStored && verdict.Reason != PublishRefusal.Duplicate))
        {
            refused.Add(sequences[verdict.Place]);
            Refuse(sequences[verdict.Place], Describe(verdict));
            if (verdict.Reason is PublishRefusal.TooManyMessages or PublishRefusal.TooManyBytes or PublishRefusal.TooManyOfSubject)
            {
                LackRoom.Add(sequences[verdict.Place]);
            }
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
