using Bayou.Gateway.Accounts;
using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Peers.Uplinks;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>Keeps one connection to one remote: dials its servers in turn, logs in, and begins again when the connection has ended.</summary>
internal sealed partial class LeafDialer(LeafRemote remote, LeafServices services, PeerConnector connector)
{
    /// <summary>Discovered servers that are remembered, beside the configured ones.</summary>
    private const int MaxDiscovered = 64;

    /// <summary>Pause after an error that only a change of the configuration can fix, as in nats-server.</summary>
    private static readonly TimeSpan LongPause = TimeSpan.FromSeconds(30);

    private static readonly string[] LastingErrors =
        [LeafHandshake.LoopError, LeafHandshake.SameClusterError, LeafHandshake.VersionError, LeafHandshake.ExtensionRefusal];

    private readonly LeafUrl[] _configured = remote.IsOrdered ? [.. remote.Urls] : Chance.Shuffle(remote.Urls);
    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);
    private readonly HubPayloadLimit _payloadLimit = new(services.Peers.Time);
    private volatile LeafUrl[] _discovered = [];
    private int _next;

    public LeafRemote Remote => remote;

    /// <summary>Why the remote is not connected; null while it is, and before the first attempt has ended.</summary>
    public string? Problem { get; private set; }

    /// <summary>Set as soon as the remote is no longer wanted. The cancellation of <see cref="RunAsync"/> follows later, on another thread.</summary>
    public bool IsDropped { get; set; }

    private PeerServices Peers => services.Peers;

    /// <summary>Runs until <paramref name="stopping"/> is cancelled.</summary>
    public Task RunAsync(CancellationToken stopping)
    {
        var longest = Peers.Options.Leaves.ReconnectInterval;
        return Redial.RunAsync(() => AttemptAsync(longest, stopping), longest, Peers.Time, stopping);
    }

    /// <summary>Finds the remote's account; null if the server has no such account, or no longer.</summary>
    public Account? FindAccount() => Peers.Accounts.Find(remote.Account) is { } account
        && (account.Options is not null || account == Peers.Accounts.Global || account == Peers.Accounts.System) ? account : null;

    /// <summary>Tries the next server.</summary>
    private async Task<NextDial> AttemptAsync(TimeSpan longestPause, CancellationToken stopping)
    {
        stopping.ThrowIfCancellationRequested();
        LeafUrl[] urls = [.. _configured, .. _discovered];
        var (url, begun, hasLasted) = (urls[_next %= urls.Length], Peers.Time.GetTimestamp(), false);
        try
        {
            Problem = await ServeAsync(url, stopping);
            hasLasted = Peers.Time.GetElapsedTime(begun) > longestPause;
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return NextDial.Never;
        }
        catch (Exception e) when ((e is UnauthorizedAccessException ? e.Message : PeerConnector.ReasonOf(e)) is { } reason)
        {
            Report(url, reason);
        }
        catch (Exception e)
        {
            // Keep dialing whatever has failed, or the site would be cut off until its restart.
            LogFault(Peers.Logger, url, e);
        }

        _next++;
        var isLasting = Array.Exists(LastingErrors, error => Problem?.Contains(error, StringComparison.Ordinal) is true);
        return new NextDial(ResetsBackoff: hasLasted, isLasting ? LongPause : null);
    }

    /// <summary>Connects, and serves the connection until it ends. Returns why it has ended.</summary>
    private async Task<string> ServeAsync(LeafUrl url, CancellationToken stopping)
    {
        if (FindAccount() is null && Peers.Accounts.Source is { } source && source.TryFetch(remote.Account, out var search))
        {
            await search.WaitAsync(stopping);
        }

        var account = FindAccount() ?? throw new IOException($"this server does not know the account {remote.Account}");
        var dialing = new LeafConnector(remote, remote.DialTimeout ?? Peers.Options.Leaves.DialTimeout, connector, Peers.Time);
        await using var opened = await dialing.ConnectAsync(url, TlsNamesOf(url), stopping);
        await using var handshake = new LeafHandshake(opened.Transport, Peers.Time);
        var (greeting, welcome) = await LogInAsync(opened, handshake, url, account, stopping);
        var terms = TermsOf(account, greeting, welcome);
        if (services.Registry.FindPioneerElsewhere(remote, terms) is { } pioneer)
        {
            throw new IOException($"this remote has led the server {pioneer} to another cluster, and the servers of a leaf use one at a time");
        }

        if (!account.TryEnterLeaf())
        {
            throw new IOException($"the account {account.Name} has max_leafnodes already");
        }

        try
        {
            Peers.Accounts.Arrivals.Note(account);
            using var session = new LeafSession(Peers.Ledger.NextId(), handshake, terms, services, remote, login: null)
            {
                OnInfo = Discover,
                IsDropped = () => IsDropped,
                HubLimit = _payloadLimit,
            };
            var tls = opened.Tls;
            session.Leaf.IsTrusted = () => tls is null || IsTrusted(tls);
            session.TakeInfo(welcome);
            _reported.Clear();
            Problem = null;
            await session.RunAsync(stopping);
            _payloadLimit.NoteEnded(session.Error, session.Leaf.LargestBytes);
            return session.Error ?? ClosedReasons.Text(session.Leaf.ClosedReason ?? ClosedReason.ClientClosed);
        }
        finally
        {
            account.LeaveLeaf();
        }
    }

    /// <summary>Returns the other server's greeting, and its answer to the login.</summary>
    private async Task<(LeafInfo Greeting, LeafInfo Welcome)> LogInAsync(
        OpenedLeaf opened, LeafHandshake handshake, LeafUrl url, Account account, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(TimerRange.Fit(remote.HandshakeTimeout), Peers.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        var greeting = opened.Greeting ?? await handshake.ReadInfoAsync(either.Token);
        if (greeting is { ClientId: 0 } or { LeafnodeUrls: null })
        {
            throw new IOException("attempted to connect to wrong port: the server accepts leaves at the port of its leafnodes block");
        }

        var compression = !url.IsWebSocket && LeafHandshake.AgreeToCompress(remote.Compression, greeting.Compression)
            ? remote.Compression
            : LeafCompression.Off;
        if (compression != LeafCompression.Off)
        {
            await handshake.SendAsync(new LeafInfo { Compression = LeafHandshake.NameOf(compression) }.ToLine());
            handshake.Compress(compression, S2Transport.LargestBlockBytes);
            greeting = await handshake.ReadInfoAsync(either.Token);
        }

        var connect = await SignAsync(services.Description.Introduce(remote), url, greeting.Nonce ?? "", either.Token);
        await handshake.SendAsync((connect with { CompressMode = LeafHandshake.NameOf(compression) }).ToLine());

        if (TermsOf(account, greeting, greeting).ExtendsJetStream(Peers.Options))
        {
            // Wait until the other side has read the login: a Bayou server then logs the same advice, and closes without an answer.
            await ((Task)handshake.ReadAsync(either.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new IOException(LeafHandshake.ExtensionRefusal);
        }

        var welcome = greeting;
        while (greeting.InfoOnConnect && !welcome.ConnectInfo)
        {
            welcome = await handshake.ReadInfoAsync(either.Token);
        }

        return (greeting, welcome);
    }

    /// <summary>Adds the credentials. A URL without any uses those of the remote's other URLs, and a user without a password is also sent as a token.</summary>
    private async Task<LeafConnect> SignAsync(LeafConnect connect, LeafUrl url, string nonce, CancellationToken cancellation)
    {
        var login = url.Server.User is null ? remote.Urls.FirstOrDefault(static other => other.Server.User is not null)?.Server : url.Server;
        connect = connect with { User = login?.User, Pass = login?.Password, AuthToken = login is { Password: null } ? login.User : null };
        var key = remote.CredentialsFile is { } file ? await UplinkCredentials.ReadAsync(file, hasJwt: true, cancellation)
            : remote.Seed is { } seed ? new UplinkCredentials(seed, Jwt: null)
            : null;
        return key?.Sign(new UplinkConnect(), nonce) is { } signed ? connect with { Jwt = signed.Jwt, Nkey = signed.Key, Sig = signed.Signature } : connect;
    }

    private LeafTerms TermsOf(Account account, LeafInfo greeting, LeafInfo welcome) => new()
    {
        Account = account,
        ServerId = greeting.ServerId ?? "",
        ServerName = greeting.ServerName ?? greeting.ServerId ?? "",
        Cluster = greeting.Cluster ?? "",
        Domain = greeting.Domain ?? "",
        RemoteAccount = welcome.RemoteAccount ?? "",
        HasJetStream = greeting.Jetstream,
        ServesApi = welcome.ServesApi || greeting is { Go: not null, Jetstream: true, Domain: null or "" },
        IsNatsServer = greeting.Go is not null,
        IsHub = !remote.IsHub,
        IsIsolated = remote.IsIsolated || Peers.Options.Leaves.IsIsolated,
        TakesHeaders = greeting.Headers && !Peers.Options.NoHeaderSupport,
        Protocol = greeting.Proto,
        ServerPayloadBytes = greeting.MaxPayload,
        Sent = LeafSubjects.Join(welcome.Export, ImpliedSubjects.AddToDenied(remote.DeniedExports)),
        Received = new UserPermissions { Publish = LeafSubjects.Join(welcome.Import, ImpliedSubjects.AddToDenied(remote.DeniedImports)) },
        Forwarded = remote.Forward?.Subjects ?? [],
    };

    /// <summary>Reads the remote's files again, which may have new contents. A remote with other settings has another dialer.</summary>
    private bool IsTrusted(TlsPeer hub)
    {
        try
        {
            return remote.Tls is not { CaFile.Length: > 0 } options || new TlsHandshake(options).Keeps(hub);
        }
        catch (InvalidDataException)
        {
            // The files are being replaced. No new connection could be made with them, so this one stays.
            return true;
        }
    }

    private TlsNames TlsNamesOf(LeafUrl url) =>
        _configured.Contains(url) ? new(url.Server.Host) : TlsNames.OfDiscovered(url.Server.Host, _configured.Select(static known => known.Server.Host));

    /// <summary>Remembers the other servers of the remote's cluster.</summary>
    private void Discover(LeafInfo info)
    {
        var first = remote.Urls[0];
        if (!remote.IgnoresDiscovered && (first.IsWebSocket ? info.WsConnectUrls : info.LeafnodeUrls) is { Count: > 0 } named)
        {
            var urls =
                from text in named
                let server = HostPort.TryParse(text ?? "", LeafUrl.DefaultPort, out var one) ? new RouteUrl(one.Host, one.Port) : null
                where Uri.CheckHostName(server?.Host) != UriHostNameType.Unknown && !Array.Exists(_configured, known => known.Server.Address == server!.Address)
                select first with { Server = server! };
            _discovered = Chance.Shuffle(urls.Take(MaxDiscovered));
        }
    }

    /// <summary>Logs each reason once per outage at a level that operators see.</summary>
    private void Report(LeafUrl url, string reason)
    {
        Problem = $"{url}: {reason}";
        LogFailed(Peers.Logger, _reported.Count < MaxDiscovered && _reported.Add(Problem) ? LogLevel.Error : LogLevel.Debug, url, reason);
    }

    [LoggerMessage(EventId = 1510, Message = "Error trying to connect as leafnode to remote server {Url}: {Reason}")]
    private static partial void LogFailed(ILogger logger, LogLevel level, LeafUrl url, string reason);

    [LoggerMessage(1511, LogLevel.Error, "Leafnode connection to {Url} failed, and is tried again")]
    private static partial void LogFault(ILogger logger, LeafUrl url, Exception exception);
}
