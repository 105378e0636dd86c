using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>This server's routes to the other servers of its cluster, over which they exchange identities, known servers, interest and client URLs.</summary>
public sealed partial class RouteMesh : IClusterName
{
    /// <summary>The name of the ticket (<see cref="IRouteInfoExtension.IssueTicket"/>) in a description.</summary>
    public const string TicketKey = "ticket";

    /// <summary>Time for a challenged route to answer. A live server answers in a moment; a dead one never does.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a replaced connection stays open. By then the other server has long switched to the new one.</summary>
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly ServerIdentity _identity;
    private readonly AdvertisedAddresses _addresses;
    private readonly ReloadableSettings _gateway;
    private readonly LocalInterest _interest;
    private readonly ClientUrls _clientUrls;
    private readonly IRouteInfoExtension? _extension;
    private readonly string? _streamingId;
    private readonly byte[] _discoverPrefix;
    private readonly IResponderLease? _turn;
    private readonly TimeProvider _time;
    private readonly ILogger<RouteMesh> _logger;
    private readonly RouteTable _table;

    /// <summary>Makes this server's <see cref="RoutePeer.Proof"/> for each other one; null if it has no tickets.</summary>
    private readonly byte[]? _proofKey;
    private readonly Dictionary<string, TaskCompletionSource> _awaitedLosses = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, string> _unreachable = new(StringComparer.Ordinal);
    private volatile ClusterOptions _options;
    private volatile TlsHandshake? _tls;
    private bool _isLameDuck;
    private volatile bool _takesRelayedAcks;
    private bool _namesItself;
    private bool _hasWarnedOfRegions;

    internal RouteMesh(
        ReloadableSettings gateway,
        ClusterOptions options,
        ServerIdentity identity,
        AdvertisedAddresses addresses,
        LocalInterest interest,
        ClientUrls clientUrls,
        IRouteInfoExtension? extension,
        TimeProvider time,
        ILogger<RouteMesh> logger,
        string? streamingId = null,
        IResponderLease? turn = null,
        string? discoverPrefix = null)
    {
        _options = options;
        _tls = gateway.Now.RouteTls;
        _identity = identity;
        _addresses = addresses;
        _gateway = gateway;
        _interest = interest;
        _clientUrls = clientUrls;
        _extension = extension;
        _proofKey = extension is { IssuesTickets: true } ? Chance.SecretBytes(HMACSHA256.HashSizeInBytes) : null;
        _time = time;
        _streamingId = streamingId;
        _discoverPrefix = PassedUsers.PrefixOf(discoverPrefix);
        _turn = turn;
        _logger = logger;
        _namesItself = options.Routes.Any(route => addresses.IsOwnRoute(route, options));
        _table = new RouteTable(identity.Id, identity.Name, options.Name ?? ServerIdentity.NewName(), isClusterDynamic: options.Name is null);
    }

    /// <summary>
    /// Whether this server answers the streaming requests of foreign servers' clients. Foreign are NATS servers, and Bayou servers with another
    /// streaming cluster id. One server of a streaming cluster should answer. Default false.
    /// </summary>
    public bool ServesForeignServers
    {
        get;
        set
        {
            lock (_gate)
            {
                field = value;
                foreach (var route in _table.Routes.Where(static route => route.IsForeign))
                {
                    _interest.Serve(route, value);
                }
            }
        }
    }

    /// <summary>The name of the cluster, which may change while servers without a configured name agree on one.</summary>
    public string ClusterName
    {
        get
        {
            lock (_gate)
            {
                return _table.ClusterName;
            }
        }
    }

    /// <summary>Whether the name was not configured.</summary>
    public bool IsClusterNameDynamic
    {
        get
        {
            lock (_gate)
            {
                return _table.IsClusterDynamic;
            }
        }
    }

    /// <summary>
    /// Whether a client in the global account of a foreign server is subscribed to exactly this subject; null if there is no foreign server. Wildcards do not
    /// count: subscribers that watch all traffic do not answer requests.
    /// </summary>
    public bool? IsWantedAtForeignServers(ReadOnlySpan<byte> subject)
    {
        bool? isWanted = null;
        foreach (var route in Routes)
        {
            if (route.IsForeign)
            {
                isWanted = isWanted is true || route.Subscriptions.Contains("$G"u8, subject);
            }
        }

        return isWanted;
    }

