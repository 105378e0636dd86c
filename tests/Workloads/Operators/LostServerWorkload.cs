using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Operators;

/// <summary>
/// A log of events with two or three replicas, whose servers are lost for good, removed and replaced, one after the other. It must keep every message. Beside
/// it is a stream of one replica that the operator gives up, and that must outlast this with its settings.
/// </summary>
public sealed class LostServerWorkload(World world) : EventLogWorkload(world)
{
    private const string Expendable = "EXPENDABLE";
    private const int MaxMessages = 7;

    public override bool Fits => Sites.Count > 0;

    public override double Share => 0.2;

    protected override string Stream => "SURVIVING";

    protected override string Topic => "surviving";

    protected override int Replicas => Random.Pick(2, 3);

    protected override IReadOnlyList<Site> Sites => World.Sites.FindAll(static site => site.Servers.Count >= 3);

    public override async Task SetUpAsync()
    {
        await base.SetUpAsync();
        await ConnectJetStream(Site, Login, "creator").CreateStreamAsync(
            new JsonObject { ["name"] = Expendable, ["max_msgs"] = MaxMessages, ["num_replicas"] = 1, ["placement"] = Site.Placement });
    }

    public override Task RunAsync() => Task.WhenAll(base.RunAsync(), OperateAsync());

    public override async Task SettleAsync()
    {
        await base.SettleAsync();
        await new SiteOperator(this, Site).CheckHealthAsync();
        var info = await ConnectJetStream(Site, Login, "inspector").InsistAsync($"STREAM.INFO.{Expendable}");
        if ((int?)info["config"]?["max_msgs"] != MaxMessages)
        {
            Ledger.Report("stream: does not outlast the loss of its only copy", $"{Expendable}: {info}");
        }
    }

    private async Task OperateAsync()
    {
        var hands = new SiteOperator(this, Site);
        while (await PauseAsync(6))
        {
            var random = new Random(Random.Next());
            var server = random.Pick(Site.Mortals);
            if (Step($"loses {server} for good"))
            {
                await hands.MaintainAsync(() => new ClusterChanges(hands, random).LoseForGoodAsync(server, Account.Qualify(Expendable)));
            }
        }
    }
}
