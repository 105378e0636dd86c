using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records.Jobs;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>The connections of remotes, for the part of the server that forwards stored messages. Any thread.</summary>
public sealed class HubConnections
{
    private readonly LeafRegistry _registry;

    internal HubConnections(LeafRegistry registry) => _registry = registry;

    /// <summary>Completes when a remote has connected or lost its connection, when turns may have changed, and after a reload.</summary>
    public Task Changed => _registry.HubsChanged;

    /// <summary>Names the job that forwards the outbox of a remote that has <c>forward</c>.</summary>
    public static JobKey JobOf(LeafRemote remote) => new(JobKind.Outbox, new ChannelKey(remote.Account, remote.Forward!.Stream).ToString());

    /// <summary>Why the outbox of a connection's remote is not forwarded; null if it is, or if there is none.</summary>
    internal static string? FindProblem(LeafConnection leaf, StandingJobs jobs) =>
        leaf.Remote is { Forward: not null } remote ? jobs.FindReason(JobOf(remote)) : null;

    /// <summary>Finds the connection of a remote; null if there is none, or if it is the turn of another server of the cluster.</summary>
    public HubConnection? Find(LeafRemote remote) =>
        Array.Find(_registry.Open, leaf => ReferenceEquals(leaf.Remote, remote) && !leaf.IsClosed) is { IsServed: true } hub ? new HubConnection(hub) : null;
}

/// <summary>One connection to a hub, over which stored messages are forwarded. One caller at a time.</summary>
public sealed class HubConnection
{
    private readonly LeafConnection _hub;
    private readonly MessageDispatcher _dispatcher;

    internal HubConnection(LeafConnection hub) => (_hub, _dispatcher) = (hub, hub.Router.CreateDispatcher());

    /// <summary>Whether the connection is open, and this server is still the one of its cluster that forwards.</summary>
    public bool IsOurs => _hub is { IsClosed: false, IsServed: true };

    /// <summary>The hub's JetStream domain; empty for none.</summary>
    public string Domain => _hub.Terms.Domain;

    /// <summary>Counts messages that the hub has stored.</summary>
    public void Count(int count) => _hub.ForwardedCount += count;

    /// <summary>Completes when the hub has read all that was sent so far, or when the connection has ended.</summary>
    public Task SettleAsync() => _hub.SettleAsync();

    /// <summary>Queues a message for the hub alone, and returns why it cannot. Call <see cref="Flush"/> afterwards.</summary>
    public string? Send(in PublishedMessage message) =>
        !_hub.TakesHeaders ? "the hub takes no headers"
        : message.Headers.Length + message.Payload.Length > _hub.MaxPayloadBytes ? "it is larger than the hub's max_payload"
        : _hub.PendingBytes > _hub.MaxPendingBytes ? "the line is full"
        : _dispatcher.TryForward(_hub, message) ? null
        : "the hub has no stream for its subject, or does not permit it";

    public void Flush() => _dispatcher.Flush();
}
