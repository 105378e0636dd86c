using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Authorization;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Tls;

namespace Bayou.Gateway.Connections;

/// <summary>The connection of a client.</summary>
public sealed class ClientConnection : Connection
{
    private bool _takesInfo;
    private long _infoVersion;

    internal ClientConnection(
        ConnectionId id, IConnectionTransport transport, OutboundQueue outbound, Account account, ConnectionStatistics statistics)
        : base(id, transport, outbound, account.Router, statistics)
    {
        Account = account;
        Subscriptions = new ClientSubscriptions(account);
    }

    /// <summary>The name that the client gave itself in CONNECT; null where it gave none.</summary>
    public string? ClientName => Options.Name;

    /// <summary>Whether it speaks WebSocket.</summary>
    internal bool IsWebSocket => Options.IsWebSocket;

    /// <summary>Whether its client is in this process, and so has no other server to go to.</summary>
    internal bool IsInProcess { get; init; }

    /// <summary>Credentials in cookies, for a client that sends none itself; null without a WebSocket.</summary>
    internal ConnectOptions? Cookies { get; init; }

    /// <summary>The client's address according to a proxy (X-Forwarded-For), which the server cannot verify; null for none.</summary>
    internal IPAddress? ForwardedFor { get; init; }

    /// <summary>How it is encrypted; null for not at all.</summary>
    internal ConnectionEncryption? Encryption { get; init; }

    /// <summary>Names in the client's certificate; null without a valid one.</summary>
    internal CertificateNames? Certificate { get; init; }

    /// <summary>The client's certificate, whatever it is worth; null without one.</summary>
    internal X509Certificate2? PeerCertificate { get; init; }

    /// <summary>Nonce that the client was told to sign; null where no client has a key.</summary>
    internal string? Nonce { get; init; }

    public ConnectOptions Options { get; set; } = new();

    internal ClientSubscriptions Subscriptions { get; }

    /// <summary>The account whose subjects the client uses; the global account until it has logged in.</summary>
    internal Account Account { get; private set; }

    /// <summary>Session that serves the connection; null where nothing does.</summary>
    internal ClientSession? Session { get; set; }

    /// <summary>Reader of the connection, which can hold the client back; null where no session serves it.</summary>
    public ConnectionReader? Reader => Session?.Reader;

    /// <summary>Limits of its user beside those of the account; null for none.</summary>
    internal AccountLimits? UserLimits
    {
        get;
        set
        {
            if (value?.MaxPayloadBytes is not null && value != field)
            {
                // It was told what the server takes.
                _infoVersion = -1;
            }

            field = value;
        }
    }

    /// <summary>Permissions of the connection; null for everything.</summary>
    public ConnectionPermissions? Permissions { get; set; }

    /// <summary>
    /// Whether it may be told at any time what has changed about the server: its first PING is answered, before which clients
    /// expect nothing else, and it said that it understands.
    /// </summary>
    internal bool TakesInfo
    {
        get => Volatile.Read(ref _takesInfo);
        set => Volatile.Write(ref _takesInfo, value);
    }

    /// <summary>The description of the server that it has got.</summary>
    internal long InfoVersion { init => _infoVersion = value; }

    /// <summary>
    /// Has it use the subjects of another account; false if that has no room. What it subscribed to before ends. Its read loop alone does that.
    /// </summary>
    internal bool TryJoin(Account account)
    {
        if (ReferenceEquals(account, Account))
        {
            return true;
        }

        if (!account.TryEnter())
        {
            return false;
        }

        foreach (var subscription in Subscriptions.Snapshot())
        {
            End(subscription);
        }

        Subscriptions.Move(account);
        Dispatcher.Enter(account.Router);
        Account.Leave();
        Account = account;
        if (account.Limits.MaxPayloadBytes is not null)
        {
            // It was told what the server takes.
            _infoVersion = -1;
        }

        return true;
    }

    /// <summary>The largest payload that it may send to a server that takes this much.</summary>
    internal int LimitPayload(int serverBytes) => Math.Min(Account.LimitPayload(serverBytes), UserLimits?.MaxPayloadBytes ?? int.MaxValue);

    internal override TimeSpan Pace(long messages, long bytes) => Account.Pace(messages, bytes);

    /// <summary>Ends a subscription at once.</summary>
    internal void End(ClientSubscription subscription)
    {
        Outbound.EndSubscription(subscription, maxDeliveries: 0);
        Subscriptions.Remove(subscription);
    }

    /// <summary>Whether it can and should be told the description of that version, which the caller then does.</summary>
    internal bool TryLearn(long version)
    {
        if (!TakesInfo)
        {
            return false;
        }

        var known = Interlocked.Read(ref _infoVersion);
        while (known < version)
        {
            var seen = Interlocked.CompareExchange(ref _infoVersion, version, known);
            if (seen == known)
            {
                return true;
            }

            known = seen;
        }

        return false;
    }

    /// <summary>How log lines name it: its address and number, and what the client said about itself.</summary>
    public override string ToString()
    {
        var version = string.IsNullOrEmpty(Options.Version) ? "" : "v" + Options.Version;
        var description = string.Join(':', new[] { version, Options.Language, Options.Name }.Where(static part => !string.IsNullOrEmpty(part)));
        var address = $"{(ForwardedFor is null ? "" : $"{ForwardedFor}/")}{RemoteEndPoint} - cid:{Id}";
        return description.Length == 0 ? address : $"{address} - {GoQuote.Quote(Encoding.UTF8.GetBytes(description))}";
    }

    private protected override void EndInterest() => Subscriptions.Close();
}
