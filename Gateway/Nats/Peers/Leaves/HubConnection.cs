using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;
using Bayou.Records.Jobs;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>The connections of remotes, for the part of the server that forwards stored messages. Any thread.</summary>
public sealed class HubConnections
{
    private readonly LeafRegistry _registry;
    private long _asideCount;

    internal HubConnections(LeafRegistry registry) => _registry = registry;

    /// <summary>Completes when a remote has connected or lost its connection, when turns may have changed, and after a reload.</summary>
    public Task Changed => _registry.HubsChanged;

    /// <summary>Messages of outboxes that this server has set aside.</summary>
    public long AsideCount => Volatile.Read(ref _asideCount);

    /// <summary>The remotes that have no connection, each with the reason.</summary>
    public IEnumerable<(LeafRemote Remote, string Reason)> Disconnected =>
        from dialer in ListDialers()
        let reason = dialer.Problem
        where reason is not null
        select (dialer.Remote, reason);

    internal Func<IEnumerable<LeafDialer>> ListDialers { get; init; } = static () => [];

    /// <summary>Names the job that forwards the outbox of a remote that has <c>forward</c>.</summary>
    public static JobKey JobOf(LeafRemote remote) => new(JobKind.Outbox, new ChannelKey(remote.Account, remote.Forward!.Stream).ToString());

    /// <summary>Names the job that gives such an outbox the settings that it lacks.</summary>
    public static JobKey SettingsJobOf(LeafRemote remote) => JobOf(remote) with { Place = 1 };

    /// <summary>Why the outbox of a connection's remote is not forwarded; null if it is, or if there is none.</summary>
    internal static string? FindProblem(LeafConnection leaf, StandingJobs jobs) =>
        leaf.Remote is { Forward: not null } remote ? jobs.FindReason(JobOf(remote)) ?? jobs.FindReason(SettingsJobOf(remote)) : null;

    /// <summary>Finds the connection of a remote; null if there is none, or if it is the turn of another server of the cluster.</summary>
    public HubConnection? Find(LeafRemote remote) =>
        Array.Find(_registry.Open, leaf => ReferenceEquals(leaf.Remote, remote) && !leaf.IsClosed) is { IsServed: true } hub
            ? new HubConnection(hub, this)
            : null;

    /// <inheritdoc cref="LeafRegistry.FindOtherForward"/>
    public string? FindOtherForward(string account) => _registry.FindOtherForward(account);

    internal void CountAside(int count) => Interlocked.Add(ref _asideCount, count);
}

/// <summary>One connection to a hub, over which stored messages are forwarded. One caller at a time.</summary>
public sealed class HubConnection
{
    /// <summary>A Bayou ends the connection at a longer line. This leaves room for the reply subject and the queue groups.</summary>
    private const int MaxSubjectBytes = LeafSession.MaxControlLineBytes - 1024;

    private readonly LeafConnection _hub;
    private readonly HubConnections _owner;
    private readonly MessageDispatcher _dispatcher;

    internal HubConnection(LeafConnection hub, HubConnections owner) => (_hub, _owner, _dispatcher) = (hub, owner, hub.Router.CreateDispatcher());

    /// <summary>Whether the connection is open, and this server is still the one of its cluster that forwards.</summary>
    public bool IsOurs => _hub is { IsClosed: false, IsServed: true };

    /// <summary>The hub's JetStream domain; empty for none.</summary>
    public string Domain => _hub.Terms.Domain;

    public bool HasJetStream => _hub.Terms.HasJetStream;

    /// <inheritdoc cref="LeafTerms.ServesApi"/>
    public bool ServesApi => _hub.Terms.ServesApi;

    /// <summary>Counts messages that the hub has stored, and those that were set aside.</summary>
    public void Count(int storedCount, int asideCount)
    {
        _hub.ForwardedCount += storedCount;
        _owner.CountAside(asideCount);
    }

    /// <summary>Whether the hub has announced interest in any subject of these patterns.</summary>
    public bool WantsAny(IReadOnlyList<string> patterns) => _hub.Subscriptions.Snapshot()
        .Select(static interest => Encoding.UTF8.GetString(interest.Subject)).Any(wanted => patterns.Any(pattern => Wildcards.Overlap(pattern, wanted)));

    /// <summary>Whether the leaf may send a request, but the hub has no responder for it.</summary>
    public bool LacksResponder(string subject) =>
        Encoding.UTF8.GetBytes(subject) is var bytes && !IsForApi(bytes) && _hub.Subjects.Permit(bytes, queueGroup: default) && !WantsAny([subject]);

    /// <summary>Completes when the hub has read all that was sent so far, or when the connection has ended.</summary>
    public Task SettleAsync() => _hub.SettleAsync();

    /// <summary>Queues a message for the hub alone, and returns why it cannot. Call <see cref="Flush"/> afterwards.</summary>
    public HubObstacle Send(in PublishedMessage message) =>
        !_hub.TakesHeaders ? HubObstacle.NoHeaders
        : message.Headers.Length + message.Payload.Length > _hub.MaxPayloadBytes ? HubObstacle.TooLarge
        : message.Subject.Length > MaxSubjectBytes && !_hub.Terms.IsNatsServer ? HubObstacle.LongSubject
        : _hub.PendingBytes > _hub.MaxPendingBytes ? HubObstacle.Congested
        : _dispatcher.TryForward(_hub, message, IsForApi(message.Subject)) ? HubObstacle.None
        : HubObstacle.Unwanted;

    public void Flush() => _dispatcher.Flush();

    /// <summary>Whether the hub takes a request although it hides its interest.</summary>
    private bool IsForApi(ReadOnlySpan<byte> subject) => ServesApi && subject.StartsWith("$JS.API."u8);
}

/// <summary>Why a message cannot be queued for a hub.</summary>
public enum HubObstacle
{
    None,

    /// <summary>The hub takes no headers.</summary>
    NoHeaders,

    /// <summary>The message exceeds the hub's <c>max_payload</c>.</summary>
    TooLarge,

    /// <summary>The subject does not fit into a line that the hub takes.</summary>
    LongSubject,

    /// <summary>More than <c>max_pending</c> waits to be sent.</summary>
    Congested,

    /// <summary>The hub has no interest in the subject, or does not permit it.</summary>
    Unwanted,
}
