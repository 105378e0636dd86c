using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.Blocks;
using Google.Protobuf;

namespace Bayou.Grains.Consumers;

/// <summary>
/// A consumer's progress on its way into another log, by a restore, a move or a takeover: pending messages, counts of deliveries, delays, and letters that
/// are owed.
/// </summary>
internal static class SavedProgress
{
    /// <summary>The progress becomes one entry of the log. A consumer with more goes on at its ack floor.</summary>
    private const int MaxBytes = 8 * 1024 * 1024;

    /// <summary>The bytes for <see cref="ConsumerSettings.StartProgress"/>; null if they are too many.</summary>
    public static byte[]? Write(SubscriptionState consumer)
    {
        var record = consumer.ToRecord(withUnsaved: true);
        record.Consumer = new ConsumerRecord
        {
            NewestUntil = record.Consumer.NewestUntil,
            PassedTo = record.Consumer.PassedTo,
            ForgottenTo = record.Consumer.ForgottenTo,
            OrderBy = record.Consumer.OrderBy,
            DeadLettersChoice = record.Consumer.DeadLettersChoice,
        };
        return record.CalculateSize() <= MaxBytes ? record.ToByteArray() : null;
    }

    /// <summary>The messages for <see cref="ConsumerStats.EarlierPending"/>.</summary>
    public static ulong[] ListEarlier(SubscriptionState consumer)
    {
        var (earlier, last) = (new List<ulong>(), consumer.Consumer is { Filters.Count: > 0 } record ? record.PassedTo : 0);
        foreach (var range in consumer.Pending.Ranges)
        {
            for (var sequence = range.First; sequence <= Math.Min(range.Last, last); sequence++)
            {
                earlier.Add(sequence);
            }
        }

        return [.. earlier];
    }

    /// <summary>
    /// The record that creates a consumer with its saved progress; null if it has to go on at its ack floor. A client may have made the bytes up, so only
    /// what fits the channel is taken. The letters that were sent again are left out, since that list has messages of another stream deleted.
    /// </summary>
    /// <param name="settings">The consumer.</param>
    /// <param name="channel">The channel, which has all messages of the backup.</param>
    /// <param name="now">The time in Unix nanoseconds.</param>
    /// <exception cref="InvalidDataException">The progress is damaged.</exception>
    public static SubscriptionRecord? Read(ConsumerSettings settings, IChannelView channel, long now)
    {
        if (settings is not { StartProgress: { Length: > 0 and <= MaxBytes } bytes, IsVolatile: false })
        {
            return null;
        }

        var last = channel.LastSequence;
        var saved = ConsumerFile.IsOne(bytes)
            ? Convert(ConsumerFile.Read(bytes), settings, last, sequence => !channel.IsDeleted(sequence), countsGivenUp: false, now)
            : Parse(bytes);
        var marks = saved.Consumer ?? new ConsumerRecord();

        // Only an ordered consumer can tell held messages from delivered ones. A configuration does not show that an order was switched off.
        if (marks.OrderBy.Length > 0 && settings.OrderBy.Length == 0)
        {
            if (settings.Acks != ConsumerAcks.Explicit)
            {
                return null;
            }

            settings = settings with { OrderBy = ConsumerSettings.NoLongerOrdered };
        }

        if (settings.DeadLetters.Length > 0 && marks.DeadLettersChoice <= (uint)LetterChoice.Policy)
        {
            settings = settings with { DeadLettersChoice = (LetterChoice)marks.DeadLettersChoice };
        }

        var lastSent = Math.Min(saved.LastSent, ConsumerPlan.MaxPosition);
        var pending = FindStored(saved.Pending, channel, Math.Min(lastSent, last));
        return new SubscriptionRecord
        {
            DurableName = settings.Name,
            LastSent = lastSent,
            ReservedTo = lastSent,
            Deliveries = Math.Min(saved.Deliveries, ConsumerPlan.MaxPosition),
            Revivals = settings.DeadLetters.Length > 0 ? saved.Revivals : 0,
            Pending = { pending.Ranges.Select(static range => new Channels.Log.Range { First = range.First, Last = range.Last }) },
            Failed =
            {
                saved.Failed.Where(failed => pending.Contains(failed.Sequence))
                    .Select(static failed => new FailedMessage { Sequence = failed.Sequence, Deliveries = failed.Deliveries, Wait = failed.Wait }),
            },
            Activity = saved.Activity,
            Consumer = ConsumerCodec.ToRecord(
                settings, Math.Min(marks.NewestUntil, last), Math.Min(marks.PassedTo, ConsumerPlan.MaxPosition), Math.Min(marks.ForgottenTo, last)),
        };
    }

    /// <summary>Whether a consumer has made the deliveries of a record from <see cref="Read"/>, and has all its messages pending.</summary>
    public static bool IsHeldBy(SubscriptionState? consumer, SubscriptionRecord? saved) => consumer is not null && saved?.Deliveries == consumer.Deliveries
        && saved.Pending.All(range => consumer.Pending.CountIn(new SequenceRange(range.First, range.Last)) > range.Last - range.First);