    /// <summary>This server's own claim; null for none.</summary>
    public StreamingClaim? Claim { get; internal init; }

    /// <summary>The claims of the other servers that have this one's cluster id.</summary>
    public List<StreamingClaim> ListClaims() =>
        [.. Routes.Where(static route => !route.IsForeign).Select(static route => route.Remote?.Claim).OfType<StreamingClaim>()];

    /// <summary>Raised when there is a route to one more server. Handlers must neither block nor throw.</summary>
    public event Action? Grown;

    /// <summary>Raised with the URL of a discovered server that is to be dialed.</summary>
    internal event Action<RouteUrl>? ServerHeardOf;

    /// <summary>Raised with the name and the addresses of another cluster, to which a server of this one has a connection.</summary>
    internal event Action<string, IReadOnlyList<string>?>? ClusterHeardOf;

    /// <summary>Raised after a reload, which may have changed the routes of the <see cref="Options"/>.</summary>
    internal event Action? Reloaded;

    /// <summary>Raised, outside the lock, when a route has come or gone, or its server has described itself again.</summary>
    public event Action? Changed;

    /// <summary>The value of <see cref="RouteInfo.LeafUrls"/> for this server; call <see cref="Announce"/> after a change.</summary>
    internal IReadOnlyList<string>? LeafUrls { get; set; }

    /// <summary>The value of <see cref="RouteInfo.Hubs"/> for this server; call <see cref="Announce"/> after a change.</summary>
    internal IReadOnlyDictionary<string, long>? Hubs { get; set; }

    internal ClusterOptions Options => _options;

    internal bool IsAuthRequired => _options.User is not null;

    /// <summary>A snapshot of the current routes.</summary>
    internal RouteConnection[] Routes
    {
        get
        {
            lock (_gate)
            {
                return [.. _table.Routes];
            }
        }
    }

    /// <summary>The state of the routes that the configuration names.</summary>
    public ConfiguredRoutes Survey()
    {
        lock (_gate)
        {
            return new ConfiguredRoutes(
                _options.Routes.DistinctBy(static url => url.Address, StringComparer.OrdinalIgnoreCase).Count(),
                _namesItself,
                [.. _table.Routes.Where(static route => route.IsConfigured).Select(static route => route.Remote!.ServerId)],
                [.. _unreachable.Select(static route => $"cannot reach {route.Key}: {route.Value}")]);
        }
    }

    /// <summary>
    /// Applies reloaded options. A server whose login or certificate no longer holds loses its route. New permissions close all routes: the servers connect
    /// again at once, and tell each other the interest that the old ones kept out.
    /// </summary>
    internal void Follow(ClusterOptions options)
    {
        ClusterOptions before;
        TlsHandshake? tlsBefore;
        lock (_gate)
        {
            (before, _options) = (_options, options);
            (tlsBefore, _tls) = (_tls, _gateway.Now.RouteTls);
            if (options.Name is { } name)
            {
                _table.Rename(name);
            }
        }

        var endsLogin = EndsLogin(before, options);

        // Also if no route fails: a server may have closed its route, and kept the connections that its ticket has opened.
        var endsTickets = endsLogin || (options.RequiresTls && !before.RequiresTls) || (tlsBefore is not null && _tls?.TrustsLessThan(tlsBefore) == true);
        foreach (var route in Routes)
        {
            if (options.NoAdvertise != before.NoAdvertise)
            {
                ReplaceUrls(options.NoAdvertise ? route.Remote : null, options.NoAdvertise ? null : route.Remote);
            }

            if (HasEndedLogin(route, options))
            {
                route.IsShutOut = true;
                Reject(route, "Authorization Violation", ClosedReason.AuthenticationFailure);
            }
            else if (!IsTrusted(route) || (endsLogin && route.IsSolicited && (!IsKnown(route, options) || HasSentEndedLogin(route, before, options))))
            {
                route.IsShutOut = true;
                route.CloseAfterFlush(ClosedReason.RouteRemoved);
            }
            else if (!ReferenceEquals(options.Permissions, before.Permissions))
            {
                route.CloseAfterFlush(ClosedReason.RouteRemoved);
            }
        }

        if (endsTickets)
        {
            lock (_gate)
            {
                _extension?.RenewTickets();
            }
        }

        if (endsTickets || (Routes.Length > 0 && Announced(options) != Announced(before)))
        {
            Announce();
        }

        if (before.Password is null && options.Password is not null && Routes is var routes)
        {
            // Servers that have met without the password are sent it once this one vouches for them.
            Array.ForEach(routes, route => Introduce(route, route.Remote!, [.. routes.Where(other => other != route)]));
        }

        Reloaded?.Invoke();

        static (string?, string?, bool, string?, bool?, bool?) Announced(ClusterOptions one) =>
            (one.Name, one.Advertise, one.NoAdvertise, one.User, one.Tls?.MapUsers, one.Tls?.ChecksKnownUrls);
    }

