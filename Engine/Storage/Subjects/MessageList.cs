using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Bayou.Storage.Subjects;

/// <summary>
/// Encodes sequences and sizes of messages of one subject, newest first: the newest message's sequence and size, then for each older message its distance
/// from the previous one and its size. A message takes about five bytes, the newest is found at once, and retention cuts from the end. An empty list has no
/// bytes. Changes are written to a separate buffer, since the owner of the bytes has to make room for them.
/// </summary>
internal static class MessageList
{
    /// <summary>Bytes by which a list grows at most with one more message.</summary>
    public const int MaxGrowth = 3 * Varint.MaxBytes;

    /// <summary>Every message is two numbers, and every number ends with the only byte whose highest bit is clear.</summary>
    public static int Count(ReadOnlySpan<byte> list)
    {
        const ulong HighestBits = 0x8080_8080_8080_8080;
        var ends = 0;
        for (; list.Length >= sizeof(ulong); list = list[sizeof(ulong)..])
        {
            ends += BitOperations.PopCount(~BinaryPrimitives.ReadUInt64LittleEndian(list) & HighestBits);
        }

        foreach (var one in list)
        {
            ends += one < 0x80 ? 1 : 0;
        }

        return ends / 2;
    }

    /// <summary>Writes the list with a new newest message added. Returns the new length.</summary>
    public static int Add(ReadOnlySpan<byte> list, ulong sequence, uint size, Span<byte> target) => Add(list, [(sequence, size)], target);

    /// <summary>The same for one or more messages, oldest first.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static int Add(ReadOnlySpan<byte> list, ReadOnlySpan<(ulong Sequence, uint Size)> messages, Span<byte> target)
    {
        var (length, sequence) = (0, 0UL);
        for (var i = messages.Length - 1; i >= 0; i--)
        {
            length += Varint.Write(target[length..], length == 0 ? messages[i].Sequence : sequence - messages[i].Sequence);
            length += Varint.Write(target[length..], messages[i].Size);
            sequence = messages[i].Sequence;
        }

        if (list.IsEmpty)
        {
            return length;
        }

        var rest = 0;
        length += Varint.Write(target[length..], sequence - Varint.Read(list, ref rest));
        list[rest..].CopyTo(target[length..]);
        return length + list.Length - rest;
    }

    /// <summary>Writes the list with one message removed. Returns the new length, or -1 if the message is not in the list.</summary>
    public static int Remove(ReadOnlySpan<byte> list, ulong sequence, Span<byte> target, out uint size)
    {
        var newer = 0UL;
        var messages = new Reader(list);
        while (messages.MoveNext() && messages.Sequence > sequence)
        {
            newer = messages.Sequence;
        }

        size = messages.Size;
        if (messages.Sequence != sequence)
        {
            size = 0;
            return -1;
        }

        var length = messages.Start;
        list[..length].CopyTo(target);
        if (messages.MoveNext())
        {
            length += Varint.Write(target[length..], length == 0 ? messages.Sequence : newer - messages.Sequence);
            list[messages.SizeStart..].CopyTo(target[length..]);
            length += list.Length - messages.SizeStart;
        }

        return length;
    }

    /// <summary>Returns the list's length without the messages before the given sequence.</summary>
    public static int Trim(ReadOnlySpan<byte> list, ulong first)
    {
        var messages = new Reader(list);
        while (messages.MoveNext() && messages.Sequence >= first)
        {
        }

        return messages.Start;
    }

    /// <summary>Writes two lists, neither of them empty, as one. Returns its length.</summary>
    public static int Join(ReadOnlySpan<byte> newer, ReadOnlySpan<byte> older, Span<byte> target)
    {
        var messages = new Reader(newer);
        while (messages.MoveNext())
        {
        }

        newer.CopyTo(target);
        var rest = 0;
        var length = newer.Length + Varint.Write(target[newer.Length..], messages.Sequence - Varint.Read(older, ref rest));
        older[rest..].CopyTo(target[length..]);
        return length + older.Length - rest;
    }

    /// <summary>Goes through a list from the newest message to the oldest.</summary>
    public ref struct Reader(ReadOnlySpan<byte> list)
    {
        private readonly ReadOnlySpan<byte> _list = list;
        private int _at;

        public ulong Sequence { get; private set; }

        public uint Size { get; private set; }

        /// <summary>Offset of the current message in the list; the list's length after the last message.</summary>
        public int Start { get; private set; }

        public int SizeStart { get; private set; }

        public bool MoveNext()
        {
            Start = _at;
            if (_at == _list.Length)
            {
                return false;
            }

            var number = Varint.Read(_list, ref _at);
            Sequence = Start == 0 ? number : Sequence - number;
            SizeStart = _at;
            Size = (uint)Varint.Read(_list, ref _at);
            return true;
        }
    }
}
