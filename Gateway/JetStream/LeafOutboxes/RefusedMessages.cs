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
    private (ulong Sequence, long Since)? _oldest;
    private (ulong Sequence, string? Subject) _lastStored;
    private long _roundBegun;
    private long? _probeRefused;

    /// <summary>No message up to this sequence is worth a probe in this round.</summary>
    public ulong ProbedTo { get; set; }

    public bool IsProbeDue => IsOverdue && (_probeRefused is not { } at || time.GetElapsedTime(at) >= ProbePause);

    private bool IsOverdue => _oldest is { } oldest && time.GetElapsedTime(oldest.Since) >= Patience;

    /// <summary>Whether a message is worth a probe: it has another subject than the refused ones, or is smaller.</summary>
    public bool MayPass(StoredMessage message) =>
        !_closed.Contains(message.Subject) && SizeOf(message) < _smallestBytes.GetValueOrDefault(message.Subject, int.MaxValue);

    /// <summary>Notes that a message was refused in its turn, and returns whether it holds up others.</summary>
    public bool Judge(StoredMessage message)
    {
        if (_oldest is null || time.GetElapsedTime(_roundBegun) >= RoundTime)
        {
            _oldest ??= (message.Sequence, time.GetTimestamp());
            (_roundBegun, ProbedTo) = (time.GetTimestamp(), 0);
            _smallestBytes.Clear();
            _closed.Clear();
        }

        NoteSize(message);
        var isOvertaken = IsOverdue && message.Sequence < _lastStored.Sequence;
        if (isOvertaken && message.Subject != _lastStored.Subject)
        {
            _closed.Add(message.Subject);
        }

        return isOvertaken || _closed.Contains(message.Subject);
    }

    public void NoteRefusedProbe(StoredMessage message)
    {
        NoteSize(message);
        _probeRefused = time.GetTimestamp();
    }

    public void NoteStored(StoredMessage message)
    {
        if (_oldest is not { } oldest)
        {
            return;
        }

        _closed.Remove(message.Subject);
        if (!MayPass(message))
        {
            _smallestBytes.Remove(message.Subject);
        }

        _lastStored = message.Sequence > _lastStored.Sequence ? (message.Sequence, message.Subject) : _lastStored;
        _oldest = message.Sequence == oldest.Sequence ? null : _oldest;
    }

    /// <summary>Notes that the outbox has no message up to a sequence any more.</summary>
    public void ForgetUpTo(ulong sequence) => _oldest = _oldest?.Sequence <= sequence ? null : _oldest;

    private static int SizeOf(StoredMessage message) => message.Headers.Length + message.Payload.Length;

    private void NoteSize(StoredMessage message) =>
        _smallestBytes[message.Subject] = Math.Min(SizeOf(message), _smallestBytes.GetValueOrDefault(message.Subject, int.MaxValue));
}
