using System.Runtime.CompilerServices;
using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated.Network;

/// <summary>
/// Lets code of a process wait until a socket or a port may have changed, without a task. The code always goes on in an event of its own process, and checks
/// for itself whether it must wait again.
/// </summary>
internal sealed class Readiness : INotifyCompletion
{
    private readonly VirtualProcess _process;
    private readonly Action _resume;
    private Action? _waiting;

    public Readiness(VirtualProcess process) => (_process, _resume) = (process, Resume);

    public bool IsAwaited => _waiting is not null;

    public bool IsCompleted => false;

    public Readiness GetAwaiter() => this;

    public void OnCompleted(Action continuation) => _waiting += continuation;

    public void GetResult()
    {
        // The waiting code looks at the socket itself.
    }

    /// <summary>Makes a cancellation end the wait.</summary>
    public CancellationTokenRegistration Watch(CancellationToken cancellation) =>
        cancellation.UnsafeRegister(static state => ((Readiness)state!).Raise(), this);

    /// <summary>Waits on the running <see cref="BlockingLane"/>.</summary>
    public void Block()
    {
        var lane = BlockingLane.Running ?? throw new InvalidOperationException("Only code on a blocking lane may block on a socket.");
        var isRaised = false;
        OnCompleted(() =>
        {
            isRaised = true;
            lane.Poke();
        });
        lane.WaitUntil(() => isRaised);
    }

    /// <summary>Ends the wait in an event of its own.</summary>
    public void Raise()
    {
        if (IsAwaited)
        {
            _process.Schedule(TimeSpan.Zero, _resume);
        }
    }

    /// <summary>Ends the wait within the present event, which must belong to no process.</summary>
    public void RaiseNow()
    {
        if (IsAwaited)
        {
            _process.Execute(_resume);
        }
    }

    private void Resume()
    {
        var waiting = _waiting;
        _waiting = null;
        waiting?.Invoke();
    }
}
