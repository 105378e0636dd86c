using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated.Commands;

/// <summary>Lets time pass before each access of one command to its files. A command that was killed gets no further, and so changes nothing.</summary>
internal sealed class FilePace(VirtualProcess process, BlockingLane lane, Random random)
{
    private static readonly TimeSpan Usual = TimeSpan.FromMicroseconds(200);

    /// <summary>Mean time of an access while the place is slow: up to 300 ms.</summary>
    private readonly TimeSpan _slow = TimeSpan.FromMilliseconds(Math.Pow(300, random.NextDouble()));

    /// <summary>Every third command finds the place slow, but only for some seconds, so that a large backup ends in time too.</summary>
    private TimeSpan _slowFor = random.Next(3) == 0 ? TimeSpan.FromSeconds(5 * random.NextDouble()) : TimeSpan.Zero;

    /// <summary>Blocks the command's lane.</summary>
    public void Wait() => lane.Wait(Draw());

    public Task WaitAsync()
    {
        var passed = new TaskCompletionSource();
        process.Schedule(Draw(), passed.SetResult);
        return passed.Task;
    }

    private TimeSpan Draw()
    {
        var time = (_slowFor > TimeSpan.Zero ? _slow : Usual) * 2 * random.NextDouble();
        _slowFor -= time;
        return time;
    }
}
