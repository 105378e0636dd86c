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

    /// <summary>Whether the client uses WebSocket.</summary>
    internal bool IsWebSocket => Options.IsWebSocket;

    /// <summary>Whether the client runs in this process, and so has no other server to move to.</summary>
    internal bool IsInProcess { get; init; }

    /// <summary>Credentials in cookies, for a client that sends none itself; null without a WebSocket.</summary>
    internal ConnectOptions? Cookies { get; init; }

    /// <summary>The client's address according to a proxy (X-Forwarded-For), which the server cannot verify; null for none.</summary>
    internal IPAddress? ForwardedFor { get; init; }

    /// <summary>The connection's TLS protocol and cipher suite; null if unencrypted.</summary>
    internal ConnectionEncryption? Encryption { get; init; }

    /// <summary>Names in the client's certificate; null without a valid one.</summary>
    internal CertificateNames? Certificate { get; init; }

    /// <summary>The client's certificate, valid or not; null without one.</summary>
    internal X509Certificate2? PeerCertificate { get; init; }

    /// <summary>Nonce that the client was told to sign; null where no client has a key.</summary>
    internal string? Nonce { get; init; }

    public ConnectOptions Options { get; set; } = new();

    internal ClientSubscriptions Subscriptions { get; }

    /// <summary>The account whose subjects the client uses; the global account until it has logged in.</summary>
    internal Account Account { get; private set; }

    /// <summary>Null until the client pulls from a consumer.</summary>
    internal RecentPulls? Pulls { get; private set; }

    /// <summary>Notes a pull request to <c>stream.consumer</c> of an account. On the read loop only.</summary>
    public void NotePull(string account, ReadOnlySpan<char> consumer, TimeProvider time) =>
        (Pulls ??= new()).Note(account, consumer, Moment.ReadMonotonic(time));

    /// <summary>Session that serves the connection; null if there is none.</summary>
    internal ClientSession? Session { get; set; }

    /// <summary>Reader of the connection, which can hold the client back; null where no session serves it.</summary>
    public ConnectionReader? Reader => Session?.Reader;

    /// <summary>Limits of the client's user, in addition to the account's; null for none.</summary>
    internal AccountLimits? UserLimits
    {
        get;
        set
        {
            if (value?.MaxPayloadBytes is not null && value != field)
            {
                // The client was told the server's max_payload, so it needs a new INFO.
                _infoVersion = -1;
            }

            field = value;
        }
    }

    /// <summary>Permissions of the connection; null for everything.</summary>
    public ConnectionPermissions? Permissions { get; set; }

    /// <summary>
    /// Whether the client accepts INFO updates at any time: it has declared support for them, and its first PING is answered. Clients expect nothing
    /// else before that PONG.
    /// </summary>
    internal bool TakesInfo
    {
        get => Volatile.Read(ref _takesInfo);
        set => Volatile.Write(ref _takesInfo, value);
    }

    /// <summary>Version of the server description that the client has received.</summary>
    internal long InfoVersion { init => _infoVersion = value; }

    /// <summary>Moves the client to another account and ends its subscriptions; false if that account is full. Called only by the client's read loop.</summary>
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
            // The client was told the server's max_payload, so it needs a new INFO.
            _infoVersion = -1;
        }

        return true;
    }

    /// <summary>The largest payload that the client may send, given the server's limit.</summary>
    internal int LimitPayload(int serverBytes) => Math.Min(Account.LimitPayload(serverBytes), UserLimits?.MaxPayloadBytes ?? int.MaxValue);

    internal override TimeSpan Pace(long messages, long bytes) => Account.Pace(messages, bytes);

    /// <summary>Ends a subscription at once.</summary>
    internal void End(ClientSubscription subscription)
    {
        Outbound.EndSubscription(subscription, maxDeliveries: 0);
        Subscriptions.Remove(subscription);
    }

    /// <summary>Records that the client gets this version of INFO. True if the caller must send it: the client accepts updates and has an older one.</summary>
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

    /// <summary>The connection's name in log lines: address, id, and the client's version, language and name.</summary>
    public override string ToString()
    {
        var version = string.IsNullOrEmpty(Options.Version) ? "" : "v" + Options.Version;
        var description = string.Join(':', new[] { version, Options.Language, Options.Name }.Where(static part => !string.IsNullOrEmpty(part)));
        var address = $"{(ForwardedFor is null ? "" : $"{ForwardedFor}/")}{RemoteEndPoint} - cid:{Id}";
        return description.Length == 0 ? address : $"{address} - {GoQuote.Quote(Encoding.UTF8.GetBytes(description))}";
    }

    private protected override void EndInterest() => Subscriptions.Close();
}
