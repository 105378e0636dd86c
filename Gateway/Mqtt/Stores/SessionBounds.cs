using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// How far the sessions up to a version can have read. A backup of an earlier release saved each stream at its own time, so a restored session may point
/// beyond the restored log. New messages get those sequences, and the session would skip them.
/// </summary>
/// <param name="Version">The newest record to which the bounds apply.</param>
/// <param name="Log">The last sequence of the log that such a record can know.</param>
/// <param name="Retained">The same for the retained messages.</param>
internal readonly record struct SessionBounds(ulong Version, ulong Log, ulong Retained)
{
    /// <summary>The time of the oldest message beyond <see cref="Log"/>, in Unix nanoseconds; null if there is none.</summary>
    public long? LogPassedAt { get; init; }

    /// <summary>The same for <see cref="Retained"/>.</summary>
    public long? RetainedPassedAt { get; init; }

    /// <summary>The bounds of the records that came from a backup, and of all that exist by now.</summary>
    public static async Task<SessionBounds[]> ReadAsync(MqttStream sessions, MqttStream log, MqttStream retained)
    {
        // The sessions first: a record that is written later may point beyond the ends that are read here.
        var records = await sessions.InspectAsync(new StreamQuestion());
        var ends = await Task.WhenAll(log.InspectAsync(new StreamQuestion()), retained.InspectAsync(new StreamQuestion()));
        return
        [
            new(records.RestoredTo ?? 0, ends[0].RestoredTo ?? ulong.MaxValue, ends[1].RestoredTo ?? ulong.MaxValue)
            {
                LogPassedAt = await FindPassedAtAsync(log, ends[0]),
                RetainedPassedAt = await FindPassedAtAsync(retained, ends[1]),
            },
            new(records.LastSequence, ends[0].LastSequence, ends[1].LastSequence),
        ];

        static async Task<long?> FindPassedAtAsync(MqttStream stream, StreamStats end) =>
            end.RestoredTo is { } last && await stream.ScanAsync([], last, count: 1) is { Messages: [var next, ..] } ? next.Timestamp : null;
    }

    /// <summary>
    /// The bounds for a record of a given time. If the sessions alone were restored later, a record may be newer than the restore of another stream, and
    /// rightly know its new messages.
    /// </summary>
    public SessionBounds At(long written) => this with
    {
        Log = LogPassedAt <= written ? ulong.MaxValue : Log,
        Retained = RetainedPassedAt <= written ? ulong.MaxValue : Retained,
    };

    /// <summary>Whether a record points beyond these bounds.</summary>
    public bool AreExceededBy(SessionRecord record)
    {
        var bounds = this;
        return record.Position > Log || Array.Exists(record.Sent, IsBeyond) || Array.Exists(record.Passes ?? [], pass => pass.Until > bounds.Log)
            || record.Hidden?.Until > Log || Array.Exists(record.Served ?? [], one => one.Pass.Until > bounds.Log)
            || Array.Exists(record.Subscriptions, subscription => subscription.Since > bounds.Log || subscription.RetainedAfter > bounds.Retained);
    }

    /// <summary>The record within these bounds. A delivery of QoS 2 whose message is gone is released, so that the client forgets its packet id.</summary>
    public SessionRecord PutBack(SessionRecord record)
    {
        var bounds = this;
        return record with
        {
            Position = Math.Min(record.Position, Log),
            Passes = record.Passes?.Select(pass => pass with { Until = Math.Min(pass.Until, bounds.Log) }).ToArray(),
            Served = record.Served?.Select(one => one with { Pass = one.Pass with { Until = Math.Min(one.Pass.Until, bounds.Log) } }).ToArray(),
            Hidden = record.Hidden is { } hidden ? hidden with { Until = Math.Min(hidden.Until, Log) } : null,
            Share = record.Share?.UpTo(Log),
            Sent =
            [
                .. record.Sent.Where(sent => !bounds.IsBeyond(sent) || sent.Qos == 2)
                    .Select(sent => bounds.IsBeyond(sent) ? sent with { IsReleased = true } : sent),
            ],
            Subscriptions = Array.ConvertAll(record.Subscriptions, subscription => subscription with
            {
                Since = Math.Min(subscription.Since, bounds.Log),
                RetainedAfter = subscription.RetainedAfter > bounds.Retained ? bounds.Retained : subscription.RetainedAfter,
            }),
        };
    }

    private bool IsBeyond(DeliveryRecord sent) => !sent.IsReleased && sent.Sequence > (sent.IsRetained ? Retained : Log);
}
