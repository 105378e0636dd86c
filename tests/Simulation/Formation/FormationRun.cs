using Bayou.Simulation.Engine;
using Bayou.Simulation.Run;
using Bayou.Simulation.Swarm;

namespace Bayou.Simulation.Formation;

/// <summary>
/// One run in which routes form a cluster. Servers start in any order, some of them late and, in half of the runs, with the directory of a server that ran
/// alone. They are killed, renamed, paused and cut off, or lose a disk, while a client stores wherever a server says that it is ready.
/// </summary>
internal sealed class FormationRun
{
    private const string First = "first";

    private static readonly TimeSpan FaultsLast = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan FormWithin = TimeSpan.FromSeconds(60);

    /// <summary>A server repeats every 30 s why it waits.</summary>
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(32);

    private readonly SimulatedCluster _world;
    private readonly Random _random;
    private readonly RoutedServer[] _servers;

    /// <summary>The cluster that has acknowledged a message of each channel.</summary>
    private readonly SortedDictionary<string, Guid> _stored = new(StringComparer.Ordinal);
    private readonly HashSet<Guid> _oldClusters = [];
    private bool _isCalm;

    private FormationRun(SimulatedCluster world, Random random)
    {
        (_world, _random) = (world, random);
        var count = random.Next(6) switch { 0 => 2, 1 => 4, 2 => 5, _ => 3 };
        _servers = [.. Enumerable.Range(1, count).Select(number => new RoutedServer(world, $"n{number}", new Random(random.Next())))];
    }

    private EventLoop Loop => _world.Loop;

    /// <summary>Runs seeds; returns a line for each in which the servers have broken a rule.</summary>
    public static List<string> FailuresOf(int firstSeed, int seeds, TextWriter? output = null) =>
        [.. Enumerable.Range(firstSeed, seeds).AsParallel().AsOrdered().Select(seed => FailureOf(seed, output)).OfType<string>()];

    private static string? FailureOf(int seed, TextWriter? output)
    {
        var random = new Random(seed);
        using var world = new SimulatedCluster(SwarmPlan.Draw(random) with { Silos = [] }, random, new Trace(output));
        try
        {
            new FormationRun(world, random).Execute();
            return null;
        }
        catch (SimulationFailureException failure)
        {
            return $"form --first-seed {seed} --trace: {failure.Message}{(output is null ? string.Empty : $"\n{failure.InnerException}")}";
        }
    }

    private void Execute()
    {
        var old = _servers[..(_random.Next(8) switch { < 4 => 0, < 6 => 1, 6 => 2, _ => _servers.Length })];
        Array.ForEach(old, RunAlone);

        // Servers without data that do not see the old one in time form a cluster, and keep it once a client has used it.
        var isEager = _oldClusters.Count == 0 || _random.Next(2) == 0;
        foreach (var server in _servers)
        {
            Loop.Schedule(TimeSpan.FromSeconds(_random.NextDouble() * (_random.Next(3) == 0 ? 25 : 2)), () => server.Start(_servers.Length));
        }

        // A lost disk is a lost vote. Together with servers that are cut off it makes a second majority, in any system.
        if (_servers.Length > Math.Max(2, old.Length) && _random.Next(4) == 0)
        {
            Loop.Schedule(FaultsLast * _random.NextDouble(), () => LoseDisk(_servers[^1]));
        }
        else
        {
            Disturb(TimeSpan.FromSeconds(_random.Next(2) == 0 ? 2 : 10));
        }

        Watch(FaultsLast, isEager ? PublishAnywhere : static () => false);
        _isCalm = true;
        _world.Trace.Write("run", $"the faults end");
        _world.Network.Heal();
        Array.ForEach(_servers, server => server.Start(_servers.Length));
        Require(Watch(FormWithin, HasSettled), $"The servers have not settled within {FormWithin}.");
        Judge(isEager);
    }

    private void RunAlone(RoutedServer server)
    {
        server.Start(servers: 0);
        var isUsed = _random.Next(3) > 0;
        Require(Watch(FormWithin, () => server.IsReady && (!isUsed || Store(server, $"old.{server.Name}"))), $"{server.Name} stores nothing alone.");
        if (isUsed)
        {
            _oldClusters.Add(server.Cluster);
        }

        server.CutPower();
    }

    private void LoseDisk(RoutedServer server)
    {
        // A cluster of two outlives the loss of neither. Channels that were made while it was one get their third replica a moment later.
        var isSpare = _servers.Count(other => other.IsReady && other.Cluster == server.Cluster) > 2
            && _stored.Keys.All(channel => _servers.Count(other => other.IsReady && other.Holds(channel, First)) > 2);
        if (isSpare || server.Cluster == Guid.Empty)
        {
            server.LoseDisk();
            Loop.Schedule(TimeSpan.FromSeconds(1), () => server.Start(_servers.Length));
        }
    }

