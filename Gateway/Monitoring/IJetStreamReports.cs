using Bayou.Gateway.Accounts;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Monitoring;

/// <summary>JetStream's part of the monitoring pages. A server without JetStream has no such service.</summary>
public interface IJetStreamReports
{
    /// <summary>Whether <c>/healthz</c> has to fail: routes form the cluster of JetStream, and it is not there.</summary>
    bool LacksCluster { get; }

    /// <summary>The section of <c>/varz</c>. It does not wait long for a cluster that does not answer.</summary>
    Task<object> SummarizeAsync();

    /// <summary><c>/jsz</c> as JSON.</summary>
    /// <exception cref="MonitoringQueryException">The query makes no sense.</exception>
    Task<byte[]> BuildAsync(IQueryCollection query);

    /// <summary>The same for one account.</summary>
    /// <exception cref="MonitoringQueryException">The query makes no sense.</exception>
    Task<byte[]> BuildAsync(Account account, IQueryCollection query);

    /// <summary>All streams and consumers for Prometheus.</summary>
    Task<string> BuildMetricsAsync();
}
