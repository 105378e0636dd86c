namespace Bayou.Client;

/// <summary>Which messages a subscription gets, and how many at a time.</summary>
public sealed record SubscriptionOptions
{
    /// <summary>
    /// Name under which the server remembers the acknowledged messages, so that the next subscription resumes from there. Null for a subscription that is not
    /// durable.
    /// </summary>
    public string? DurableName { get; init; }

    /// <summary>Members of a queue group share the messages: each goes to one of them.</summary>
    public string? QueueGroup { get; init; }

    /// <summary>
    /// Where a new subscription begins. A durable that the server remembers resumes at its position, and so does a queue group that has members.
    /// </summary>
    public StartPosition StartAt { get; init; } = StartPosition.NewOnly;

    /// <summary>Most messages that may be delivered and not yet acknowledged.</summary>
    public int MaxInFlight { get; init; } = 1024;

    /// <summary>Time without an acknowledgement after which a message is redelivered. Whole seconds, at least one.</summary>
    public TimeSpan AckWait { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Leaves it to the program to call <see cref="ChannelMessage{T}.AckAsync"/>, at any time and in any order. Otherwise a message is acknowledged when the
    /// loop asks for the next one.
    /// </summary>
    public bool ManualAcks { get; init; }
}
