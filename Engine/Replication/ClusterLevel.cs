using Bayou.Replication.Peers;

namespace Bayou.Replication;

/// <summary>
/// Tracks which formats the cluster may use, so that servers of several builds can form one cluster. Each level includes all earlier levels; level 1 is what
/// the first release writes. A level comes into force in this order:
/// <list type="number">
/// <item>A client uses a feature that needs the level. It is refused unless all silos are alive and say in their heartbeats that they know the level.</item>
/// <item>The silo that was asked closes its store to servers that do not know the level, and says so in its heartbeats. Each silo that hears it does the
/// same.</item>
/// <item>Once all silos have said so, the metadata leader writes the level into the metadata log. That entry puts the level in force.</item>
/// </list>
/// So nothing of a level is written, not even that entry, while a server that cannot read it could come back. Pure, apart from the lock. Any thread.
/// </summary>
/// <param name="known">The newest level that this server knows.</param>
/// <param name="required">The level that a server has to know to open the store of this silo.</param>
internal sealed class ClusterLevel(int known, int required)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<SiloNumber, (int Known, int Required)> _others = [];
    private volatile int _required = required;
    private volatile int _inForce = 1;

    /// <summary>The newest level that this server knows.</summary>
    public int Known => known;

    /// <summary>The level that a server has to know to open the store of this silo.</summary>
    public int Required
    {
        get => _required;
        set => _required = value;
    }

    /// <summary>Formats up to this level may be written, according to the metadata applied on this silo.</summary>
    public int InForce
    {
        get => _inForce;
        set => _inForce = value;
    }

    /// <summary>The level that this silo's store should require: the highest that any silo's store requires and this server knows.</summary>
    public int Wanted
    {
        get
        {
            lock (_gate)
            {
                return _others.Values.Select(static other => other.Required).Where(level => level <= known).Append(Required).Max();
            }
        }
    }

    /// <summary>Records the level that a silo knows and the level that its store requires; the first release reports neither. True if they changed.</summary>
    public bool OnHeartbeat(SiloNumber silo, uint known, uint required)
    {
        var said = (Math.Max(1, (int)known), Math.Max(1, (int)required));
        lock (_gate)
        {
            var isNews = !_others.TryGetValue(silo, out var before) || before != said;
            _others[silo] = said;
            return isNews;
        }
    }

    /// <summary>Forgets the levels of a silo that has restarted, maybe with another build: it will report them again.</summary>
    public void Forget(SiloNumber silo)
    {
        lock (_gate)
        {
            _others.Remove(silo);
        }
    }

    /// <summary>The newest level that a silo knows; null if it has not said that since it was started.</summary>
    public int? KnownBy(SiloNumber silo)
    {
        lock (_gate)
        {
            return _others.TryGetValue(silo, out var other) ? other.Known : null;
        }
    }

    /// <summary>The newest level that all of these silos know, as far as they have said it.</summary>
    public int KnownByAll(IEnumerable<SiloNumber> silos) => silos.Select(silo => KnownBy(silo) ?? known).Append(known).Min();

    /// <summary>The lowest level that the store of any of these silos requires.</summary>
    public int RequiredByAll(IEnumerable<SiloNumber> silos, SiloNumber own)
    {
        lock (_gate)
        {
            return silos.Min(silo => silo == own ? Required : _others.TryGetValue(silo, out var other) ? other.Required : 1);
        }
    }

    /// <summary>Why a level cannot come into force now, given the other silos of the cluster; null if it can.</summary>
    public string? ObstacleTo(int level, IEnumerable<(SiloNumber Silo, string Name, bool IsAlive)> others)
    {
        if (level > known)
        {
            return $"This server does not know formats of level {level}. Upgrade it first.";
        }

        foreach (var (silo, name, isAlive) in others)
        {
            if (!isAlive || KnownBy(silo) is not { } newest)
            {
                return $"Server {name} is away, and may come back as one that does not know formats of level {level}. Start it, or remove it from the cluster.";
            }

            if (newest < level)
            {
                return $"Server {name} does not know formats of level {level}. Upgrade it first.";
            }
        }

        return null;
    }
}
