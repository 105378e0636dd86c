using Bayou.Raft;
using Bayou.Replication.Peers;

namespace Bayou.Replication;

/// <summary>Transfer of leadership from a live leader to another replica.</summary>
internal sealed partial class Replica
{
    private long _nextWay;
    private Departure _departure;

    /// <summary>The leader's progress in preparing for a transfer.</summary>
    private enum Departure
    {
        None,
        Leaving,
        HasLeft,
    }

    /// <summary>
    /// Called on the leader before another replica takes over, to stop the deliveries that run beside it. Completes when their state is in the log, since the
    /// next leader goes on from there.
    /// </summary>
    public Func<Task> Leaving { get; set; } = static () => Task.CompletedTask;

    /// <summary>Called on the leader when no replica has taken over after <see cref="Leaving"/>.</summary>
    public Action Staying { get; set; } = static () => { };

    /// <summary>Silos that could take over: where the group sleeps, every member has the whole log; else the leader knows who is up to date.</summary>
    public IEnumerable<SiloNumber> Successors => Membership.Voters
        .Where(voter => voter != Id.Value && Node?.IsCaughtUp(voter) != false)
        .Select(static voter => new ReplicaId(voter).Silo);

    /// <summary>
    /// As the leader, on a silo that is short of space: transfers leadership to a silo that may lead. Tried only now and then, so that the group goes on here
    /// if no replica takes over. The transfer begins at once, since publishes that would be refused here wait for it.
    /// </summary>
    public void MakeWay()
    {
        var now = _services.Now;
        if (now < _nextWay)
        {
            return;
        }

        _nextWay = now + _services.Options.LeaderProbation.Ticks;
        var loads = _services.Loads.Current(now);
        if (Successors.Where(loads.ContainsKey).OrderBy(silo => (loads[silo], silo)).FirstOrDefault() is var silo && silo != SiloNumber.None)
        {
            Wake().Node.TransferLeadership(VoterOn(silo));
        }
    }

    /// <summary>As the leader: transfers leadership to another voter, if one can take over.</summary>
    public void HandOver() => HandOver(static node => node.TryTransferLeadership(out _));

    /// <summary>As the leader: transfers leadership to the voter on a silo.</summary>
    public void HandOverTo(SiloNumber silo) => HandOver(node => node.TransferLeadership(VoterOn(silo)));

    /// <summary>As the leader: begins a transfer once <c>Leaving</c> has completed. Called again meanwhile, it does nothing.</summary>
    public void HandOver(Action<RaftNode> transfer)
    {
        if (_isLeading && _departure == Departure.None)
        {
            var left = Leaving();
            _departure = left.IsCompleted ? Departure.HasLeft : Departure.Leaving;
            if (!left.IsCompleted)
            {
                _services.Scheduler.RunLong(() => HandOverAfterAsync(left, transfer));
            }
        }

        if (_departure != Departure.Leaving)
        {
            transfer(Wake().Node);
        }
    }

    private async Task HandOverAfterAsync(Task left, Action<RaftNode> transfer)
    {
        await left;
        Post(new WorkerAction(worker =>
        {
            if (_departure == Departure.Leaving)
            {
                _departure = Departure.HasLeft;
                transfer(Wake().Node);
                worker.Touch(this);
            }
        }));
    }

    /// <summary>Cancels the hand-over if the successor has not taken over in time, or there is none.</summary>
    private void StayIfNoSuccessor(RaftNode node)
    {
        if (_departure == Departure.HasLeft && node.TransferTarget == 0)
        {
            _departure = Departure.None;
            Guard(Staying, static staying => staying());
        }
    }

    private ulong VoterOn(SiloNumber silo) => Membership.VoterOn(silo)?.Value ?? 0;
}
