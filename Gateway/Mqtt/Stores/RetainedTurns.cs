using System.Text;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// Lets the devices of this server pass on the values of a topic in the order in which these are stored. Each passes its value on when the store has answered,
/// on a thread of its own, so subscribers could otherwise end up with another value than the retained one. Any thread.
/// </summary>
internal sealed class RetainedTurns
{
    /// <summary>The newest turn of each subject that has an open one.</summary>
    private readonly Dictionary<string, Turn> _newest = new(StringComparer.Ordinal);

    /// <summary>Held from the moment in which a value is given to the store until it has its turn.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Under <see cref="Gate"/>. The caller must <see cref="End"/> the turn, whatever happens.</summary>
    public Turn Take(ReadOnlySpan<byte> subject)
    {
        var name = Encoding.UTF8.GetString(subject);
        return _newest[name] = new Turn(name, _newest.GetValueOrDefault(name)?.Ended.Task ?? Task.CompletedTask);
    }

    /// <summary>Lets the next value of the subject follow. A second call does nothing.</summary>
    public void End(Turn? turn)
    {
        if (turn?.Ended.TrySetResult() != true)
        {
            return;
        }

        lock (Gate)
        {
            if (_newest.GetValueOrDefault(turn.Subject) == turn)
            {
                _newest.Remove(turn.Subject);
            }
        }
    }

    /// <summary>The place of one value among those of its subject.</summary>
    internal sealed class Turn(string subject, Task former)
    {
        public string Subject => subject;

        /// <summary>Completes when the value before this one has been passed on, or given up.</summary>
        public Task Former => former;

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
