using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Core;

/// <summary>A plain subscription, or a queue group: each message on its subjects reaches one of its members once.</summary>
internal sealed record Audience(Account Account, string Filter, string? Queue, Destination Destination)
{
    public List<Listener> Members { get; } = [];

    public Dictionary<Message, int> Arrivals { get; } = [];

    /// <summary>The last message of each publisher.</summary>
    public Dictionary<string, Message> Newest { get; } = [];

    public bool Wants(Message message) => message.Account == Account && SubjectFilter.Covers(Filter, message.Subject);
}

/// <summary>A client with its subscription.</summary>
internal sealed record Listener(NatsClient Client, NatsSubscription Subscription);
