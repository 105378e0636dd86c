using System.Net;
using System.Text;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>A connection at one moment, open or closed, for <c>/connz</c> to select, sort and show.</summary>
internal sealed record ConnectionView(
    ConnectionId Id,
    string Account,
    IPEndPoint? RemoteEndPoint,
    ConnectionEncryption? Encryption,
    ConnectOptions Options,
    ConnectionStatistics Statistics,
    ConnectionTotals Totals,
    Moment LastActivity,
    long PendingBytes,
    ClosedReason? Reason,
    int SubscriptionCount,
    Func<IReadOnlyList<ClientSubscription>> OpenSubscriptions,
    IReadOnlyList<string>? ClosedSubjects)
{
    /// <inheritdoc cref="IClientDialect.PendingCount"/>
    public long? DialectPendingCount { get; private init; }

    /// <inheritdoc cref="Connection.Seat"/>
    public UserSeat? Seat { get; private init; }

    public static ConnectionView Of(ClientConnection connection) => new(
        connection.Id, connection.Account.Name, connection.RemoteEndPoint, connection.Transport.Encryption, connection.Options, connection.Statistics,
        ConnectionTotals.Of(connection), connection.LastActivity, connection.PendingBytes, Reason: null, connection.Subscriptions.Count,
        connection.Subscriptions.Snapshot, ClosedSubjects: null)
    {
        DialectPendingCount = connection.Dialect?.PendingCount,
        Seat = connection.Seat,
    };

    public static ConnectionView Of(ClosedConnection closed) => new(
        closed.Id, closed.Account, closed.RemoteEndPoint, closed.Encryption, closed.Options, closed.Statistics, closed.Totals,
        closed.LastActivity, PendingBytes: 0, closed.Reason, closed.Subjects.Length, static () => [], closed.Subjects);

    public IEnumerable<string> Subjects => ClosedSubjects ?? OpenSubscriptions().Select(static one => Encoding.UTF8.GetString(one.Subject));

    public Moment EndOr(Moment now) => Statistics.Stop ?? now;

    public TimeSpan UptimeAt(Moment now) => EndOr(now) - Statistics.Start;

    public TimeSpan IdleAt(Moment now) => EndOr(now) - LastActivity;
}
