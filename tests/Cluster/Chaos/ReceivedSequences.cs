using Bayou.TestKit;

namespace Bayou.ClusterTests.Chaos;

/// <summary>Sequences that have arrived from a channel, in any order. Any thread may add to them.</summary>
internal sealed class ReceivedSequences
{
    private readonly Lock _gate = new();
    private readonly HashSet<ulong> _ahead = [];
    private ulong _complete;

    public void Add(ulong sequence)
    {
        lock (_gate)
        {
            if (sequence > _complete)
            {
                _ahead.Add(sequence);
            }

            while (_ahead.Remove(_complete + 1))
            {
                _complete++;
            }
        }
    }

    /// <summary>Waits until no sequence is missing up to this one, or for a limited time: the checker says then what is missing.</summary>
    public async Task ReachAsync(ulong last)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (!IsCompleteTo(last) && !timeout.IsCancellationRequested)
        {
            await Task.Delay(100);
        }
    }

    private bool IsCompleteTo(ulong last)
    {
        lock (_gate)
        {
            return _complete >= last;
        }
    }
}
