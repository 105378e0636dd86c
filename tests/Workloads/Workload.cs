using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads;

/// <summary>
/// Clients, an operator or faults that take part in a world. Every class that derives from this one and takes a <see cref="Workloads.World"/> is in the draw.
/// All workloads go through each phase together, in the order of the methods here.
/// </summary>
public abstract class Workload
{
    private int _steps;
    private int _clients;

    protected Workload(World world)
    {
        World = world;
        Name = GetType().Name.Replace(nameof(Workload), "", StringComparison.Ordinal);
        Random = Draws.For(world.Options.Seed, Name);
    }

    public string Name { get; }

    public World World { get; }

    /// <summary>Its own random numbers.</summary>
    public Random Random { get; }

    public Ledger Ledger => World.Ledger;

    /// <summary>Whether the world's sites and accounts are what it needs.</summary>
    public virtual bool Fits => true;

    /// <summary>Share of the fitting worlds that have it.</summary>
    public virtual double Share => 0.3;

    /// <summary>Whether its checks hold only if nothing fails but what it breaks itself. A database then has no outages.</summary>
    public virtual bool NeedsCalm => false;

    /// <summary>Adds users and settings, before any server starts.</summary>
    public virtual void Configure()
    {
    }

    /// <summary>Makes its streams and clients while the servers come up, perhaps in turn. There are no faults yet.</summary>
    public virtual Task SetUpAsync() => Task.CompletedTask;

    /// <summary>Works until <see cref="World.IsStorming"/> ends, and then undoes at once what it has broken. Its receivers may stay at work.</summary>
    public abstract Task RunAsync();

    /// <summary>Waits for all that is owed, and reads what is stored. All faults are over, and all servers have been started.</summary>
    public virtual Task SettleAsync() => Task.CompletedTask;

    /// <summary>Does what needs all others to have settled, such as restoring the backups.</summary>
    public virtual Task FinishAsync() => Task.CompletedTask;

    /// <summary>Holds its streams and sessions in a restored backup against the ledger. It is called for the backups of all sites.</summary>
    public virtual Task CheckRestoredAsync(RestoredBackup backup) => Task.CompletedTask;

    /// <summary>
    /// Tells of an action that may matter to a failure, and returns whether to take it: shrinking leaves steps out. Draw the action's numbers before, so that
    /// the later steps stay the same.
    /// </summary>
    public bool Step(string action)
    {
        var step = $"{Name}#{++_steps}";
        if (World.Options.Without.Contains(step))
        {
            return false;
        }

        World.Story.Steps.Add(step);
        World.Story.Tell(step, action);
        return true;
    }

    public void Tell(string text) => World.Story.Tell(Name, text);

    /// <summary>Waits so many seconds on average, longer in a slow world; false, and at once, when the storm is over.</summary>
    public Task<bool> PauseAsync(double meanSeconds) =>
        World.WaitAsync(TimeSpan.FromSeconds(meanSeconds * World.Slowness * -Math.Log(1 - Random.NextDouble())), World.StormEnded);

    /// <summary>Runs work that lasts until <see cref="World.Ended"/>, such as a receiver. Its exception is a finding.</summary>
    public void Detach(Task work) => World.Detach(Name, work);

    /// <summary>Makes a client that connects to any process of a site, and again whenever it has lost its connection.</summary>
    public NatsClient Connect(Site site, Login login, string role) => Connect(() => site.Processes, login, role);

    /// <summary>Makes a client that keeps to some processes.</summary>
    public NatsClient Connect(Func<IReadOnlyList<Server>> servers, Login login, string role) =>
        new(World, NewClientName(role), servers, login, new Random(Random.Next()));

    /// <summary>Makes a client of the site's own JetStream.</summary>
    public JetStreamClient ConnectJetStream(Site site, Login login, string role) => new(Connect(site, login, role));

    /// <summary>A name that no other client of the world has.</summary>
    public string NewClientName(string role) => $"{Name}-{role}{++_clients}";
}
