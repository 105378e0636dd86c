using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Operators;

/// <summary>
/// The procedures of <c>change-cluster.md</c> and <c>lost-servers.md</c> in <c>docs/operate</c>, for a cluster of at least three. A server that is removed
/// joins again with an empty disk, since the clients of other workloads may keep to it.
/// </summary>
public sealed class ClusterChanges(SiteOperator hands, Random random)
{
    private const string OnlyCopy = "has the only copy of";
    private const string Vacated = "Server was removed from its cluster and stops";

    /// <summary>The holds of the server that is removed and of the one that is asked, which count as troubles of their site.</summary>
    private const int OwnHolds = 2;

    /// <summary>Time in which the servers notice that a fault has begun or ended.</summary>
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(3);

    /// <summary>Time in which a dry run and the request behind it are decided, also over a long line.</summary>
    private static readonly TimeSpan DecisionTime = TimeSpan.FromSeconds(6);

    /// <summary>Time without faults in which a server learns that it was leaving, and stops for that.</summary>
    private static readonly TimeSpan LateStopTime = TimeSpan.FromSeconds(20);

    /// <summary>Groups of two of which the server that is down has one replica, so that they have no majority.</summary>
    private readonly List<long> _halved = [];

    private World World => hands.World;

    private Site Site => hands.Site;

    public async Task DrainAsync(Server server)
    {
        await RunWaitingAsync("drain", server.Name);
        if (random.Chance(0.5))
        {
            await hands.HoldAsync(server, server.Machine.StopAsync);
        }

        await PauseAsync();
        await AdmitAsync(server, random.Pick(Site.Servers));
    }

    public Task BalanceAsync() => RunWaitingAsync("balance");

    public async Task AddServerAsync()
    {
        var (peer, number) = (Site.Servers[0], Site.Servers.Count + 1);
        var server = World.AddServer(Site, $"{Site}-{number}");
        if (peer.Settings["streaming"]?["cluster"] is not null)
        {
            server.Settings.Block("streaming").Block("cluster")["node_id"] = server.Name;
        }

        if (Site.Settings["jetstream"]!["unique_tag"] is not null)
        {
            server.Settings.List("server_tags").Add($"az:{number}");
        }

        server.Start();
        await InterruptAsync(server);
        await hands.WaitForAsync(server, "/readyz", "a server is added");
        await AdmitAsync(server, peer);
        World.Ledger.Count("operations: server added");
    }

    /// <summary>Ends a server, and replaces its disk if the others have all that it had. It may be removed as a lost one first.</summary>
    /// <param name="server">The server to end.</param>
    /// <param name="isRemoved">Whether it is removed.</param>
    /// <param name="meanwhile">What else happens before a server that is not removed comes back empty.</param>
    public async Task ReplaceDiskAsync(Server server, bool isRemoved, Func<Task>? meanwhile = null)
    {
        var (asked, isReplaced, begun) = (OtherThan(server), false, World.Now);
        await hands.HoldAsync(server, async () =>
        {
            await (random.Chance(0.5) ? server.Machine.KillAsync() : server.Machine.StopAsync());
            await World.WaitAsync(2);
            if (!await LosesNothingAsync(server, asked))
            {
                return;
            }

            if (isRemoved)
            {
                await hands.HoldAsync(asked, async () => isReplaced = await RemoveHeldAsync(server, asked));
            }
            else
            {
                server.Machine.ReplaceDisk();
                isReplaced = true;
                await (meanwhile?.Invoke() ?? Task.CompletedTask);
            }
        });
        if (isReplaced)
        {
            await RejoinAsync(server, asked, isRemoved ? "a lost server is removed" : "a disk is replaced");
        }
        else if (isRemoved && _halved.Count > 0)
        {
            await CheckHalvedAsync(asked, begun);
        }
    }

