namespace Bayou.Simulation.Run;

/// <summary>Events in the programs of a run that a batch wants to have seen. Faults are counted by <see cref="Swarm.FaultKind"/>.</summary>
public enum Happening
{
    /// <summary>A replica began to lead its group.</summary>
    LeaderElected,

    /// <summary>Another replica than before began to lead a group.</summary>
    LeaderChanged,

    /// <summary>A joint membership took effect, between two others.</summary>
    JointMembership,

    /// <summary>A snapshot replaced a replica's log.</summary>
    SnapshotInstalled,

    /// <summary>A silo that had lost its data has everything again.</summary>
    SiloReadmitted,

    /// <summary>A group went to sleep.</summary>
    GroupSlept,

    /// <summary>A group was woken.</summary>
    GroupWoke,

    /// <summary>A repeated batch was recognised.</summary>
    BatchRecognised,

    /// <summary>A gateway repeated a batch.</summary>
    BatchRepeated,

    /// <summary>A gateway gave up a batch without knowing its outcome.</summary>
    BatchAbandoned,

    /// <summary>A batch was acknowledged.</summary>
    BatchAcknowledged,

    /// <summary>A journal had grown enough for a checkpoint.</summary>
    CheckpointDue,

    /// <summary>A silo wrote batches into a segment instead of its journal.</summary>
    BurstWritten,

    /// <summary>A silo has rewritten segments.</summary>
    Compacted,

    /// <summary>A store was opened on the files of an earlier process.</summary>
    StoreRecovered,

    /// <summary>A store refused to open on damaged files.</summary>
    StoreRefused,

    /// <summary>A program refused a disk that was replaced by an older image of itself.</summary>
    OldDiskRefused,

    /// <summary>Damage was repaired from other replicas.</summary>
    DamageMended,

    /// <summary>A process stopped since its disk had failed.</summary>
    StoppedByDisk,

    /// <summary>The disks were checked for an acknowledged batch.</summary>
    DurabilityProbed,

    /// <summary>A subscriber was given a message for the first time.</summary>
    MessageDelivered,

    /// <summary>A subscriber was given a message that it, or another of its group, may have had before.</summary>
    MessageRedelivered,

    /// <summary>Messages went out from another silo than the one that leads their channel.</summary>
    MessagesRelayed,

    /// <summary>A delivery, or the answer to it, got lost with a gateway.</summary>
    DeliveryLost,

    /// <summary>A delivery found no subscriber on the inbox.</summary>
    InboxDeserted,

    /// <summary>A subscriber came back to its durable, or to its group.</summary>
    SubscriptionResumed,

    /// <summary>A subscriber left, with or without an unsubscribe.</summary>
    SubscriberLeft,

    /// <summary>An operator purged a channel.</summary>
    ChannelPurged,

    /// <summary>A stream refused a message that was to be stored only behind another one.</summary>
    ExpectationRefused,

    /// <summary>A stream recognised a message by its publisher's id.</summary>
    DuplicateRecognised,

    /// <summary>A client got the confirmation of an ack.</summary>
    AckConfirmed,

    /// <summary>A client had refused a message, and got it again.</summary>
    MessageWantedAgain,

    /// <summary>A client read the newest revision of a key.</summary>
    KeyRead,

    /// <summary>A client read and judged a stream with TTLs, schedules and atomic batches.</summary>
    TimersJudged,

    /// <summary>Workers finished all jobs of a consumer that is ordered by key, and its dead letters were judged.</summary>
    KeyOrderJudged,

    /// <summary>A leader answered a read without asking the other replicas.</summary>
    ReadUnderLease,

    /// <summary>A leader handed over because it was told to.</summary>
    Transferred,

    /// <summary>A leader was told to hand over, and no successor took over in time.</summary>
    TransferFailed,
}
