using System.Text.Json.Nodes;

namespace Bayou.Workloads.Sites;

/// <summary>One server, or one cluster with its gateway processes.</summary>
public sealed class Site(string name, SiteRole role)
{
    /// <summary>Raised when a backup of all its streams is asked for. It lasts only moments, in which clients should be busy.</summary>
    public event Action? BackupBegins;

    public string Name => name;

    public SiteRole Role => role;

    /// <summary>All its processes, each of which takes clients.</summary>
    public List<Server> Processes { get; } = [];

    /// <summary>The processes that have a store.</summary>
    public List<Server> Servers => Processes.FindAll(static server => !server.IsGateway);

    /// <summary>The servers that a workload may end: all, except in a soak.</summary>
    public List<Server> Mortals => Servers.FindAll(static server => !server.IsLasting);

    /// <summary>Whether all its processes may be started again in turn.</summary>
    public bool MayRestart => !Processes.Exists(static server => server.IsLasting);

    /// <summary>Settings that all its processes have.</summary>
    public JsonObject Settings { get; } = [];

    /// <summary>Short work that is awaited before such a backup, so that messages are under way when it begins.</summary>
    public List<Func<Task>> BeforeBackup { get; } = [];

    /// <summary>The encryption keys that a new one has replaced or is replacing, oldest first.</summary>
    public List<string> FormerKeys { get; } = [];

    /// <summary>Whether an operator signs its accounts, which takes the place of those of the world.</summary>
    public bool HasSignedAccounts { get; init; }

    public Troubles Troubles { get; init; } = new();

    /// <summary>The times in which a line to another site was faulty or turned off.</summary>
    public Troubles LineTroubles { get; } = new();

    /// <summary>The regions that the remotes of a leaf list.</summary>
    public List<Site> Hubs { get; } = [];

    /// <summary>The users as which a leaf logs in at its hubs.</summary>
    public Dictionary<Account, Login> HubLogins { get; } = [];

    /// <summary>Its share of the time that bytes take between it and another site.</summary>
    public TimeSpan Distance { get; set; }

    /// <summary>Whether it is a leaf of several servers whose remotes list several regions, so that its servers may end up at different ones.</summary>
    public bool SpansRegions => Hubs.Count > 1 && Processes.Count > 1;

    /// <summary>Whether an operator is in the middle of a procedure, such as a change of the key, beside which no other one is begun.</summary>
    public bool IsInMaintenance { get; set; }

    /// <summary>No new fault begins before this time, since one would turn the operator's next step into a loss that the manual admits.</summary>
    public TimeSpan SparedUntil { get; set; }

    /// <summary>Its JetStream domain. The regions share theirs, and have none in a world without leaves.</summary>
    public string? Domain => (string?)Settings["jetstream"]?["domain"];

    /// <summary>Cluster id for clients of NATS Streaming.</summary>
    public string StreamingId => (string)Settings["streaming"]!["cluster_id"]!;

    /// <summary>Replicas of a stream that is to outlive the loss of a server, where that is possible.</summary>
    public int Replicas => Servers.Count >= 3 ? 3 : 1;

    /// <summary>The <c>placement</c> that keeps a stream in this region; null where there is no other.</summary>
    public JsonObject? Placement => Settings.ContainsKey("gateway") ? new JsonObject { ["cluster"] = name } : null;

    /// <summary>The remote by which a leaf joins an account to its hub.</summary>
    public JsonObject RemoteOf(Account account) =>
        Settings["leafnodes"]!["remotes"]!.AsArray().Single(remote => ((string?)remote!["account"] ?? Account.GlobalName) == account.Name)!.AsObject();

    /// <summary>Writes the settings as they are now to all its processes, and has the running ones read them.</summary>
    public void Reload() => Processes.ForEach(static server => server.Reload());

    public void BeginBackup() => BackupBegins?.Invoke();

    public override string ToString() => name;
}

public enum SiteRole
{
    Region,
    Leaf,

    /// <summary>A server apart from all others, into which a backup is restored.</summary>
    Copy,
}
