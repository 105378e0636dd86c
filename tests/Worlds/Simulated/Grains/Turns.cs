using Orleans.CodeGeneration;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>A call or a timer's tick that an activation is to run.</summary>
/// <param name="Options">Whether it interleaves, or only reads.</param>
/// <param name="KeepsAlive">Whether it counts as use of the grain.</param>
/// <param name="RunAsync">Runs it, and does not fail.</param>
/// <param name="Call">Null for a tick.</param>
internal sealed record Turn(InvokeMethodOptions Options, bool KeepsAlive, Func<Task> RunAsync, GrainCall? Call = null);

/// <summary>The waiting and running turns of an activation, and Orleans' rule for which may run beside which.</summary>
internal sealed class Turns(bool isReentrant)
{
    private readonly List<Turn> _waiting = [];
    private Turn? _blocking;

    public int Running { get; private set; }

    public int Count => Running + _waiting.Count;

    public void Add(Turn turn) => _waiting.Add(turn);

    /// <summary>Counts the oldest turn that may begin as running, and returns it; null if there is none.</summary>
    public Turn? Begin()
    {
        var index = _waiting.FindIndex(turn => isReentrant || _blocking is null || Interleaves(turn) || (IsReadOnly(turn) && IsReadOnly(_blocking)));
        if (index < 0)
        {
            return null;
        }

        var next = _waiting[index];
        _waiting.RemoveAt(index);
        Running++;
        _blocking ??= Interleaves(next) ? null : next;
        return next;
    }

    public void End(Turn turn)
    {
        Running--;
        _blocking = ReferenceEquals(_blocking, turn) ? null : _blocking;
    }

    /// <summary>Drops what waits, and returns the calls among it.</summary>
    public List<GrainCall> TakeCalls()
    {
        var calls = _waiting.Select(static turn => turn.Call).OfType<GrainCall>().ToList();
        _waiting.Clear();
        return calls;
    }

    private static bool Interleaves(Turn turn) => turn.Options.HasFlag(InvokeMethodOptions.AlwaysInterleave);

    private static bool IsReadOnly(Turn turn) => turn.Options.HasFlag(InvokeMethodOptions.ReadOnly);
}
