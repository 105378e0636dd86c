using System.Text;
using System.Text.Json;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Time.Testing;

namespace Bayou.Unit.Gateway.Peers.Routes;

/// <summary>A route without a socket.</summary>
internal sealed class FakeRoute : IDisposable
{
    private static ulong s_lastId = 1000;

    private readonly OutboundQueue _outbound;
    private readonly SubjectRouter _router;

    public FakeRoute(
        SubjectRouter router, bool isSolicited = false, bool isConfigured = false, bool keepsWrites = true, long maxPendingBytes = 1024 * 1024,
        string? password = null)
    {
        _router = router;
        Transport = new FakeTransport { KeepsWrites = keepsWrites };
        var time = new FakeTimeProvider();
        _outbound = new OutboundQueue(Transport, new WriteDeadline(time, TimeSpan.FromSeconds(10), static () => { }), maxPendingBytes, time);
        Route =
            new RouteConnection(new ConnectionId(Interlocked.Increment(ref s_lastId)), Transport, _outbound, router, new ConnectionStatistics(Moment.Now(time)))
            {
                DialedUrl = isSolicited ? new RouteUrl("127.0.0.1", 6222, password is null ? null : "u", password) : null,
                IsConfigured = isConfigured,
            };
        _ = _outbound.RunAsync();
    }

    public FakeTransport Transport { get; }

    public RouteConnection Route { get; }

    /// <summary>Lines that were sent to the other server since the last call.</summary>
    public string[] TakeLines()
    {
        // Writes that were left to the thread pool happen now, on either thread.
        _outbound.Flush();
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        _outbound.WaitUntilDrainedAsync(belowBytes: 1, timeout.Token).GetAwaiter().GetResult();
        var lines = Transport.Written.Split("\r\n", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        Transport.Writes.Clear();
        return lines;
    }

    /// <summary>INFO of a server.</summary>
    public static RouteInfo Info(string id, bool isBayou = true, string? cluster = "east", bool isDynamic = false, params string[] urls) => new()
    {
        ServerId = id,
        ServerName = id,
        Host = "10.0.0.1",
        Port = 6222,
        Headers = true,
        Cluster = cluster,
        IsClusterDynamic = isDynamic,
        ConnectUrls = urls,
        Bayou = isBayou ? JsonSerializer.Deserialize<JsonElement>($$"""{"node":"{{id}}"}""") : null,
    };

    /// <summary>Makes the route lead to that server.</summary>
    public FakeRoute As(string id, bool isBayou = true)
    {
        Route.Remote = Info(id, isBayou);
        Route.IsRegistered = true;
        return this;
    }

    public void Want(string subject, string queueGroup = "", int weight = 0) =>
        Route.Subscriptions.Set(_router, Encoding.ASCII.GetBytes(subject), Encoding.ASCII.GetBytes(queueGroup), weight);

    public void EndInterest(string subject, string queueGroup = "") =>
        Route.Subscriptions.Remove(_router.Account, Encoding.ASCII.GetBytes(subject), Encoding.ASCII.GetBytes(queueGroup));

    public void Dispose() => _outbound.Dispose();
}
