using Bayou.Records.Retries;

namespace Bayou.Replication;

/// <summary>
/// A group cannot take a proposal on this silo now, or the outcome of a proposal is unknown. The caller of a grain sees it as a failed call, like other Orleans
/// failures.
/// </summary>
[GenerateSerializer, Alias("Bayou.ReplicaUnavailableException")]
public sealed class ReplicaUnavailableException : OrleansException, IFailedCall
{
    public ReplicaUnavailableException()
    {
    }

    public ReplicaUnavailableException(string message)
        : base(message)
    {
    }

    public ReplicaUnavailableException(string message, Exception innerException)
        : base(message, innerException)
    {
    }

    internal static ReplicaUnavailableException Ended(string channel) =>
        new($"The {channel} has ended.") { Reason = ReplicaUnavailability.Ended };

    internal static ReplicaUnavailableException Stopped() => new("The group has stopped after a fault.") { Reason = ReplicaUnavailability.Stopped };

    /// <summary>The reason, which decides what the caller tries next.</summary>
    [Id(0)] public ReplicaUnavailability Reason { get; init; } = ReplicaUnavailability.Unknown;

    /// <summary>The name of the silo that leads the group, as far as this one knows.</summary>
    [Id(1)] public string? Leader { get; init; }

    /// <summary>A replica that has found no quorum has already waited for one, so that counts as a refusal.</summary>
    CallOutcome IFailedCall.Outcome => Reason switch
    {
        ReplicaUnavailability.Unknown => CallOutcome.Unknown,
        ReplicaUnavailability.NotLeader or ReplicaUnavailability.Ended or ReplicaUnavailability.OutOfOrder => CallOutcome.NotDone,
        _ => CallOutcome.Refused,
    };
}

/// <summary>Why a replica does not answer for its group.</summary>
public enum ReplicaUnavailability
{
    /// <summary>The proposal may or may not be in the log: send it again, under the same number.</summary>
    Unknown,

    /// <summary>Another silo leads the group; nothing was proposed.</summary>
    NotLeader,

    /// <summary>No leader was found in time, as when a majority of the replicas cannot be reached; nothing was proposed.</summary>
    NoQuorum,

    /// <summary>The disk is nearly full: proposals that need space are refused until space is freed.</summary>
    DiskNearlyFull,

    /// <summary>The channel has ended, and the proposal had no effect. A channel of the same name may take its place in a moment.</summary>
    Ended,

    /// <summary>The proposal came after one that should follow it, or much too early.</summary>
    OutOfOrder,

    /// <summary>The channel mirrors a channel on another server, where clients still publish.</summary>
    Mirror,

    /// <summary>The account of the channel has stored as much as it may.</summary>
    AccountFull,

    /// <summary>The message is to be delayed, which the channel's settings do not allow.</summary>
    NoDelays,

    /// <summary>Faults have stopped too many replicas for a leader, or the proposal itself has stopped one. It is not to be sent again.</summary>
    Stopped,

    /// <summary>The streams on the leader's server have as many bytes as its configuration allows.</summary>
    ServerFull,
}
