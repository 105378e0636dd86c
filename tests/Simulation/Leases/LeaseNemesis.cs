using Bayou.Simulation.Network;
using Bayou.Simulation.Run;
using Bayou.Simulation.Swarm;

namespace Bayou.Simulation.Leases;

/// <summary>
/// Tries to have a new leader elected while the old one is still sure of itself. That takes several faults within tenths of a second, which faults at
/// independent times hardly ever are. So they come in episodes: an opening that is aimed at the leader, some random faults beside it, and a repair.
/// </summary>
internal sealed class LeaseNemesis(SimulatedCluster cluster, Random random)
{
    private bool _isOver;

    public void Start()
    {
        cluster.Network.Conditions = cluster.Plan.Network;
        foreach (var kind in ((FaultKind[])[FaultKind.SlowNetwork, FaultKind.ClockDrift]).Where(cluster.Plan.Has))
        {
            cluster.Statistics.Count(kind);
        }

        Begin();
    }

    public void Heal()
    {
        _isOver = true;
        cluster.Network.Conditions = NetworkConditions.Good;
        Repair();
    }

    private void Begin()
    {
        if (cluster.Machines.FirstOrDefault(LeaseClients.Leads) is not { } leader)
        {
            After(100, 100, Begin);
            return;
        }

        var voters = leader.Program!.ViewOf(LeaseClients.Bucket.Channel)!.Voters;
        Machine[] followers = [.. cluster.Machines.Where(machine => machine != leader && voters.Contains(machine.Name)).OrderBy(_ => random.Next())];
        Open(leader, followers);
        for (var more = random.Next(-2, 4); more > 0; more--)
        {
            After(0, 1500, () => Strike(random.Next(2) == 0 ? leader : Any(), Any()));
        }

        After(2000, 2800, () =>
        {
            Repair();
            After(300, 1200, Begin);
        });
    }

    private void Open(Machine leader, Machine[] followers)
    {
        switch (followers.Length == 0 ? 0 : random.Next(6))
        {
            case 0:
                // Voters that are new have promised nothing.
                Resize();
                cluster.Oracle.Moment = () => After(0, 20, () => RefuseIfChanged(leader, followers.Length + 1));
                break;
            case 1:
                // The successor learns of the transfer when the leader may have given it up.
                var stall = random.Next(1800);
                Pause(followers[0], stall);
                After(0, 50, () => Transfer(leader, followers[0]));
                After(stall - 20, stall, () => Cut(leader, random.Next(2) == 0 ? followers : followers[..1]));
                break;
            case 2:
                Transfer(leader, followers[0]);
                After(0, 3, () => Cut(leader, followers));
                break;
            case 3:
                // The lease rests on half of the followers, which then forget their leader.
                var half = followers[..((followers.Length + 1) / 2)];
                Cut(leader, followers[half.Length..]);
                After(500, 1200, () =>
                {
                    Cut(leader, half);
                    Array.ForEach(half, Restart);
                });
                break;
            case 4:
                Refuse(leader, followers);
                break;
            default:
                // The leader wakes up to answers from before its pause.
                var pause = random.Next(1500);
                Pause(leader, pause);
                After(0, pause, () => Array.ForEach(followers, follower => Clog(follower, leader)));
                break;
        }
    }

    private void Strike(Machine one, Machine other)
    {
        switch (random.Next(7))
        {
            case 0:
                Pause(one, random.Next(1500));
                break;
            case 1:
                Restart(one);
                break;
            case 2:
                Transfer(one, other);
                break;
            case 3:
                Clog(one, other);
                break;
            case 4:
                Clog(other, one);
                break;
            case 5:
                Cut(one, [other]);
                break;
            default:
                Resize();
                break;
        }
    }

    private void Repair()
    {
        cluster.Oracle.Moment = static () => { };
        cluster.Network.Heal();
        foreach (var machine in cluster.Machines)
        {
            machine.Process?.Resume();
            machine.Start();
        }
    }

    private void Transfer(Machine from, Machine to)
    {
        if (from != to && from.IsUp)
        {
            Note($"{from.Name} is to hand over to {to.Name}");
            from.Transfer(LeaseClients.Bucket.Channel, to.Name, isDone => cluster.Statistics.Count(isDone ? Happening.Transferred : Happening.TransferFailed));
        }
    }

    private void Resize()
    {
        var replicas = random.Next(4) switch { 0 => 1, 1 when cluster.Machines.Count == 5 => 5, _ => 3 };
        if (Any() is { IsUp: true } machine)
        {
            Note($"the bucket is to have {replicas} replicas");
            machine.UpdateStream(LeaseClients.SettingsWith(replicas), static _ => { });
        }
    }

    private void Pause(Machine machine, int milliseconds)
    {
        if (machine is { IsUp: true, Process: { IsPaused: false } process })
        {
            Note($"{machine.Name} stands still");
            process.Pause();
            After(milliseconds, milliseconds, process.Resume);
        }
    }

    private void Restart(Machine machine)
    {
        machine.Kill("killed");
        After(0, 50, machine.Start);
    }

    private void Clog(Machine from, Machine to)
    {
        Note($"frames from {from.Name} to {to.Name} are held back");
        cluster.Network.Clog(from.Name, to.Name, Between(0, 1500));
    }

    private void Cut(Machine one, Machine[] others)
    {
        foreach (var other in others.Where(other => other != one))
        {
            Note($"{one.Name} and {other.Name} are cut");
            cluster.Network.Cut(one.Name, other.Name);
            cluster.Network.Cut(other.Name, one.Name);
        }
    }

    /// <summary>Cuts as a firewall or a proxy does that refuses connections: to the others it looks as if the process had ended.</summary>
    private void Refuse(Machine one, Machine[] others)
    {
        Cut(one, others);
        foreach (var other in others.Where(other => other != one))
        {
            if (other.Program is { } program)
            {
                other.Process!.Execute(() => program.OnLinkDown(one.Name));
            }
        }
    }

    private void RefuseIfChanged(Machine leader, int voters)
    {
        if (leader.Program?.ViewOf(LeaseClients.Bucket.Channel) is { OutgoingVoters.Count: 0 } view && view.Voters.Count != voters)
        {
            Refuse(leader, [.. cluster.Machines]);
        }
    }

    private void Note(string what) => cluster.Trace.Write("nemesis", $"{what}");

    private Machine Any() => cluster.Machines[random.Next(cluster.Machines.Count)];

    private TimeSpan Between(int least, int most) => TimeSpan.FromMilliseconds(Math.Max(0, least + ((most - least) * random.NextDouble())));

    private void After(int least, int most, Action action) => cluster.Loop.Schedule(Between(least, most), () =>
    {
        if (!_isOver)
        {
            action();
        }
    });
}
