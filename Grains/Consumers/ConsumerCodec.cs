using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Riok.Mapperly.Abstractions;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Converts between consumer settings and their records in the channel's log. Fields are copied by name, and one without a counterpart fails the build. The
/// settings that say where a new consumer begins are not stored: from then on the log has its position instead. Neither is what a change replaces.
/// </summary>
[Mapper, UseStaticMapper(typeof(StoredFields))]
internal static partial class ConsumerCodec
{
    public static ConsumerRecord ToRecord(ConsumerSettings consumer, ulong newestUntil, ulong passedTo = 0) =>
        ToRecord(consumer, newestUntil, passedTo, forgottenTo: 0);

    [MapProperty(nameof(ConsumerSettings.Acks), nameof(ConsumerRecord.AckPolicy))]
    [MapperIgnoreSource(nameof(ConsumerSettings.Name))]
    [MapperIgnoreSource(nameof(ConsumerSettings.Start))]
    [MapperIgnoreSource(nameof(ConsumerSettings.StartAfter))]
    [MapperIgnoreSource(nameof(ConsumerSettings.StartTime))]
    [MapperIgnoreSource(nameof(ConsumerSettings.StartDeliveries))]
    [MapperIgnoreSource(nameof(ConsumerSettings.StartProgress))]
    [MapperIgnoreSource(nameof(ConsumerSettings.TakesOver))]
    [MapperIgnoreSource(nameof(ConsumerSettings.Replaces))]
    [MapperIgnoreTarget(nameof(ConsumerRecord.UnsureJobs))]
    [MapperIgnoreTarget(nameof(ConsumerRecord.UnsureUntil))]
    public static partial ConsumerRecord ToRecord(ConsumerSettings consumer, ulong newestUntil, ulong passedTo, ulong forgottenTo);

    [MapProperty(nameof(ConsumerRecord.AckPolicy), nameof(ConsumerSettings.Acks))]
    [MapperIgnoreSource(nameof(ConsumerRecord.NewestUntil))]
    [MapperIgnoreSource(nameof(ConsumerRecord.PassedTo))]
    [MapperIgnoreSource(nameof(ConsumerRecord.ForgottenTo))]
    [MapperIgnoreSource(nameof(ConsumerRecord.UnsureJobs))]
    [MapperIgnoreSource(nameof(ConsumerRecord.UnsureUntil))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.Start))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.StartAfter))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.StartTime))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.StartDeliveries))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.StartProgress))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.TakesOver))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.Replaces))]
    public static partial ConsumerSettings ToSettings(ConsumerRecord record, string name);
}
