namespace Bayou.Checker;

/// <summary>Ways in which a history can be wrong.</summary>
public enum Anomaly
{
    /// <summary>Acknowledged, and on no node; everything of the channel that survived was acknowledged later.</summary>
    LostPrefix,

    /// <summary>Acknowledged, and on no node; of what survived, some was acknowledged before it and some after it.</summary>
    LostMiddle,

    /// <summary>Acknowledged, and on no node; everything of the channel that survived was acknowledged earlier.</summary>
    LostPostfix,

    /// <summary>Acknowledged, and on no node; nothing acknowledged of the channel survived.</summary>
    LostEverything,

    /// <summary>Acknowledged, on some node, and missing in a complete replay of another.</summary>
    MissingOnNode,

    /// <summary>Acknowledged, and not there when a client read everything.</summary>
    AcknowledgedMissing,

    /// <summary>Removed for certain, and there again.</summary>
    CameBack,

    /// <summary>A reader saw a message that a later complete replay does not reach any more.</summary>
    Vanished,

    /// <summary>A message that no client published.</summary>
    Unexpected,

    /// <summary>A message whose publish was refused for certain.</summary>
    RefusedAppeared,

    /// <summary>A message of another channel.</summary>
    WrongChannel,

    /// <summary>A message with another content than was published.</summary>
    Corrupted,

    /// <summary>Two readers saw different messages under one sequence.</summary>
    InconsistentSequence,

    /// <summary>A message is not where its acknowledgement says.</summary>
    AckMismatch,

    /// <summary>A message is stored twice though its client published it once.</summary>
    Duplicate,

    /// <summary>A replay leaves out a sequence.</summary>
    Gap,

    /// <summary>A replay goes back.</summary>
    NonmonotonicReplay,

    /// <summary>A replay begins before one that came earlier on the same node: what was trimmed is back.</summary>
    FirstMovedBack,

    /// <summary>More was trimmed than the limits of the channel take.</summary>
    OverTrimmed,

    /// <summary>Two messages of one connection are stored in the other order.</summary>
    Reordered,

    /// <summary>A message was acknowledged before another was published, and is stored behind it.</summary>
    RealTimeReordered,

    /// <summary>A subscription was given a message before the one it starts with.</summary>
    BeforeStart,

    /// <summary>A subscription went on without a message.</summary>
    Skipped,

    /// <summary>A subscription never got a message although it had time for it.</summary>
    NeverDelivered,

    /// <summary>A message was delivered, not acknowledged, and never offered again.</summary>
    NotRedelivered,

    /// <summary>A subscription got a message again as if it were new.</summary>
    RedeliveryUnflagged,

    /// <summary>A receiver was given a new message after a later one.</summary>
    NonmonotonicDelivery,

    /// <summary>A subscription got a message again although the server had confirmed its ack.</summary>
    AckForgotten,

    /// <summary>A message was sent with another number of deliveries than it had.</summary>
    DeliveryMiscounted,

    /// <summary>A publish was stored although the message before it is not the one that its publisher expected.</summary>
    ExpectationIgnored,

    /// <summary>A reader was given an older revision of a key than one that was there before it asked.</summary>
    StaleRead,

    /// <summary>A reader was given a revision of another key.</summary>
    WrongKey,

    /// <summary>A replay lacks one of the newest revisions of a key.</summary>
    RevisionMissing,

    /// <summary>Two replicas at one index of the log are not the same.</summary>
    Diverged,

    /// <summary>Replicas did not come to the same index although all faults had ended.</summary>
    NotConverged,

    /// <summary>A channel accepted no publish although all faults had ended.</summary>
    Unavailable,

    /// <summary>A client waited for too long although all servers were up.</summary>
    LateAnswer,

    /// <summary>A publish was acknowledged before a quorum had it on disk.</summary>
    NotDurable,

    /// <summary>A message is there after the end of its TTL.</summary>
    Outlived,

    /// <summary>A schedule has fired before its time, or twice for one time.</summary>
    BeforeItsTime,

    /// <summary>A part of an atomic batch is stored without the rest.</summary>
    BatchTorn,
}