    /// <summary>Converts the progress in a file of nats-server.</summary>
    /// <param name="progress">The file.</param>
    /// <param name="settings">The consumer.</param>
    /// <param name="last">The last sequence of the stream.</param>
    /// <param name="holds">Whether the stream has a message.</param>
    /// <param name="countsGivenUp">Whether each counted message that is not pending was given up. The limit may have been raised since.</param>
    /// <param name="now">The time in Unix nanoseconds.</param>
    public static SubscriptionRecord Convert(
        ConsumerFile progress, ConsumerSettings settings, ulong last, Func<ulong, bool> holds, bool countsGivenUp, long now)
    {
        // A consumer is ahead of its stream where it waits for a sequence, or where a crash took the last messages. Their sequences will be given again.
        var lastSent = Math.Min(progress.LastSent, Math.Max(last, Math.Min(settings.StartAfter, ConsumerPlan.MaxPosition)));

        // A position proves no ack, since resets and filters pass messages too. So a work queue keeps all that nats-server has kept.
        var record = new SubscriptionRecord
        {
            LastSent = lastSent,
            Deliveries = Math.Min(progress.Deliveries, ConsumerPlan.MaxPosition),
            Consumer = ConsumerCodec.ToRecord(settings, newestUntil: 0, passedTo: lastSent),
        };
        var limit = settings.MaxDeliveries > 0 ? (ulong)settings.MaxDeliveries : int.MaxValue;
        var givenUp = progress.Redeliveries.Where(counted => countsGivenUp || counted.Value + 1 >= limit).Select(static counted => counted.Key);
        foreach (var sequence in progress.Pending.Union(givenUp).Where(sequence => sequence <= lastSent && holds(sequence)).Order())
        {
            record.Pending.Add(new Channels.Log.Range { First = sequence, Last = sequence });
            var again = progress.Redeliveries.GetValueOrDefault(sequence);

            // The log counts failed deliveries. A message that has had its last one must not get another.
            var isGivenUp = !progress.Pending.Contains(sequence) || (again > 0 && again >= limit - 1);
            var failed = new FailedMessage { Sequence = sequence, Deliveries = (uint)(isGivenUp ? limit : again) };
            failed.Wait = failed.Deliveries < limit ? FindWait(progress, settings, failed, now) : null;
            if (failed is { Deliveries: > 0 } or { Wait: not null })
            {
                record.Failed.Add(failed);
            }
        }

        // Without this, the pending messages would count as the last deliveries.
        if (progress.Pending.Count > 0 && progress.AckedDeliveries + (ulong)progress.Pending.Count < progress.Deliveries)
        {
            record.Activity = new ConsumerActivity { FloorDeliveries = progress.AckedDeliveries };
        }

        return record;
    }

    /// <summary>Says whether replicas are to save the times of a record, which needs their format level. Changes the record, and returns it.</summary>
    public static SubscriptionRecord MarkTimes(SubscriptionRecord record, bool isSaved)
    {
        // The parts may be shared with a replica's state, so they are replaced.
        record.Activity = record.Activity is { } activity ? new ConsumerActivity(activity) { IsSaved = isSaved } : null;
        foreach (var failed in record.Failed)
        {
            failed.Wait = failed.Wait is { } wait ? new RedeliveryWait(wait) { IsSaved = isSaved } : null;
        }

        return record;
    }

    /// <summary>The wait of a pending message of nats-server; null if it has run out, so that its worker gets time to come over.</summary>
    private static RedeliveryWait? FindWait(ConsumerFile progress, ConsumerSettings settings, FailedMessage message, long now)
    {
        if (!progress.WaitsBegun.TryGetValue(message.Sequence, out var second))
        {
            return null;
        }

        // The file has whole seconds, rounded down.
        var wait = ConsumerPlan.AckWaitOf(settings, message.Deliveries);
        var dueAt = ((Math.Clamp(second, 0, uint.MaxValue * 4L) + 1) * 1000) + (wait.Ticks / TimeSpan.TicksPerMillisecond);
        var left = dueAt - (now / 1_000_000);
        return left > 0 ? new RedeliveryWait { DueAt = dueAt, Length = left, IsSent = true } : null;
    }

    private static SubscriptionRecord Parse(byte[] bytes)
    {
        try
        {
            return SubscriptionRecord.Parser.WithDiscardUnknownFields(true).ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException exception)
        {
            throw new InvalidDataException("its progress is damaged", exception);
        }
    }

    /// <summary>The messages in some ranges that the channel has, up to a sequence. Each is looked at once, however the ranges overlap.</summary>
    private static RangeSet FindStored(IEnumerable<Channels.Log.Range> ranges, IChannelView channel, ulong last)
    {
        var (stored, next) = (new RangeSet(), 1UL);
        foreach (var range in ranges.Where(range => range.First <= last).OrderBy(static range => range.First))
        {
            for (next = channel.NextHeld(Math.Max(next, range.First)); next <= Math.Min(range.Last, last); next = channel.NextHeld(next + 1))
            {
                stored.Add(new SequenceRange(next, next));
            }
        }

        return stored;
    }
}
