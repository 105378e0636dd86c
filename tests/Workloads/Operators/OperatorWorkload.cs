using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Operators;

/// <summary>An operator who looks after one site by the manual, one procedure at a time, while all else goes on. A world has only some kinds.</summary>
public sealed class OperatorWorkload(World world) : Workload(world)
{
    private const int MostProcesses = 7;

    private SiteOperator _hands = null!;
    private Login? _user;

    public override double Share => 0.35;

    private Site Site => _hands.Site;

    public override void Configure()
    {
        var largest = World.Sites.MaxBy(static site => site.Servers.Count)!;
        _hands = new SiteOperator(this, Random.Chance(0.7) || World.Options.IsSoak ? largest : Random.Pick(World.Sites));
        _user = World.HasAccounts ? Random.Pick(World.Accounts).AddUser("changing-user") : null;

        // Each server is a zone, so that the streams of other workloads may have a replica on all.
        if (Site.Servers.Count >= 3 && Random.Chance(0.25))
        {
            Site.Settings.Block("jetstream")["unique_tag"] = "az:";
            foreach (var (index, server) in Site.Servers.Index())
            {
                server.Settings.List("server_tags").Add($"az:{index + 1}");
            }

            Tell($"has zones at {Site}");
        }
    }

    public override async Task RunAsync()
    {
        var procedures = ListProcedures();
        var chosen = procedures.FindAll(_ => Random.Chance(0.3) || World.Options.IsSoak);
        chosen.Add(Random.Pick(procedures));
        while (await PauseAsync(3))
        {
            var ((name, run), random) = (Random.Pick(chosen), new Random(Random.Next()));
            var server = random.Pick(Site.Mortals);
            if (Step(name.Replace("SERVER", server.Name, StringComparison.Ordinal)))
            {
                await run(server, random);
            }
        }
    }

    private List<(string Name, Func<Server, Random, Task> Run)> ListProcedures()
    {
        var restarted = Site.MayRestart ? _hands : new SiteOperator(this, Random.Pick(World.Sites.FindAll(static site => site.MayRestart)));
        List<(string, Func<Server, Random, Task>)> all =
        [
            ($"changes the key of {restarted.Site}", (_, _) => this.ChangeKeyAsync(restarted.Site)),
            ($"restarts {restarted.Site} in turn", (_, _) => restarted.MaintainAsync(() => restarted.RestartEachAsync())),
        ];
        Add("edits the settings of SERVER", (server, random) => new SettingsEdits(_hands, random).EditAsync(server));
        Add("mistypes the settings of SERVER", (server, random) => new SettingsEdits(_hands, random).MistypeAsync(server));
        if (_user is not null)
        {
            Add("changes the password of a user", (_, _) => new PasswordChanges(_hands).ChangeForUserAsync(_user));
        }

        if (Site.Servers.Count > 1)
        {
            Add($"changes the password of the routes of {Site}", (_, _) => new PasswordChanges(_hands).ChangeForRoutesAsync());
            Add("moves leaders to SERVER", TransferAsync);
        }

        if (Site.Servers.Count >= 3)
        {
            Add("drains SERVER", (server, random) => new ClusterChanges(_hands, random).DrainAsync(server));
            Add($"balances {Site}", (_, random) => new ClusterChanges(_hands, random).BalanceAsync());
            Add("removes SERVER", (server, random) => new ClusterChanges(_hands, random).RemoveAsync(server));
            Add("loses and removes SERVER", (server, random) => new ClusterChanges(_hands, random).ReplaceDiskAsync(server, isRemoved: true));
            Add("replaces the disk of SERVER", (server, random) => new ClusterChanges(_hands, random).ReplaceDiskAsync(server, isRemoved: false));
            Add($"adds a server to {Site}, if there is room", (_, random) =>
                !World.Options.IsSoak && Site.Servers.Count < 5 && World.Sites.Sum(static site => site.Processes.Count) < MostProcesses
                    ? new ClusterChanges(_hands, random).AddServerAsync()
                    : Task.CompletedTask);
        }

        return all;

        void Add(string name, Func<Server, Random, Task> run) => all.Add((name, (server, random) => _hands.MaintainAsync(() => run(server, random))));
    }

    private async Task TransferAsync(Server server, Random random)
    {
        var groups = await _hands.ReadGroupsAsync(server) ?? [];
        foreach (var group in groups.Where(_ => random.Chance(0.5)).Take(4))
        {
            await _hands.RunAsync(random.Pick(Site.Servers), ["cluster", "transfer", $"{group["group"]}", "--to", server.Name]);
        }

        await _hands.RunAsync(server, ["cluster", random.Pick("status", "groups")]);
    }
}
