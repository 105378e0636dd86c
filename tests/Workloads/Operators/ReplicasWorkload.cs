using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Operators;

/// <summary>A log of events whose operator scales it and moves its replicas and leaders, without waiting for one change before the next.</summary>
public sealed class ReplicasWorkload(World world) : EventLogWorkload(world)
{
    public override bool Fits => Sites.Count > 0;

    public override double Share => 0.3;

    protected override string Stream => "SCALED";

    protected override string Topic => "scaled";

    protected override IReadOnlyList<Site> Sites => World.Sites.FindAll(static site => site.Servers.Count > 1);

    public override Task RunAsync() => Task.WhenAll(base.RunAsync(), OperateAsync());

    public override async Task SettleAsync()
    {
        await base.SettleAsync();
        await new SiteOperator(this, Site).CheckHealthAsync();
    }

    private async Task OperateAsync()
    {
        var (owner, administrator) = (ConnectJetStream(Site, Account.Owner, "operator"), ConnectJetStream(Site, World.System.Owner, "administrator"));
        while (await PauseAsync(2))
        {
            var random = new Random(Random.Next());
            var peer = random.Pick(Site.Servers).Name;
            var preferred = random.Chance(0.5) ? new JsonObject { ["placement"] = new JsonObject { ["preferred"] = peer } } : null;
            await (random.Next(11) switch
            {
                0 => AskAsync(owner, "STREAM.LEADER.STEPDOWN", $".{Stream}", preferred),
                1 => AskAsync(owner, "CONSUMER.LEADER.STEPDOWN", $".{Stream}.{Consumer}", preferred),
                2 => AskAsync(administrator, "META.LEADER.STEPDOWN", "", preferred),
                3 => AskAsync(owner, "STREAM.PEER.REMOVE", $".{Stream}", new JsonObject { ["peer"] = peer }),
                4 => AskAsync(administrator, "ACCOUNT.STREAM.MOVE", $".{Account}.{Stream}", new JsonObject { ["server"] = peer }),
                5 => AskAsync(administrator, "ACCOUNT.STREAM.CANCEL_MOVE", $".{Account}.{Stream}", body: null),
                6 => AskAsync(administrator, "SERVER.EVACUATE", "", new JsonObject { ["peer"] = peer }),
                7 => AskAsync(owner, "STREAM.PEER.EVACUATE", $".{Stream}", new JsonObject { ["peer"] = peer }),
                _ => ScaleAsync(random),
            });
        }
    }

    private async Task AskAsync(JetStreamClient client, string operation, string names, JsonObject? body)
    {
        if (Step($"asks {operation}{names} {body?.ToJsonString()}"))
        {
            var answer = await client.CallAsync(operation + names, body);
            Tell($"gets {answer}");
            Ledger.Count($"operations: {operation}, {(answer.IsSuccess ? "done" : "not done")}");
        }
    }

    private async Task ScaleAsync(Random random)
    {
        var (replicas, server) = (random.Next(Math.Min(5, Site.Servers.Count)) + 1, random.Pick(Site.Servers));
        if (Step($"scales {Stream} to {replicas} replicas"))
        {
            await new SiteOperator(this, Site).RunAsync(server, ["stream", "edit", Account.Qualify(Stream), "--replicas", $"{replicas}"]);
        }
    }
}
