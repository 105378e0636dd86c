using Bayou.Gateway.Channels;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>Receives a stream's publishes or acks after they were held. May be called outside the sender's read loop.</summary>
internal interface IHeldReceiver
{
    /// <summary>Handles a message of a stream that stays in this cluster.</summary>
    void TakeHere(in PublishedMessage message);

    /// <summary>Sends a message to the stream's new home; false if that is out of reach.</summary>
    bool TryPassOn(string cluster, in PublishedMessage message);

    /// <summary>Gives up a message that has found no room, has waited too long, or cannot be passed on.</summary>
    void GiveUp(string cluster, in PublishedMessage message);
}

/// <summary>The memory of a server for held messages. Any thread.</summary>
internal sealed class HoldQuota(long maxBytes, TimeProvider time)
{
    private long _bytes;

    public TimeProvider Time => time;

    public bool TryTake(int bytes)
    {
        var fits = Interlocked.Add(ref _bytes, bytes) <= maxBytes;
        if (!fits)
        {
            Return(bytes);
        }

        return fits;
    }

    public void Return(int bytes) => Interlocked.Add(ref _bytes, -bytes);
}

/// <summary>
/// Keeps the publishes and acks of a stream back during one handover to another cluster. Afterwards they go on in their order, to whichever cluster has the
/// stream then. Any thread.
/// </summary>
internal sealed class HandoverQueue
{
    /// <summary>A client that waits for an answer is told after this time, a little before it would give up and send the message again.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private readonly string _cluster;
    private readonly HoldQuota _room;
    private readonly ITimer _timer;
    private List<Held> _waiting = [];
    private Outcome _outcome;
    private volatile int _endingThread;

    /// <param name="cluster">The new home.</param>
    /// <param name="room">Limits what is kept.</param>
    public HandoverQueue(string cluster, HoldQuota room)
    {
        (_cluster, _room) = (cluster, room);
        _timer = room.Time.CreateTimer(_ => GiveUpOverdue(), state: null, Limit, Interval);
    }

    private enum Outcome
    {
        Open,
        Stayed,
        Left,
    }

    /// <summary>Whether the calling thread is releasing the held messages, and so is not a connection's read loop.</summary>
    public bool IsEndingHere => _endingThread == Environment.CurrentManagedThreadId;

    /// <summary>Keeps a message, or passes it on if the stream has left. False if the stream has stayed, and the message goes its usual way.</summary>
    /// <param name="message">The message.</param>
    /// <param name="receiver">Its way afterwards.</param>
    /// <param name="sender">The connection for which the message counts as a publish that is not answered; null for none.</param>
    public bool TryTake(in PublishedMessage message, IHeldReceiver receiver, StreamingConnection? sender)
    {
        Outcome outcome;
        lock (_gate)
        {
            outcome = _outcome;
            if (outcome == Outcome.Open && _room.TryTake(KeptMessage.CostOf(message)))
            {
                sender?.OnPublishIssued(cost: 0);
                _waiting.Add(new Held(new KeptMessage(message), receiver, sender, _room.Time.GetTimestamp()));
                return true;
            }
        }

        if (outcome == Outcome.Open || (outcome == Outcome.Left && !receiver.TryPassOn(_cluster, message)))
        {
            receiver.GiveUp(_cluster, message);
        }

        return outcome != Outcome.Stayed;
    }

    /// <summary>Hands on all that is held, and returns a sender for each publish, which the caller completes. One caller at a time.</summary>
    public List<StreamingConnection> End(bool hasLeft)
    {
        _timer.Dispose();
        _endingThread = Environment.CurrentManagedThreadId;
        List<StreamingConnection> senders = [];

        // Outside the lock, since an answer may be published into a stream. Messages that come meanwhile queue up behind.
        while (TakeAllOrEnd(hasLeft ? Outcome.Left : Outcome.Stayed) is { } due)
        {
            foreach (var held in due)
            {
                var message = held.Kept.Message;
                _room.Return(KeptMessage.CostOf(message));
                if (!hasLeft)
                {
                    held.Receiver.TakeHere(message);
                }
                else if (!held.Receiver.TryPassOn(_cluster, message))
                {
                    held.Receiver.GiveUp(_cluster, message);
                }
            }

            senders.AddRange(due.Select(static held => held.Sender).OfType<StreamingConnection>());
        }

        _endingThread = 0;
        return senders;
    }

    private List<Held>? TakeAllOrEnd(Outcome outcome)
    {
        lock (_gate)
        {
            if (_waiting.Count == 0)
            {
                _outcome = outcome;
                return null;
            }

            var due = _waiting;
            _waiting = [];
            return due;
        }
    }

    /// <summary>A message without a reply subject stays for as long as there is room: its sender would never hear of a refusal.</summary>
    private void GiveUpOverdue()
    {
        ILookup<bool, Held> byOverdue;
        lock (_gate)
        {
            byOverdue = _waiting.ToLookup(held => !held.Kept.Message.ReplyTo.IsEmpty && _room.Time.GetElapsedTime(held.Since) >= Limit);
            _waiting = [.. byOverdue[false]];
        }

        foreach (var held in byOverdue[true])
        {
            _room.Return(KeptMessage.CostOf(held.Kept.Message));
            held.Receiver.GiveUp(_cluster, held.Kept.Message);
            held.Sender?.OnPublishesCompleted(1);
        }
    }

    private readonly record struct Held(KeptMessage Kept, IHeldReceiver Receiver, StreamingConnection? Sender, long Since);
}
