namespace Bayou.Worlds.Processes;

/// <summary>The machine's clock, with timers that call back on the thread of a world.</summary>
internal sealed class WorldClock(SynchronizationContext thread) : TimeProvider
{
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new PostingTimer(thread, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>A tick that is on its way to the thread while the timer is changed or disposed of there is dropped.</summary>
    private sealed class PostingTimer(SynchronizationContext thread, Action tick) : ITimer
    {
        private ITimer? _current;
        private int _changes;
        private bool _isDisposed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (_isDisposed)
            {
                return false;
            }

            _current?.Dispose();
            _current = System.CreateTimer(change => thread.Post(Tick, change), ++_changes, dueTime, period);
            return true;
        }

        public void Dispose()
        {
            _isDisposed = true;
            _current?.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Tick(object? change)
        {
            if (!_isDisposed && (int)change! == _changes)
            {
                tick();
            }
        }
    }
}
