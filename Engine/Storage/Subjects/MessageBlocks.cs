namespace Bayou.Storage.Subjects;

/// <summary>
/// The messages of a subject that has too many for a page, as lists of about half a KiB, oldest first. Only the newest list has spare room. A message is
/// located by the newest sequence of each list, so everything but counting takes the same time for ten messages and for ten million.
/// </summary>
internal sealed class MessageBlocks
{
    private readonly int _blockBytes;
    private readonly byte[] _newest;

    // Lists before _first are trimmed. They are removed only once they make up half, or each trim would move all later lists.
    private readonly List<byte[]> _older = [];
    private int _first;
    private int _newestLength;

    /// <summary>Begins with a list that has become too long for a page.</summary>
    public MessageBlocks(int blockBytes, ReadOnlySpan<byte> list)
    {
        _blockBytes = blockBytes;
        _newest = new byte[blockBytes + MessageList.MaxGrowth];
        list.CopyTo(_newest);
        _newestLength = list.Length;
        Count = MessageList.Count(list);
    }

    /// <summary>How many messages there are.</summary>
    public long Count { get; private set; }

    /// <summary>Number of lists, at least one. No list is empty unless all messages are gone.</summary>
    public int BlockCount => _older.Count - _first + 1;

    public ReadOnlySpan<byte> this[int block] =>
        _first + block < _older.Count ? _older[_first + block] : _newest.AsSpan(0, _newestLength);

    public void Add(ulong sequence, uint size) => AddRange([(sequence, size)]);

    /// <summary>Adds newer messages, oldest first. Each change copies the newest list, so it takes as many messages at once as are sure to fit.</summary>
    public void AddRange(ReadOnlySpan<(ulong Sequence, uint Size)> messages)
    {
        Span<byte> list = stackalloc byte[_newest.Length];
        Count += messages.Length;
        while (!messages.IsEmpty)
        {
            if (_newestLength > _blockBytes)
            {
                _older.Add(_newest.AsSpan(0, _newestLength).ToArray());
                _newestLength = 0;
            }

            var count = Math.Clamp((_blockBytes - _newestLength) / MessageList.MaxGrowth, 1, messages.Length);
            _newestLength = MessageList.Add(_newest.AsSpan(0, _newestLength), messages[..count], list);
            list[.._newestLength].CopyTo(_newest);
            messages = messages[count..];
        }
    }

    public bool Remove(ulong sequence, out uint size)
    {
        var block = Find(sequence);
        Span<byte> list = stackalloc byte[_newest.Length];
        var length = MessageList.Remove(this[block], sequence, list, out size);
        if (length < 0)
        {
            return false;
        }

        Set(block, list[..length]);
        Count--;
        return true;
    }

    /// <summary>Removes all messages before the given sequence, and returns their number.</summary>
    public long TrimBelow(ulong first)
    {
        var before = Count;
        var block = Find(first);
        for (var gone = 0; gone < block; gone++)
        {
            Count -= MessageList.Count(_older[_first]);
            _older[_first++] = [];
        }

        if (_first > _older.Count / 2)
        {
            _older.RemoveRange(0, _first);
            _first = 0;
        }

        var list = this[0];
        var length = MessageList.Trim(list, first);
        if (length < list.Length)
        {
            Count -= MessageList.Count(list[length..]);
            Set(0, list[..length]);
        }

        return before - Count;
    }

    /// <summary>Index of the first list with a message at or after the given sequence; the newest list if there is none.</summary>
    public int Find(ulong sequence)
    {
        var low = _first;
        var high = _older.Count;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            var at = 0;
            if (Varint.Read(_older[middle], ref at) < sequence)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low - _first;
    }

    private void Set(int block, ReadOnlySpan<byte> list)
    {
        var at = _first + block;
        if (at < _older.Count)
        {
            SetOlder(at, list);
            return;
        }

        if (list.IsEmpty && _first < _older.Count)
        {
            list = _older[^1];
            _older.RemoveAt(_older.Count - 1);
        }

        list.CopyTo(_newest);
        _newestLength = list.Length;
    }

    private void SetOlder(int at, ReadOnlySpan<byte> list)
    {
        if (list.IsEmpty)
        {
            _older.RemoveAt(at);
        }
        else if (at + 1 < _older.Count && list.Length + _older[at + 1].Length < _blockBytes / 2)
        {
            // Merge two lists that deletions have made small.
            Span<byte> both = stackalloc byte[_blockBytes];
            _older[at] = both[..MessageList.Join(_older[at + 1], list, both)].ToArray();
            _older.RemoveAt(at + 1);
        }
        else
        {
            _older[at] = list.ToArray();
        }
    }
}
