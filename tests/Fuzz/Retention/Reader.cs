using System.Collections.Concurrent;
using Bayou.TestKit.Nats;

namespace Bayou.Fuzz.Retention;

/// <summary>A durable consumer with explicit acks, and its client.</summary>
internal sealed class Reader(string name, string kinds, bool isPush)
{
    public string Name => name;

    /// <summary>The kinds of messages that its filters match.</summary>
    public string Kinds { get; set; } = kinds;

    public bool IsPush => isPush;

    public bool HasHeartbeats { get; init; }

    /// <summary>Whether it has <c>max_deliver</c>. A message that it has given up stays, but does not come again.</summary>
    public bool GivesUp { get; init; }

    /// <summary>Its start sequence; 0 for all messages.</summary>
    public ulong Start { get; init; }

    /// <summary>Its deliver subject, or the inbox of its pulls.</summary>
    public string Inbox { get; } = TestKit.UniqueName.Inbox();

    /// <summary>Null while the client does not listen.</summary>
    public NatsSubscription? Subscription { get; set; }

    /// <summary>Messages and statuses that the history has not looked at yet. The only member for any thread.</summary>
    public ConcurrentQueue<NatsMessage> Arrivals { get; } = new();

    /// <summary>Messages that it was given and has not acknowledged, with the subjects for their acks.</summary>
    public Dictionary<Job, string> Held { get; } = [];

    /// <summary>Subjects of all that has arrived since the last check began.</summary>
    public HashSet<string> Heard { get; } = [];

    public HashSet<Job> Acknowledged { get; } = [];
}
