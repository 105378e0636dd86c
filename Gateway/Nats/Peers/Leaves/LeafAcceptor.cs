using System.Net.Sockets;
using System.Text;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>A server that has dialed this one as a leaf node, as the listener hands it over.</summary>
/// <param name="Transport">The connection, after TLS and the upgrade to a WebSocket.</param>
/// <param name="Greeting">The first INFO.</param>
/// <param name="Credentials">The facts that the transport has established.</param>
internal sealed record LeafCaller(IConnectionTransport Transport, LeafInfo Greeting, TransportCredentials Credentials)
{
    /// <summary>Whether the greeting was sent already, before the TLS handshake.</summary>
    public bool IsGreeted { get; init; }

    public bool IsWebSocket { get; init; }

    /// <summary>Null if the connection is not encrypted.</summary>
    public TlsPeer? Tls { get; init; }

    /// <summary>The caller's slot among the connections that have not logged in yet; null for none.</summary>
    public HandshakeSlot? Place { get; init; }
}

/// <summary>Greets the servers that dial this one as leaf nodes, checks their logins, and serves them.</summary>
internal sealed partial class LeafAcceptor(LeafServices services, LoginServices logins, ReloadableSettings settings)
{
    /// <summary>Entries of a caller's <c>deny_imports</c> that are applied here, since each costs every publisher time. The caller applies all.</summary>
    private const int MaxDenied = 256;

    private PeerServices Peers => services.Peers;

    /// <summary>Serves one connection until it ends, or <paramref name="stopping"/> is cancelled.</summary>
    public async Task RunAsync(LeafCaller caller, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(TimerRange.Fit(Peers.Options.Leaves.AuthTimeout), Peers.Time);
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        var id = new ConnectionId(caller.Greeting.ClientId);
        using var login = new LeafLogin(id, caller.Transport.RemoteEndPoint, caller.Credentials, logins, abandoned.Token);
        await using var handshake = new LeafHandshake(caller.Transport, Peers.Time);
        LeafTerms? terms;
        try
        {
            terms = await ShakeHandsAsync(caller, handshake, login, abandoned.Token);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            LogAbandoned(Peers.Logger, login, timeout.IsCancellationRequested ? ClosedReasons.Text(ClosedReason.AuthenticationTimeout) : e.Message);

            // The upgrade to a WebSocket has shown that the caller trusts this server.
            if (caller is { Tls: not null, IsWebSocket: false } && !handshake.HasHeard && !abandoned.IsCancellationRequested)
            {
                Peers.Distrust.Note("leafnode", caller.Transport.RemoteEndPoint);
            }

            return;
        }

        if (terms is not null)
        {
            using var session = new LeafSession(login.Id, handshake, terms, services, remote: null, login);
            session.Leaf.IsTrusted = () =>
                caller.Tls is null || (caller.IsWebSocket ? settings.Now.WebSocketTls : settings.Now.LeafTls)?.Keeps(caller.Tls) != false;
            handshake.Compressor?.MaxBlockBytes = S2Transport.LargestBlockBytes;
            session.Leaf.Send(Welcome(session.Leaf, login).ToLine());
            await session.RunAsync(stopping);
        }
    }

    private static bool IsOlder(string? version, Version oldest) => !Version.TryParse(version?.TrimStart('v').Split('-')[0], out var own) || own < oldest;

