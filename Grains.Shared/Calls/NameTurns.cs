namespace Bayou.Grains.Shared.Calls;

/// <summary>Lets one piece of work at a time have a name, in the order of the calls. A name takes memory only while it is in use. Any thread.</summary>
public sealed class NameTurns
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Turn> _newest = new(StringComparer.Ordinal);

    /// <summary>Waits for the earlier turns of a name. The new turn lasts until it is disposed.</summary>
    public async Task<IDisposable> TakeAsync(string name)
    {
        var turn = new Turn(this, name);
        Task previous;
        lock (_gate)
        {
            previous = _newest.GetValueOrDefault(name)?.Ended ?? Task.CompletedTask;
            _newest[name] = turn;
        }

        await previous;
        return turn;
    }

    private sealed class Turn(NameTurns turns, string name) : IDisposable
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Ended => _ended.Task;

        public void Dispose()
        {
            lock (turns._gate)
            {
                if (turns._newest.GetValueOrDefault(name) == this)
                {
                    turns._newest.Remove(name);
                }
            }

            _ended.TrySetResult();
        }
    }
}
