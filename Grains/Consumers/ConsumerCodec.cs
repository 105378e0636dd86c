using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Google.Protobuf;

namespace Bayou.Grains.Consumers;

/// <summary>Converts between consumer settings and their records in the channel's log.</summary>
internal static class ConsumerCodec
{
    public static ConsumerRecord ToRecord(ConsumerSettings consumer, ulong newestUntil, ulong passedTo = 0) => new()
    {
        Protocol = consumer.Protocol,
        Filters = { consumer.Filters },
        AckPolicy = (uint)consumer.Acks,
        AckWait = consumer.AckWait.Ticks,
        Backoff = { consumer.Backoff.Select(static wait => wait.Ticks) },
        MaxDeliveries = consumer.MaxDeliveries,
        MaxPending = consumer.MaxPending,
        Address = consumer.Address,
        NewestUntil = newestUntil,
        InactiveThreshold = consumer.InactiveThreshold.Ticks,
        MaxWaiting = consumer.MaxWaiting,
        Created = consumer.Created,
        Config = ByteString.CopyFrom(consumer.Config),
        Stream = consumer.Stream,
        Heartbeat = consumer.Heartbeat.Ticks,
        HasFlowControl = consumer.HasFlowControl,
        IsPaced = consumer.IsPaced,
        SampledAcks = consumer.SampledAcks,
        BytesPerSecond = consumer.BytesPerSecond,
        IsVolatile = consumer.IsVolatile,
        PausedUntil = consumer.PausedUntil,
        Priority = (uint)consumer.Priority,
        PinTimeout = consumer.PinTimeout.Ticks,
        PassedTo = passedTo,
    };

    public static ConsumerSettings ToSettings(ConsumerRecord record, string name) => new()
    {
        Name = name,
        Protocol = record.Protocol,
        Filters = [.. record.Filters],
        Acks = (ConsumerAcks)record.AckPolicy,
        AckWait = TimeSpan.FromTicks(record.AckWait),
        Backoff = [.. record.Backoff.Select(TimeSpan.FromTicks)],
        MaxDeliveries = record.MaxDeliveries,
        MaxPending = record.MaxPending,
        Address = record.Address,
        InactiveThreshold = TimeSpan.FromTicks(record.InactiveThreshold),
        MaxWaiting = record.MaxWaiting,
        Created = record.Created,
        Config = record.Config.ToByteArray(),
        Stream = record.Stream,
        Heartbeat = TimeSpan.FromTicks(record.Heartbeat),
        HasFlowControl = record.HasFlowControl,
        IsPaced = record.IsPaced,
        SampledAcks = record.SampledAcks,
        BytesPerSecond = record.BytesPerSecond,
        IsVolatile = record.IsVolatile,
        PausedUntil = record.PausedUntil,
        Priority = (PullPriority)record.Priority,
        PinTimeout = TimeSpan.FromTicks(record.PinTimeout),
    };
}