    /// <summary>
    /// Ends a server and destroys its disk, unless more than one expendable stream would be lost. The cluster must get over that without it: only when it is
    /// gone, and every group has a majority again, does an empty server take its name.
    /// </summary>
    public async Task LoseForGoodAsync(Server server, string expendable)
    {
        var (asked, isLost) = (OtherThan(server), false);
        await hands.HoldAsync(server, async () =>
        {
            await server.Machine.KillAsync();
            await World.WaitAsync(2);
            isLost = await LosesNothingAsync(server, asked, expendable);
            if (!isLost)
            {
                return;
            }

            hands.Workload.Tell($"destroys the disk of {server}");
            server.Machine.ReplaceDisk();
            var result = new CommandResult(CommandResult.Killed, "", "");
            await hands.RequireAsync("operator: a lost server is never removed", () => $"{server} at {asked}: {result.Output}{result.Errors}", async () =>
            {
                asked = OtherThan(server);
                await hands.HoldAsync(asked, async () => result = await hands.RunAsync(asked, ["cluster", "remove", server.Name, "--no-wait"]));
                return IsGone(result);
            });

            List<JsonNode>? stuck = null;
            await hands.RequireAsync(
                "cluster: a group has no majority after a lost server is removed",
                () => $"{server}: {stuck?.FirstOrDefault()?.ToJsonString()}",
                async () => (stuck = (await hands.ReadGroupsAsync(asked))?.FindAll(static group => !(bool)group["quorum"]!)) is []);
        });
        if (isLost)
        {
            await RejoinAsync(server, asked, "a server is lost for good");
        }
    }

    /// <summary>Removes a live server, which hands over what it has; false if it has stayed.</summary>
    public async Task<bool> RemoveAsync(Server server)
    {
        var (asked, isRemoved) = (OtherThan(server), false);
        await hands.HoldAsync(server, () => hands.HoldAsync(asked, async () =>
        {
            if (await MayHaveOnlyCopyAsync(server, asked) && !TrySpare())
            {
                return;
            }

            var plan = await hands.RunAsync(asked, ["cluster", "remove", server.Name, "--dry-run"]);
            isRemoved = plan.IsDone && plan.Output.Contains("as soon as others have", StringComparison.Ordinal) && await RemoveHeldAsync(server, asked);
        }));
        if (isRemoved)
        {
            await RejoinAsync(server, asked, "a live server is removed");
        }

        return isRemoved;
    }

    private static bool IsGone(CommandResult result) => result.Errors.Contains("was removed", StringComparison.Ordinal);

    private Server OtherThan(Server server) => random.Pick(Site.Servers.FindAll(other => other != server));

    private Task<bool> PauseAsync() => World.WaitAsync(random.Seconds(0.05, 8) * World.Slowness, World.StormEnded);

    /// <summary>Runs a command that waits until its change is done, unless it is killed.</summary>
    private Task<CommandResult> RunWaitingAsync(params string[] words) =>
        hands.RunAsync(random.Pick(Site.Servers), ["cluster", .. words, "--timeout", "10"], random.Chance(0.25) ? random.Seconds(0.001, 0.5) : null);

    /// <summary>Kills a server, now and then, while it copies.</summary>
    private async Task InterruptAsync(Server server)
    {
        if (random.Chance(0.3))
        {
            await World.WaitAsync(random.Seconds(0.3, 2).TotalSeconds);
            hands.Workload.Tell($"kills {server} half way");
            await hands.HoldAsync(server, server.Machine.KillAsync);
        }
    }

    /// <summary>Insists on <c>cluster add</c>, which also ends a drain or a removal; false if the server has been removed.</summary>
    private async Task<bool> AdmitAsync(Server server, Server asked, bool mayBeGone = false)
    {
        var result = new CommandResult(CommandResult.Killed, "", "");
        await hands.RequireAsync("operator: cluster add never succeeds", () => $"{server} at {asked}: {result.Errors}", async () =>
        {
            result = await hands.RunAsync(asked, ["cluster", "add", server.Name, "--no-wait"]);
            return result.IsDone || (mayBeGone && IsGone(result));
        });
        return result.IsDone;
    }

