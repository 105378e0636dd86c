using System.Text.Json;
using Bayou.Gateway.Accounts;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>JetStream's part of the monitoring pages. A server without JetStream has no such service.</summary>
public interface IJetStreamReports
{
    /// <summary>The reasons why <c>/healthz</c> must fail; none if all is well.</summary>
    Task<IReadOnlyList<HealthProblem>> CheckAsync(HealthQuestion question);

    /// <summary>JetStream's section of <c>/varz</c> and of the server's statistics. Asks no other server.</summary>
    Task<JsonElement> SummarizeAsync();

    /// <summary><c>/jsz</c> as JSON; null if only the leader of the metadata is asked, and this server is not it.</summary>
    /// <exception cref="MonitoringQueryException">The query is invalid.</exception>
    Task<byte[]?> BuildAsync(IQueryCollection query);

    /// <summary><c>/jsz</c> for one account, as JSON.</summary>
    /// <exception cref="MonitoringQueryException">The query is invalid.</exception>
    Task<byte[]> BuildAsync(Account account, IQueryCollection query);

    /// <summary>Metrics of all streams and consumers, in Prometheus format.</summary>
    Task<string> BuildMetricsAsync();
}
