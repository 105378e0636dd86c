using System.Net;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Gateway.Logins;

/// <summary>A connection that logs in, whatever its protocol: the credentials that it brings, and the effects that a verdict has on it.</summary>
internal interface ILoginConnection
{
    ConnectionId Id { get; }

    IPEndPoint? RemoteEndPoint { get; }

    bool IsClosed { get; }

    /// <summary>The facts about the transport that bear on a login.</summary>
    TransportCredentials Transport { get; }

    /// <summary>The credentials and the type of the connection. A login removes the identities that it does not verify, and may name the user.</summary>
    ConnectOptions Options { get; set; }

    /// <summary>The account that the connection is in; the global account until it has logged in.</summary>
    string AccountName { get; }

    /// <summary>Moves the connection to an account; false if that is full. On its read loop only.</summary>
    bool TryJoin(Account account);

    /// <summary>Sets the user that the login has proved, once the connection is in its account; null for none.</summary>
    void Name(string? user);

    /// <summary>Sets the limits of the connection's user, which hold beside those of the account; null for none.</summary>
    /// <param name="limits">All its limits.</param>
    /// <param name="seat">Its share in those that all connections of the user have together.</param>
    void Limit(AccountLimits? limits, UserSeat? seat);

    /// <summary>Sets the connection's permissions, and ends the subscriptions that they forbid; null allows everything.</summary>
    void Restrict(ConnectionPermissions? permissions);

    /// <summary>Ends the subscriptions and closes the connection, whose login no longer holds. It is told the notice, if there is one.</summary>
    void Dismiss(ProtocolError notice);
}

/// <summary>The facts about a connection that it cannot claim for itself, because the transport has established them.</summary>
internal sealed record TransportCredentials
{
    /// <summary>Whether the other side runs in this process, and so has no other server to move to and needs no proxy.</summary>
    public bool IsInProcess { get; init; }

    /// <summary>The connection's TLS protocol and cipher suite; null if unencrypted.</summary>
    public ConnectionEncryption? Encryption { get; init; }

    /// <summary>Names in the other side's certificate; null without a valid one.</summary>
    public CertificateNames? Certificate { get; init; }

    /// <summary>The other side's certificate, valid or not; null without one.</summary>
    public X509Certificate2? PeerCertificate { get; init; }

    /// <summary>Nonce that the other side was told to sign; null where no user has a key.</summary>
    public string? Nonce { get; init; }
}
