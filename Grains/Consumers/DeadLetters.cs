using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Ends the messages that a subscription gave up. If the channel's policy names a dead-letter channel, each message is first copied there as stored, and ends
/// only when the copy is durable. At least once: a new leader copies again, under the same message id, every message not known to have ended. Runs in the
/// subscription's turns, one call at a time.
/// </summary>
internal sealed partial class DeadLetters(
    SubscriptionId id, SubscriptionSnapshot subscription, ChannelReplica channel, IPublishPort port, ReplicaServices services, ILogger logger)
{
    /// <summary>Copies travel in batches of about this size, as publishes do.</summary>
    private const int TargetBytes = 64 * 1024;

    /// <summary>Length at which the description of the origin is cut: names of durables and queue groups may be of any length.</summary>
    private const int MaxOriginLength = 4096;

    /// <summary>Shortest time between two log lines about given-up messages.</summary>
    private static readonly TimeSpan ReportPause = TimeSpan.FromMinutes(1);

    private readonly string _name = NameOf(subscription);
    private readonly Backoff _backoff = new(CallTimes.Of(services.Time).JobPause / 10, CallTimes.Of(services.Time).JobPause * 10);
    private Copies? _copies;
    private ulong _producerId;
    private ulong _lastNumber;
    private int _unreported;
    private long _nextReport;

    /// <summary>The next batch begins behind this message, so that refused letters hold up no later ones; 0 begins a round with the oldest.</summary>
    private ulong _triedTo;

    /// <summary>
    /// Ends some of the given-up messages, and returns their sequences. If the dead-letter channel did not take the copies, returns none, and the caller tries
    /// again. Once all have been tried, that comes after a growing pause.
    /// </summary>
    public async Task<IReadOnlyCollection<ulong>> EndAsync(FailedDeliveries failed)
    {
        if (channel.Policy.DeadLetters is not { } target)
        {
            return Report([.. failed.GivenUp]);
        }

        try
        {
            _copies ??= Copy(failed);
            var result = _copies.Batch.IsEmpty ? default : await port.PublishAsync(target, new BatchBytes(_copies.Batch.ToArray()));

            // A channel that is a stream refuses single letters, as when it is full.
            var outcome = new LetterOutcome();
            outcome.Take(_copies.Copied, result);
            List<ulong> ended = result.Error is null ? [.. _copies.Gone.Concat(outcome.Stored).Order()] : [];
            if (result.Retry == PublishRetry.No)
            {
                _triedTo = _copies.IsLast ? 0 : outcome.Refused > 0 ? _copies.Copied[^1] : _triedTo;

                // The batch's number is used up. After other errors the batch may be stored, so the retry keeps the number.
                _copies = null;
            }

            if (ended.Count > 0)
            {
                _backoff.Reset();
                return Report(ended);
            }

            if (_copies is null && _triedTo > 0)
            {
                return [];
            }

            if (!_backoff.HasPaused)
            {
                LogNotTaken(target, _name, channel.Name, result.Error ?? outcome.Refusal);
            }
        }
        catch (Exception exception)
        {
            // Retried, since an unreadable segment may be repaired.
            if (!_backoff.HasPaused)
            {
                LogFailed(exception, target, _name, channel.Name);
            }
        }

        await Task.Delay(_backoff.Next(), services.Time);
        return [];
    }

    private static string NameOf(SubscriptionSnapshot subscription)
    {
        var parts = new List<string>();
        if (!subscription.IsQueueGroup)
        {
            parts.Add($"client={ChannelKey.Parse(subscription.Client.Value).Name}");
        }

        if (subscription.DurableName.Length > 0)
        {
            parts.Add($"durable={Uri.EscapeDataString(subscription.DurableName)}");
        }

        if (subscription.IsQueueGroup)
        {
            parts.Add($"queue={Uri.EscapeDataString(subscription.QueueGroup)}");
        }

        return string.Join('&', parts);
    }

    /// <summary>
    /// Copies the next given-up messages, as many as fit in a batch. A message that is already removed gets no copy, but ends with the others.
    /// </summary>
    private Copies Copy(FailedDeliveries failed)
    {
        var builder = new RecordBatchBuilder(channel.Encryption);
        var (copied, gone) = (new List<ulong>(), new List<ulong>());
        using var reader = channel.OpenReader();
        RecordBatch? batch = null;
        var isLast = true;
        _triedTo = failed.GivenUp.Any(sequence => sequence > _triedTo) ? _triedTo : 0;
        foreach (var sequence in failed.GivenUp.SkipWhile(sequence => sequence <= _triedTo))
        {
            if (builder.Length >= TargetBytes)
            {
                isLast = false;
                break;
            }

            if (batch is not { } last || last.LastSequence < sequence)
            {
                reader.Seek(sequence);
                batch = reader.TryRead(out var next) ? next : null;
            }

            if (batch is { } found)
            {
                Copy(found, sequence, failed.CountOf(sequence), builder);
            }

            (builder.Count > copied.Count ? copied : gone).Add(sequence);
        }

        return new Copies(copied, gone, builder.Count == 0 ? default : builder.Build(ProducerId(), ++_lastNumber), isLast);
    }

    private void Copy(in RecordBatch batch, ulong sequence, uint deliveries, RecordBatchBuilder builder)
    {
        foreach (var record in batch)
        {
            if (record.Sequence == sequence && !record.IsSkipped && !channel.IsDeleted(sequence))
            {
                var origin = $"{Uri.EscapeDataString(ChannelKey.Parse(channel.Name.Value).Name)}?sequence={sequence}&deliveries={deliveries}&{_name}";

                // The id has the time too, since a restore gives the number of this channel's group to another channel.
                builder.Add(NewRecord.Of(
                    subject: [], replyTo: Encoding.ASCII.GetBytes(origin[..Math.Min(origin.Length, MaxOriginLength)]),
                    messageId: Encoding.ASCII.GetBytes($"{id}/{sequence}/{record.Timestamp}"), headers: [], record.Payload, record.IsEncrypted));
            }
        }
    }

    /// <summary>
    /// Random id of this publisher, by which the dead-letter channel recognises repeated batches. Drawn on first use: most subscriptions need none.
    /// </summary>
    private ulong ProducerId() => _producerId = _producerId != 0 ? _producerId : (ulong)services.Random.NextInt64(1, long.MaxValue);

    private List<ulong> Report(List<ulong> ended)
    {
        channel.GivenUp.Add(ended.Count);
        _unreported += ended.Count;
        if (services.Now >= _nextReport)
        {
            LogGivenUp(ended[^1], channel.Name, _name, channel.Policy.MaxDeliveries, _unreported);
            (_unreported, _nextReport) = (0, services.Now + ReportPause.Ticks);
        }

        return ended;
    }

    [LoggerMessage(2011, LogLevel.Warning,
        "Message {Sequence} of channel {Channel} was given up for subscription {Subscription} after {Deliveries} deliveries (max_deliveries); given up "
            + "since the last such line: {Count}")]
    private partial void LogGivenUp(ulong sequence, ChannelName channel, string subscription, int deliveries, int count);

    [LoggerMessage(2012, LogLevel.Warning,
        "Dead-letter channel {Target} refused a message of subscription {Subscription}, channel {Channel}; retrying: {Error}")]
    private partial void LogNotTaken(ChannelName target, string subscription, ChannelName channel, string? error);

    [LoggerMessage(2013, LogLevel.Error,
        "Copying a message of subscription {Subscription}, channel {Channel}, to dead-letter channel {Target} failed, retrying")]
    private partial void LogFailed(Exception exception, ChannelName target, string subscription, ChannelName channel);

    /// <summary>Copies on their way to the dead-letter channel, which must not change before their result is known.</summary>
    private sealed record Copies(List<ulong> Copied, List<ulong> Gone, ReadOnlyMemory<byte> Batch, bool IsLast);
}
