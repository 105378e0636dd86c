using System.Collections.Concurrent;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>The clients of consumers and subscriptions, by the subjects at which they listen.</summary>
internal sealed class Inboxes : IDeliveryPort
{
    private readonly ConcurrentDictionary<string, Inbox> _inboxes = new();

    /// <summary>Messages that were given up, and after how many deliveries.</summary>
    public ConcurrentQueue<(ulong Sequence, uint Deliveries)> GivenUp { get; } = new();

    /// <summary>How often a consumer began to push, or a request came.</summary>
    public int OpenCount { get; private set; }

    /// <summary>Takes the place of all inboxes of consumers; null for none.</summary>
    public IReceiverWriter? Writer { get; set; }

    /// <summary>Whether the next start of a subscription fails, as when its store is out of reach.</summary>
    public bool FailsToStartOnce { get; set; }

    public Inbox this[string subject] => _inboxes.GetOrAdd(subject, static _ => new());

    public IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox)
    {
        OpenCount++;
        return Writer ?? this[inbox];
    }

    public void GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries) => GivenUp.Enqueue((sequence, deliveries));

    public IDeliveryWriter Open(ChannelName channel, string inbox) => this[inbox];

    public void ExpectAcks(ChannelName channel, AckInbox inbox)
    {
        if (FailsToStartOnce)
        {
            FailsToStartOnce = false;
            throw new IOException("Out of reach.");
        }
    }

    public void ForgetAcks(ChannelName channel, AckInbox inbox)
    {
    }
}

/// <summary>A client's subscription. What was written for it is there when it was flushed.</summary>
internal sealed class Inbox : IReceiverWriter, IDeliveryWriter
{
    private readonly Lock _gate = new();
    private readonly List<Arrival> _written = [];
    private readonly List<Arrival> _arrived = [];
    private readonly List<(int Count, TaskCompletionSource Reached)> _waiting = [];
    private Action? _onSubscribed;

    /// <summary>Messages after which the subscription ends.</summary>
    public int Rest { get; set; } = int.MaxValue;

    /// <summary>Whether the next message meets a fault.</summary>
    public bool FailsOnce { get; set; }

    /// <summary>Called in the turn that writes a message, as by a client that answers before the next turn.</summary>
    public Action<ulong>? Answer { get; set; }

    public bool IsHeard => Rest > 0;

    public bool IsWatched => _onSubscribed is not null;

    /// <summary>Messages that have arrived, without notices.</summary>
    public int MessageCount
    {
        get
        {
            lock (_gate)
            {
                return _arrived.Count(static arrival => arrival.Notice is null);
            }
        }
    }

    /// <summary>Everything that has arrived, from the time on when it is so much.</summary>
    public async Task<Arrival[]> ReceiveAsync(int count)
    {
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _waiting.Add((count, reached));
            Tell();
        }

        await reached.Task.WaitAsync(TimeSpan.FromSeconds(10), ConsumerFixture.Cancellation);
        lock (_gate)
        {
            return [.. _arrived];
        }
    }

    /// <summary>Begins a subscription without a maximum.</summary>
    public void Subscribe()
    {
        Rest = int.MaxValue;
        _onSubscribed?.Invoke();
    }

    public IDisposable Watch(Action onSubscribed)
    {
        _onSubscribed = onSubscribed;
        return new Watching(this);
    }

    public bool TryWrite(in Record message, in DeliveryNumbers numbers)
    {
        if (!IsHeard)
        {
            return false;
        }

        if (FailsOnce)
        {
            FailsOnce = false;
            throw new FormatException("A fault.");
        }

        Rest--;
        Answer?.Invoke(message.Sequence);
        Write(new Arrival(message.Sequence, numbers.Deliveries, Notice: null, (long)numbers.Pending));
        return true;
    }

    public bool TryWrite(in Record message, uint redeliveryCount) => TryWrite(message, new DeliveryNumbers(redeliveryCount + 1, Number: 0, Pending: 0));

    public void Beat(ulong number, ulong sequence) => Tell(ReceiverNotice.Heartbeat, (long)number, (long)sequence);

    public void Tell(ReceiverNotice notice, long pendingMessages = 0, long pendingBytes = 0)
    {
        if (IsHeard)
        {
            Write(new Arrival(0, 0, notice, pendingMessages, pendingBytes));
        }
    }

    public ValueTask FlushAsync()
    {
        lock (_gate)
        {
            _arrived.AddRange(_written);
            _written.Clear();
            Tell();
        }

        return ValueTask.CompletedTask;
    }

    async ValueTask<DeliveryOutcome> IDeliveryWriter.FlushAsync()
    {
        await FlushAsync();
        return DeliveryOutcome.Delivered;
    }

    private void Write(Arrival arrival)
    {
        lock (_gate)
        {
            _written.Add(arrival);
        }
    }

    private void Tell()
    {
        foreach (var waiting in _waiting.Where(waiting => waiting.Count <= _arrived.Count).ToList())
        {
            _waiting.Remove(waiting);
            waiting.Reached.SetResult();
        }
    }

    private sealed class Watching(Inbox inbox) : IDisposable
    {
        public void Dispose() => inbox._onSubscribed = null;
    }
}

/// <summary>A message, with how many are to come, or a notice, with what is left of a request.</summary>
internal sealed record Arrival(ulong Sequence, uint Deliveries, ReceiverNotice? Notice, long PendingMessages = 0, long PendingBytes = 0);
