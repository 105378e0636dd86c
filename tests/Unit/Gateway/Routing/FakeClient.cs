using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Microsoft.Extensions.Time.Testing;

namespace Bayou.Unit.Gateway.Routing;

/// <summary>A connection without a socket.</summary>
internal sealed class FakeClient : IDisposable
{
    private readonly SubjectRouter _router;

    public FakeClient(SubjectRouter router, ulong id = 1, long maxPendingBytes = 1024 * 1024, FakeTimeProvider? time = null, bool keepsWrites = true)
    {
        _router = router;
        Transport = new FakeTransport { KeepsWrites = keepsWrites };
        Time = time ?? new FakeTimeProvider();
        var deadline = new WriteDeadline(Time, TimeSpan.FromSeconds(10), () => Connection!.Close(ClosedReason.SlowConsumerWriteDeadline));
        Outbound = new OutboundQueue(Transport, deadline, maxPendingBytes, Time);
        Connection = new ClientConnection(
            new ConnectionId(id), Transport, Outbound, new Account(AccountNames.Global, router, TimeProvider.System),
            new ConnectionStatistics(Moment.Now(Time)));
    }

    public FakeTimeProvider Time { get; }

    public FakeTransport Transport { get; }

    public OutboundQueue Outbound { get; }

    public ClientConnection Connection { get; }

    public ClientSubscription Subscribe(string subject, string sid = "1", string? queueGroup = null)
    {
        var subscription = new ClientSubscription(Connection, Bytes(subject), queueGroup is null ? null : Bytes(queueGroup), Bytes(sid));
        if (!Connection.Subscriptions.TryAdd(subscription))
        {
            throw new InvalidOperationException("The sid is in use.");
        }

        return subscription;
    }

    /// <summary>Restricts the client to these permissions.</summary>
    public void Restrict(UserPermissions permissions) => Connection.Permissions = new ConnectionPermissions(new UserRules(permissions), Time);

    public PublishOutcome Publish(string subject, string payload = "")
    {
        var publisher = _router.CreatePublisher();
        var outcome = publisher.Publish(Bytes(subject), default, Bytes(payload));
        publisher.Flush();
        return outcome;
    }

    public void Dispose() => Outbound.Dispose();

    private static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);
}