    /// <summary>Returns null if the caller was refused.</summary>
    private async Task<LeafTerms?> ShakeHandsAsync(LeafCaller caller, LeafHandshake handshake, LeafLogin login, CancellationToken abandoned)
    {
        if (!caller.IsGreeted)
        {
            await handshake.SendAsync(caller.Greeting.ToLine());
        }

        var (verb, json) = await handshake.ReadAsync(abandoned);
        if (verb == "INFO")
        {
            var compression = caller.Greeting.Compression is null ? LeafCompression.Off : Peers.Options.Leaves.Compression;
            if (LeafHandshake.AgreeToCompress(compression, LeafInfo.Read(json).Compression))
            {
                handshake.Compress(compression, PeerHandshake.MaxLineBytes);
                await handshake.SendAsync(caller.Greeting.ToLine());
            }

            (verb, json) = await handshake.ReadAsync(abandoned);
        }

        var options = new ConnectOptions { IsLeaf = true, IsWebSocket = caller.IsWebSocket };
        if (verb != "CONNECT" || !ConnectReader.TryRead(json, ref options))
        {
            return await RefuseAsync(handshake, login, "Authorization Violation");
        }

        caller.Place?.Leave();
        var connect = LeafConnect.Read(json);
        if (FindWrongPort(connect) is { } wrong)
        {
            return await RefuseAsync(handshake, login, wrong);
        }

        if (await login.JudgeAsync(options) is not ProtocolError.None and var error)
        {
            await handshake.SendAsync(ProtocolErrors.Line(error).ToArray());
            if (error == ProtocolError.MaxAccountConnectionsExceeded)
            {
                LogRefused(Peers.Logger, login, "the account has max_leafnodes already");
            }

            return null;
        }

        var terms = TermsOf(connect, login);
        if (terms.ExtendsJetStream(Peers.Options))
        {
            LogRefused(Peers.Logger, login, LeafHandshake.ExtensionRefusal);
            return null;
        }

        return FindMismatch(connect, terms) is { } mismatch ? await RefuseAsync(handshake, login, mismatch) : terms;
    }

    private static string? FindWrongPort(LeafConnect connect) =>
        !string.IsNullOrEmpty(connect.Lang) ? "attempted to connect to leaf node port"
        : !string.IsNullOrEmpty(connect.Gateway)
            ? $"Rejecting connection from gateway {GoQuote.Quote(Encoding.UTF8.GetBytes(connect.Gateway))} on the leafnode port"
        : null;

    private string? FindMismatch(LeafConnect connect, LeafTerms terms) =>
        terms.Cluster.Contains(' ', StringComparison.Ordinal) ? "cluster name cannot contain spaces"
        : terms.Cluster == services.Description.Cluster ? LeafHandshake.SameClusterError
        : Peers.Options.Leaves.MinVersion is { } oldest && IsOlder(connect.Version, oldest) ? $"{LeafHandshake.VersionError} \"{oldest}\""
        : null;

    private LeafTerms TermsOf(LeafConnect connect, LeafLogin login) => new()
    {
        Account = login.Account,
        ServerId = connect.ServerId ?? "",
        ServerName = connect.Name ?? "",
        Cluster = connect.Cluster ?? "",
        Domain = connect.Domain ?? "",
        RemoteAccount = connect.RemoteAccount ?? "",
        HasJetStream = connect.Jetstream,
        AsksApi = connect.AsksApi,
        IsHub = connect.IsHub,
        IsIsolated = connect.Isolate || Peers.Options.Leaves.IsIsolated,
        TakesHeaders = connect.Headers && !Peers.Options.NoHeaderSupport,
        Protocol = connect.Protocol,
        Sent = login.Permissions.Subscribe with { Deny = [.. login.Permissions.Subscribe.Deny, .. LeafSubjects.Clean(connect.DenyPub).Take(MaxDenied)] },
        Received = login.Permissions,
    };

    /// <summary>The answer to a login that is accepted. The other server filters by these permissions, and this one checks that it does.</summary>
    private LeafInfo Welcome(LeafConnection leaf, LeafLogin login) => services.Description.Describe(leaf) with
    {
        ClientId = login.Id.Value,
        ConnectInfo = true,
        AccIsSys = login.Account == Peers.Accounts.System,
        ServesApi = leaf.Terms.MayUseOwnJetStream(Peers.Options),
        Import = LeafSubjects.Of(login.Permissions.Subscribe),
        Export = LeafSubjects.Of(login.Permissions.Publish),
    };

    private async Task<LeafTerms?> RefuseAsync(LeafHandshake handshake, LeafLogin login, string error)
    {
        LogRefused(Peers.Logger, login, error);
        await handshake.SendAsync(PeerHandshake.ErrorLine(error));
        return null;
    }

    [LoggerMessage(1508, LogLevel.Error, "{Leaf} - Leafnode connection refused: {Reason}")]
    private static partial void LogRefused(ILogger logger, LeafLogin leaf, string reason);

    [LoggerMessage(1509, LogLevel.Debug, "{Leaf} - Leafnode connection closed before its login: {Reason}")]
    private static partial void LogAbandoned(ILogger logger, LeafLogin leaf, string reason);
}
