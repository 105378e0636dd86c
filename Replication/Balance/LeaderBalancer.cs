using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Replication.Balance;

/// <summary>
/// Spreads leadership over the silos, as <see cref="LeaderBalance"/> plans: from time to time this silo gives up some of what it leads
/// above its share, and without pause all of it if it is to lead nothing, has no room for messages, or was late. Groups that it has led for a short while
/// stay, so that what was just elected or transferred does not move again at once.
/// </summary>
/// <param name="services">What the replicas share.</param>
/// <param name="workers">Run the replicas.</param>
/// <param name="onSpace">Called when the disk has no more room for messages, and when it has.</param>
internal sealed class LeaderBalancer(ReplicaServices services, IReadOnlyList<ReplicaWorker> workers, Action<bool> onSpace)
{
    /// <summary>Groups that an exempt silo gives up at a time.</summary>
    private const int ExemptBatch = 50;

    /// <summary>Share of many groups too many that goes at a time, rather than the few that are given up otherwise.</summary>
    private const int Part = 20;

    private long _nextRound;
    private long _lateUntil = long.MinValue;
    private int _round;
    private volatile bool _isAccepting;
    private volatile bool _isExempt;
    private volatile bool _isShort;

    /// <summary>This silo is to lead nothing, as the metadata says.</summary>
    public bool IsExempt
    {
        get => _isExempt;
        set => _isExempt = value;
    }

    /// <summary>Others may give this silo groups to lead.</summary>
    public bool MayLead => _isAccepting && !LeadsNothing;

    private bool LeadsNothing => _isExempt || _isShort || services.Now < Volatile.Read(ref _lateUntil);

    /// <summary>This silo can serve what it leads.</summary>
    public void Accept() => _isAccepting = true;

    /// <summary>This silo is about to stop.</summary>
    public void Refuse() => _isAccepting = false;

    /// <summary>This silo was late, and may well be so again.</summary>
    public void OnLate(long now) => Volatile.Write(ref _lateUntil, now + services.Options.LatePause.Ticks);

    public void OnHeartbeat(SiloNumber from, Peers.Wire.Heartbeat heartbeat) =>
        services.Loads.OnHeartbeat(from, (int)heartbeat.Led, heartbeat.MayLead, services.Now);

    public void Forget(SiloNumber silo) => services.Loads.Forget(silo);

    /// <summary>A unit of time has passed. One worker at a time gives up what is too much. Any thread, one at a time.</summary>
    public void Tick(long now)
    {
        if (now < _nextRound || services.Peers.Current.Own == SiloNumber.None || (!_isAccepting && !_isExempt))
        {
            return;
        }

        _nextRound = now + services.Options.LeaderRound.Ticks;
        if (services.Store.IsShortOfSpace != _isShort)
        {
            _isShort = !_isShort;
            onSpace(!_isShort);
        }

        var own = services.Peers.Current.Own;
        var led = services.Loads.Current(now);
        if (!LeadsNothing)
        {
            led[own] = services.Led.Value;
        }

        var surplus = LeaderBalance.Surplus(own, led);
        if (surplus > 0)
        {
            var worker = workers[_round++ % workers.Count];
            var limit = LeadsNothing ? ExemptBatch : Math.Max(services.Options.LeaderMoves, surplus / Part);
            worker.Post(new WorkerAction(onWorker => GiveUp(onWorker, own, led, limit, now)));
        }
    }

    private void GiveUp(ReplicaWorker worker, SiloNumber own, IReadOnlyDictionary<SiloNumber, int> led, int limit, long now)
    {
        var groups = worker.Led()
            .Where(replica => LeadsNothing || (replica.Group != GroupId.Metadata && now - replica.LeadingSince >= services.Options.LeaderProbation.Ticks))
            .Select(replica => new LedGroup(replica.Group, [.. replica.Successors]));
        foreach (var transfer in LeaderBalance.Plan(own, led, groups, limit))
        {
            var replica = worker.Find(transfer.Group)!;
            replica.HandOverTo(transfer.Target);
            worker.Touch(replica);
        }
    }
}
