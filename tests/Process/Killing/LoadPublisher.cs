using System.Text;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;

namespace Bayou.ProcessTests.Killing;

/// <summary>
/// Publishes numbered messages without end, many at a time, in one session that outlives the server. A message whose ack is lost
/// with the server is never sent again, so that each is stored at most once.
/// </summary>
internal sealed class LoadPublisher : IAsyncDisposable
{
    private const int Burst = 32;
    private static readonly TimeSpan UnservedPause = TimeSpan.FromMilliseconds(20);

    private readonly NatsConnection _connection;
    private readonly StanClient _client;
    private readonly string _channel;
    private readonly bool _mayBeRefused;
    private readonly Lock _recording = new();
    private readonly List<int> _acknowledged = [];
    private readonly CancellationTokenSource _stopping = new();
    private TaskCompletionSource _interrupted = NewSignal();
    private TaskCompletionSource<int> _milestone = new();
    private Task _publishing = Task.CompletedTask;
    private int _awaited = int.MaxValue;
    private int _sent;

    private LoadPublisher(NatsConnection connection, StanClient client, string channel, bool mayBeRefused)
    {
        (_connection, _client, _channel, _mayBeRefused) = (connection, client, channel, mayBeRefused);
        connection.Reconnected += () => Interlocked.Exchange(ref _interrupted, NewSignal()).TrySetResult();
        client.Unserved += () => Interlocked.Exchange(ref _interrupted, NewSignal()).TrySetResult();
    }

    public string Name => _client.Id;

    /// <summary>
    /// Starts a publisher. One that <paramref name="mayBeRefused"/> goes on with the next message after an error: the server waits for its store for some
    /// seconds only.
    /// </summary>
    public static async Task<LoadPublisher> StartAsync(int port, string name, string channel, bool mayBeRefused)
    {
        var connection = await NatsConnection.ConnectAsync(port, reconnects: true);
        var publisher = new LoadPublisher(connection, await StanClient.ConnectAsync(connection, name), channel, mayBeRefused);
        publisher._publishing = publisher.PublishAsync();
        return publisher;
    }

    /// <summary>Numbers of the messages that the server has acknowledged, in order of their acks.</summary>
    public int[] Acknowledged()
    {
        lock (_recording)
        {
            return [.. _acknowledged];
        }
    }

    /// <summary>Waits until so many more messages are acknowledged.</summary>
    public async Task AdvanceAsync(int count)
    {
        Task milestone;
        lock (_recording)
        {
            _awaited = _acknowledged.Count + count;
            _milestone = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
            milestone = _milestone.Task;
        }

        var first = await Task.WhenAny(milestone, _publishing).WaitAsync(TestKit.Timeouts.Long);
        await first;
    }

    /// <summary>Stops publishing; throws the error of the publisher, if there was one.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        Interlocked.Exchange(ref _interrupted, NewSignal()).TrySetResult();
        await _publishing;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        Volatile.Read(ref _interrupted).TrySetResult();
        await _connection.DisposeAsync();
        await Task.WhenAny(_publishing);
        _stopping.Dispose();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task PublishAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            var interrupted = Volatile.Read(ref _interrupted).Task;
            Task[] acks = [.. Enumerable.Range(0, Burst).Select(_ => PublishNextAsync())];
            var ended = await Task.WhenAny(Task.WhenAll(acks), interrupted);
            await ended;

            // The rest of an interrupted burst has an unknown outcome. A server that just came up may not serve yet.
            if (ended == interrupted)
            {
                await Task.Delay(UnservedPause);
            }

            foreach (var failed in acks.Where(static ack => ack.IsFaulted))
            {
                await failed;
            }
        }
    }

    private async Task PublishNextAsync()
    {
        var number = ++_sent;
        var message = _client.NewMessage(_channel, Encoding.UTF8.GetBytes($"{Name}:{number}"));
        var ack = await _client.SendAsync(message);
        if (ack.Error.Length == 0)
        {
            Record(number);
        }
        else if (!_mayBeRefused)
        {
            throw new InvalidOperationException($"{Name} was refused message {number}: {ack.Error}");
        }
    }

    private void Record(int number)
    {
        lock (_recording)
        {
            _acknowledged.Add(number);
            if (_acknowledged.Count >= _awaited)
            {
                _milestone.TrySetResult(number);
            }
        }
    }
}
