using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// The facts that a new leader needs about the messages of one sealed segment, in two parts. Numbers are <see cref="Varint"/>s, texts begin with their length,
/// and a sequence or time in a list is the distance from the one before it, the first from 0.
/// <code>
/// subjects   subject, count, (sequence, size) × count; ...; 0; source, sequence there, sequence here; ...; 0; <see cref="DueKind"/>, sequence, time; ...
/// ids        hash (16 bytes), sequence, time; ...
/// </code>
/// A later version that needs more adds a part: the lack of it has the index made again.
/// </summary>
internal sealed class SegmentIndex
{
    public const int SubjectsPart = 0;
    public const int IdsPart = 1;

    private readonly ArrayBufferWriter<byte> _subjects = new();
    private readonly ArrayBufferWriter<byte> _ids = new();
    private readonly ArrayBufferWriter<byte> _due = new();
    private ulong _dueSequence;
    private long _dueTime;
    private ulong _idSequence;
    private long _idTimestamp;

    /// <summary>Splits a range of a log as <see cref="ChannelLog.ReadIndexes"/> does. A database has no indexes.</summary>
    public static IEnumerable<(ulong First, ulong Last, ReadOnlyMemory<byte>? Index)> Split(IChannelLog log, ulong first, ulong last, int part) =>
        log.Files?.ReadIndexes(first, last, part) ?? [(first, last, null)];

    /// <summary>Reads the part with the subjects. <paramref name="onSource"/> gets a source's newest message: its sequence there, and here.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static void ReadSubjects(
        ReadOnlySpan<byte> part, Action<ReadOnlySpan<byte>, Span<(ulong Sequence, uint Size)>> onSubject, Action<string, ulong, ulong> onSource,
        Action<DueKind, ulong, long> onDue)
    {
        var (at, messages) = (0, new List<(ulong Sequence, uint Size)>());
        while (ReadText(part, ref at) is { IsEmpty: false } subject)
        {
            messages.Clear();
            for (var (count, sequence) = (Varint.Read(part, ref at), 0UL); count > 0; count--)
            {
                sequence += Varint.Read(part, ref at);
                messages.Add((sequence, (uint)Varint.Read(part, ref at)));
            }

            onSubject(subject, CollectionsMarshal.AsSpan(messages));
        }

        while (at < part.Length && ReadText(part, ref at) is { IsEmpty: false } source)
        {
            onSource(Encoding.UTF8.GetString(source), Varint.Read(part, ref at), Varint.Read(part, ref at));
        }

        for (var (sequence, time) = (0UL, 0L); at < part.Length;)
        {
            onDue((DueKind)Varint.Read(part, ref at), sequence += Varint.Read(part, ref at), time += (long)Varint.Read(part, ref at));
        }
    }

    /// <summary>Loads the ids of the messages between two sequences that are not older than <paramref name="since"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static void ReadIds(ReadOnlySpan<byte> part, ulong first, ulong last, long since, MessageIds ids)
    {
        for (var (at, sequence, timestamp) = (0, 0UL, 0L); at < part.Length;)
        {
            var hash = Hash128.ReadLittleEndian(part[at..]);
            at += Hash128.Bytes;
            sequence += Varint.Read(part, ref at);
            timestamp += (long)Varint.Read(part, ref at);
            if (timestamp >= since && sequence >= first && sequence <= last)
            {
                ids.Load(hash, sequence, timestamp);
            }
        }
    }

    /// <summary>Adds messages of one subject, oldest first.</summary>
    public void AddSubject(ReadOnlySpan<byte> subject, ReadOnlySpan<(ulong Sequence, uint Size)> messages)
    {
        WriteText(subject);
        Write(_subjects, (ulong)messages.Length);
        var before = 0UL;
        foreach (var (sequence, size) in messages)
        {
            Write(_subjects, sequence - before);
            Write(_subjects, size);
            before = sequence;
        }
    }

    public void AddId(Hash128 hash, ulong sequence, long timestamp)
    {
        hash.WriteLittleEndian(_ids.GetSpan(Hash128.Bytes));
        _ids.Advance(Hash128.Bytes);
        Write(_ids, sequence - _idSequence);
        Write(_ids, (ulong)(timestamp - _idTimestamp));
        (_idSequence, _idTimestamp) = (sequence, timestamp);
    }

    /// <summary>Adds the time at which a message falls due. A time before the previous one wraps around, and takes ten bytes.</summary>
    public void AddDue(DueKind kind, ulong sequence, long due)
    {
        Write(_due, (ulong)kind);
        Write(_due, sequence - _dueSequence);
        Write(_due, (ulong)(due - _dueTime));
        (_dueSequence, _dueTime) = (sequence, due);
    }

    /// <summary>Ends the index with the newest message of each source, and returns its parts.</summary>
    public ReadOnlyMemory<byte>[] Finish(IReadOnlyDictionary<string, (ulong Origin, ulong Own)> sources)
    {
        WriteText([]);
        foreach (var (source, (origin, own)) in sources)
        {
            WriteText(Encoding.UTF8.GetBytes(source));
            Write(_subjects, origin);
            Write(_subjects, own);
        }

        WriteText([]);
        _subjects.Write(_due.WrittenSpan);
        return [_subjects.WrittenMemory, _ids.WrittenMemory];
    }

    private static ReadOnlySpan<byte> ReadText(ReadOnlySpan<byte> part, scoped ref int at)
    {
        var length = (int)Varint.Read(part, ref at);
        at += length;
        return part.Slice(at - length, length);
    }

    private static void Write(ArrayBufferWriter<byte> part, ulong number) => part.Advance(Varint.Write(part.GetSpan(Varint.MaxBytes), number));

    private void WriteText(ReadOnlySpan<byte> text)
    {
        Write(_subjects, (ulong)text.Length);
        _subjects.Write(text);
    }
}
