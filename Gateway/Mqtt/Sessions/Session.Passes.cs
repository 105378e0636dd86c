using System.Text;
using System.Text.Json;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Leaves the messages of a new denial in the log once they are too many to list. The stored position stays before the first of them, so the sweeper keeps
/// and limits them like all that wait. A later connection reads the log again from there, and leaves out what the client has got.
/// </summary>
internal sealed partial class Session
{
    /// <summary>Each different permission can add a pass. Beyond this number, only the listed deliveries are kept.</summary>
    private const int MaxPasses = 64;

    /// <summary>The passes of earlier connections.</summary>
    private readonly PassRecord[] _passes;

    /// <summary>No earlier connection has sent a message beyond this sequence and the stored position.</summary>
    private readonly ulong _servedUntil;

    /// <summary>The topics that this connection may skip; null without a new denial. It does not change once skipping has begun.</summary>
    private PassRecord? _pass;

    /// <summary>The right to subscribe from which <see cref="_pass"/> was made.</summary>
    private SubjectPermissions? _passRight;

    /// <summary>The sequence after which skipped messages wait; null if none was skipped.</summary>
    private ulong? _skippedAfter;

    /// <summary>Under the lock.</summary>
    private void PlanPass()
    {
        if (!IsPersistent || _skippedAfter is not null)
        {
            return;
        }

        (_pass, _passRight) = (null, Right);

        // A level with a wildcard is refused even if some of its topics are allowed, and these must not be skipped.
        var parents = Subscriptions.Where(static one => one is { IsParentDenied: true, Record.HasHadParent: true })
            .Select(static one => one.Filter.Patterns[1]).Where(parent => !_passRight.Allow.Any(allowed => Wildcards.Overlap(allowed, parent)));

        // A pattern with a space concerns only a queue group.
        string[] denied = [.. _passRight.Deny.Where(static one => !one.Contains(' ')).Concat(parents).Except(_denied, StringComparer.Ordinal)];
        if (denied.Length > 0)
        {
            var pass = new PassRecord(ulong.MaxValue, denied, ListHidden());
            var all = AddPass(pass);
            var bytes = JsonSerializer.SerializeToUtf8Bytes(all, SessionJson.Default.PassRecordArray).Length;
            _pass = all.Length <= MaxPasses && bytes <= _stores.Sessions.MaxPassBytes ? pass : null;
        }
    }

    /// <summary>Under the lock. A connection that may have none of the skipped messages does not read them again.</summary>
    private void ResumePass()
    {
        PlanPass();
        if (_pass is not null && _passes.Where(_pass.SkipsAllOf).Max(static one => (ulong?)one.Until) is { } until && until > _read)
        {
            (_skippedAfter, _read, _withheldUnder) = (_read, until, _passRight);
        }
    }

    /// <summary>Under the lock: takes the first message of the queue out with its copies, if it is to wait in the log.</summary>
    private bool TrySkip(Waiting next, PassRecord pass)
    {
        // The first ones are listed, which a server of release 0.4.0 understands too.
        var isListed = _skippedAfter is null && _inFlight.Count + next.Copies.Length < Math.Min(WithheldLimit / 2, MaxHiddenLag / 10);
        if (isListed || next is not { IsRetained: false, Again: null, IsCopy: false, Member: null } || !pass.Skips(next.Subject))
        {
            return false;
        }

        // Such a server would repeat what follows a skipped message. A session that has skipped some goes on, since it would lose them.
        if (_skippedAfter is null && _passes.Length == 0 && !_stores.Formats.AllKnowFences())
        {
            return false;
        }

        _passedCount = _withheldUnder is null ? 0 : _passedCount;
        (_skippedAfter, _withheldUnder) = (_skippedAfter ?? next.Message.Sequence - 1, _passRight);
        for (var count = 0; count <= next.Copies.Length; count++)
        {
            _queuedBytes -= _queue.Dequeue().Message.Payload.Length;
        }

        SaveSoon();
        return true;
    }

    /// <summary>Under the lock: matches a message that is read again, without the copies that the client has got by any subscription.</summary>
    private Waiting? MatchUnserved(StoredMessage message, byte[] shownSubject)
    {
        var (subject, sequence) = (message.EncodeSubject(), message.Sequence);
        var passes = Array.FindAll(_passes, pass => sequence <= pass.Until && !pass.Skips(shownSubject));
        var served = Array.FindAll(_index.FindCandidates(subject).ToArray(), HasServed).ToHashSet();

        // A subscription has dropped what was denied for good, so a hidden one needs its own copy.
        var wasDenied = _everDenied.Any(pattern => Wildcards.MatchesStored(Encoding.UTF8.GetBytes(pattern), shownSubject));
        var identifiers = served.Where(one => !wasDenied && one.Record.Qos > 0 && one.HasClaimed(subject) && !IsUnwanted(one.Record, Key, message))
            .Select(static one => one.Record.Identifier).ToHashSet();
        return Match(_index, Key, message, isServed: one => served.Contains(one) || identifiers.Contains(one.Record.Identifier));

        bool HasServed(SessionSubscription one) =>
            sequence <= one.Record.Since ? sequence > one.Record.ServedAfter : Array.Exists(passes, pass => !pass.Hidden.Contains(one.Record.Filter));
    }

    /// <summary>Under the lock: puts a record's position back to the skipped messages, and to those of hidden subscriptions.</summary>
    private SessionRecord KeepUnsent(SessionRecord record)
    {
        var readsAgain = _index.HiddenCount > 0 || Math.Min(record.Position, _skippedAfter ?? ulong.MaxValue) < _servedUntil;
        record = record with { OnceDenied = readsAgain && _everDenied.Except(_denied, StringComparer.Ordinal).ToArray() is [_, ..] lifted ? lifted : null };
        var passes = _skippedAfter < record.Position ? AddPass(_pass! with { Until = record.Position, Hidden = ListHidden() }) : _passes;
        if (passes.Length == 0)
        {
            return KeepHidden(record);
        }

        var kept = KeepHidden(record with { Position = Math.Min(record.Position, _skippedAfter ?? ulong.MaxValue) });
        return kept with { Passes = Array.FindAll(passes, pass => pass.Until > kept.Position) is [_, ..] ahead ? ahead : null };
    }

    /// <summary>A pass, with the earlier ones that it does not replace.</summary>
    private PassRecord[] AddPass(PassRecord pass) => [.. _passes.Where(former => former.Until > pass.Until || !former.SkipsAllOf(pass)), pass];

    private HashSet<string> ListHidden() => (_index.HiddenCount == 0 ? [] : Subscriptions).Where(static one => one is { IsHidden: true, Record.ReadsLog: true })
        .Select(static one => one.Record.Filter).ToHashSet(StringComparer.Ordinal);
}
