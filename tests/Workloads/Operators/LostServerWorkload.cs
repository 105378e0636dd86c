using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Operators;

/// <summary>
/// A log of events with two or three replicas, whose servers are lost for good, removed and replaced, one after the other. It must keep every message. Beside
/// it is a stream of one replica that the operator gives up, and that must outlast this with its settings. At times a disk is only replaced, while the log
/// is moved off another server.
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
        var (hands, owner) = (new SiteOperator(this, Site), ConnectJetStream(Site, Account.Owner, "operator"));
        while (await PauseAsync(6))
        {
            var random = new Random(Random.Next());
            var server = random.Pick(Site.Mortals);
            if (random.Chance(0.4))
            {
                await ReplaceWhileMovingAsync(hands, owner, server, random);
            }
            else if (Step($"loses {server} for good"))
            {
                await hands.MaintainAsync(() => new ClusterChanges(hands, random).LoseForGoodAsync(server, Account.Qualify(Expendable)));
            }
        }
    }

    /// <summary>A group of two that has lost a replica has no leader, so its new replica stays blank until the empty server has joined.</summary>
    private async Task ReplaceWhileMovingAsync(SiteOperator hands, JetStreamClient owner, Server server, Random random)
    {
        if (Step($"replaces the disk of {server} while {Stream} moves"))
        {
            await hands.MaintainAsync(() => new ClusterChanges(hands, random).ReplaceDiskAsync(server, isRemoved: false, EvacuateAsync));
        }

        async Task EvacuateAsync()
        {
            foreach (var other in Site.Servers.FindAll(other => other != server))
            {
                var answer = await owner.CallAsync($"STREAM.PEER.EVACUATE.{Stream}", new JsonObject { ["peer"] = other.Name });
                Tell($"moves {Stream} off {other}, and gets {answer}");
                if (answer.IsSuccess)
                {
                    Ledger.Count("operations: a disk is replaced while a stream moves");
                    return;
                }
            }
        }
    }
}
