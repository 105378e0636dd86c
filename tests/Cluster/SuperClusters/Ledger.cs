using System.Collections.Concurrent;
using System.Diagnostics;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using Xunit;

namespace Bayou.ClusterTests.SuperClusters;

/// <summary>
/// Clients that work on one stream, and the record of what they were promised. Each has a publisher that repeats a message under its id until it is
/// acknowledged, and one that sends each message once, without an id. A worker pulls, and has each ack confirmed.
/// </summary>
internal sealed class Ledger : IAsyncDisposable
{
    private const string Worker = "worker";

    private readonly ConcurrentDictionary<string, ulong> _acknowledged = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<ulong, string> _delivered = new();

    /// <summary>When the ack of each sequence was confirmed.</summary>
    private readonly ConcurrentDictionary<ulong, long> _confirmed = new();

    private readonly ConcurrentQueue<string> _faults = new();
    private readonly ConcurrentQueue<string> _refusals = new();
    private readonly CancellationTokenSource _publishing = new();
    private readonly CancellationTokenSource _working = new();
    private readonly string _stream;
    private readonly NatsConnection _reader;
    private readonly Task _publishers;
    private readonly Task _worker;
    private long _longestTicks;

    private Ledger(string stream, NatsConnection reader, NatsConnection[] writers)
    {
        (_stream, _reader) = (stream, reader);
        _publishers = Task.WhenAll(writers.SelectMany((client, i) => (Task[])[PublishAsync(client, $"id{i}", true), PublishAsync(client, $"plain{i}", false)]));
        _worker = WorkAsync();
    }

    public int AcknowledgedCount => _acknowledged.Count;

    /// <summary>The publishes that were refused or not answered.</summary>
    public IReadOnlyCollection<string> Refusals => _refusals;

    /// <summary>Creates the stream, whose subjects begin with its name, and sets the clients to work.</summary>
    public static async Task<Ledger> BeginAsync(StreamConfig config, NatsConnection reader, params NatsConnection[] writers)
    {
        var jetStream = new NatsJSContext(reader);

        // The first requests to servers that have just started take long on a busy machine.
        await Traffic.UntilAsync($"stream {config.Name}", async () =>
        {
            await jetStream.CreateStreamAsync(config with { Subjects = [$"{config.Name}.>"], DuplicateWindow = TimeSpan.FromMinutes(10) });
            await jetStream.CreateOrUpdateConsumerAsync(config.Name!, new ConsumerConfig(Worker) { AckWait = TimeSpan.FromSeconds(2) });
            return true;
        });
        return new Ledger(config.Name!, reader, writers);
    }

    /// <summary>Waits until some more messages are acknowledged, and the worker has finished some more.</summary>
    public Task GoesOnAsync()
    {
        var (published, done) = (_acknowledged.Count + 20, _confirmed.Count + 20);
        return Traffic.UntilAsync($"the clients of {_stream}", () => Task.FromResult(_acknowledged.Count >= published && _confirmed.Count >= done));
    }

    /// <summary>Stops the publishers, lets the worker finish, and compares what it got with what they were promised.</summary>
    public async Task CheckAsync()
    {
        await _publishing.CancelAsync();
        await _publishers;
        var last = 0UL;
        await Traffic.UntilAsync($"the worker of {_stream}", async () =>
        {
            var worker = await _reader.AskAsync($"CONSUMER.INFO.{_stream}.{Worker}");
            last = (await _reader.AskAsync($"STREAM.INFO.{_stream}")).GetProperty("state").GetProperty("last_seq").GetUInt64();
            return worker.GetProperty("ack_floor").GetProperty("stream_seq").GetUInt64() == last;
        });

        Assert.Empty(_faults);
        Assert.Equal(last, (ulong)_delivered.Count);
        Assert.DoesNotContain(_acknowledged, promise => _delivered.GetValueOrDefault(promise.Value) != promise.Key);
        Assert.DoesNotContain(_delivered.Values.CountBy(static text => text, StringComparer.Ordinal), static copies => copies.Value > 1);
    }

    public override string ToString() =>
        $"{_stream}: {_acknowledged.Count} acknowledged, {_refusals.Count} not, slowest ack {TimeSpan.FromTicks(_longestTicks).TotalMilliseconds:F0} ms";

    public async ValueTask DisposeAsync()
    {
        await _publishing.CancelAsync();
        await _working.CancelAsync();
        await Task.WhenAll(_publishers, _worker);
        _publishing.Dispose();
        _working.Dispose();
    }

    private async Task PublishAsync(NatsConnection client, string name, bool hasIds)
    {
        var jetStream = new NatsJSContext(client);
        for (var number = 0; !_publishing.IsCancellationRequested; await Task.Delay(10))
        {
            var (text, begun) = ($"{name}-{number}", Stopwatch.GetTimestamp());
            try
            {
                var ack = await jetStream.PublishAsync($"{_stream}.{name}", text, opts: new NatsJSPubOpts { MsgId = hasIds ? text : null, RetryAttempts = 1 });
                _acknowledged[text] = ack.Error is { } error ? throw new NatsJSApiException(error) : ack.Seq;
                _longestTicks = Math.Max(_longestTicks, Stopwatch.GetElapsedTime(begun).Ticks);
                number++;
            }
            catch (Exception exception) when (Traffic.IsFailure(exception))
            {
                _refusals.Enqueue($"{text}: {exception.Message}");
                number += hasIds ? 0 : 1;
                await Task.Delay(Traffic.Pause);
            }
        }
    }

    private async Task WorkAsync()
    {
        var (jetStream, consumer) = (new NatsJSContext(_reader), (INatsJSConsumer?)null);
        while (!_working.IsCancellationRequested)
        {
            var (asked, acks) = (Stopwatch.GetTimestamp(), new List<Task>());
            try
            {
                consumer ??= await jetStream.GetConsumerAsync(_stream, Worker, _working.Token);
                var pull = new NatsJSFetchOpts { MaxMsgs = 200, Expires = TimeSpan.FromSeconds(1) };
                await foreach (var message in consumer.FetchAsync<string>(pull, cancellationToken: _working.Token))
                {
                    Note(message.Metadata!.Value.Sequence.Stream, message.Data!, asked);
                    acks.Add(ConfirmAsync(message.Metadata.Value.Sequence.Stream, message.ReplyTo!));
                }
            }
            catch (Exception exception) when (Traffic.IsFailure(exception))
            {
                // The stream's home is away, and the next pull tries again.
            }

            await Task.WhenAll([.. acks, Task.Delay(Traffic.Pause)]);
        }
    }

    private void Note(ulong sequence, string text, long asked)
    {
        if (_delivered.GetOrAdd(sequence, text) is var first && first != text)
        {
            _faults.Enqueue($"sequence {sequence} was {first}, and then {text}");
        }

        if (_confirmed.TryGetValue(sequence, out var confirmed) && confirmed < asked)
        {
            _faults.Enqueue($"sequence {sequence} came again after its ack was confirmed");
        }
    }

    private async Task ConfirmAsync(ulong sequence, string subject)
    {
        try
        {
            if (await _reader.RequestAsync<string, string>(subject, "+ACK") is { Data: null, Headers: null })
            {
                _confirmed.TryAdd(sequence, Stopwatch.GetTimestamp());
            }
        }
        catch (Exception exception) when (Traffic.IsFailure(exception))
        {
            // Without a confirmation the message may come again.
        }
    }
}
