using Bayou.Simulation.Engine;
using Bayou.Storage.Postgres;

namespace Bayou.Worlds.Simulated.Databases;

/// <summary>The threads of a store in a database, each a lane of its process.</summary>
internal sealed class LaneThreads(EventLoop loop, VirtualProcess process) : IStoreThreads
{
    /// <summary>More steps than the store's threads need to write what is queued.</summary>
    private const int MostSteps = 1000;

    private readonly List<BlockingLane> _lanes = [];
    private readonly List<Waiter> _waiting = [];

    public void Start(string name, Action work)
    {
        var lane = new BlockingLane(loop, process);
        _lanes.Add(lane);
        lane.Post(() =>
        {
            // As on a thread of its own. The lane is busy until the work ends, so it must get no continuations.
            SynchronizationContext.SetSynchronizationContext(null);
            work();
            _lanes.Remove(lane);
        });
    }

    public bool Wait(Func<bool> condition, TimeSpan limit)
    {
        if (condition())
        {
            return true;
        }

        if (BlockingLane.Running is not { } lane)
        {
            return Hurry(condition, limit);
        }

        var waiter = new Waiter(lane, condition, HasLimit: limit != Timeout.InfiniteTimeSpan);
        if (waiter.HasLimit)
        {
            process.Schedule(limit, waiter.Expire);
        }

        _waiting.Add(waiter);
        lane.WaitUntil(() => waiter.IsOver || condition());
        _waiting.Remove(waiter);
        waiter.IsOver = true;
        return condition();
    }

    public void Wake() => _waiting.FindAll(static waiter => waiter.Condition()).ForEach(static waiter => waiter.Lane.Poke());

    /// <summary>The loop's own thread cannot let time pass, so the waits of the lanes end at once.</summary>
    private bool Hurry(Func<bool> condition, TimeSpan limit)
    {
        for (var step = 0; step < MostSteps && !condition(); step++)
        {
            _waiting.FindAll(static waiter => waiter.HasLimit).ForEach(static waiter => waiter.Expire());
            _lanes.ToList().ForEach(static lane => lane.HurryUp());
        }

        return condition() || (limit == Timeout.InfiniteTimeSpan ? throw new InvalidOperationException("The store is waited for in vain.") : false);
    }

    private sealed record Waiter(BlockingLane Lane, Func<bool> Condition, bool HasLimit)
    {
        public bool IsOver { get; set; }

        public void Expire()
        {
            if (!IsOver)
            {
                IsOver = true;
                Lane.Poke();
            }
        }
    }
}
