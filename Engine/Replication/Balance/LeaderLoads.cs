using Bayou.Replication.Peers;

namespace Bayou.Replication.Balance;

/// <summary>
/// How many groups the other silos lead, as they report it. A silo counts only after it has said for the probation time that it may lead, which leaves out new
/// and exempt silos. Pure: time is an argument, in ticks of 100 ns from any fixed origin. Any thread.
/// </summary>
internal sealed class LeaderLoads(TimeSpan probation)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<SiloNumber, Load> _loads = [];

    /// <summary>Whether another silo says that it may lead, for however short a time. It does so only once it serves clients.</summary>
    public bool HasAny
    {
        get
        {
            lock (_gate)
            {
                return _loads.Count > 0;
            }
        }
    }

    /// <summary>Records how many groups a silo leads, and whether it may lead.</summary>
    public void OnHeartbeat(SiloNumber silo, int led, bool mayLead, long now)
    {
        lock (_gate)
        {
            if (!mayLead)
            {
                _loads.Remove(silo);
            }
            else
            {
                _loads[silo] = new Load(led, _loads.TryGetValue(silo, out var known) ? known.Since : now);
            }
        }
    }

    /// <summary>Forgets the load that a silo reported, because it is taken for dead or has restarted.</summary>
    public void Forget(SiloNumber silo)
    {
        lock (_gate)
        {
            _loads.Remove(silo);
        }
    }

    /// <summary>Loads of the silos that may be given groups.</summary>
    public Dictionary<SiloNumber, int> Current(long now)
    {
        lock (_gate)
        {
            return _loads.Where(pair => now - pair.Value.Since >= probation.Ticks).ToDictionary(pair => pair.Key, pair => pair.Value.Led);
        }
    }

    private readonly record struct Load(int Led, long Since);
}
