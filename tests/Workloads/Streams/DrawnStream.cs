using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Streams;

/// <summary>A stream at a drawn site and account, with the settings that must make no difference to its clients drawn too.</summary>
internal sealed class DrawnStream
{
    private readonly Workload _workload;

    public DrawnStream(Workload workload, string name, DrawnStream? beside = null, Site? site = null)
    {
        var random = workload.Random;
        (_workload, Name, Root) = (workload, name, name.ToLowerInvariant());
        (Site, Account) = (site ?? beside?.Site ?? random.Pick(workload.World.Sites), beside?.Account ?? random.Pick(workload.World.Accounts));
        Owner = beside?.Owner ?? Connect("owner");
        Config = new JsonObject
        {
            ["name"] = name,
            ["subjects"] = new JsonArray($"{Root}.>"),
            ["num_replicas"] = Site.Replicas,
            ["placement"] = Site.Placement,
            ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
            ["compression"] = random.Pick("none", "s2"),
            ["storage"] = Site.Replicas > 1 && random.Chance(0.2) ? "memory" : "file",
            ["allow_direct"] = random.Chance(0.7),
        };
    }

    public string Name { get; }

    /// <summary>First token of its subjects.</summary>
    public string Root { get; }

    public Site Site { get; }

    public Account Account { get; }

    public JetStreamClient Owner { get; }

    public JsonObject Config { get; }

    public bool AllowsDirect => (bool)Config["allow_direct"]!;

    public JetStreamClient Connect(string role, Site? site = null) => _workload.ConnectJetStream(site ?? Site, Account.Owner, role);

    public Task CreateAsync()
    {
        _workload.Tell($"has at {Site} in {Account} {Config.ToJsonString()}");
        return Owner.CreateStreamAsync(Config);
    }

    /// <summary>Whether its site has had no troubles since a time, nor so shortly before it that they may still show.</summary>
    public bool IsCalmSince(TimeSpan time) => !Site.Troubles.AreBetween(time - TimeSpan.FromSeconds(15), _workload.World.Now);

    /// <summary>Waits for the requests that a server has held through the last fault.</summary>
    public Task RestAsync() => _workload.World.WaitAsync(IsCalmSince(_workload.World.Now) ? 1 : 10);

    /// <summary>Runs a check with a client of a restored backup, if that is of the stream's site.</summary>
    public async Task InBackupAsync(RestoredBackup backup, Func<JetStreamClient, Task> check)
    {
        if (backup.Original == Site)
        {
            var auditor = Connect("auditor", backup.Copy);
            await check(auditor);
            await auditor.Nats.CloseAsync();
        }
    }
}
