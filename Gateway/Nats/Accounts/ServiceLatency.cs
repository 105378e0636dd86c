using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Accounts;

/// <summary>A latency report for one request, in nats-server's format. Times are nanoseconds.</summary>
internal sealed record ServiceLatency
{
    public string Type { get; init; } = "io.nats.server.metric.v1.service_latency";
    public string Id { get; init; } = ServerIdentity.NewName();
    public string Timestamp { get; init; } = "";
    public int Status { get; init; }
    public string? Description { get; init; }
    public RequestInfo? Requestor { get; init; }
    public RequestInfo? Responder { get; init; }
    public Dictionary<string, string[]>? Header { get; init; }
    public string Start { get; init; } = "";
    public long Service { get; init; }
    public long System { get; init; }
    public long Total { get; init; }
}

/// <summary>The report that the responder's server sends to the requester's server.</summary>
/// <param name="Account">The account that exports the service.</param>
/// <param name="ReqId">The reply subject, which identifies the request.</param>
/// <param name="M2">The responder, and how long it took to answer.</param>
internal sealed record RemoteLatency(string Account, string ReqId, ServiceLatency M2);
