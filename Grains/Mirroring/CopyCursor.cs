using Bayou.Import;

namespace Bayou.Grains.Mirroring;

/// <summary>
/// Knows which message a copy needs next. Core NATS may lose one on its way, which is not to be taken for one that the other server has not: only if two
/// subscriptions in a row that ask for it begin later, it is not there any more. Pure.
/// </summary>
/// <param name="last">Sequence of the newest message here; 0 for none.</param>
/// <param name="timestamp">Its time.</param>
internal sealed class CopyCursor(ulong last, long timestamp)
{
    private ulong _last = last;
    private long _timestamp = timestamp;
    private bool _isFirst;
    private bool _isMissed;

    /// <summary>Sequence of the message that is needed next.</summary>
    public ulong Next => _last + 1;

    /// <summary>
    /// Sequence that a subscription asks for: the newest message that is here comes along, if the other server has it still. That exposes a server that has
    /// lost its messages, and got as many new ones while copying was interrupted.
    /// </summary>
    public ulong From => Math.Max(1, _last);

    /// <summary>A subscription begins, with <see cref="From"/>.</summary>
    public void OnSubscribed() => _isFirst = true;

    /// <exception cref="SourceException">The other server does not have what was copied from it.</exception>
    public CopyStep Take(ulong sequence, long time)
    {
        if (sequence <= _last)
        {
            return time <= _timestamp
                ? CopyStep.Ignore
                : throw new SourceException(
                    $"message {sequence} of the other server is newer than message {_last} here: it has lost messages, or is not the server that was copied");
        }

        var isBehindGap = sequence > Next;
        if (isBehindGap && !(_isFirst && _isMissed))
        {
            _isMissed = true;
            return CopyStep.AskAgain;
        }

        (_isFirst, _isMissed, _last, _timestamp) = (false, false, sequence, Math.Max(_timestamp, time));
        return isBehindGap ? CopyStep.AppendBehindGap : CopyStep.Append;
    }
}

/// <summary>Meanings of a message of the other server for the copy.</summary>
internal enum CopyStep
{
    /// <summary>The message comes next.</summary>
    Append,

    /// <summary>The message is here already.</summary>
    Ignore,

    /// <summary>Something before it has not come: it has to be asked for once more.</summary>
    AskAgain,

    /// <summary>The message comes next, and the other server lacks those that are left out.</summary>
    AppendBehindGap,
}
