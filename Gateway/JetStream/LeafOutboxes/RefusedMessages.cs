using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Decides whether a message that a stream refuses holds up others. The error does not say, since a full hub has the same words as a full subject or one of
/// two streams. So after a minute a later message is sent out of turn, as a probe, and those before it are set aside if it is stored. One caller at a time.
/// </summary>
internal sealed class RefusedMessages(TimeProvider time)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ProbePause = TimeSpan.FromSeconds(5);

    /// <summary>All subjects get another probe after this time, since their streams may have room by then.</summary>
    private static readonly TimeSpan RoundTime = TimeSpan.FromMinutes(10);

    /// <summary>The size of the smallest refused message of each subject.</summary>
    private readonly Dictionary<string, int> _smallestBytes = new(StringComparer.Ordinal);

    /// <summary>The subjects that are refused while others pass.</summary>
    private readonly HashSet<string> _closed = new(StringComparer.Ordinal);

    /// <summary>The first refused message that has not been stored since.</summary>
    private ulong? _oldest;

    /// <summary>The refused message that holds up the others now, and since when the outbox stands.</summary>
    private (ulong Sequence, long Since)? _waiting;

    /// <summary>The message that was stored while an earlier one was overdue. Those before it get no minute of their own.</summary>
    private ulong _overtaker;
    private (ulong Sequence, string? Subject) _lastStored;
    private long _roundBegun;
    private long? _probeRefused;

    /// <summary>No message up to this sequence is worth a probe in this round.</summary>
    public ulong ProbedTo { get; set; }

    public bool IsProbeDue => IsOverdue && (_probeRefused is not { } at || time.GetElapsedTime(at) >= ProbePause);

    private bool IsOverdue => _waiting is { } waiting && time.GetElapsedTime(waiting.Since) >= Patience;

    /// <summary>Whether a message is worth a probe: it has another subject than the refused ones, or is smaller.</summary>
    public bool MayPass(StoredMessage message) =>
        !_closed.Contains(message.Subject) && SizeOf(message) < _smallestBytes.GetValueOrDefault(message.Subject, int.MaxValue);

    /// <summary>Notes that a message was refused in its turn, and returns whether it holds up others.</summary>
    public bool Judge(StoredMessage message)
    {
        if (_oldest is null || time.GetElapsedTime(_roundBegun) >= RoundTime)
        {
            _oldest ??= message.Sequence;
            (_roundBegun, ProbedTo) = (time.GetTimestamp(), 0);
            _smallestBytes.Clear();
            _closed.Clear();
        }

        NoteSize(message);
        _overtaker = IsOverdue ? _lastStored.Sequence : _overtaker;
        var isOvertaken = message.Sequence < _overtaker;
        if (isOvertaken && message.Subject != _lastStored.Subject)
        {
            _closed.Add(message.Subject);
        }

        var isInTheWay = isOvertaken || _closed.Contains(message.Subject);
        _waiting = isInTheWay ? null : (message.Sequence, _waiting?.Since ?? time.GetTimestamp());
        return isInTheWay;
    }

    public void NoteRefusedProbe(StoredMessage message)
    {
        NoteSize(message);
        _probeRefused = time.GetTimestamp();
    }

    public void NoteStored(StoredMessage message)
    {
        _waiting = message.Sequence == _waiting?.Sequence ? null : _waiting;
        if (_oldest is null)
        {
            return;
        }

        _closed.Remove(message.Subject);
        if (!MayPass(message))
        {
            _smallestBytes.Remove(message.Subject);
        }

        _lastStored = message.Sequence > _lastStored.Sequence ? (message.Sequence, message.Subject) : _lastStored;
        _oldest = message.Sequence == _oldest ? null : _oldest;
    }

    /// <summary>Notes that no message up to a sequence waits any more: each has left the outbox, or is set aside.</summary>
    public void NoteFinished(ulong sequence, bool hasAside)
    {
        _waiting = _waiting?.Sequence <= sequence ? null : _waiting;
        _oldest = !hasAside && _oldest <= sequence ? null : _oldest;
    }

    private static int SizeOf(StoredMessage message) => message.Headers.Length + message.Payload.Length;

    private void NoteSize(StoredMessage message) =>
        _smallestBytes[message.Subject] = Math.Min(SizeOf(message), _smallestBytes.GetValueOrDefault(message.Subject, int.MaxValue));
}
