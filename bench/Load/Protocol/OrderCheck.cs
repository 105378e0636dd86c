namespace Bayou.Load.Protocol;

/// <summary>
/// Check of the messages that one subscriber receives: from every publisher 0, 1, 2, ... without a gap, a repetition or a changed byte, ending with the one
/// that is marked as the last. The members of a queue group get them in no order among each other: there each must come once.
/// </summary>
public sealed class OrderCheck(int publishers, int size, bool isOrdered = true, PayloadKind kind = PayloadKind.Pattern)
{
    private readonly long[] _next = new long[publishers];
    private readonly Payload _sent = new(size, kind);

    /// <summary>Messages that came before an earlier one, and whether each is its publisher's last.</summary>
    private readonly Dictionary<(int Publisher, long Number), bool> _early = [];
    private int _unfinished = publishers;

    /// <summary>True when the last message of every publisher has been seen.</summary>
    public bool IsComplete => _unfinished == 0;

    /// <summary>Messages seen so far.</summary>
    public long Count { get; private set; }

    public void Accept(ReadOnlySpan<byte> payload)
    {
        if (payload.Length != size || !payload[Stamp.Size..].SequenceEqual(_sent.ContentOf(Stamp.Read(payload).Number)))
        {
            throw new LoadException($"Message {Count} of a subscriber arrived with other bytes than were published.");
        }

        var stamp = Stamp.Read(payload);
        if ((uint)stamp.Publisher >= (uint)_next.Length)
        {
            throw new LoadException($"A message of publisher {stamp.Publisher} arrived, which does not exist in this run.");
        }

        var isNext = stamp.Number == _next[stamp.Publisher];
        if (!isNext && (isOrdered || stamp.Number < _next[stamp.Publisher] || !_early.TryAdd((stamp.Publisher, stamp.Number), stamp.IsLast)))
        {
            throw new LoadException(Describe(stamp));
        }

        Count++;
        for (var isLast = stamp.IsLast; isNext; isNext = _early.Count > 0 && _early.Remove((stamp.Publisher, _next[stamp.Publisher]), out isLast))
        {
            _next[stamp.Publisher]++;
            _unfinished -= isLast ? 1 : 0;
        }
    }

    private string Describe(Stamp stamp)
    {
        var expected = _next[stamp.Publisher];
        var what = stamp.Number < expected || !isOrdered ? "a duplicate or a late one" : "lost or overtaken";
        return $"Publisher {stamp.Publisher}: expected message {expected}, got {stamp.Number} ({what}).";
    }
}
