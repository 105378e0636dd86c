using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Replication.Balance;

/// <summary>
/// Spreads leadership over the silos, as <see cref="LeaderBalance"/> plans. From time to time this silo gives up some of the groups that it leads above its
/// share; it gives up all of them without pause if it is exempt, has no room for messages, or was late. Recently elected or transferred groups stay, so that
/// they do not move again at once.
/// </summary>
/// <param name="services">The services that the replicas share.</param>
/// <param name="workers">Run the replicas.</param>
/// <param name="onSpace">Called with false when the disk runs out of room for messages, and with true when it has room again.</param>
internal sealed class LeaderBalancer(ReplicaServices services, IReadOnlyList<ReplicaWorker> workers, Action<bool> onSpace)
{
    /// <summary>Groups that an exempt silo gives up at a time.</summary>
    private const int ExemptBatch = 50;

    /// <summary>Divisor of a large surplus: one part in so many is given up per round, if that is more than the usual few groups.</summary>
    private const int Part = 20;

    private long _nextRound;
    private long _lateUntil = long.MinValue;
    private int _round;
    private volatile bool _isAccepting;
    private volatile bool _isExempt;
    private volatile bool _isShort;

    /// <summary>Whether the metadata says that this silo is to lead no groups.</summary>
    public bool IsExempt
    {
        get => _isExempt;
        set => _isExempt = value;
    }

    /// <summary>Whether other silos may give this silo groups to lead.</summary>
    public bool MayLead => _isAccepting && !LeadsNothing;

    private bool LeadsNothing => _isExempt || _isShort || services.Now < Volatile.Read(ref _lateUntil);

    /// <summary>Starts accepting leadership: this silo can now serve the groups that it leads.</summary>
    public void Accept() => _isAccepting = true;

    /// <summary>Stops accepting leadership, because this silo is about to stop.</summary>
    public void Refuse() => _isAccepting = false;

    /// <summary>Makes this silo lead nothing for a while: its tick came late, and may well do so again.</summary>
    public void OnLate(long now) => Volatile.Write(ref _lateUntil, now + services.Options.LatePause.Ticks);

    public void OnHeartbeat(SiloNumber from, Peers.Wire.Heartbeat heartbeat) =>
        services.Loads.OnHeartbeat(from, (int)heartbeat.Led, heartbeat.MayLead, services.Now);

    public void Forget(SiloNumber silo) => services.Loads.Forget(silo);

    /// <summary>Once per round, lets the next worker in turn give up surplus groups. Any thread, one at a time.</summary>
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
