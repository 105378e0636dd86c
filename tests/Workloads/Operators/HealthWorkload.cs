namespace Bayou.Workloads.Operators;

/// <summary>Wants every process ready and every group whole after the faults. Clients do not notice one server of three that stays away.</summary>
public sealed class HealthWorkload(World world) : Workload(world)
{
    public override double Share => 1;

    public override Task RunAsync() => Task.CompletedTask;

    public override Task SettleAsync() => Task.WhenAll(World.Sites.Select(site => new SiteOperator(this, site).CheckHealthAsync()));
}