    /// <summary>Records the result of dialing a configured route; <paramref name="failure"/> is null on success.</summary>
    internal void OnDialed(RouteUrl url, string? failure)
    {
        lock (_gate)
        {
            _unreachable.Remove(url.Address);
            if (failure is not null)
            {
                _unreachable.Add(url.Address, failure);
            }
        }
    }

    /// <summary>Sends this server's INFO to every server again, after the result of <see cref="IRouteInfoExtension.Describe"/> has changed.</summary>
    public void Announce()
    {
        lock (_gate)
        {
            foreach (var route in _table.Routes.Where(static route => !route.IsShutOut))
            {
                route.Send((route.IsBayou ? Describe(route, IssueTicket(route)) : Describe()).ToLine());
            }
        }
    }

    /// <summary>Tells the servers that have not joined the cluster that this one has, and takes the acks of their clients.</summary>
    public void TakeRelayedAcks()
    {
        _takesRelayedAcks = true;
        Announce();
    }

    /// <summary>
    /// Builds a signed INFO for <see cref="OnInvited"/> on other servers, inviting them to dial this one: at the given address, if none is
    /// advertised.
    /// </summary>
    public byte[] Invite(IPAddress address)
    {
        lock (_gate)
        {
            var own = Describe();
            var info = new RouteInfo
            {
                ServerId = own.ServerId,
                Host = own.Host,
                Port = own.Port,
                AuthRequired = own.AuthRequired,
                Ip = own.Ip ?? new RouteUrl(address.ToString(), own.Port).ToString(),
            };
            var json = JsonSerializer.SerializeToUtf8Bytes(info, RouteJson.Default.RouteInfo);
            return [.. Sign(json), .. json];
        }
    }

    /// <summary>Dials the server that sent a correctly signed invitation, unless there is already a route to it.</summary>
    public void OnInvited(ReadOnlySpan<byte> invitation)
    {
        if (invitation.Length <= HMACSHA256.HashSizeInBytes)
        {
            return;
        }

        var json = invitation[HMACSHA256.HashSizeInBytes..];
        var signature = invitation[..HMACSHA256.HashSizeInBytes];
        var options = _options;
        foreach (var password in (string?[])[options.Password ?? "", options.OtherPassword])
        {
            if (password is not null && CryptographicOperations.FixedTimeEquals(signature, Sign(json, password))
                && RouteInfo.TryRead(json, out var info) == ProtocolError.None)
            {
                OnHeardOf(info, options, isVouchedFor: password.Length > 0);
                return;
            }
        }
    }

    /// <summary>
    /// Signs an invitation with the cluster's password. Applications can publish invitations too, and a dialed server is sent that password, so only servers
    /// that already know it may invite.
    /// </summary>
    private byte[] Sign(ReadOnlySpan<byte> invitation, string? password = null) =>
        HMACSHA256.HashData(Encoding.UTF8.GetBytes($"{_streamingId}\n{password ?? _options.Password}"), invitation);

    /// <summary>First INFO of this server on a route.</summary>
    internal byte[] Greet(RouteConnection route)
    {
        lock (_gate)
        {
            route.GreetedUnder = _options;
            var info = Describe().ToLine();
            return route.DialedUrl is { } url ? [.. LogIn(url).ToLine(), .. info] : info;
        }
    }

