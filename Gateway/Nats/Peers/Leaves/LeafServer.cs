using System.Net;
using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>Keeps the configured remotes connected, and advertises the port for leaves, from the moment when the server listens until it stops.</summary>
internal sealed partial class LeafServer(
    LeafServices services, GatewayListeners listeners, PeerConnector connector, RouteMesh? mesh = null, ClientGate? gate = null) : BackgroundService
{
    private readonly Lock _gate = new();
    private readonly List<Dial> _dials = [];
    private bool _isDialing;
    private bool _hasEnded;

    public LeafRegistry Registry => services.Registry;

    /// <summary>A snapshot of the remotes that are dialed.</summary>
    public LeafDialer[] Dialers
    {
        get
        {
            lock (_gate)
            {
                return [.. _dials.Where(static dial => !dial.IsDropped).Select(static dial => dial.Dialer)];
            }
        }
    }

    /// <summary>
    /// Stops sending to the remotes that a reload changes or removes. Call before its settings apply: an outbox may then store what such a connection carries.
    /// </summary>
    public void LeaveAllBut(IReadOnlyList<LeafRemote> remotes)
    {
        services.Registry.AnnounceForwards(remotes);
        var kept = DropAllBut(remotes);
        foreach (var leaf in services.Registry.Open.Where(leaf => leaf.Remote is { } remote && !kept.Contains(remote)))
        {
            leaf.Drop();
        }
    }

    /// <summary>Applies reloaded settings. A remote that has not changed is the same object, and keeps its connection.</summary>
    public void Follow()
    {
        FollowRemotes();
        services.Registry.Follow();
        var dialers = Dialers;
        foreach (var leaf in services.Registry.Open)
        {
            if (Array.Find(dialers, dialer => ReferenceEquals(dialer.Remote, leaf.Remote)) is { } own && own.FindAccount() != leaf.Account)
            {
                leaf.CloseAfterFlush(ClosedReason.AuthenticationExpired);
            }
        }
    }

    /// <summary>Ends all leaf connections for good, each once <paramref name="finish"/> has completed for it.</summary>
    public async Task EndAsync(Func<LeafConnection, Task> finish)
    {
        await Task.WhenAll(services.Registry.Stop().Select(async leaf =>
        {
            await finish(leaf);
            leaf.CloseAfterFlush(ClosedReason.ServerShutdown);
        }));
        await EndDialingAsync();
    }

    public override void Dispose()
    {
        _ = EndDialingAsync();
        base.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await listeners.Client.WaitAsync(stoppingToken);
            if (services.Peers.Options.Leaves.Port is not null)
            {
                Advertise((IPEndPoint)(await listeners.Leaves.WaitAsync(stoppingToken)).EndPoint);
            }
        }
        catch (IOException)
        {
            // A port is taken, which the code that starts the server reports.
            return;
        }

        // As for clients: messages would be lost before the server knows which subjects it stores.
        if (gate is not null)
        {
            await gate.PassAsync(stoppingToken);
        }

        lock (_gate)
        {
            _isDialing = true;
        }

        FollowRemotes();
    }

    private Task EndDialingAsync()
    {
        lock (_gate)
        {
            _hasEnded = true;
            _dials.ForEach(static dial => dial.Drop());
            return Task.WhenAll(_dials.Select(static dial => dial.Running));
        }
    }

    private void Advertise(IPEndPoint listening)
    {
        LogListening(services.Peers.Logger, listening);
        if (mesh is not null && !services.Peers.Options.Leaves.NoAdvertise)
        {
            mesh.LeafUrls = [services.Description.Address.ToString()];
            mesh.Announce();
        }
    }

    private void FollowRemotes()
    {
        lock (_gate)
        {
            if (!_isDialing || _hasEnded)
            {
                return;
            }

            var wanted = DropAllBut(services.Peers.Options.Leaves.Remotes);
            _dials.RemoveAll(static dial => dial.Running.IsCompleted);
            wanted.ExceptWith(_dials.Where(static dial => !dial.IsDropped).Select(static dial => dial.Dialer.Remote));

            // A changed remote waits for its old connection, or messages would arrive by both.
            var ended = Task.WhenAll(_dials.Where(static dial => dial.IsDropped).Select(static dial => dial.Running));
            _dials.AddRange(wanted.Select(remote => new Dial(new LeafDialer(remote, services, connector), ended)));
        }
    }

    /// <summary>Ends the dialing of all other remotes, and returns those of the list that are to be dialed.</summary>
    private HashSet<LeafRemote> DropAllBut(IReadOnlyList<LeafRemote> remotes)
    {
        var wanted = remotes.Where(static remote => remote is { IsDisabled: false, Urls.Count: > 0 }).ToHashSet<LeafRemote>(ReferenceEqualityComparer.Instance);
        lock (_gate)
        {
            _dials.FindAll(dial => !wanted.Contains(dial.Dialer.Remote)).ForEach(static dial => dial.Drop());
        }

        return wanted;
    }

    [LoggerMessage(1512, LogLevel.Information, "Listening for leafnode connections on {Address}")]
    private static partial void LogListening(ILogger logger, IPEndPoint address);

    /// <summary>A remote that is being dialed.</summary>
    private sealed class Dial
    {
        private readonly TaskCompletionSource _dropped = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Dial(LeafDialer dialer, Task after)
        {
            Dialer = dialer;
            Running = RunAsync(after);
        }

        public LeafDialer Dialer { get; }

        public Task Running { get; }

        public bool IsDropped => Dialer.IsDropped;

        public void Drop()
        {
            Dialer.IsDropped = true;
            _dropped.TrySetResult();
        }

        private async Task RunAsync(Task after)
        {
            await after.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            using var end = new CancellationTokenSource();
            var dialing = Dialer.RunAsync(end.Token);
            await _dropped.Task;
            await end.CancelAsync();
            await dialing;
        }
    }
}
