using System.Text.Json;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Leaves out the messages that the client has got, when the log is read again for those that a permission has kept.</summary>
internal sealed partial class Session
{
    /// <summary>Most notes on ended subscriptions, since each save has them all. Without its note, a message comes once more.</summary>
    private const int MaxServed = 256;

    /// <summary>No earlier connection has sent a message beyond this sequence and the stored position.</summary>
    private readonly ulong _servedUntil;

    /// <summary>The <see cref="SessionRecord.Served"/> of earlier connections.</summary>
    private readonly (SessionSubscription Subscription, PassRecord Pass)[] _served;

    /// <summary>The subscriptions that have ended on this connection while another was behind them, and how far the log had been read.</summary>
    private (SessionSubscription Subscription, ulong Read)[] _ended = [];

    /// <summary>The record of a subscription that gets the level above its filter for the first time.</summary>
    public SubscriptionRecord GainParent(SubscriptionRecord record) =>
        record with { HasHadParent = true, ParentAfter = _servedUntil > (record.ServedAfter ?? record.Since) ? _servedUntil : 0 };

    /// <summary>Under the lock.</summary>
    private void NoteEnded(IEnumerable<SessionSubscription> ended)
    {
        var readsAgain = _servedUntil > 0 && (_skippedAfter ?? FindPosition()) < _servedUntil;
        if (readsAgain || _index.HiddenCount > 0)
        {
            var behind = (readsAgain ? Subscriptions : HiddenReaders).SelectMany(static one => one.Filter.Patterns);
            var overlapping = ended.Where(static one => one is { Record.Qos: > 0, Filter.Group: null }).TakeLast(MaxServed)
                .Where(one => one.Filter.Patterns.Any(pattern => behind.Any(other => Wildcards.Overlap(pattern, other))));
            _ended = [.. _ended.Concat(overlapping.Select(one => (one, _read))).TakeLast(MaxServed)];
        }
    }

    /// <summary>Under the lock: matches a message that is read again, without the copies that the client has got by any subscription.</summary>
    private Waiting? MatchUnserved(StoredMessage message, byte[] shownSubject)
    {
        var (subject, sequence) = (message.EncodeSubject(), message.Sequence);
        var passes = Array.FindAll(_passes, pass => pass.HasServed(sequence, shownSubject));
        var served = _index.FindCandidates(subject).ToArray().Concat(_ended.Select(static one => one.Subscription)).Where(HasServed).ToHashSet();
        var ended = _served.Where(one => sequence > one.Subscription.Record.Since && one.Pass.HasServed(sequence, shownSubject));
        var identifiers = served.Concat(ended.Select(static one => one.Subscription))
            .Where(one => one.Record.Qos > 0 && one.HasClaimed(subject, sequence) && !(one.Record.NoLocal && IsOwn(Key, message)))
            .Select(static one => one.Record.Identifier).ToHashSet();
        return Match(_index, Key, message, isServed: one => served.Contains(one) || identifiers.Contains(one.Record.Identifier));

        bool HasServed(SessionSubscription one) =>
            sequence <= one.Record.Since ? sequence > one.Record.ServedAfter : Array.Exists(passes, pass => !pass.Hidden.Contains(one.Record.Filter));
    }

    /// <summary>Under the lock: the newest notes on ended subscriptions that a record needs and has room for.</summary>
    /// <param name="position">The record's position.</param>
    /// <param name="read">The sequence up to which this connection has sent or skipped all messages.</param>
    /// <param name="passes">The record's passes, which take from the same room.</param>
    private ServedRecord[]? RecordServed(ulong position, ulong read, PassRecord[] passes)
    {
        var notes = (_record.Served ?? []).Concat(_ended.SelectMany(one => ListServed(one.Subscription, Math.Min(one.Read, read))))
            .Where(one => one.Pass.Until > Math.Max(position, one.Subscription.Since)).TakeLast(MaxServed).ToArray();
        var room = _stores.Sessions.MaxPassBytes - JsonSerializer.SerializeToUtf8Bytes(passes, SessionJson.Default.PassRecordArray).Length;
        while (notes.Length > 0 && JsonSerializer.SerializeToUtf8Bytes(notes, SessionJson.Default.ServedRecordArray).Length > room)
        {
            notes = notes[((notes.Length + 1) / 2)..];
        }

        return notes.Length > 0 ? notes : null;
    }

    /// <summary>Under the lock. An ended subscription takes no part in later passes, so it gets copies of those in which it has.</summary>
    private IEnumerable<ServedRecord> ListServed(SessionSubscription ended, ulong read)
    {
        var (record, until) = (ended.Record, ended.IsHidden ? 0 : read);
        var passes = _passes.Where(pass => !pass.Hidden.Contains(record.Filter))
            .Append(new PassRecord(Math.Max(record.Since, Math.Min(until, _skippedAfter ?? until)), [], []));
        passes = _skippedAfter < until ? passes.Append(_pass! with { Until = until }) : passes;
        var begun = record with { Since = record.ServedAfter ?? record.Since, ServedAfter = null };
        return passes.Select(pass => new ServedRecord(begun, pass with { Hidden = [] }));
    }
}