    /// <summary>The server that dialed has logged in.</summary>
    internal ProtocolError OnConnect(RouteConnection route, RouteConnect connect)
    {
        if (!string.IsNullOrEmpty(connect.Language))
        {
            return Reject(route, "attempted to connect to route port", ClosedReason.WrongPort);
        }

        return JoinCluster(route, connect.Cluster ?? "", connect.IsClusterDynamic);
    }

    /// <summary>Introductions of the servers that this one has routes to, and would not dial by its configuration.</summary>
    internal RouteInfo[] ListDiscovered() => [.. Routes.Where(static route => !route.IsConfigured).Select(route => IntroductionOf(route, route.Remote!))];

    /// <summary>Dials a server that this process has listed with <see cref="ListDiscovered"/> while it was a standby.</summary>
    internal void MeetAgain(RouteInfo introduction) => OnHeardOf(introduction, _options, isVouchedFor: true);

    /// <summary>
    /// Handles an INFO that identifies a server, reports a change or introduces a third server. Returns undecided until <see cref="ChallengeAsync"/>
    /// has tested <see cref="RouteConnection.Rival"/>.
    /// </summary>
    internal ProtocolError OnInfo(RouteConnection route, RouteInfo info)
    {
        if (route.Remote is null)
        {
            return OnFirstInfo(route, info);
        }

        if (info.Gateway is { Length: > 0 } cluster)
        {
            ClusterHeardOf?.Invoke(cluster, info.GatewayUrls);
        }
        else if (info.ServerId != route.Remote.ServerId)
        {
            // While passwords are being introduced, a server that has none yet tells its peers of every caller, so its word is not enough.
            var options = _options;
            OnHeardOf(info, options, isVouchedFor: IsKnown(route, options) && (route.Remote.AuthRequired || options.OtherPassword is not ""));
        }
        else
        {
            OnChanged(route, info);
        }

        return ProtocolError.None;
    }

    /// <summary>
    /// Whether a message from a foreign server's client must wait until this server's turn is confirmed. Another server may have taken over while
    /// this one was paused, and received the same message.
    /// </summary>
    internal bool MustConfirmTurn(RouteConnection route, ReadOnlySpan<byte> subject, [NotNullWhen(true)] out Task? confirming)
    {
        confirming = null;
        // The subject first: it is known from the last match, while asking for the turn takes a lock that all routes share.
        if (!route.IsServed || _turn is null
            || !route.Dispatcher.Match(subject).Internals.Any(static own => own.Scope == InterestScope.ThisServer)
            || _turn.IsSure)
        {
            return false;
        }

        if (_turn.IsOurs)
        {
            confirming = _turn.ConfirmAsync();
            return true;
        }

        ServesForeignServers = false;
        return false;
    }

    /// <summary>Pings a route and closes it if the other server does not answer, so that another connection can replace it.</summary>
    internal async Task ChallengeAsync(RouteConnection route)
    {
        try
        {
            await route.SettleAsync().WaitAsync(AnswerTimeout, _time);
        }
        catch (TimeoutException)
        {
            route.Close(ClosedReason.StaleConnection);
        }
    }

    /// <summary>A route or would-be route has ended.</summary>
    internal void OnClosed(RouteConnection route)
    {
        _interest.Leave(route);
        lock (_gate)
        {
            if (!_table.Remove(route))
            {
                return;
            }

            if (route.IsBayou)
            {
                _extension?.OnPeerLost(route.Identity);
            }

            if (_awaitedLosses.Remove(route.Remote!.ServerId, out var lost))
            {
                lost.SetResult();
            }
        }

        Advertise(route.Remote, null);
        Changed?.Invoke();
    }

