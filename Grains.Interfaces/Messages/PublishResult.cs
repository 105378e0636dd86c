namespace Bayou.Grains.Interfaces.Messages;

/// <summary>
/// Result of publishing a batch. Without an error, every record is durable except those that <see cref="Verdicts"/> names, and the new records have sequences
/// from <see cref="FirstSequence"/> on. With an error, none is known to be stored, and the text is one of the <see cref="Refusals"/>.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.PublishResult")]
public readonly record struct PublishResult(
    [property: Id(0)] ulong FirstSequence, [property: Id(1)] string? Error, [property: Id(2)] PublishRetry Retry = PublishRetry.No)
{
    /// <summary>The leader was lost before it answered, so the batch may be stored or not. The next leader recognises it.</summary>
    public static PublishResult Lost => new(0, Refusals.LeadershipLost, PublishRetry.Elsewhere);

    /// <summary>Too many of the channel's servers are down; the batch was not proposed.</summary>
    public static PublishResult Absent => new(0, Refusals.LeadershipLost, PublishRetry.NoQuorum) { IsUntaken = true };

    /// <summary>The server that was asked does not lead, and has done nothing with the batch.</summary>
    public static PublishResult NotHere => Lost with { IsUntaken = true };

    /// <summary>Records of a stream that were not stored, or were counted, in their order; null for none.</summary>
    [Id(3)] public PublishVerdict[]? Verdicts { get; init; }

    /// <summary>With <see cref="Refusals.LeadershipLost"/>: no leader has put the batch into its log. Released servers do not say that.</summary>
    [Id(4)] public bool IsUntaken { get; init; }

    /// <summary>The places of the records of which <see cref="PublishVerdict.NeverFits"/> is true, in their order; null for none.</summary>
    [Id(5)] public int[]? NeverFitting { get; init; }

    /// <summary>Whether the batch may be stored, now or later, although it has failed.</summary>
    public bool IsInDoubt => Error == Refusals.LeadershipLost && !IsUntaken;

    /// <summary>The result of two tries of a batch. Only a leader can settle the doubt about the earlier one.</summary>
    public PublishResult After(in PublishResult earlier) => earlier.IsInDoubt ? this with { IsUntaken = false } : this;
}

/// <summary>Why a record of a batch was not stored or, for a counter, with which value it was.</summary>
/// <param name="Place">Index of the record in the batch, from 0.</param>
/// <param name="Reason">Why it was refused.</param>
/// <param name="Sequence">For a duplicate, the original's sequence; for a failed expectation, the actual sequence.</param>
/// <param name="Detail">The actual message id, if the publisher expected another one; the new value of a counter.</param>
[GenerateSerializer, Immutable, Alias("Bayou.PublishVerdict")]
public readonly record struct PublishVerdict(
    [property: Id(0)] int Place, [property: Id(1)] PublishRefusal Reason, [property: Id(2)] ulong Sequence = 0, [property: Id(3)] string Detail = "")
{
    /// <summary>Whether the record has a sequence of its own in the channel.</summary>
    public bool IsStored => Reason == PublishRefusal.None;

    /// <summary>Whether the record may be stored all the same. Only the gateway that sent it knows of all its tries.</summary>
    [Id(4)] public bool IsInDoubt { get; init; }

    /// <summary>Whether it has found no room, and waiting is no use: it is larger than a whole limit, or nothing leaves its full subject by itself.</summary>
    [Id(5)] public bool NeverFits { get; init; }
}

/// <summary>
/// Why a message is not stored. The values are stored in logs, but for those from <see cref="LeadershipLost"/> to <see cref="Other"/>, which are parsed from
/// <see cref="Refusals"/>.
/// </summary>
public enum PublishRefusal
{
    /// <summary>The message is stored.</summary>
    None = 0,

    /// <summary>The channel has a message of this id already.</summary>
    Duplicate = 1,

    /// <summary>The newest message of the channel, or of the subject, does not have the sequence that the publisher expected.</summary>
    WrongLastSequence,

    /// <summary>The channel's newest message does not have the id that the publisher expected.</summary>
    WrongLastMessageId,

    /// <summary>The channel has reached its message limit.</summary>
    TooManyMessages,

    /// <summary>The channel has reached its byte limit.</summary>
    TooManyBytes,

    /// <summary>The subject has reached its message limit.</summary>
    TooManyOfSubject,

    /// <summary>The channel does not allow a message to replace others.</summary>
    RollupNotAllowed,

    /// <summary>The channel takes no messages any more.</summary>
    Sealed,

    /// <summary>No leader answered. <see cref="PublishVerdict.IsInDoubt"/> says whether the message may be stored.</summary>
    LeadershipLost,

    /// <summary>The account has reached its storage limit.</summary>
    AccountFull,

    DiskNearlyFull,

    /// <summary>The channel is being deleted.</summary>
    ChannelEnded,

    /// <summary>The channel is still being copied from another server.</summary>
    Mirror,

    /// <summary>The channel does not exist, and there is no room for another.</summary>
    TooManyChannels,

    /// <summary>The verdict's detail says why.</summary>
    Other,

    /// <summary>The newest message of the subject is not the value of a counter, or the message is not an increment.</summary>
    CounterBroken,

    /// <summary>The message is to end a schedule, and names a subject whose newest message is none.</summary>
    NoSchedule,

    /// <summary>A message of an atomic batch has the id of an earlier message.</summary>
    DuplicateInBatch,

    /// <summary>A message of an atomic batch expects a sequence that an earlier message of the batch changes.</summary>
    ExpectationInBatch,

    /// <summary>A message of an atomic batch would replace an earlier message of the batch; the verdict's detail is the kind of rollup.</summary>
    RollupInBatch,

    /// <summary>The message comes from a stream that is no source of this one any more.</summary>
    SourceRemoved,

    /// <summary>A backup is being restored into the stream.</summary>
    Restoring,
}

/// <summary>Whether a batch that was not stored may be sent again, under the same number.</summary>
public enum PublishRetry
{
    /// <summary>The batch was stored, or refused for good.</summary>
    No = 0,

    /// <summary>
    /// Another silo leads the channel, or leadership moved while the batch was under way and it may or may not be stored, or the channel has ended and another
    /// takes its place. The channel recognises a batch that it has already.
    /// </summary>
    Elsewhere,

    /// <summary>A majority of the channel's replicas cannot be reached, as far as is known.</summary>
    NoQuorum,
}
