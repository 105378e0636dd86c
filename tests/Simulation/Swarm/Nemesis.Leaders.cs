using Bayou.Records;
using Bayou.Simulation.Run;

namespace Bayou.Simulation.Swarm;

/// <summary>Faults that hit leaders.</summary>
internal sealed partial class Nemesis
{
    private static readonly TimeSpan RollingTimeout = TimeSpan.FromSeconds(6);

    /// <summary>Group of rolling isolation, and its leader that is to be cut off when it applies an entry.</summary>
    private GroupId? _watched;
    private Machine? _awaited;
    private int _reigns;

    private void OnElected(string silo, GroupId group)
    {
        var leader = cluster.Find(silo)!;
        if (Plan.Has(FaultKind.LeaderIsolation))
        {
            StrikeLeader(leader, random.Next(4));
        }

        if (Plan.Has(FaultKind.RollingIsolation) && group != GroupId.Metadata && group == (_watched ??= group))
        {
            Roll(leader);
        }
    }

    /// <summary>Cuts off a leader: its entries are then on no other replica, and when it comes back, others may have led.</summary>
    private void StrikeLeader(Machine leader, int how)
    {
        switch (how)
        {
            case 1:
                Isolate(leader);
                break;
            case 2:
                After(Soon(), () => Isolate(leader));
                break;
        }
    }

    /// <summary>Cuts off the next leader when the one before it is back, with the entries that it wrote alone.</summary>
    private void Roll(Machine leader)
    {
        cluster.Network.Heal();
        _awaited = null;
        var reign = ++_reigns;
        switch (random.Next(3))
        {
            case 0:
                CutOff(leader, reign);
                break;
            case 1:
                After(Soon(), () => CutOff(leader, reign));
                break;
            default:
                _awaited = leader;
                break;
        }
    }

    /// <summary>Cuts off a leader until another one is elected, or none is for long.</summary>
    private void CutOff(Machine leader, int reign)
    {
        if (_isOver || reign != _reigns)
        {
            return;
        }

        CutFromAll(leader, FaultKind.RollingIsolation);
        cluster.Loop.Schedule(RollingTimeout, () =>
        {
            if (reign == _reigns)
            {
                cluster.Network.Heal();
            }
        });
    }

    private void OnFirstApplied(string silo, GroupId group)
    {
        if (_awaited?.Name == silo && group == _watched)
        {
            CutOff(_awaited, _reigns);
            _awaited = null;
        }
    }

    private void Isolate(Machine machine)
    {
        if (!_isOver)
        {
            CutFromAll(machine, FaultKind.LeaderIsolation);
            HealLater(machine.Name);
        }
    }

    private void CutFromAll(Machine machine, FaultKind kind)
    {
        foreach (var other in cluster.Machines.Where(other => other != machine))
        {
            Cut(machine, other, isBothWays: true);
        }

        cluster.Statistics.Count(kind);
        cluster.Trace.Write("nemesis", $"{kind}: {machine.Name}");
    }
}