    private void Disturb(TimeSpan interval) => Loop.Schedule(_random.Exponential(interval), () =>
    {
        if (_isCalm)
        {
            return;
        }

        var (server, lasts) = (_servers[_random.Next(_servers.Length)], _random.Exponential(TimeSpan.FromSeconds(5)));
        switch (_random.Next(4))
        {
            case 0 when server.Process is { IsPaused: false } process:
                process.Pause();
                Loop.Schedule(lasts, () =>
                {
                    process.Resume();
                    server.QuietSince = Loop.Now;
                });
                break;
            case 1:
                Array.ForEach(_servers, other => Cut(server, other));
                Loop.Schedule(lasts, _world.Network.Heal);
                break;
            case > 1 and var kind when server.Process is not null:
                server.CutPower();
                server.Name += kind == 2 ? "r" : string.Empty;
                Loop.Schedule(lasts, () => server.Start(_servers.Length));
                break;
        }

        Disturb(interval);
    });

    private void Cut(RoutedServer one, RoutedServer other)
    {
        if (one != other)
        {
            _world.Network.Cut(one.Name, other.Name);
            _world.Network.Cut(other.Name, one.Name);
        }
    }

    /// <summary>Lets time pass until something is true, and checks meanwhile that no server waits without saying why.</summary>
    private bool Watch(TimeSpan limit, Func<bool> isDone)
    {
        for (var until = Loop.Now + limit; Loop.Now < until; Loop.RunUntil(Loop.Now + TimeSpan.FromMilliseconds(500)))
        {
            foreach (var server in _servers.Where(static server => server is { IsReady: false, Process.IsPaused: false }))
            {
                Require(Loop.Now - server.QuietSince <= LongestSilence, $"{server.Name} waits and does not say why.");
            }

            if (isDone())
            {
                return true;
            }
        }

        return false;
    }

    private bool PublishAnywhere()
    {
        if (_servers[_random.Next(_servers.Length)] is { IsReady: true } server)
        {
            Store(server, $"of.{server.Cluster:N}");
        }

        return false;
    }

    /// <summary>Publishes, unless the channel has an acknowledged message; returns whether it has.</summary>
    private bool Store(RoutedServer server, string channel)
    {
        var cluster = server.Cluster;
        if (!_stored.ContainsKey(channel))
        {
            server.Publish(channel, First, () => _stored[channel] = cluster);
        }

        return _stored.ContainsKey(channel);
    }

    /// <summary>All serve and know each other by their present names, and a cluster that is not the only one has channels and has named a rival.</summary>
    private bool HasSettled() => Array.TrueForAll(_servers, static server => server is { IsReady: true, Process.IsPaused: false })
        && _servers.GroupBy(static server => server.Cluster).All(cluster =>
            (cluster.Count() == 1 || cluster.All(server => cluster.Select(static member => member.Name).ToHashSet().IsSubsetOf(server.Members)))
            && (cluster.Count() == _servers.Length || cluster.Any(static server => server.HasNamedRival)));

    private void Judge(bool isEager)
    {
        var clusters = _servers.Select(static server => server.Cluster).ToHashSet();
        var founded = clusters.Concat(_stored.Values).Except(_oldClusters).Count();
        Require(founded <= (isEager ? 1 : 0), $"{founded} clusters were founded beside {_oldClusters.Count} with old directories.");
        foreach (var (channel, cluster) in _stored.ToList())
        {
            var members = _servers.Where(server => server.Cluster == cluster).ToList();
            Require(Watch(FormWithin, () => IsKept(members, channel)), $"{channel} is not on {Math.Min(3, members.Count)} servers of its cluster.");
        }

        foreach (var cluster in _servers.GroupBy(static server => server.Cluster))
        {
            Require(Watch(FormWithin, () => cluster.Any(server => Store(server, $"last.{cluster.Key:N}"))), $"Cluster {cluster.Key} stores nothing.");
        }
    }

    /// <summary>Publishes first, because the replicas of a sleeping channel catch up only when a client uses it.</summary>
    private static bool IsKept(List<RoutedServer> members, string channel)
    {
        members.ForEach(server => server.Publish(channel, "later", static () => { }));
        return members.Count > 0 && members.Count(server => server.Holds(channel, First)) >= Math.Min(3, members.Count);
    }

    private static void Require(bool isTrue, string otherwise)
    {
        if (!isTrue)
        {
            throw new SimulationFailureException(otherwise);
        }
    }
}
