using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Jobs;

/// <summary>A message of a queue, with the way in which workers fare with it.</summary>
internal sealed record Job(Message Message, string Lane, int Key, Temper Temper)
{
    /// <summary>Its first place in the queue; 0 until its publisher is told.</summary>
    public long Sequence { get; set; }

    /// <summary>Whether the operator has published it again, so that it may be in the queue twice.</summary>
    public bool IsCopied { get; set; }

    /// <summary>Since when it may vanish from the queue, by its TTL or by a request of the operator.</summary>
    public TimeSpan? RemovableAt { get; set; }

    public bool Equals(Job? other) => ReferenceEquals(this, other);

    public override int GetHashCode() => Message.GetHashCode();
}

internal enum Temper
{
    Good,

    /// <summary>Refused once or twice, with a short delay or none.</summary>
    Flaky,

    /// <summary>Left without an answer the first time.</summary>
    Forgotten,

    /// <summary>Refused once, with a delay that is longer than the ack wait.</summary>
    PutOff,

    /// <summary>Terminated until the workers are repaired.</summary>
    Poison,

    /// <summary>Refused until it is given up, or the workers are repaired.</summary>
    Hopeless,
}

/// <summary>The dealings of one consumer with one job. Answers are noted before they are sent, since they may count without a confirmation.</summary>
internal sealed class Handling
{
    public int Deliveries => DeliveredAt.Count;

    /// <summary>When workers got it.</summary>
    public List<TimeSpan> DeliveredAt { get; } = [];

    /// <summary>The highest count of deliveries that the server has named.</summary>
    public int HighestCount { get; set; }

    public TimeSpan? DoneAt { get; set; }

    /// <summary>When the server confirmed its ack, and the sequence that was acknowledged.</summary>
    public (TimeSpan At, long Sequence)? Confirmed { get; set; }

    public TimeSpan? TerminatedAt { get; set; }

    /// <summary>Whether a worker has asked for a delay that outlasts the world.</summary>
    public bool IsPutOff { get; set; }

    /// <summary>A delay that the server has confirmed within the ack wait.</summary>
    public (TimeSpan From, TimeSpan Until)? Delay { get; set; }

    /// <summary>Whether its first delivery was made when the consumer's filter no longer matched it.</summary>
    public bool IsBesideFilter { get; set; }

    /// <summary>When the operator first saw its letter.</summary>
    public TimeSpan? LetterSeenAt { get; set; }

    /// <summary>When the operator first sent a letter again that was seen.</summary>
    public TimeSpan? ResentAt => Resends.Count > 0 ? Resends[0] : null;

    /// <summary>Each time that the operator has sent a letter again that was seen.</summary>
    public List<TimeSpan> Resends { get; } = [];

    /// <summary>Since when its letter may vanish, by a request of the operator.</summary>
    public TimeSpan? LetterRemovableAt { get; set; }
}
