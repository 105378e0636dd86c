using System.Text.Json.Nodes;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Sites;

/// <summary>A server or gateway process of a site, with the supervisor that starts it again when it ends by itself.</summary>
public sealed class Server
{
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(1);

    private readonly World _world;

    internal Server(World world, Site site, string name, bool isGateway)
    {
        (_world, Site, IsGateway) = (world, site, isGateway);
        Machine = world.Stage.AddMachine(name);
        Machine.Logged = line => Logged?.Invoke(line);
        Machine.Died = OnDied;
    }

    /// <summary>Raised for each line of its log.</summary>
    public event Action<string>? Logged;

    public Site Site { get; }

    public IMachine Machine { get; }

    public string Name => Machine.Name;

    public bool IsGateway { get; }

    /// <summary>Settings of this process alone, which are merged over those of its site.</summary>
    public JsonObject Settings { get; } = [];

    /// <summary>Whether it must live through a soak, since only an old process shows a leak. It may be paused and reloaded, but no workload ends it.</summary>
    public bool IsLasting { get; internal set; }

    /// <summary>Whether a workload has taken it with <see cref="TryHold"/>.</summary>
    public bool IsHeld { get; private set; }

    /// <summary>The reason to end by itself that its holder has given it. Any other end is a finding, unless it has <see cref="Removals"/>.</summary>
    public EndReason MayEndBy { get; set; }

    /// <summary>Removals that an operator has asked for and that can still stop it. They may outlast the operator's hold.</summary>
    public int Removals { get; set; }

    /// <summary>The options by which a command reaches it as the administrator: at its client port if that has TLS, else at its monitoring port.</summary>
    public string[] AdminOptions => _world.Tls is { } tls && tls.Encrypts(Port.Clients)
        ? ["--server", $"tls://{_world.System.Owner.InUrl}{AddressOf(Port.Clients)}", .. tls.CommandOptions]
        : ["--server", $"http://{_world.System.Owner.InUrl}{AddressOf(Port.Monitoring)}"];

    /// <summary><c>host:port</c> by which others reach a port.</summary>
    public string AddressOf(Port port) => $"{Machine.Host}:{Machine.NumberOf(port)}";

    /// <summary><c>address:port</c> for a <c>listen</c> setting.</summary>
    public string ListenOf(Port port) => $"{Machine.Address}:{Machine.NumberOf(port)}";

    /// <summary>The time that bytes take between it and another process, without a fault.</summary>
    public TimeSpan DelayTo(Server other) => TimeSpan.FromMicroseconds(100) + (other.Site == Site ? TimeSpan.Zero : Site.Distance + other.Site.Distance);

    /// <summary>Takes the sole right to stop, start or pause it; false if another workload has that.</summary>
    public bool TryHold()
    {
        if (IsHeld)
        {
            return false;
        }

        Site.Troubles.Begin(_world.Now);
        return IsHeld = true;
    }

    /// <summary>Gives the right back, and starts the server if it is down.</summary>
    public void Release()
    {
        Site.Troubles.End(_world.Now);
        (IsHeld, MayEndBy) = (false, EndReason.None);
        Start();
    }

    /// <summary>Writes its configuration file from the settings as they are now.</summary>
    public void WriteConfiguration()
    {
        var file = new JsonObject();
        foreach (var account in _world.Accounts.Append(_world.System).Where(account => !account.IsGlobal && !Site.HasSignedAccounts))
        {
            file.Block("accounts").Block(account.Name).Merge(account.Settings);
        }

        file.Merge(Site.Settings).Merge(Settings);
        _world.Tls?.AddTo(file);
        Machine.Configuration = file.ToText();
        _world.Usage.NoteSettings(file);
    }

    /// <summary>Starts it with the settings as they are now, unless it runs.</summary>
    public void Start()
    {
        if (!Machine.IsRunning)
        {
            WriteConfiguration();
            Machine.Start();
        }
    }

    public void Reload()
    {
        WriteConfiguration();
        if (Machine.IsRunning)
        {
            Machine.Reload();
        }
    }

    public override string ToString() => Name;

    private void OnDied(string reason)
    {
        _world.Story.Tell(Name, $"ends by itself: {reason}");
        if (!LogWatch.Explains(MayEndBy, reason) && !(Removals > 0 && LogWatch.Explains(EndReason.Removal, reason)))
        {
            _world.Ledger.Report($"server: ends by itself, {LogWatch.KindOf(reason)}", $"{Name}: {reason}");
        }

        _world.Detach(Name, RestartAsync());
    }

    private async Task RestartAsync()
    {
        if (await _world.WaitAsync(RestartPause, _world.Ended) && !IsHeld && Site.Processes.Contains(this))
        {
            Start();
        }
    }
}
