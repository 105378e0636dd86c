using Bayou.Workloads.Sites;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Operators;

/// <summary>A log of events with one replica, whose operator removes the live server that has it. That server must hand every message over.</summary>
public sealed class OnlyCopyWorkload(World world) : EventLogWorkload(world)
{
    public override bool Fits => Sites.Count > 0;

    public override double Share => 0.15;

    protected override string Stream => "SINGLE";

    protected override string Topic => "single";

    protected override int Replicas => 1;

    protected override IReadOnlyList<Site> Sites => World.Sites.FindAll(static site => site.Servers.Count >= 3);

    public override Task RunAsync() => Task.WhenAll(base.RunAsync(), OperateAsync());

    public override async Task SettleAsync()
    {
        await base.SettleAsync();
        await new SiteOperator(this, Site).CheckHealthAsync();
    }

    private async Task OperateAsync()
    {
        var hands = new SiteOperator(this, Site);
        while (await PauseAsync(5))
        {
            var random = new Random(Random.Next());
            if (Step($"removes the server that has {Stream}"))
            {
                await hands.MaintainAsync(() => RemoveHolderAsync(hands, random));
            }
        }
    }

    private async Task RemoveHolderAsync(SiteOperator hands, Random random)
    {
        var groups = await hands.ReadGroupsAsync(random.Pick(Site.Servers));
        if (groups?.Find(group => (string?)group["stream"] == Account.Qualify(Stream))?["replicas"]!.AsArray() is [var only]
            && Site.Mortals.Find(server => server.Name == (string?)only!["node_id"]) is { } holder
            && await new ClusterChanges(hands, random).RemoveAsync(holder))
        {
            Ledger.Count("operations: a live server with an only copy is removed");
        }
    }
}
