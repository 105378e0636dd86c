namespace Bayou.Raft.Membership;

/// <summary>
/// A committed membership change cannot be applied. The replicas of the group agree about that, since all see the same log,
/// but it means that a change went into the log that should have been refused.
/// </summary>
public sealed class MembershipException : Exception
{
    /// <summary>Says which rule the change breaks.</summary>
    public MembershipException(MembershipError error) : base($"The membership change cannot be applied: {error}.") => Error = error;

    /// <summary>Says which rule the change breaks, and how.</summary>
    public MembershipException(MembershipError error, string detail) : base(detail) => Error = error;

    /// <summary>The rule that the change breaks.</summary>
    public MembershipError Error { get; }
}

/// <summary>Why a membership change cannot be applied to a membership.</summary>
public enum MembershipError : byte
{
    /// <summary>A joint configuration cannot be entered twice.</summary>
    AlreadyJoint,

    /// <summary>The group is not in a joint configuration, so it cannot leave one.</summary>
    NotJoint,

    /// <summary>A group without voters cannot enter a joint configuration.</summary>
    NoVotersToJoin,

    /// <summary>A simple change cannot be made within a joint configuration.</summary>
    SimpleWhileJoint,

    /// <summary>No voter would be left.</summary>
    NoVotersLeft,

    /// <summary>More than one voter would change without a joint configuration, so that majorities might not meet.</summary>
    MoreThanOneVoterChanged,

    /// <summary>The lists of members contradict each other.</summary>
    Inconsistent,
}
