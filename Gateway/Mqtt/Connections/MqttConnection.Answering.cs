using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>
/// The short way of a round that only waits for its streams: the read loop leaves it, and the thread that brings their answer queues the acknowledgements.
/// That takes no task and no timer for each message. Whatever else happens first takes the round back, and it is finished as any other.
/// </summary>
internal sealed partial class MqttConnection
{
    /// <summary>A round with more has a client that does not wait, and the long way costs little for each of its messages.</summary>
    private const int MaxLeftAcks = 32;

    /// <summary>A round is taken back after this time at the latest, since only the long way gives up on a stream that does not answer.</summary>
    private static readonly TimeSpan LongestLeft = TimeSpan.FromSeconds(1);

    private readonly Lock _leaving = new();

    /// <summary>Whether the round is left. It then belongs to the thread that holds <see cref="_leaving"/>.</summary>
    private bool _isLeft;

    /// <summary>Finishes the last round that was taken back. Nothing is parsed meanwhile.</summary>
    private Task _takenBack = Task.CompletedTask;

    private ITimer? _leftTimer;
    private bool _isLeftTimerSet;

    /// <summary>On the read loop, after a read. False if the loop has to wait for the round.</summary>
    private bool TryLeaveRound()
    {
        lock (_leaving)
        {
            if (!_takenBack.IsCompleted)
            {
                return false;
            }

            if (_isLeft || !HasOpenRound)
            {
                return true;
            }

            if (_acks.Count > MaxLeftAcks || _held.Count > 0 || _received.Count > 0 || _needsSave || _heldBack is { IsBusy: true })
            {
                return false;
            }
        }

        var sender = Sender;
        _account!.Stores.SendTouched(sender);
        sender.Idled ??= AnswerLeftRound;
        lock (_leaving)
        {
            _isLeft = true;
            if (!_isLeftTimerSet)
            {
                _isLeftTimerSet = true;
                _leftTimer ??= Time.CreateTimer(
                    static state => ((MqttConnection)state!).OnLeftTooLong(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                _leftTimer.Change(LongestLeft, Timeout.InfiniteTimeSpan);
            }
        }

        if (sender.IsIdle)
        {
            AnswerLeftRound();
        }

        return true;
    }

    /// <summary>Has a round that is left finished on the long way. The task completes when the read loop may go on. Any thread.</summary>
    private Task TakeRoundBack()
    {
        lock (_leaving)
        {
            if (_isLeft)
            {
                _isLeft = false;
                _takenBack = Task.Run(() => WorkAsync(request: null));
            }

            return _takenBack;
        }
    }

    private void OnLeftTooLong()
    {
        lock (_leaving)
        {
            _isLeftTimerSet = false;
        }

        _ = TakeRoundBack();
    }

    /// <summary>Called whenever all publishes of the client are answered. Any thread.</summary>
    private void AnswerLeftRound()
    {
        AppendResult result;
        lock (_leaving)
        {
            if (!_isLeft || Sender is not { IsIdle: true } sender)
            {
                return;
            }

            if (_refusals.HasAny || sender.RefusalCount != _refusalCount)
            {
                _ = TakeRoundBack();
                return;
            }

            result = QueueAcks();
            _acks.Clear();
            _isLeft = false;
        }

        // Outside of the lock, since the end of a client that is too slow comes back here.
        if (_output!.Settle(result))
        {
            // This is often the journal's thread, and a write to each of many devices takes longer than its next sync.
            Connection.Outbound.FlushSoon();
        }
    }

    private AppendResult QueueAcks()
    {
        Span<byte> packets = stackalloc byte[MaxLeftAcks * PacketWriter.MaxAckBytes];
        var length = 0;
        foreach (var ack in _acks)
        {
            length += PacketWriter.WriteAck(packets[length..], ack, _isVersion5);
        }

        return Connection.Outbound.Append(packets[..length]);
    }
}
