using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// Lets the servers of a cluster tell each other which client answered a timed service request, since only the responder's server knows. They do so in the
/// system account, as nats-server does. The reply subject of such a request ends with a token for the requester's server and a <c>T</c>.
/// </summary>
internal sealed class RemoteLatencies(AccountTable accounts) : IInternalSubscriber
{
    private const string Subject = "$SYS.LATENCY.M2.";

    private readonly ConcurrentDictionary<string, ServiceMeasurement> _awaited = new(StringComparer.Ordinal);
    private readonly ConditionalWeakTable<Account, RemoteRequests> _requests = [];
    private int _isListening;

    /// <summary>Whether a reply subject belongs to a request that is timed at another server.</summary>
    public static bool AreWanted(ReadOnlySpan<byte> replyTo) => replyTo.EndsWith(".T"u8) && replyTo.StartsWith("_R_."u8);

    /// <summary>Subscribes to the reports of other servers about who answered this server's requests.</summary>
    public void Listen()
    {
        if (Interlocked.Exchange(ref _isListening, 1) == 0)
        {
            accounts.System.Router.Subscribe(Encoding.ASCII.GetBytes(Subject + accounts.ReplyToken), this, scope: InterestScope.Cluster);
        }
    }

    public void Await(byte[] replyTo, ServiceMeasurement measurement) => _awaited[Encoding.ASCII.GetString(replyTo)] = measurement;

    public void Forget(byte[] replyTo) => _awaited.TryRemove(Encoding.ASCII.GetString(replyTo), out _);

    /// <summary>Records the arrival of a timed request whose requester is on another server.</summary>
    public void Note(ReadOnlySpan<byte> account, ReadOnlySpan<byte> replyTo)
    {
        if (accounts.Find(account) is { } exporter)
        {
            _requests.GetOrAdd(exporter, static (exporter, self) => new RemoteRequests(exporter, self), this)
                .Add(replyTo.ToArray(), accounts.Time.GetTimestamp());
        }
    }

    public void OnMessage(in PublishedMessage message)
    {
        try
        {
            if (JsonSerializer.Deserialize(message.Payload, RequestInfoJson.Default.RemoteLatency) is { } latency
                && _awaited.TryGetValue(latency.ReqId, out var measurement))
            {
                measurement.Take(latency.M2);
            }
        }
        catch (JsonException)
        {
            // Another version of nats-server may use another format. The measurement is then published without the responder.
        }
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: OnMessage has already handed over each report.
    }

    /// <summary>Reports the responder and its response time to the requester's server.</summary>
    public void Tell(Account exporter, ReadOnlySpan<byte> replyTo, long begun, ClientDetails responder)
    {
        var subject = Encoding.ASCII.GetString(replyTo);
        var info = RequestInfo.Of(responder, accounts);
        var elapsed = GoFormat.Nanoseconds(accounts.Time.GetElapsedTime(begun));
        var latency = new ServiceLatency
        {
            Status = StatusCodes.Status200OK,
            Responder = info,
            Timestamp = GoFormat.Time(accounts.Time.GetUtcNow()),
            Start = GoFormat.Time(accounts.Time.GetUtcNow() - TimeSpan.FromMicroseconds(elapsed / 1000)),
            Service = Math.Max(0, elapsed - (info.Rtt ?? 0)),
            Total = elapsed,
        };
        new InternalPublishers(accounts.System.Router).Send(
            Encoding.ASCII.GetBytes(Subject + subject.Split('.')[^2]), replyTo: [],
            ReportJson.Write(new RemoteLatency(exporter.Name, subject, latency), RequestInfoJson.Default.RemoteLatency));
    }
}
