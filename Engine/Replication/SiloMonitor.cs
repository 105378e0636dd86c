using Bayou.Links;
using Bayou.Records;
using Bayou.Replication.Balance;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;

namespace Bayou.Replication;

/// <summary>
/// Sends this silo's heartbeats, and tells the local groups when another silo is dead. Heartbeats are silo to silo, so their number does not grow with the
/// number of groups. They are sent only while workers and journal make progress: a silo that cannot write must not keep its leaderships.
/// </summary>
internal sealed class SiloMonitor(ReplicaServices services, IReadOnlyList<ReplicaWorker> workers, LeaderBalancer balance, Action<TimeSpan> onLate)
{
    /// <summary>Ticks that a worker may be behind.</summary>
    private const int MaxLag = 3;

    /// <summary>For each worker, the newest tick that had come when it ended its last one.</summary>
    private readonly long[] _handled = new long[workers.Count];
    private long _ticks;
    private long _tickedAt;

    /// <summary>Suspects silent silos, ticks the workers and the balancer, and sends heartbeats. Any thread, one at a time.</summary>
    public void Tick()
    {
        var tick = Interlocked.Increment(ref _ticks);
        var now = services.Now;
        NoticeLateness(now);
        var suspects = services.Liveness.Suspect(now);
        foreach (var worker in workers)
        {
            // A tick visits every group that is awake, which can take too long for the thread of a socket.
            worker.Post(new WorkerAction(onWorker => TickWorker(onWorker, tick, now, suspects), mayBlock: true, mayOvertake: true));
        }

        foreach (var silo in suspects)
        {
            balance.Forget(silo);
            services.Observer.OnSuspected(silo);
        }

        balance.Tick(now);
        if (IsMakingProgress(tick))
        {
            workers[0].Post(new WorkerAction(SendHeartbeats, mayOvertake: true));
        }
    }

    public void OnHeartbeat(SiloNumber from, Heartbeat heartbeat)
    {
        services.Lagging.OnHeartbeat(from, heartbeat, workers, services.Now);
        services.Liveness.OnSent(from, heartbeat.Sent);
        services.Liveness.OnClock(from, new TimeSpan((heartbeat.WallClock - WallClock) / 100));
        balance.OnHeartbeat(from, heartbeat);
        services.Room.OnHeartbeat(from, heartbeat);
        foreach (var group in services.Stopped.OnHeartbeat(from, heartbeat.Stopped))
        {
            Post(worker => worker.Find(group)?.OnPeerStopped(from));
        }
    }

    /// <summary>Takes a peer for dead whose link broke and which refuses a new connection. True if it was alive until now.</summary>
    public bool OnLinkDown(string peer)
    {
        var isNews = false;
        foreach (var (silo, identity) in services.Peers.Current.Silos)
        {
            if (identity.Name == peer && services.Liveness.OnLinkDown(silo))
            {
                isNews = true;
                balance.Forget(silo);
                services.Observer.OnSuspected(silo);
                Post(worker => worker.OnSiloLost(silo));
            }
        }

        return isNews;
    }

    public void OnSiloRestarted(SiloNumber silo)
    {
        balance.Forget(silo);
        Post(worker => worker.OnSiloRestarted(silo));
    }

    private long WallClock => UnixTime.ToNanoseconds(services.Time.GetUtcNow());

    private void TickWorker(ReplicaWorker worker, long tick, long now, IReadOnlyList<SiloNumber> suspects)
    {
        foreach (var silo in suspects)
        {
            worker.OnSiloLost(silo);
        }

        // With thousands of groups awake a tick can outlast its period. Ticks that came meanwhile would pile up, and leave no time for other work.
        if (tick > _handled[worker.Number])
        {
            worker.Tick(now, services.Options.WakesPerTick);
            Volatile.Write(ref _handled[worker.Number], Volatile.Read(ref _ticks));
        }
    }

    /// <summary>A late tick means that this process was starved of processor time, or was paused.</summary>
    private void NoticeLateness(long now)
    {
        var lateness = new TimeSpan(now - Interlocked.Exchange(ref _tickedAt, now)) - services.Options.Tick;
        if (_ticks == 1 || lateness < services.Options.Tick)
        {
            return;
        }

        services.Liveness.Excuse(lateness, now);
        if (lateness >= services.Options.LateAfter)
        {
            balance.OnLate(now);
            onLate(lateness);
        }
    }

    private bool IsMakingProgress(long tick) =>
        _handled.All(handled => tick - handled <= MaxLag) && !services.Store.IsStalled(services.Options.SuspectAfter);

    private void SendHeartbeats(ReplicaWorker worker)
    {
        var current = services.Peers.Current;
        foreach (var silo in current.Silos.Keys.Where(silo => silo != current.Own).Order())
        {
            var heartbeat = new Heartbeat
            {
                WallClock = WallClock,
                Led = (uint)services.Led.Value,
                MayLead = balance.MayLead,
                Sent = services.Now,
                Echo = services.Liveness.EchoFor(silo),
                KnownLevel = (uint)services.Level.Known,
                RequiredLevel = (uint)services.Level.Required,
                Stopped = { services.Stopped.Report() },
            };
            worker.OutgoingFrames.Add(silo, PeerLane.Control, FrameItem.Heartbeat, services.Lagging.AddTo(silo, services.Room.AddTo(silo, heartbeat)));
        }
    }

    private void Post(Action<ReplicaWorker> action)
    {
        foreach (var worker in workers)
        {
            worker.Post(new WorkerAction(action));
        }
    }
}
