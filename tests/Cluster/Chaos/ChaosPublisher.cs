using System.Diagnostics;
using Bayou.Checker;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Chaos;

/// <summary>
/// Publisher that sends a few messages at a time for as long as the run lasts. A message whose answer does not come is given up and never sent again, and the
/// next ones go over another connection, since the order holds only within one.
/// </summary>
internal sealed class ChaosPublisher(IChaosPublisher session, ChaosHistory history, string name, int channel) : IAsyncDisposable
{
    private const int Burst = 8;
    private static readonly TimeSpan AnswerBudget = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _stopping = new();
    private volatile TaskCompletionSource _interrupted = NewSignal();
    private int _connection;
    private Task _running = Task.CompletedTask;

    public void Start()
    {
        session.Interrupted += () => _interrupted.TrySetResult();
        _running = Task.Run(RunAsync);
    }

    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _running;
    }

    /// <summary>Publishes until one message is acknowledged; its payload, or null if that takes too long.</summary>
    public async Task<byte[]?> PublishOneAsync()
    {
        for (var end = history.Now + Timeouts.Long; history.Now < end;)
        {
            BeginConnection();
            (var answers, var payloads) = Publish(1);
            var acknowledged = answers[0];
            if (await acknowledged.EndsWithinAsync(AnswerBudget) && await acknowledged)
            {
                return payloads[0];
            }

            if (!acknowledged.IsCompleted)
            {
                session.Drop();
            }

            await Task.Delay(history.Pause);
        }

        return null;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await session.DisposeAsync();
        _stopping.Dispose();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task RunAsync()
    {
        BeginConnection();
        while (!_stopping.IsCancellationRequested)
        {
            var begun = Stopwatch.GetTimestamp();
            var all = Task.WhenAll(Publish(Burst).Acknowledged);
            var isInTime = await Task.WhenAny(all, _interrupted.Task).EndsWithinAsync(Calm.AnswerLimit);
            if (!isInTime || !all.IsCompleted || (await all).Contains(false))
            {
                if (!isInTime)
                {
                    session.Drop();
                    if (history.Calm.Since(begun) >= Calm.AnswerLimit)
                    {
                        history.Add(Anomaly.LateAnswer, channel, $"{name} waits for acknowledgements, {history.Now.TotalSeconds:F1} s after the beginning");
                    }
                }

                BeginConnection();
            }

            await Task.Delay(history.Pause);
        }
    }

    private void BeginConnection()
    {
        _interrupted = NewSignal();
        _connection = history.OpenConnection($"{name}/", channel);
    }

    private (Task<bool>[] Acknowledged, byte[][] Payloads) Publish(int count)
    {
        (Value Value, byte[] Payload)[] messages = [.. Enumerable.Range(0, count).Select(_ => history.Publish(_connection))];
        byte[][] payloads = [.. messages.Select(static message => message.Payload)];
        return ([.. session.Publish(history.Names.Channel(channel), payloads).Zip(messages, (answer, message) => NoteAsync(answer, message.Value))], payloads);
    }

    private async Task<bool> NoteAsync(Task<ulong?> answer, Value value)
    {
        var sequence = await answer;
        history.Add(sequence is { } stored
            ? new HistoryEvent { Kind = EventKind.Acknowledged, Value = value, Sequence = stored }
            : new HistoryEvent { Kind = EventKind.Abandoned, Value = value });
        return sequence is not null;
    }
}