    /// <summary>Whether a group has no voter but this server, or is on its way to other replicas, which may be this one alone.</summary>
    private async Task<bool> MayHaveOnlyCopyAsync(Server server, Server asked) =>
        await hands.ReadGroupsAsync(asked) is not { } groups || groups.Exists(group => (bool)group["moving"]!
            || group["replicas"]!.AsArray().All(replica => (string?)replica!["node_id"] == server.Name || !(bool)replica["voter"]!));

    /// <summary>
    /// Keeps faults away until a removal is decided; false if there is one already. A cut between the dry run and the request would turn a live server into a
    /// lost one, whose only copies are given up. Faults come again while it hands over.
    /// </summary>
    private bool TrySpare()
    {
        if (Site.Troubles.CountBetween(World.Now - NoticeTime, World.Now) > OwnHolds)
        {
            return false;
        }

        Site.SparedUntil = World.Now + DecisionTime;
        World.Ledger.Count("operations: removal of a server that may have an only copy");
        return true;
    }

    /// <summary>Whether the manual says so for a server that is down: the dry run warns of no loss, and each group keeps at least half of its copies.</summary>
    private async Task<bool> LosesNothingAsync(Server server, Server asked, string? expendable = null)
    {
        var plan = await hands.RunAsync(asked, ["cluster", "remove", server.Name, "--dry-run"]);
        if (!plan.IsDone || $"{plan.Output}{plan.Errors}".Split('\n').Any(WarnsOfLoss)
            || await hands.ReadGroupsAsync(asked) is not { } groups || !groups.TrueForAll(KeepsEnough))
        {
            return false;
        }

        _halved.AddRange(groups.Where(static group => !(bool)group["quorum"]!).Select(static group => (long)group["group"]!));
        return true;

        bool WarnsOfLoss(string line) => line.Contains(OnlyCopy, StringComparison.Ordinal)
            && (expendable is null || !line.Contains($"{OnlyCopy} stream {expendable}. ", StringComparison.Ordinal));

        bool KeepsEnough(JsonNode group)
        {
            var replicas = group["replicas"]!.AsArray();
            var others = replicas.Where(replica => (string?)replica!["node_id"] != server.Name).ToList();
            return others.Count == replicas.Count || (expendable is not null && (string?)group["stream"] == expendable)
                || (!(bool)group["moving"]! && others.Exists(static replica => (bool)replica!["voter"]!)
                    && others.TrueForAll(static replica => (string?)replica!["state"] == "ok"));
        }
    }

    /// <summary>
    /// Removes a server, or changes its mind half way, and returns whether it is gone; its disk is then empty. The asked server is held too, so that no request
    /// waits there and comes late.
    /// </summary>
    private async Task<bool> RemoveHeldAsync(Server server, Server asked)
    {
        var hasStopped = false;
        server.Removals++;
        server.Logged += WatchForStop;
        var patience = random.Pick("0", "1", "20", "20", "20");
        await hands.RunAsync(asked, ["cluster", "remove", server.Name, "--timeout", patience], random.Chance(0.15) ? random.Seconds(0.001, 0.5) : null);
        if (server.Machine.IsRunning && random.Chance(0.3))
        {
            hands.Workload.Tell($"kills {server} half way");
            await server.Machine.KillAsync();
        }

        server.Start();
        await PauseAsync();
        var (hadStopped, isGone) = (hasStopped, !await AdmitAsync(server, asked, mayBeGone: true));
        if (isGone)
        {
            await hands.RequireAsync("operator: a removed server never stops", () => $"{server}", () => Task.FromResult(!server.Machine.IsRunning));
            server.Machine.ReplaceDisk();
        }
        else if (hadStopped)
        {
            // The server stays away, and the operator's next step would cost the majority.
            World.Abandon("command: cluster add takes back a removal for which the server has already stopped", $"{server} at {asked}", World.Now);
        }

        World.Detach(server.Name, ForgetAsync());
        return isGone;

        void WatchForStop(string line)
        {
            if (line.Contains(Vacated, StringComparison.Ordinal))
            {
                hasStopped = true;
                World.Detach(server.Name, StartAgainAsync(server));
            }
        }

        // The end of a server that is gone is reported within a moment. One whose removal is taken back may learn of it only after the faults.
        async Task ForgetAsync()
        {
            do
            {
                await World.WaitAsync(0.2);
            }
            while (!isGone && Site.Troubles.AreBetween(World.Now - LateStopTime, World.Now));

            server.Logged -= WatchForStop;
            server.Removals--;
        }
    }

