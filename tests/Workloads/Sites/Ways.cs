using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Sites;

/// <summary>The routes, leaves and lines of some sites, from the beginning of the storm on. Core NATS loses nothing while they are quiet.</summary>
internal sealed class Ways
{
    /// <summary>Servers need so long to agree on the ways after a connection has come or gone.</summary>
    public static readonly TimeSpan Unrest = TimeSpan.FromSeconds(2);

    /// <summary>The server that was started last has its connections within this time.</summary>
    private static readonly TimeSpan Start = TimeSpan.FromSeconds(5);

    /// <summary>Connections are made again, and leaders are found, within this time after a fault. A region may back off for half a minute.</summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(45);

    private static readonly string[] SignsOfChange = ["connection created", "connection closed", "gateway connection"];

    private readonly Workload _workload;
    private readonly List<Site> _sites;
    private TimeSpan _restlessUntil;

    public Ways(Workload workload, IEnumerable<Site> sites)
    {
        (_workload, _sites, _restlessUntil) = (workload, [.. sites], workload.World.Now + Start);
        _sites.ForEach(site => site.Processes.ForEach(server => server.Logged += ReadLog));
    }

    private World World => _workload.World;

    public static bool TellsOfChange(string line) => Array.Exists(SignsOfChange, sign => line.Contains(sign, StringComparison.Ordinal));

    /// <summary>Notes a change that no log shows.</summary>
    public void Stir() => StirFor(Unrest);

    /// <summary>Calls back soon, if the ways have been quiet around a message that is published now.</summary>
    public void IfQuiet(Message message, Action owe)
    {
        _workload.Detach(WaitAsync());

        async Task WaitAsync()
        {
            await World.WaitAsync(Unrest.TotalSeconds);
            var (from, to) = (message.SentAt - Recovery, World.Now);
            if (_restlessUntil < message.SentAt
                && !_sites.Exists(site => site.Troubles.AreBetween(from, to) || (_sites.Count > 1 && site.LineTroubles.AreBetween(from, to))))
            {
                owe();
            }
        }
    }

    /// <summary>Whether a client has had its connection since the servers could know of its subscriptions, before a message was published.</summary>
    public static bool WasThere(NatsClient client, Message message) => client.Server is not null && client.ConnectedAt < message.SentAt - Unrest;

    private void StirFor(TimeSpan time) => _restlessUntil = World.Now + time > _restlessUntil ? World.Now + time : _restlessUntil;

    private void ReadLog(string line)
    {
        if (TellsOfChange(line) && !line.Contains("Client connection", StringComparison.Ordinal))
        {
            StirFor(line.Contains("closed", StringComparison.Ordinal) ? Recovery : Unrest);
        }
    }
}
