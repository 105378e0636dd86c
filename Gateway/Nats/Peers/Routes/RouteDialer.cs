using System.Net;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>
/// Dials other servers, and redials when a route is lost: configured servers for ever, discovered servers as often as
/// <see cref="ClusterOptions.ConnectRetries"/> allows. A host name may resolve to many servers, including this one; all its addresses are tried.
/// </summary>
internal sealed partial class RouteDialer(
    RouteMesh mesh, PeerConnector connector, RouteConnectionFactory factory, ReloadableSettings settings, ServerIdentity identity, TimeProvider time,
    ILogger<RouteMesh> logger)
{
    private static readonly DialKind Kind = new("route", TimeSpan.FromSeconds(1), IsPaced: false);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    /// <summary>Pause between attempts to find other servers behind a name that has led to this server itself, while this server has no routes.</summary>
    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(5);

    /// <summary>After the first failed attempt, only one in this many is logged at a level that operators see.</summary>
    private const int AttemptsPerReport = 3600;

    /// <summary>
    /// Limit on discovered servers that are dialed at a time; more than any cluster has. A client that may publish to the discovery subject could otherwise
    /// announce any number of them.
    /// </summary>
    private const int MaxHeardOf = 256;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Dial> _dials = new(StringComparer.OrdinalIgnoreCase);
    private IReadOnlyList<RouteUrl> _configured = [];

    /// <summary>
    /// Keeps a route to each server that the configuration names now. Ends the routes to those that it no longer names, and to those that were discovered
    /// without the password once that is required.
    /// </summary>
    public void DialConfigured(CancellationToken stopping)
    {
        lock (_gate)
        {
            var (before, now) = (_configured, _configured = mesh.Options.Routes);
            foreach (var dial in _dials.Values.Where(dial => dial.IsOfConfigured ? !now.Contains(dial.Url) : dial.IsAnonymous && !mesh.Options.AdmitsAnonymous)
                .ToList())
            {
                _dials.Remove(dial.Key);
                dial.Dropped.SetResult();
                mesh.OnDialed(dial.Url, failure: null);
            }

            foreach (var url in now.Except(before))
            {
                Begin(new Dial(url, isConfigured: true), stopping);
            }
        }
    }

    /// <summary>Dials a discovered server. If it is already being dialed, at least one more attempt is made.</summary>
    public void DialHeardOf(RouteUrl url, CancellationToken stopping) => Begin(new Dial(url, isConfigured: false) { HeardUnder = mesh.Options }, stopping);

    /// <summary>Completes when nothing is being dialed any more and the routes that were dialed have ended.</summary>
    public Task WhenDoneAsync()
    {
        lock (_gate)
        {
            return Task.WhenAll(_dials.Values.Select(static dial => dial.Running));
        }
    }

    private void Begin(Dial dial, CancellationToken stopping)
    {
        lock (_gate)
        {
            if (_dials.TryGetValue(dial.Key, out var known))
            {
                known.IsWanted = true;
                if (dial.IsConfigured && !known.IsConfigured)
                {
                    (known.Url, known.IsConfigured) = (dial.Url, true);
                }
                else if (known is { IsOfConfigured: false, Url.Password: null } && dial.Url.Password is not null)
                {
                    known.Url = dial.Url;
                }

                return;
            }

            if (!dial.IsConfigured && _dials.Count >= MaxHeardOf)
            {
                // Servers that really exist announce themselves again.
                return;
            }

            _dials.Add(dial.Key, dial);
            dial.Running = RunAsync(dial, stopping);
        }
    }

    /// <summary>Ends the dialing of a server and returns true, unless another dial to it was requested meanwhile.</summary>
    private bool TryEnd(Dial dial)
    {
        lock (_gate)
        {
            var isWanted = dial.IsWanted;
            dial.IsWanted = false;
            return dial.Dropped.Task.IsCompleted || (!isWanted && _dials.Remove(dial.Key));
        }
    }

    private async Task RunAsync(Dial dial, CancellationToken stopping)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var keeping = KeepWantedAsync(dial, end.Token);
        if (await Task.WhenAny(keeping, dial.Dropped.Task) != keeping)
        {
            await end.CancelAsync();
        }

        await keeping;
    }

    private async Task KeepWantedAsync(Dial dial, CancellationToken stopping)
    {
        try
        {
            do
            {
                dial.Failures = 0;
                await Redial.RunAsync(() => AttemptAsync(dial, stopping), LongestPause, time, stopping);
            }
            while (!stopping.IsCancellationRequested && !TryEnd(dial));
        }
        catch (Exception e)
        {
            LogDialingFailed(logger, dial.Url, e);
        }
    }

    private async Task<NextDial> AttemptAsync(Dial dial, CancellationToken stopping)
    {
        if (!dial.IsConfigured && dial.Failures > mesh.Options.ConnectRetries)
        {
            return NextDial.Never;
        }

        if (await TryConnectAsync(dial, dial.Failures + 1, stopping) is not { } transport)
        {
            dial.Failures++;
            return NextDial.AfterBackoff;
        }

        var start = time.GetTimestamp();
        var route = await RunRouteAsync(transport, dial, stopping);
        if (route.Remote?.ServerId == identity.Id)
        {
            return dial.IsName ? await PassOverAsync(dial, transport.RemoteEndPoint, stopping) : NextDial.Never;
        }

        var isDuplicate = route.ClosedReason == ClosedReason.DuplicateRoute;
        if (isDuplicate)
        {
            await mesh.WhenLostAsync(route.Remote!.ServerId).WaitAsync(stopping);
        }

        // A server that answered exists, so keep dialing it; but back off if it closed the route soon.
        dial.Failures = route.Remote is null ? dial.Failures + 1 : 0;
        return new NextDial(ResetsBackoff: isDuplicate || time.GetElapsedTime(start) > LongestPause);
    }

    /// <summary>
    /// Makes the next attempt use another address of a name that has led to this server itself. If the address is not one of this machine's, a load balancer
    /// hands out connections to the servers in turn, and the next connection may lead elsewhere.
    /// </summary>
    private async Task<NextDial> PassOverAsync(Dial dial, IPEndPoint? own, CancellationToken stopping)
    {
        if (own is not null && connector.IsOfThisMachine(own.Address))
        {
            dial.Own.Add(own.Address);
        }
        else
        {
            await LookAgainAsync(stopping);
        }

        return NextDial.AtOnce;
    }

    /// <summary>
    /// Completes when it is time to look for other servers again. Keeps waiting while this server has a route, since it learns of the others over that.
    /// </summary>
    private async Task LookAgainAsync(CancellationToken stopping)
    {
        do
        {
            await Task.Delay(LookPause, time, stopping);
        }
        while (mesh.Routes.Length > 0);
    }

    private async Task<RouteConnection> RunRouteAsync(DialedTransport transport, Dial dial, CancellationToken stopping)
    {
        await using (transport)
        {
            // A discovered server that is sent the cluster's login gets the present one, which a reload may have changed.
            var now = mesh.Options;
            var url = dial is { IsOfConfigured: false, Url.Password: not null }
                ? dial.Url with { User = now.User, Password = now.Password }
                : dial.Url;
            return await factory.RunAsync(transport, url, dial.IsConfigured, place: null, stopping);
        }
    }

    private async Task<DialedTransport?> TryConnectAsync(Dial dial, int attempt, CancellationToken stopping)
    {
        try
        {
            var (url, address) = (dial.Url, dial.Address ?? await ChooseAsync(dial, stopping));
            LogDialing(logger, url.Address, address);
            var tls = settings.Now is { CallsWithTls: true } now ? now.RouteTls : null;
            var transport = await connector.ConnectAsync(Kind, new IPEndPoint(address, url.Port), tls, new TlsNames(url.Host), stopping);
            mesh.OnDialed(dial.Url, failure: null);
            return transport;
        }
        catch (IOException e)
        {
            if (dial.IsConfigured)
            {
                mesh.OnDialed(dial.Url, e.Message);
            }

            if (dial.Address is null && (attempt == 1 || attempt % AttemptsPerReport == 0))
            {
                LogConnectFailed(logger, dial.Url, attempt, e.Message);
            }
            else
            {
                LogConnectFailedAgain(logger, dial.Url, attempt, e.Message);
            }

            return null;
        }
    }

    /// <summary>
    /// Picks an address of the host other than this server's own, waiting until there is one. The other addresses are dialed too: servers that each
    /// found only one peer behind their common name could otherwise form two clusters.
    /// </summary>
    private async Task<IPAddress> ChooseAsync(Dial dial, CancellationToken stopping)
    {
        while (true)
        {
            IPAddress[] found = [.. (await connector.ResolveAsync(dial.Url.Host, stopping)).Where(address => !dial.Own.Contains(address))];
            if (found.Length == 0)
            {
                await LookAgainAsync(stopping);
                continue;
            }

            var chosen = found[Chance.Random.Next(found.Length)];
            foreach (var other in found.Where(address => dial.IsConfigured && !address.Equals(chosen)))
            {
                Begin(new Dial(dial.Url, isConfigured: false, other), stopping);
            }

            return chosen;
        }
    }

    /// <summary>A server that is being dialed or has a dialed route. <paramref name="address"/> selects one of several addresses of the URL's host.</summary>
    private sealed class Dial(RouteUrl url, bool isConfigured, IPAddress? address = null)
    {
        public RouteUrl Url { get; set; } = url;

        public IPAddress? Address { get; } = address;

        public string Key { get; } = address is null ? url.Address : new IPEndPoint(address, url.Port).ToString();

        /// <summary>Whether the host is a configured name, which may lead to different servers over time.</summary>
        public bool IsName { get; } = isConfigured && !IPAddress.TryParse(url.Host, out _);

        /// <summary>Addresses of the host at which this server has met itself.</summary>
        public HashSet<IPAddress> Own { get; } = [];

        public bool IsConfigured { get; set; } = isConfigured;

        /// <summary>Whether a configured URL has led to this dial.</summary>
        public bool IsOfConfigured => IsConfigured || Address is not null;

        /// <summary>The cluster's options when the server was discovered; null for a configured server.</summary>
        public ClusterOptions? HeardUnder { get; init; }

        /// <summary>Whether it was discovered while no password was needed, and no server with the password has named it since.</summary>
        public bool IsAnonymous => HeardUnder is { AdmitsAnonymous: true } && Url.Password is null;

        /// <summary>Completed when a reload has removed the URL.</summary>
        public TaskCompletionSource Dropped { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Whether the server was discovered again since the last check. Guarded by the dialer's lock.</summary>
        public bool IsWanted { get; set; }

        /// <summary>Attempts in a row that no server has answered.</summary>
        public int Failures { get; set; }

        public Task Running { get; set; } = Task.CompletedTask;
    }
}
