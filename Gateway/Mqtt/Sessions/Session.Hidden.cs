using Bayou.Gateway.Mqtt.Stores;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Keeps the subscriptions that this connection may not use, with their messages, since the permission may come back.</summary>
internal sealed partial class Session
{
    /// <summary>How far a hidden subscription may fall behind the others in the log. Without a limit it would hold all their messages for ever.</summary>
    public int MaxHiddenLag { private get; init; }

    private bool IsOnlyForHidden(byte[] subject)
    {
        var covering = Array.FindAll(_index.FindCandidates(subject).ToArray(), one => one.Covers(subject));
        return covering.Length > 0 && Array.TrueForAll(covering, static one => one.IsHidden);
    }

    /// <summary>Under the lock: puts a record's position back to the hidden subscriptions. The others note in <c>Since</c> how far they have come.</summary>
    private SessionRecord KeepHidden(SessionRecord record)
    {
        var hidden = (_index.HiddenCount == 0 ? [] : Subscriptions).Where(static one => one is { IsHidden: true, Record.ReadsLog: true })
            .Select(static one => one.Record).ToDictionary(static one => one.Filter, StringComparer.Ordinal);
        if (hidden.Count == 0)
        {
            return record;
        }

        var (position, lag) = (record.Position, (ulong)MaxHiddenLag);
        var oldest = position > lag && Array.Exists(Subscriptions, static one => one.LogPatterns.Length > 0) ? position - lag : 0;
        var since = hidden.Values.Min(static one => one.Since);
        var kept = record with
        {
            Position = Math.Min(position, Math.Max(oldest, since)),
            Subscriptions = Array.ConvertAll(
                record.Subscriptions, one => hidden.GetValueOrDefault(one.Filter) ?? one with { Since = Math.Max(one.Since, position) }),

            // The client may hold the packet id of a dropped delivery of QoS 2, so that one is released.
            Sent = [.. record.Sent.Where(sent => sent.Qos == 2 || !IsDropped(sent)).Select(sent => IsDropped(sent) ? sent with { IsReleased = true } : sent)],
        };
        return oldest > since ? kept.AfterDrop() : kept;

        bool IsDropped(DeliveryRecord sent) => !sent.IsRetained && sent.Sequence <= oldest && _inFlight[sent.Id].IsHidden;
    }
}
