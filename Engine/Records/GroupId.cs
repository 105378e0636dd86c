namespace Bayou.Records;

/// <summary>
/// Identifies one replicated log. Group 0 holds the metadata; every channel has its own group. Files and traffic between silos use the group id, never the
/// channel's name, so a channel can later be renamed or share a group without a change of format.
/// </summary>
public readonly record struct GroupId(ulong Value) : IComparable<GroupId>
{
    /// <summary>The group that holds the channel directory, the sessions and the cluster's membership.</summary>
    public static readonly GroupId Metadata = new(0);

    public int CompareTo(GroupId other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);

    public static bool operator <(GroupId left, GroupId right) => left.Value < right.Value;

    public static bool operator >(GroupId left, GroupId right) => left.Value > right.Value;

    public static bool operator <=(GroupId left, GroupId right) => left.Value <= right.Value;

    public static bool operator >=(GroupId left, GroupId right) => left.Value >= right.Value;
}
