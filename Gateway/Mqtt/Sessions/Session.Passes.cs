using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Leaves the messages of a new denial in the log once they are too many to list. The stored position stays before the first of them, so the sweeper keeps
/// and limits them like all that wait. A later connection reads the log again from there, and leaves out what the client has got.
/// </summary>
internal sealed partial class Session
{
    /// <summary>Each save lists the withheld deliveries, so skipping begins at the latest when they are as many as those of a usual window.</summary>
    private const int MaxListed = 1024;

    /// <summary>The passes of earlier connections.</summary>
    private readonly PassRecord[] _passes;

    /// <summary>The topics that this connection may skip; null without a new denial. It does not change once skipping has begun.</summary>
    private PassRecord? _pass;

    /// <summary>The right to subscribe from which <see cref="_pass"/> was made.</summary>
    private SubjectPermissions? _passRight;

    /// <summary>The sequence after which skipped messages wait; null if none was skipped.</summary>
    private ulong? _skippedAfter;

    /// <summary>See <see cref="SessionRecord.LastSkipped"/>.</summary>
    private ulong _lastSkipped;

    /// <summary>The setting <c>max_waiting</c>.</summary>
    public int MaxWaiting { private get; init; }

    /// <summary>Under the lock.</summary>
    private void PlanPass()
    {
        if (!IsPersistent || _skippedAfter is not null)
        {
            return;
        }

        (_pass, _passRight) = (null, Right);

        // A pattern with a space concerns only a queue group.
        string[] denied = [.. _passRight.Deny.Where(static one => !one.Contains(' ')).Except(_denied, StringComparer.Ordinal)];
        var levels = Subscriptions.Where(static one => one is { IsParentDenied: true, Record.HasHadParent: true, Filter.Group: null })
            .Select(static one => one.Filter.Patterns[1]).ToArray();
        if (denied.Length > 0 || levels.Length > 0)
        {
            // A level with a wildcard is refused even if some of its topics are allowed, and these must not be skipped.
            var allowed = _passRight.Allow.Where(one => !one.Contains(' ') && Array.Exists(levels, level => Wildcards.Overlap(one, level)));
            var pass = new PassRecord(ulong.MaxValue, denied, ListHidden()) { Levels = levels, Allowed = [.. allowed] };
            _pass = pass.Fits(_passes, _stores.Sessions.MaxPassBytes) ? pass : null;
        }
    }

    /// <summary>Under the lock. A connection that may have none of the skipped messages does not read them again.</summary>
    private void ResumePass()
    {
        PlanPass();
        if (_lastSkipped > _read && _pass?.FindStart(_passes) is { } until && until > _read)
        {
            (_skippedAfter, _read, _withheldUnder) = (_read, until, _passRight);
        }

        if (FindHiddenAfter() != _record.Hidden?.After)
        {
            // The sweeper would take the client for slow, unless the record says what is hidden from it.
            SaveSoon();
        }
    }

    /// <summary>Under the lock: takes the first message of the queue out with its copies, if it is to wait in the log.</summary>
    private bool TrySkip(Waiting next, PassRecord pass)
    {
        // The first ones are listed, which a server of release 0.4.0 understands too.
        var maxListed = Math.Min(Math.Min(MaxListed, _stores.Sessions.MaxDeliveries) / 2, MaxWaiting / 10);
        var isListed = _skippedAfter is null && _inFlight.Count + next.Copies.Length < maxListed;
        if (isListed || next is not { IsRetained: false, Again: null, IsCopy: false, Member: null } || !pass.Skips(next.Subject))
        {
            return false;
        }

        // Such a server would repeat what follows a skipped message, so more are listed while one runs. Beyond that, a repetition is better than a loss.
        if (_skippedAfter is null && _passes.Length == 0 && _withheld.Count < MaxListed && !_stores.Formats.AllKnowFences())
        {
            return false;
        }

        _lastSkipped = Math.Max(_lastSkipped, next.Message.Sequence);
        (_skippedAfter, _withheldUnder) = (_skippedAfter ?? next.Message.Sequence - 1, _passRight);
        for (var count = 0; count <= next.Copies.Length; count++)
        {
            _queuedBytes -= _queue.Dequeue().Message.Payload.Length;
        }

        SaveSoon();
        return true;
    }

    private HashSet<string> ListHidden() => HiddenReaders.Select(static one => one.Record.Filter).ToHashSet(StringComparer.Ordinal);
}
