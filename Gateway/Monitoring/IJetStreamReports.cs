using Bayou.Gateway.Accounts;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Monitoring;

/// <summary>JetStream's part of the monitoring pages. A server without JetStream has no such service.</summary>
public interface IJetStreamReports
{
    /// <summary>Whether <c>/healthz</c> must fail because the JetStream cluster, which is formed over routes, is not established.</summary>
    bool LacksCluster { get; }

    /// <summary>Builds JetStream's section of <c>/varz</c>. Does not wait long for a cluster that does not answer.</summary>
    Task<object> SummarizeAsync();

    /// <summary><c>/jsz</c> as JSON.</summary>
    /// <exception cref="MonitoringQueryException">The query is invalid.</exception>
    Task<byte[]> BuildAsync(IQueryCollection query);

    /// <summary><c>/jsz</c> for one account, as JSON.</summary>
    /// <exception cref="MonitoringQueryException">The query is invalid.</exception>
    Task<byte[]> BuildAsync(Account account, IQueryCollection query);

    /// <summary>Metrics of all streams and consumers, in Prometheus format.</summary>
    Task<string> BuildMetricsAsync();
}
