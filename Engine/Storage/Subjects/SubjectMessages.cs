namespace Bayou.Storage.Subjects;

/// <summary>Queries about the messages of one subject, wherever they are: in the list of a page, or in blocks.</summary>
internal readonly ref struct SubjectMessages(ReadOnlySpan<byte> list, MessageBlocks? blocks)
{
    private readonly ReadOnlySpan<byte> _list = list;

    public long Count => blocks?.Count ?? MessageList.Count(_list);

    public int BlockCount => blocks?.BlockCount ?? 1;

    public ulong Newest => GetNewest(out _);

    /// <summary>One block of the subject's messages, newest message first. The blocks are ordered oldest first.</summary>
    public ReadOnlySpan<byte> this[int block] => blocks is null ? _list : blocks[block];

    public ulong GetNewest(out uint size)
    {
        var messages = new MessageList.Reader(this[BlockCount - 1]);
        messages.MoveNext();
        size = messages.Size;
        return messages.Sequence;
    }

    public ulong GetOldest(out uint size)
    {
        var messages = new MessageList.Reader(this[0]);
        while (messages.MoveNext())
        {
        }

        size = messages.Size;
        return messages.Sequence;
    }

    /// <summary>The oldest and the newest sequence.</summary>
    public (ulong Oldest, ulong Newest) Measure()
    {
        return (GetOldest(out _), GetNewest(out _));
    }

    public long CountAfter(ulong sequence)
    {
        var block = blocks?.Find(sequence + 1) ?? 0;
        var messages = new MessageList.Reader(this[block]);
        var count = 0L;
        while (messages.MoveNext() && messages.Sequence > sequence)
        {
            count++;
        }

        while (++block < BlockCount)
        {
            count += MessageList.Count(this[block]);
        }

        return count;
    }

    /// <summary>The newest message up to this one; false if there is none.</summary>
    public bool TryFindNewest(ulong until, out ulong sequence)
    {
        for (var block = blocks?.Find(until) ?? 0; block >= 0; block--)
        {
            var messages = new MessageList.Reader(this[block]);
            while (messages.MoveNext())
            {
                if (messages.Sequence <= until)
                {
                    sequence = messages.Sequence;
                    return true;
                }
            }
        }

        sequence = 0;
        return false;
    }

    /// <summary>The oldest message after this one; false if there is none.</summary>
    public bool TryFindNext(ulong after, out ulong sequence)
    {
        sequence = 0;
        var messages = new MessageList.Reader(this[blocks?.Find(after + 1) ?? 0]);
        while (messages.MoveNext() && messages.Sequence > after)
        {
            sequence = messages.Sequence;
        }

        return sequence != 0;
    }
}
