using Orleans.Serialization.Invocation;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>The calls of a node that wait for an answer. Each ends once: by its answer, a timeout, or the death of the silo that it was sent to.</summary>
internal sealed class OpenCalls : IDisposable
{
    /// <summary>Orleans looks for overdue calls this often, so a timeout comes up to that much late.</summary>
    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<long, OpenCall> _calls = [];
    private readonly GrainNode _node;
    private readonly ITimer _sweeps;
    private long _last;

    public OpenCalls(GrainNode node)
    {
        _node = node;
        _sweeps = node.Time.CreateTimer(_ => Sweep(), null, SweepInterval, SweepInterval);
    }

    /// <summary>Returns the number of the new call.</summary>
    public long Add(string method, TimeSpan timeout, Action<Response> onAnswer)
    {
        _calls.Add(++_last, new OpenCall(method, _node.Now + timeout, onAnswer));
        return _last;
    }

    /// <summary>Notes where a call was sent.</summary>
    public void Aim(long number, GrainNode target) => _calls.GetValueOrDefault(number)?.Target = target;

    public void Complete(long number, Response response)
    {
        if (_calls.Remove(number, out var call))
        {
            call.OnAnswer(response);
        }
    }

    /// <summary>Fails the calls that went to silos which are now known to be dead.</summary>
    public void BreakOrphans() => Fail(
        call => call.Target is { } target && target != _node && _node.HasGivenUp(target),
        static method => new SiloUnavailableException($"The target silo became unavailable for message: {method}."));

    public void Dispose()
    {
        _sweeps.Dispose();
        Fail(static _ => true, static method => new SiloUnavailableException($"The local Orleans host is shutting down: {method}."));
    }

    private void Sweep() =>
        Fail(call => call.Deadline < _node.Now, static method => new TimeoutException($"Response did not arrive on time for message: {method}."));

    private void Fail(Func<OpenCall, bool> fails, Func<string, Exception> describe)
    {
        foreach (var (number, call) in _calls.Where(pair => fails(pair.Value)).ToList())
        {
            Complete(number, Response.FromException(describe(call.Method)));
        }
    }

    private sealed record OpenCall(string Method, TimeSpan Deadline, Action<Response> OnAnswer)
    {
        public GrainNode? Target { get; set; }
    }
}
