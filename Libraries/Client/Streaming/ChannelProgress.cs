using Bayou.Client.Streaming.Wire;

namespace Bayou.Client.Streaming;

/// <summary>
/// How far a subscription has come in one channel. The last sequence does not tell: earlier messages may have been lost with a connection, this member's or
/// another's. The server sends those again after the ack wait, so a position counts as settled once that much time has passed without a break.
/// </summary>
/// <param name="beginsAfterBreak">Whether the first message comes after a break, and so may not be the first that was sent.</param>
internal sealed class ChannelProgress(bool beginsAfterBreak)
{
    private ulong _last;
    private ulong _settling;
    private ulong _lastGap;
    private ulong _gapFloor;
    private long _newest;
    private ulong _replayedTo;

    /// <summary>All messages up to this one have arrived, here or at another member of the queue group; 0 if that is known of none.</summary>
    public ulong Settled { get; private set; }

    /// <summary>The same for a subscription that gets every message, and so sees when one is left out.</summary>
    public ulong Received => _lastGap > Settled ? _gapFloor : _last;

    /// <summary>Notes a message; false if it only comes because the subscription was renewed.</summary>
    public bool Take(MsgProto message)
    {
        if (message.Sequence <= _last && message.Timestamp > _newest)
        {
            // The channel was created again, and counts from 1.
            (_last, _settling, _lastGap, _gapFloor, _replayedTo, Settled) = (0, 0, 0, 0, 0, 0);
        }

        if (message.Sequence <= _replayedTo)
        {
            return false;
        }

        if ((_last > 0 || beginsAfterBreak) && message.Sequence > _last + 1)
        {
            _gapFloor = Received;
            _lastGap = message.Sequence;
        }

        // A message that comes again is not finished, and holds the position back.
        _settling = Math.Min(_settling, message.Sequence - 1);
        Settled = Math.Min(Settled, _settling);
        _last = Math.Max(_last, message.Sequence);
        _newest = Math.Max(_newest, message.Timestamp);
        return true;
    }

    /// <summary>Ends a time without a break that was longer than the ack wait.</summary>
    public void Settle()
    {
        (Settled, _settling) = (_settling, _last);
        _gapFloor = Math.Max(_gapFloor, Settled);
    }

    /// <summary>Expects the settled messages to come once more.</summary>
    public void Replay() => _replayedTo = Settled;
}
