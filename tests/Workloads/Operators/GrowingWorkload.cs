using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Operators;

/// <summary>
/// A log of events on a server apart from all others, which then gets routes to a second one that has also run alone. The second one has no streams, so it
/// gives its store up and restarts itself to join. No fault reaches these servers, so a world has this workload only if it is named.
/// </summary>
public sealed class GrowingWorkload(World world) : EventLogWorkload(world)
{
    private readonly Site _site = new("apart", SiteRole.Copy);

    public override double Share => 0;

    protected override string Stream => "GROWN";

    protected override string Topic => "grown";

    protected override IReadOnlyList<Site> Sites => [_site];

    public override Task SetUpAsync()
    {
        _site.Settings["system_account"] = World.System.Name;
        _site.Settings.Block("jetstream");
        World.AddServer(_site, "apart-1").Start();
        return base.SetUpAsync();
    }

    public override Task RunAsync() => Task.WhenAll(base.RunAsync(), GrowAsync());

    private async Task GrowAsync()
    {
        var (hands, second) = (new SiteOperator(this, _site), World.AddServer(_site, "apart-2"));
        var (servers, hasRestarted) = (_site.Servers, false);
        second.Logged += line => hasRestarted |= line.Contains("restarting to join it", StringComparison.Ordinal);

        // Clients must not go to the second server while it has a JetStream of its own.
        _site.Processes.Remove(second);
        second.Start();
        await hands.WaitForAsync(second, "/readyz", "a start");
        _site.Settings.Block("cluster")["name"] = _site.Name;
        _site.Settings.Block("cluster")["routes"] = servers.Select(static server => $"nats://{server.AddressOf(Port.Routes)}").ToJson();
        foreach (var server in servers)
        {
            server.Settings.Block("cluster")["listen"] = server.ListenOf(Port.Routes);
            await hands.HoldAsync(server, server.Machine.StopAsync);
        }

        await hands.RequireAsync(
            "growing: a server without streams never joins",
            () => $"{second} has {(hasRestarted ? "" : "not ")}restarted itself",
            async () => hasRestarted && (await hands.ReadAsync(second, "/bayou/cluster"))?["servers"]?.AsArray().Count == servers.Count);
        _site.Processes.Add(second);
        Ledger.Count("operations: a server restarts itself to join");
    }
}