    /// <summary>
    /// Removes the former server for which an empty one waits. A new stream got its only copy there after the dry run, when that server was down, so it has
    /// acknowledged nothing, and the ledger needs no excuse.
    /// </summary>
    private Task RemoveFormerAsync(Server server, Server asked) => hands.RequireAsync(
        "operator: a lost server with an only copy is never removed",
        () => $"{server} at {asked}",
        async () => (bool?)(await hands.ReadAsync(server, "/bayou/cluster"))?["formed"] is { } isFormed
            && (isFormed || (await hands.RunAsync(asked, ["cluster", "remove", server.Name, "--no-wait"])).IsDone));

    /// <summary>A server that has handed everything over stops, also if its removal is taken back a moment later.</summary>
    private async Task StartAgainAsync(Server server)
    {
        for (var seconds = 0; seconds < 60 && server.Machine.IsRunning; seconds++)
        {
            await World.WaitAsync(1);
        }

        if (server.TryHold())
        {
            server.Release();
        }
    }

    /// <summary>A group that is stuck breaks the promises of whichever workload it belongs to.</summary>
    private async Task CheckHalvedAsync(Server asked, TimeSpan since)
    {
        List<JsonNode>? stuck = null;
        if (!await World.EventuallyAsync(async () => (stuck = (await hands.ReadGroupsAsync(asked))?.FindAll(IsStuck)) is []) && stuck is not null)
        {
            World.Abandon("group of two: never has a leader again, after the removal of a lost server was taken back", stuck[0].ToJsonString(), since);
        }

        bool IsStuck(JsonNode group) => _halved.Contains((long)group["group"]!) && group["leader"] is null && (bool)group["moving"]!;
    }

    /// <summary>Waits for a server with an empty disk, by either of the probes that the manual names.</summary>
    private async Task RejoinAsync(Server server, Server asked, string after)
    {
        hands.Workload.Tell($"starts {server} with an empty disk");
        var isRemoving = false;
        server.Logged += WatchForOnlyCopy;
        await InterruptAsync(server);
        var probe = random.Pick("/healthz", "/readyz");
        await hands.WaitForAsync(server, probe, after);
        if (probe == "/healthz" && await hands.ReadAsync(server, "/bayou/cluster") is { } page && !(bool)page["formed"]!
            && await hands.ReadAsync(server, probe) is not null && (bool?)(await hands.ReadAsync(server, "/bayou/cluster"))?["formed"] == false)
        {
            World.Ledger.Report("replaced server: /healthz is 200 before it has joined", $"{server}: {page.ToJsonString()}");
        }

        await hands.WaitForAsync(server, "/readyz", after);
        server.Logged -= WatchForOnlyCopy;
        await AdmitAsync(server, asked);
        World.Ledger.Count($"operations: {after}");

        void WatchForOnlyCopy(string line)
        {
            if (!isRemoving && line.Contains(OnlyCopy, StringComparison.Ordinal))
            {
                isRemoving = true;
                hands.Workload.Tell($"removes the former {server}, since the new one logs: {line}");
                World.Detach(server.Name, RemoveFormerAsync(server, asked));
            }
        }
    }
}
