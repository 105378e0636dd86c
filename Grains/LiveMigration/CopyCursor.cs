using Bayou.Import;

namespace Bayou.Grains.LiveMigration;

/// <summary>
/// Tracks which message a copy needs next. A message that core NATS lost in transit must not be mistaken for one that the other server lacks, so it counts as
/// gone only if two subscriptions in a row ask for it and begin later. Pure.
/// </summary>
/// <param name="last">Sequence of the newest message here; 0 for none.</param>
/// <param name="timestamp">The time of that message.</param>
internal sealed class CopyCursor(ulong last, long timestamp)
{
    private ulong _last = last;
    private long _timestamp = timestamp;
    private bool _isFirst;
    private bool _isMissed;

    /// <summary>Sequence of the message that is needed next.</summary>
    public ulong Next => _last + 1;

    /// <summary>
    /// The sequence from which to subscribe. It includes the newest local message, if the other server still has it. That exposes a server that lost its
    /// messages and got as many new ones while copying was interrupted.
    /// </summary>
    public ulong From => Math.Max(1, _last);

    /// <summary>Notes that a new subscription begins at <see cref="From"/>.</summary>
    public void OnSubscribed() => _isFirst = true;

    /// <exception cref="SourceException">The other server does not have what was copied from it.</exception>
    public CursorVerdict Take(ulong sequence, long time)
    {
        if (sequence <= _last)
        {
            return time <= _timestamp
                ? CursorVerdict.Ignore
                : throw new SourceException(
                    $"message {sequence} of the other server is newer than message {_last} here: it has lost messages, or is not the server that was copied");
        }

        var isBehindGap = sequence > Next;
        if (isBehindGap && !(_isFirst && _isMissed))
        {
            _isMissed = true;
            return CursorVerdict.AskAgain;
        }

        (_isFirst, _isMissed, _last, _timestamp) = (false, false, sequence, Math.Max(_timestamp, time));
        return isBehindGap ? CursorVerdict.AppendBehindGap : CursorVerdict.Append;
    }
}

/// <summary>The ways in which a copy handles a message from the other server.</summary>
internal enum CursorVerdict
{
    /// <summary>The message comes next.</summary>
    Append,

    /// <summary>The message is here already.</summary>
    Ignore,

    /// <summary>An earlier message has not arrived, and has to be requested again.</summary>
    AskAgain,

    /// <summary>The message comes next, after a gap that the other server has too.</summary>
    AppendBehindGap,
}
