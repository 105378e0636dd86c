using System.Text;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Leaves the messages that no connected member may have in the log, by passes as a session does. The position stays before the first of them, and the log is
/// read again from there when a member may have more.
/// </summary>
internal sealed partial class ShareDraft
{
    /// <summary>Most entries for kept messages that were dealt before, which the record lists once and again for each member that has refused them.</summary>
    private const int MaxKeptEntries = 16 * MaxOpen;

    /// <summary>Most patterns of a pass. Those of members with different rights could multiply.</summary>
    private const int MaxPatterns = 256;

    private PassRecord[] _passes;
    private ulong _lastSkipped;

    /// <summary>No message beyond this sequence has been dealt or skipped.</summary>
    public ulong Reach => ReachOf(Position, _passes);

    /// <summary>Room for the patterns of all members, and again for those of the passes.</summary>
    private int MaxPatternBytes => Math.Min(_maxRecordBytes / 24, MaxOpen * OpenBytes);

    /// <inheritdoc cref="Reach"/>
    public static ulong ReachOf(ulong position, PassRecord[]? passes) =>
        passes is null or [] ? position : Math.Max(position, passes.Max(static pass => pass.Until));

    /// <summary>The topics that the next deal skips, and in <see cref="PassRecord.Until"/> the sequence after which it starts; null if it skips none.</summary>
    public PassRecord? PlanPass()
    {
        if (_members.All.All(static member => member.Barred is null))
        {
            return null;
        }

        var present = ListRooms().Select(static one => one.Member).ToList();
        if (present.Count == 0 || !IsAwaited(present))
        {
            return null;
        }

        var pass = new PassRecord(ulong.MaxValue, present.Select(static member => member.Barred ?? []).Aggregate(Intersect), []);
        return pass.Denied.Length > 0 && pass.Fits(_passes, MaxPatternBytes) ? pass with { Until = Math.Max(Position, pass.FindStart(_passes)) } : null;
    }

    /// <summary>Leaves out a pattern that another covers, so that the result does not depend on the order of the members.</summary>
    private static string[] Intersect(string[] some, string[] others)
    {
        if (some.AsSpan().SequenceEqual(others))
        {
            return some;
        }

        var common = some.SelectMany(one => others.Select(other => Wildcards.Intersect(one, other))).OfType<string>()
            .Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal).Take(MaxPatterns).ToArray();
        return Array.FindAll(common, one => !Array.Exists(common, other => other != one && Wildcards.Covers(other, one)));
    }

    /// <summary>Whether some member may yet have what the present ones refuse.</summary>
    private bool IsAwaited(IEnumerable<MemberRecord> present)
    {
        var denials = present.Select(static member => member.Denied).ToHashSet();
        return _members.All.Any(member => member.Window > 0 && (member.Waits || !denials.Contains(member.Denied)));
    }

    /// <summary>Whether a message is to be dealt or to stay in the log. It is neither if an earlier pass has dealt it.</summary>
    private (bool IsDue, bool IsSkipped) Judge(ulong sequence, string subject, PassRecord? plan)
    {
        var bytes = plan is null && _passes.Length == 0 ? [] : Encoding.UTF8.GetBytes(subject);
        foreach (var pass in _passes)
        {
            if (pass.HasServed(sequence, bytes))
            {
                return default;
            }
        }

        var isSkipped = plan?.Skips(bytes) == true;
        return (!isSkipped, isSkipped);
    }

    /// <summary>Moves the position on, and past all that was dealt once no skipped message is left.</summary>
    private void MoveTo(ulong position)
    {
        Position = Math.Max(Position, position);
        if (_passes.Length > 0)
        {
            Position = Position < _lastSkipped ? Position : Reach;
            _passes = Array.FindAll(_passes, pass => pass.Until > Position);
        }
    }

    /// <summary>Drops the oldest kept messages if the record cannot list them all. Returns the number of the others.</summary>
    private int LimitKept(List<ulong> kept, int memberCount)
    {
        DroppedCount = Math.Max(0, kept.Count - (Math.Min(_maxRecordBytes / OpenBytes, MaxKeptEntries) / (memberCount + 1)));
        _returned.ExceptWith(kept.Take(DroppedCount));
        _kept = kept.ElementAtOrDefault(DroppedCount);
        MustBeStored |= DroppedCount > 0;
        return kept.Count - DroppedCount;
    }

    private HiddenRange? FindHidden() => _returned.Contains(_kept) ? new HiddenRange(Math.Min(_kept - 1, Position), Reach)
        : _passes.Length > 0 ? new HiddenRange(Position, Reach)
        : null;
}
