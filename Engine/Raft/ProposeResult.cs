namespace Bayou.Raft;

/// <summary>Result of a proposal.</summary>
/// <param name="Outcome">Whether the proposal is in the log, or why not.</param>
/// <param name="FirstIndex">The index of its first entry, if accepted; the rest of a batch follows without gaps.</param>
/// <param name="Term">The term of its entries, if accepted. Only an entry of this term at that index is this proposal.</param>
public readonly record struct ProposeResult(ProposeOutcome Outcome, ulong FirstIndex = 0, ulong Term = 0)
{
    /// <summary>Whether the proposal is in this leader's log.</summary>
    public bool IsAccepted => Outcome == ProposeOutcome.Accepted;
}

/// <summary>The immediate outcomes of a proposal.</summary>
public enum ProposeOutcome : byte
{
    /// <summary>In the leader's log; it may still be lost if the leader is.</summary>
    Accepted,

    /// <summary>Sent on to the leader; whether it arrives is unknown.</summary>
    Forwarded,

    /// <summary>No leader is known.</summary>
    NoLeader,

    /// <summary>Another replica leads and forwarding is off.</summary>
    NotLeader,

    /// <summary>This leader is no longer a member.</summary>
    NotMember,

    /// <summary>Leadership is being handed over; the new leader will take proposals.</summary>
    TransferInProgress,

    /// <summary>Too many bytes wait to be committed.</summary>
    TooMuchUncommitted,

    /// <summary>The membership may not change now; an empty entry took the place of the change in the log.</summary>
    ConfChangeRefused,
}