    /// <summary>Completes when there is no route to a server.</summary>
    internal Task WhenLostAsync(string serverId)
    {
        lock (_gate)
        {
            if (_table.Find(serverId) is null)
            {
                return Task.CompletedTask;
            }

            if (!_awaitedLosses.TryGetValue(serverId, out var lost))
            {
                _awaitedLosses[serverId] = lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            return lost.Task;
        }
    }

    /// <summary>Tells the other servers that this one is in lame duck mode, so that they stop advertising it to their clients.</summary>
    internal void EnterLameDuck()
    {
        lock (_gate)
        {
            _isLameDuck = true;
        }

        Announce();
    }

    private ProtocolError OnFirstInfo(RouteConnection route, RouteInfo info)
    {
        if (info.ServerId == _identity.Id)
        {
            route.Remote = info;
            _namesItself = true;
            LogSelf(_logger, route);
            return Drop(route, ClosedReason.DuplicateRoute);
        }

        // A reload may have ended the login since the CONNECT, while this was not yet one of the routes that it checks.
        var (checkedOptions, checkedTls) = (_options, _tls);
        if (HasEndedLogin(route, checkedOptions))
        {
            return Reject(route, "Authorization Violation", ClosedReason.AuthenticationFailure);
        }

        if (HasLostTrust(route))
        {
            // The dialer tries again only if it knows that a server has answered.
            route.Remote = info;
            return Drop(route, ClosedReason.RouteRemoved);
        }

        if (info.Account is { Length: > 0 })
        {
            // This server uses one connection for all accounts; a per-account connection can neither add to it nor replace it.
            return Drop(route, ClosedReason.DuplicateRoute);
        }

        if (info.Cluster is { Length: > 0 } cluster && JoinCluster(route, cluster, info.IsClusterDynamic) is var refusal and not ProtocolError.None)
        {
            return refusal;
        }

        route.Remote = info;
        RouteConnection? other = null;
        RouteConnection[] known;
        RouteVerdict? verdict;
        lock (_gate)
        {
            known = [.. _table.Routes];

            // A reload since the checks above has not seen this route either.
            var isReloaded = !ReferenceEquals(checkedOptions, _options) || checkedTls != _tls;
            verdict = isReloaded && (HasEndedLogin(route, _options) || HasLostTrust(route)) ? null : _table.Admit(route, out other);
            if (verdict == RouteVerdict.Registered)
            {
                Join(route, other);
            }
        }

        switch (verdict)
        {
            case null:
                return Drop(route, ClosedReason.RouteRemoved);
            case RouteVerdict.Registered:
                LogRegistered(_logger, route, info.ServerId);
                LogInterestSent(_logger, route);
                WarnOfRegions(info);
                if (other is null)
                {
                    Introduce(route, info, known);
                    Advertise(null, info);
                }
                else
                {
                    _ = DrainAsync(other);
                    _ = route.IsBayou ? EndReplacedInterestAsync(other, route) : Task.CompletedTask;
                }

                Grown?.Invoke();
                Changed?.Invoke();
                return ProtocolError.None;
            case RouteVerdict.DuplicateName:
                LogDuplicateName(_logger, route, info.ServerName);
                return Drop(route, ClosedReason.DuplicateServerName);
            case RouteVerdict.Duplicate when route.Rival != other && !(route.IsBayou && route.IsSolicited && other!.IsSolicited):
                // The other server may have redialed because it gave up the first connection, so challenge that one. Not if this server dialed both:
                // it has given up neither, and if both servers challenged, each over the connection that the other is not reading, neither would get
                // an answer.
                (route.Rival, route.Remote) = (other, null);
                return ProtocolError.Undecided;
            default:
                LogDuplicate(_logger, route, info.ServerId);
                return Drop(route, ClosedReason.DuplicateRoute);
        }
    }

    /// <summary>Warns once if this server is the one of its cluster that has no part in the super-cluster.</summary>
    private void WarnOfRegions(RouteInfo other)
    {
        if (other.GatewayUrl is { Length: > 0 } && !_gateway.Options.SuperCluster.IsUsed && !Interlocked.Exchange(ref _hasWarnedOfRegions, true))
        {
            LogNoGatewayBlock(_logger, other.ServerName);
        }
    }

    /// <summary>Starts the exchange of interest between the two servers. Called under the lock.</summary>
    private void Join(RouteConnection route, RouteConnection? replaced)
    {
        if (replaced is not null)
        {
            _interest.Leave(replaced);
            replaced.Successor = route;
        }

        route.IsForeign = !route.IsBayou || (route.Remote!.StreamingId is { } id && id != _streamingId);
        route.IsServed = ServesForeignServers && route.IsForeign;
        route.DiscoverPrefix = route.IsBayou ? _discoverPrefix : null;

        // This server may have joined, or its hubs may have changed, since its greeting.
        if (route.IsBayou && IssueTicket(route) is var ticket
            && (ticket is not null || _proofKey is not null || _interest.HasLeaves || _takesRelayedAcks || Claim?.Channels is not null))
        {
            route.Send(Describe(route, ticket).ToLine());
        }

        _interest.Join(route);
        if (route.Remote!.Bayou is { } description)
        {
            _extension?.OnPeer(route.Identity, description);
        }
    }

    /// <summary>Called under the lock, so that no renewal comes between the check of the route and its ticket.</summary>
    private string? IssueTicket(RouteConnection route) =>
        route is { IsShutOut: false, Identity: { OwesProof: false } peer } ? _extension?.IssueTicket(peer.Holder) : null;

    /// <summary>Closes a replaced connection once nothing more arrives over it.</summary>
    private async Task DrainAsync(RouteConnection replaced)
    {
        await Task.Delay(DrainTime, _time);
        replaced.CloseAfterFlush(ClosedReason.DuplicateRoute);
    }

    /// <summary>
    /// The other server tells a replaced connection of no more changes, so members of queue groups that have left would keep their share. Its PONG on the
    /// new connection follows all its interest, and that on the old one follows the last line there.
    /// </summary>
    private static async Task EndReplacedInterestAsync(RouteConnection replaced, RouteConnection successor)
    {
        await successor.SettleAsync();
        await replaced.SettleAsync();
        replaced.Subscriptions.Clear();
    }

    /// <summary>Whether these options refuse a caller. One that came while no login was needed may have sent no CONNECT.</summary>
    private static bool HasEndedLogin(RouteConnection route, ClusterOptions options) => !route.IsSolicited
        && !ReferenceEquals(route.AcceptedUnder, options) && !RouteAuthenticator.Accepts(options, route.Login ?? new RouteConnect());

    /// <summary>Whether a reload since the greeting has ended the other server's certificate, or the password that it was sent.</summary>
    private bool HasLostTrust(RouteConnection route) =>
        !IsTrusted(route) || (route.GreetedUnder is { } greetedUnder && HasSentEndedLogin(route, greetedUnder, _options));

    /// <summary>Whether the present settings of TLS accept the other server's certificate, or its lack of one.</summary>
    private bool IsTrusted(RouteConnection route) => route.Tls is { } peer ? _tls?.Keeps(peer) != false : !_options.RequiresTls;

    /// <summary>Whether a caller that was admitted before a reload, with a password or without any, is refused after it.</summary>
    private static bool EndsLogin(ClusterOptions before, ClusterOptions now) => !now.AdmitsAnonymous && (before.AdmitsAnonymous || before.User != now.User
        || Array.Exists([before.Password, before.OtherPassword], old => old is not null && old != now.Password && old != now.OtherPassword));

    /// <summary>
    /// Whether this server has dialed with a password that it accepted itself before a reload, and refuses after it. The other server may know no newer one.
    /// </summary>
    private static bool HasSentEndedLogin(RouteConnection route, ClusterOptions before, ClusterOptions now) => route.DialedUrl is { Password: not null } url
        && before.User is not null && new RouteConnect { User = url.User, Password = url.Password } is var login
        && RouteAuthenticator.Accepts(before, login) && !RouteAuthenticator.Accepts(now, login);

    /// <summary>Whether the other server has given a password, or has an address that may be sent one.</summary>
    private static bool IsKnown(RouteConnection route, ClusterOptions options) => route.DialedUrl is { } url
        ? route.IsConfigured || url.Password is not null || options.Password is null
        : RouteAuthenticator.Accepts(options.OtherPassword is "" ? options with { OtherPassword = null } : options, route.Login ?? new RouteConnect());

    /// <summary>The INFO by which another server can dial this route's. It sends the password only if this INFO says that one is asked for.</summary>
    private RouteInfo IntroductionOf(RouteConnection route, RouteInfo info) => info with
    {
        Ip = info.Ip ?? new RouteUrl(route.RemoteEndPoint?.Address.ToString() ?? info.Host, info.Port).ToString(),
        AuthRequired = info.AuthRequired && IsKnown(route, _options),

        // The description may have secrets that were told to this server only.
        Bayou = null,
    };

    /// <summary>Tells other servers about a new one.</summary>
    private void Introduce(RouteConnection route, RouteInfo info, RouteConnection[] known)
    {
        var line = IntroductionOf(route, info).ToLine();
        foreach (var other in known)
        {
            other.Send(line);
        }
    }

    /// <summary>Updates the URLs advertised to clients from another server's old and new INFO; null before the server joins and after it leaves.</summary>
    private void Advertise(RouteInfo? before, RouteInfo? now)
    {
        if (!_options.NoAdvertise)
        {
            ReplaceUrls(before, now);
        }
    }

    private void ReplaceUrls(RouteInfo? before, RouteInfo? now)
    {
        _clientUrls.Replace(before?.ConnectUrls, now?.ConnectUrls);
        _clientUrls.WebSockets?.Replace(before?.WebSocketUrls, now?.WebSocketUrls);
    }

    /// <summary>Dials a server that another has named. The password is sent only if the address came from a server that knows the password.</summary>
    private void OnHeardOf(RouteInfo info, ClusterOptions options, bool isVouchedFor)
    {
        var logsIn = isVouchedFor && info.AuthRequired;
        lock (_gate)
        {
            // A route without the password is closed once that becomes required, so one with the password must be dialed to replace it.
            if (info.ServerId == _identity.Id || (_table.Find(info.ServerId) is { } route && (!logsIn || IsKnown(route, options))))
            {
                return;
            }

            var isConfigured = _options.Routes.Any(url => url.Port == info.Port && string.Equals(url.Host, info.Host, StringComparison.OrdinalIgnoreCase));
            if (isConfigured)
            {
                return;
            }
        }

        if (!RouteUrl.TryParse(info.Ip, out var heardOf))
        {
            LogBadUrl(_logger, info.ServerId, info.Ip?[(info.Ip.LastIndexOf('@') + 1)..]);
            return;
        }

        ServerHeardOf?.Invoke(heardOf with { User = logsIn ? options.User : null, Password = logsIn ? options.Password : null });
    }

    private void OnChanged(RouteConnection route, RouteInfo info)
    {
        RouteInfo? before;
        var now = info.IsLameDuck ? info with { ConnectUrls = null, WebSocketUrls = null } : info;
        lock (_gate)
        {
            (before, route.Remote) = (route.Remote, now);
            if (route.IsRegistered && info.Bayou is { } description)
            {
                if (before?.Proof is "" && IssueTicket(route) is { } ticket)
                {
                    route.Send(Describe(route, ticket).ToLine());
                }

                _extension?.OnPeer(route.Identity, description);
            }
        }

        Advertise(before, now);
        Changed?.Invoke();
    }

    private ProtocolError JoinCluster(RouteConnection route, string name, bool isDynamic)
    {
        RouteConnection[] others = [];
        string ours;
        lock (_gate)
        {
            ours = _table.ClusterName;
            switch (_table.MatchCluster(name, isDynamic))
            {
                case ClusterMatch.Same or ClusterMatch.OtherAdopts:
                    return ProtocolError.None;
                case ClusterMatch.Conflict:
                    LogOtherCluster(_logger, route, name, ours);
                    return Reject(route, $"Rejecting connection, cluster name \"{name}\" does not match \"{ours}\"", ClosedReason.ClusterNameConflict);
                default:
                    others = [.. _table.Routes.Where(other => other != route)];
                    break;
            }
        }

        LogAdopted(_logger, name, ours);
        foreach (var other in others)
        {
            other.CloseAfterFlush(ClosedReason.ClusterNameConflict);
        }

        return ProtocolError.None;
    }

    /// <summary>This server's INFO: for any caller, or with the secrets for one that has logged in.</summary>
    private RouteInfo Describe(RouteConnection? loggedIn = null, string? ticket = null) => new()
    {
        ServerId = _identity.Id,
        ServerName = _identity.Name,
        Version = ServerIdentity.NatsVersion,
        Protocol = RouteInfo.AccountProtocol,
        Runtime = ServerIdentity.Runtime,
        Host = _addresses.Cluster.Host,
        Port = _addresses.Cluster.Port,
        Headers = true,
        AuthRequired = IsAuthRequired,
        TlsRequired = _options.RequiresTls,
        TlsVerify = _options.RequiresTls,
        MaxPayloadBytes = _gateway.Options.MaxPayloadBytes,
        Ip = _addresses.ClusterAdvertise is { } advertised ? new RouteUrl(advertised.Host, advertised.Port).ToString() : null,
        Cluster = _table.ClusterName,
        IsClusterDynamic = _table.IsClusterDynamic,
        ConnectUrls = _options.NoAdvertise ? null : _clientUrls.Own,
        WebSocketUrls = _options.NoAdvertise || _clientUrls.WebSockets is not { Own: { Count: > 0 } own } ? null : own,
        IsLameDuck = _isLameDuck,
        TakesOrigins = true,
        EndsInterestByOrigin = true,
        LeafUrls = LeafUrls,
        GatewayUrl = _gateway.Options.SuperCluster.IsUsed ? _addresses.FindSuperClusterAddress().ToString() : null,
        Hubs = Hubs,
        OffersLongAcks = _interest.OffersLongAcks,
        ChecksChannels = true,
        TakesRelayedAcks = _takesRelayedAcks,
        Claim = loggedIn is null && Claim is { } claim ? claim with { Channels = null } : Claim,
        Bayou = DescribeBayou(loggedIn, ticket),
    };

    private JsonElement DescribeBayou(RouteConnection? loggedIn, string? ticket)
    {
        var description = _extension?.Describe() ?? [];
        description["version"] = ServerIdentity.BayouVersion;
        description[RouteInfo.StartedKey] = _identity.Start.Utc.ToUnixTimeMilliseconds();
        if (ticket is not null)
        {
            description[TicketKey] = ticket;
        }

        if (_proofKey is not null)
        {
            description[RouteInfo.ProofKey] =
                loggedIn is null ? "" : Convert.ToHexStringLower(HMACSHA256.HashData(_proofKey, Encoding.UTF8.GetBytes(loggedIn.Remote!.ServerId)));
        }

        if (_streamingId is not null)
        {
            description[RouteInfo.StreamingIdKey] = _streamingId;
        }

        return JsonSerializer.SerializeToElement(description, RouteJson.Default.JsonObject);
    }

    private RouteConnect LogIn(RouteUrl url) => new()
    {
        User = url.User,
        Password = url.Password,
        TlsRequired = _options.CallsWithTls,
        Headers = true,
        Name = _identity.Id,
        TakesOrigins = true,
        EndsInterestByOrigin = true,
        Cluster = _table.ClusterName,
        IsClusterDynamic = _table.IsClusterDynamic,
    };

    private static ProtocolError Reject(RouteConnection route, string reason, ClosedReason closed)
    {
        route.Send(Encoding.UTF8.GetBytes($"-ERR '{reason}'\r\n"));
        return Drop(route, closed);
    }

    private static ProtocolError Drop(RouteConnection route, ClosedReason reason)
    {
        route.CloseAfterFlush(reason);
        return ProtocolError.Rejected;
    }
}

/// <summary>The routes that a server's configuration names, at one moment.</summary>
/// <param name="Count">The number of configured routes.</param>
/// <param name="NamesItself">Whether one of the routes has this server's address, or has led back to it.</param>
/// <param name="Reached">Ids of the servers that the routes lead to.</param>
/// <param name="Failures">A sentence for each route that cannot be reached.</param>
public sealed record ConfiguredRoutes(int Count, bool NamesItself, IReadOnlyList<string> Reached, IReadOnlyList<string> Failures)
{
    /// <summary>The routes to other servers that are not established.</summary>
    public int Missing => Math.Max(0, Count - Reached.Count - (NamesItself ? 1 : 0));
}
