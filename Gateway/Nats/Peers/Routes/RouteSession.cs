using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>One connection to another server from the first byte to the last, whichever of the two dialed.</summary>
internal sealed partial class RouteSession : IDisposable
{
    private readonly PeerServices _services;
    private readonly RouteAuthenticator _authenticator;
    private readonly LivenessTimer _liveness;
    private (ClusterOptions Options, Task<bool> Verdict)? _slowCheck;

    public RouteSession(RouteConnection route, IConnectionTransport transport, RouteMesh mesh, RouteAuthenticator authenticator, PeerServices services)
    {
        Route = route;
        Mesh = mesh;
        _services = services;
        _authenticator = authenticator;
        Reader = new ConnectionReader(route, transport, CreateParser(), services);
        _liveness = new LivenessTimer(route, () => LivenessLimits.OfRoutes(services.Options, authenticator.Timeout), services.Time);
        IsAuthenticated = route.IsSolicited || !authenticator.IsRequired;
    }

    public RouteConnection Route { get; }

    public RouteMesh Mesh { get; }

    public PeerServices Services => _services;

    public AccountTable Accounts => _services.Accounts;

    public ConnectionReader Reader { get; }

    public bool IsAuthenticated { get; private set; }

    /// <summary>The caller's slot among the connections that have not logged in yet; null if this server dialed.</summary>
    public HandshakeSlot? Place { get; init; }

    /// <summary>Serves the other server until either side ends the connection.</summary>
    public async Task RunAsync()
    {
        var writing = Route.RunWriterAsync();
        _services.Ledger.Track(Route);
        Route.Send(Mesh.Greet(Route));
        LogCreated(_services.Logger, Route);
        _liveness.Start(awaitConnect: !IsAuthenticated);
        await Reader.RunAsync();

        _liveness.Dispose();
        var reason = Route.ClosedReason ?? ClosedReason.ClientClosed;
        if (reason is ClosedReason.SlowConsumerPendingBytes or ClosedReason.SlowConsumerWriteDeadline)
        {
            LogSlowConsumer(_services.Logger, Route, ClosedReasons.Text(reason));
        }

        if (Route is { Tls: not null, Login: null, Remote: null, Rival: null }
            && reason is ClosedReason.ClientClosed or ClosedReason.ReadError or ClosedReason.WriteError)
        {
            _services.Distrust.Note("route", Route.RemoteEndPoint, Route.IsSolicited);
        }

        LogClosed(_services.Logger, Route, ClosedReasons.Text(reason));
        Mesh.OnClosed(Route);
        await Route.EndAsync(writing, _services.Options.WriteDeadline, _services.Time);
        _services.Ledger.Forget(Route);
    }

    public void Dispose() => _liveness.Dispose();

    /// <summary>Checks a CONNECT. With a bcrypt hash it is undecided at first, and is offered again when the verdict is there.</summary>
    public ProtocolError Authenticate(RouteConnect connect)
    {
        var options = _authenticator.Options;
        var verdict = _slowCheck is (var checkedUnder, { IsCompleted: true } check) && ReferenceEquals(checkedUnder, options) ? check.Result : (bool?)null;
        _slowCheck = null;
        if (verdict is null && RouteAuthenticator.IsSlow(options))
        {
            var pending = _services.PasswordChecks.TakeTurnAsync(() => !Route.IsClosed && RouteAuthenticator.Accepts(options, connect));
            _slowCheck = (options, pending);
            Reader.Suspend(Task.WhenAny(pending, Route.Closing));
            return ProtocolError.Undecided;
        }

        Route.Login = connect;
        IsAuthenticated = verdict ?? RouteAuthenticator.Accepts(options, connect);
        if (!IsAuthenticated)
        {
            LogAuthenticationFailed(_services.Logger, Route);
            return ProtocolError.AuthorizationViolation;
        }

        Route.AcceptedUnder = options;
        _liveness.OnConnected();
        return ProtocolError.None;
    }

    public void OnPong()
    {
        _liveness.OnPong();
        Route.RoundTrips.OnPong();
    }

    public void OnError(string text) => LogRouteError(_services.Logger, Route, text);

    private IOperationParser CreateParser()
    {
        var commands = new RouteCommands(this);
        return Route.Trace is { } trace
            ? new RouteOperationParser<TracingRouteCommands<RouteCommands>>(_services.Options, new(commands, trace))
            : new RouteOperationParser<RouteCommands>(_services.Options, commands);
    }
}

/// <summary>Parses what other servers send.</summary>
internal sealed class RouteOperationParser<THandler>(GatewayOptions options, THandler handler) : IOperationParser
    where THandler : struct, IRouteCommandHandler
{
    /// <summary>An INFO that names many servers, or a message for many queue groups, is longer than what clients send.</summary>
    private const int MaxControlLineBytes = 256 * 1024;

    // The pending limit bounds the payload, since no server of the cluster lets its clients send more than that.
    private readonly RouteParser<THandler> _parser = new(MaxControlLineBytes, (int)Math.Min(options.MaxPendingBytes, int.MaxValue));
    private THandler _handler = handler;

    public ParseStatus Parse(ReadOnlySpan<byte> input, out int consumed, out int needed, out ProtocolError error) =>
        _parser.Parse(input, ref _handler, out consumed, out needed, out error);
}

/// <summary>Checks the credentials in another server's CONNECT.</summary>
internal sealed class RouteAuthenticator(CurrentSettings settings)
{
    /// <summary>Whether servers that dial this one must give credentials.</summary>
    public bool IsRequired => Options.User is not null;

    public TimeSpan Timeout => Options.AuthTimeout;

    public ClusterOptions Options => settings.Options.Cluster!;

    /// <summary>Whether the login is valid. If certificates identify servers, the TLS handshake has already checked it.</summary>
    public static bool Accepts(ClusterOptions options, RouteConnect connect) => options.Tls is { MapUsers: true } or { ChecksKnownUrls: true }
        || options.User is not { } user || (user == connect.User && Secret.IsSame(options.Password ?? "", connect.Password ?? ""))
        || (options.OtherPassword is { } other && (other.Length == 0 || user == connect.User) && Secret.IsSame(other, connect.Password ?? ""));

    public static bool IsSlow(ClusterOptions options) => Secret.IsSlow(options.Password ?? "") || Secret.IsSlow(options.OtherPassword ?? "");
}
