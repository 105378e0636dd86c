using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// The devices of a leaf without JetStream, which keeps their sessions at the hub. Other workloads need a store at each site, so this leaf is none of the
/// world's sites, and gets its faults from here.
/// </summary>
public sealed class MqttAtHubWorkload(World world) : MqttDevicesWorkload(world)
{
    private Server _kiosk = null!;

    /// <summary>Only the hub of other leaves has a domain, and a port for leaves.</summary>
    public override bool Fits => World.Leaves.Count > 0 && World.Regions.Count == 1 && World.Options.Trucks == 0;

    public override double Share => 0.2;

    private Site Hub => World.Main;

    public override void Configure()
    {
        base.Configure();
        var (mqtt, account) = (Fleet.Site.Settings.Block("mqtt"), Fleet.Account);
        (mqtt["js_domain"], mqtt["stream_replicas"]) = (Hub.Domain, Hub.Replicas);
        var remote = new JsonObject { ["urls"] = Hub.Servers.Select(hub => $"nats-leaf://{account.Owner.InUrl}{hub.AddressOf(Port.Leaves)}").ToJson() };
        if (!account.IsGlobal)
        {
            remote["account"] = account.Name;
        }

        Fleet.Site.Settings.Block("leafnodes").List("remotes").Add(remote);
        _kiosk.WriteConfiguration();
    }

    public override Task SetUpAsync()
    {
        _kiosk.Start();
        return base.SetUpAsync();
    }

    public override Task RunAsync() => Task.WhenAll(base.RunAsync(), DisturbAsync());

    protected override Site DrawHome()
    {
        // Each fault of the hub is one of the leaf's store.
        var site = new Site("kiosk", SiteRole.Leaf) { Troubles = Hub.Troubles };
        (site.Settings["system_account"], site.Settings["streaming"]) = (World.System.Name, false);
        _kiosk = World.AddServer(site, "kiosk-1");
        _kiosk.Settings.Remove("jetstream");
        return site;
    }

    private async Task DisturbAsync()
    {
        while (await PauseAsync(25))
        {
            var (isKilled, outage) = (Random.Chance(0.5) || !World.Stage.Offers(StageFault.Network), Random.Seconds(0.1, 15));
            if (Step($"{(isKilled ? "kills" : "cuts off")} {_kiosk} for {outage.TotalSeconds:F2} s") && _kiosk.TryHold())
            {
                var cut = isKilled ? [] : Hub.Processes.ToList();
                cut.ForEach(hub => World.Stage.SetCut(_kiosk.Machine, hub.Machine, true));
                await (isKilled ? _kiosk.Machine.KillAsync() : Task.CompletedTask);
                await World.WaitAsync(outage, World.StormEnded);
                cut.ForEach(hub => World.Stage.SetCut(_kiosk.Machine, hub.Machine, false));
                _kiosk.Release();
            }
        }
    }
}
