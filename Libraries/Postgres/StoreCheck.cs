using Bayou.Storage.Postgres;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Bayou.Postgres;

/// <summary>
/// Checks that the store's database answers. An outage only degrades the server, which stays in service, since another server would be no better off.
/// </summary>
internal sealed class StoreCheck(PostgresStore store) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(store.IsAway ? HealthCheckResult.Degraded("PostgreSQL unreachable") : HealthCheckResult.Healthy());
}
