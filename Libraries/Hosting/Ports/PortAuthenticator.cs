using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Links;
using Bayou.Records.Network;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Ports;

/// <summary>
/// Reads the first bytes of each caller on the ports between servers. Links and Orleans have no login of their own: their callers show a ticket, which only
/// servers that have logged in on a route are told.
/// </summary>
internal sealed partial class PortAuthenticator(CurrentSettings settings, TimeProvider time, ILogger<PortAuthenticator> logger)
{
    /// <summary>A calling server speaks first. A caller that is silent for this long is waiting for INFO, like a client on the wrong port.</summary>
    private static readonly TimeSpan FirstWord = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan PreambleLimit = TimeSpan.FromSeconds(5);

    /// <summary>How long a server has to log in again after a renewal of the tickets, before its calls end.</summary>
    private static readonly TimeSpan OldCallsLimit = TimeSpan.FromSeconds(5);

    private readonly HandshakeLimiter _handshakes = new(settings.Options);

    /// <summary>Servers that have logged in and may know no tickets, by their ids; true for a gateway.</summary>
    private readonly ConcurrentDictionary<string, bool> _ticketless = new(StringComparer.Ordinal);

    private readonly Tickets _tickets = new();

    /// <summary>Whether ports besides that of the routes ask for the ticket. They do if routes have a login; otherwise anybody could fetch it.</summary>
    public bool LocksOwnPorts => settings.Options.Cluster is { User: not null } or { Tls.MapUsers: true } or { Tls.ChecksKnownUrls: true };

    /// <summary>Opens the ports that a server of an early release calls to callers without a ticket, until <see cref="Forget"/>.</summary>
    public void Excuse(string serverId, string serverName, bool isGateway)
    {
        if (_ticketless.TryAdd(serverId, isGateway) && LocksOwnPorts)
        {
            LogUnlocked(serverName);
        }
    }

    public void Forget(string serverId) => _ticketless.TryRemove(serverId, out _);

    /// <summary>Returns the secret that admits a server's connections other than routes, until <see cref="RenewTickets"/>.</summary>
    public Guid IssueTicket(string holder) => _tickets.Issue(holder);

    /// <summary>Refuses the present tickets from now on, and soon ends the calls of the servers that are issued no new one.</summary>
    public void RenewTickets() => _ = EndLaterAsync(_tickets.Renew());

    /// <summary>Has the calls to a server's address end with that server's own. They carry replicas to it, and those of Orleans its requests too.</summary>
    public LinkAddress Watch(string holder, LinkAddress address) => address with { Opened = call => _tickets.NoteCallTo(holder, call) };

    /// <summary>Passes a caller of the route port on: as a route, or by the kind of call that its preamble names.</summary>
    public void Sort(ISocket caller, Action<ISocket> takeRoute, Action<PortUse, ISocket> take) => _ = ReceiveAsync(caller, async () =>
        await PeekAsync(caller, FirstWord) is not [PortPreamble.Mark, ..] ? () => takeRoute(caller)
        : await ReadPreambleAsync(caller) is { } use ? () => take(use, caller)
        : null);

    /// <summary>Passes a caller on whose port is for one kind of call.</summary>
    public void Admit(PortUse use, ISocket caller, Action<ISocket> take) => _ = ReceiveAsync(caller, async () =>
    {
        var first = await PeekAsync(caller, PreambleLimit);
        var isAdmitted = first.Length > 0 && (PortPreamble.Begins(first) ? await ReadPreambleAsync(caller) == use : AdmitWithoutTicket(use, caller));
        return isAdmitted ? () => take(caller) : null;
    });

    private async Task EndLaterAsync(long round)
    {
        await Task.Delay(OldCallsLimit, time);
        _tickets.EndCallsBefore(round);
    }

    private bool AdmitWithoutTicket(PortUse use, ISocket caller)
    {
        // Remembered first, or a renewal right after the check would miss the call.
        _tickets.AdmitWithout(caller);
        return !NeedsTicket(use);
    }

    private bool NeedsTicket(PortUse use) => LocksOwnPorts && !_ticketless.Any(peer => use != PortUse.Silo || !peer.Value);

    /// <summary>Holds a caller in the queue of new connections until <paramref name="listen"/> says how to hand it on, or null for not at all.</summary>
    private async Task ReceiveAsync(ISocket caller, Func<Task<Action?>> listen)
    {
        var place = _handshakes.Enter(caller.Dispose);
        Action? handOn = null;
        try
        {
            handOn = await listen();
            if (handOn is null)
            {
                // After a restart the peers call with the old ticket until their routes are back.
                LogNoTicket(caller.RemoteEndPoint, caller.LocalEndPoint);
            }
        }
        catch (Exception exception) when (exception is SocketException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The caller has hung up, never finished its preamble, or has lost its place.
        }
        finally
        {
            place.Leave();
            (handOn ?? caller.Dispose)();
        }
    }

    /// <summary>Peeks at the first bytes of a connection; none if none have come in time.</summary>
    private async Task<byte[]> PeekAsync(ISocket caller, TimeSpan limit)
    {
        var first = new byte[PortPreamble.Length];
        using var timeout = new CancellationTokenSource(limit, time);
        try
        {
            return first[..await caller.PeekAsync(first, timeout.Token)];
        }
        catch (OperationCanceledException)
        {
            // This process may have been the slow one, so check for data once more.
            return caller.Available > 0 ? first[..await caller.PeekAsync(first, CancellationToken.None)] : [];
        }
    }

    private async Task<PortUse?> ReadPreambleAsync(ISocket caller)
    {
        var preamble = new byte[PortPreamble.Length];
        using var timeout = new CancellationTokenSource(PreambleLimit, time);
        await using var stream = caller.OpenStream(ownsSocket: false);
        await stream.ReadExactlyAsync(preamble, timeout.Token);
        return _tickets.Admit(preamble, caller);
    }

    [LoggerMessage(5120, LogLevel.Debug, "Call from {Address} to {Port} has no valid ticket")]
    private partial void LogNoTicket(EndPoint? address, EndPoint? port);

    [LoggerMessage(5121, LogLevel.Warning,
        "Server {Server} is of an older version: until it is upgraded or gone, the ports for links and Orleans take callers that have not logged in")]
    private partial void LogUnlocked(string server);
}
