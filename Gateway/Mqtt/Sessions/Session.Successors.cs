using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Finds the present value of a topic whose retained message was left open by the last connection, and has been replaced since. That message cannot be
/// repeated, and nothing waits for a successor of QoS 0, so the client might have no value at all. On the loop that sends.
/// </summary>
internal sealed partial class Session
{
    /// <summary>The sequences of the present values, by <see cref="DeliveryRecord.Topic"/>; null until one is needed.</summary>
    private Dictionary<uint, ulong>? _successors;

    /// <summary>The sequence after which the log has the messages that follow the open retained ones.</summary>
    private ulong _followingAfter;

    /// <summary>Null if the topic has no value, or if the log or an unfinished read of retained messages brings the client a later one.</summary>
    private async Task<Waiting?> ReadSuccessorAsync(DeliveryRecord replaced)
    {
        _successors ??= await FindSuccessorsAsync();
        if (!_successors.TryGetValue(replaced.Topic, out var sequence) || await _stores.Retained.ReadAsync(sequence) is not { Payload.Length: > 0 } value
            || IsStillToBeRead(value) || (await _stores.Log.Stream.ReadNextAsync([value.Subject], _followingAfter, count: 1)).Messages is not [])
        {
            return null;
        }

        return new Waiting(value, value.EncodeSubject())
        {
            Qos = Math.Min(replaced.Qos, MqttHeaders.ReadSentQos(value.Headers)),
            IsRetained = true,
            ShowsRetain = true,
            Identifiers = replaced.Identifier == 0 ? [] : [replaced.Identifier],
        };
    }

    private bool IsStillToBeRead(StoredMessage value)
    {
        var subject = value.EncodeSubject();
        lock (_gate)
        {
            return Array.Exists(_index.FindCandidates(subject).ToArray(), one => one.Matches(subject)
                && _retainedReads.Find(one.Record.Filter) is { } read && value.Sequence > read.After && read.Wants(value));
        }
    }

    /// <summary>Reads once for all open deliveries, since they may be thousands.</summary>
    private async Task<Dictionary<uint, ulong>> FindSuccessorsAsync()
    {
        DeliveryRecord[] open;
        string[] patterns;
        lock (_gate)
        {
            open = [.. _record.Sent.SkipWhile(static one => !one.IsRetained)];
            patterns = PatternsOf(Subscriptions);
            _followingAfter = open.Where(static one => one is { IsRetained: false, IsReleased: false }).Select(static one => one.Sequence - 1)
                .Append(_record.Position).Min();
        }

        var retained = Array.FindAll(open, static one => one.IsRetained);
        var (topics, found) = (retained.Select(static one => one.Topic).ToHashSet(), new Dictionary<uint, ulong>());
        for (var next = patterns.Length == 0 ? null : retained.Min(static one => (ulong?)one.Sequence); next is { } after;)
        {
            (var values, next) = await _stores.Retained.ReadAsync(patterns, after);
            foreach (var value in values)
            {
                if (Checksum.Crc32C(value.EncodeSubject()) is var topic && topics.Contains(topic))
                {
                    found[topic] = value.Sequence;
                }
            }
        }

        return found;
    }
}
