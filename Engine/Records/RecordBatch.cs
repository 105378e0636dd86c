using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using static Bayou.Records.RecordBatchLayout;

namespace Bayou.Records;

/// <summary>
/// A batch of messages in the one form that the gateway builds, the journal and the segments keep, replicas exchange and
/// delivery reads. See <see cref="RecordBatchLayout"/> for the bytes. A value of this type has a checked header;
/// <see cref="Verify"/> checks the records.
/// </summary>
public readonly struct RecordBatch
{
    /// <summary>Bytes of an empty batch.</summary>
    public const int HeaderLength = HeaderBytes;

    /// <summary>First byte of every batch; commands of other kinds in a channel's log begin with another byte.</summary>
    public const byte KindByte = Kind;

    internal RecordBatch(ReadOnlyMemory<byte> bytes) => Bytes = bytes;

    /// <summary>The whole batch, header included.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    public int Count => (int)BinaryPrimitives.ReadUInt32LittleEndian(Bytes.Span[CountOffset..]);

    /// <summary>Seconds for which the channel remembers this batch's message ids, to reject duplicates; 0 for not at all.</summary>
    public ushort IdSeconds => BinaryPrimitives.ReadUInt16LittleEndian(Bytes.Span[IdSecondsOffset..]);

    /// <summary>Sequence of the first record; 0 until stamped.</summary>
    public ulong BaseSequence => BinaryPrimitives.ReadUInt64LittleEndian(Bytes.Span[BaseSequenceOffset..]);

    /// <summary>Sequence of the last record.</summary>
    public ulong LastSequence => BaseSequence + (ulong)Count - 1;

    public long Timestamp => BinaryPrimitives.ReadInt64LittleEndian(Bytes.Span[TimestampOffset..]);

    public ulong Term => BinaryPrimitives.ReadUInt64LittleEndian(Bytes.Span[TermOffset..]);

    /// <summary>Whether a stream is to store none of the messages after the first that it refuses.</summary>
    public bool IsSeries => Term == SeriesTerm;

    public ulong ProducerId => BinaryPrimitives.ReadUInt64LittleEndian(Bytes.Span[ProducerIdOffset..]);

    public ulong BatchNumber => BinaryPrimitives.ReadUInt64LittleEndian(Bytes.Span[BatchNumberOffset..]);

    /// <summary>
    /// Number of earlier batches from the same producer that were still unanswered when this batch was sent to the channel. Those batches come first, in
    /// whatever order they arrive.
    /// </summary>
    public uint Ahead => BinaryPrimitives.ReadUInt32LittleEndian(Bytes.Span[AheadOffset..]);

    /// <summary>Bytes that the batch counts towards a channel's byte limit, as computed by <see cref="Accounting"/>.</summary>
    public uint AccountedBytes => BinaryPrimitives.ReadUInt32LittleEndian(Bytes.Span[AccountedBytesOffset..]);

    /// <summary>The leader's verdicts on the records that it left out; empty if it left none out or gave no verdicts.</summary>
    public ReadOnlyMemory<byte> Verdicts => VerdictSectionBytes is > 0 and var length ? Bytes[^length..^VerdictFrameBytes] : default;

    private int VerdictSectionBytes =>
        Bytes.Span[1] == VersionWithVerdicts ? (int)BinaryPrimitives.ReadUInt32LittleEndian(Bytes.Span[^sizeof(uint)..]) : 0;

    /// <summary>Whether the batch is only a header that covers a run of sequences without messages.</summary>
    public bool IsGap => Count > 0 && Bytes.Length == HeaderBytes;

    /// <summary>Whether the batch covers at least one sequence but holds no message.</summary>
    public bool IsSkipped
    {
        get
        {
            foreach (var record in this)
            {
                if (!record.IsSkipped)
                {
                    return false;
                }
            }

            return Count > 0;
        }
    }

    /// <summary>Reads a batch at the start of <paramref name="bytes"/>, which may be longer; only the header is checked.</summary>
    public static RecordBatchError TryRead(ReadOnlyMemory<byte> bytes, out RecordBatch batch)
    {
        batch = default;
        var span = bytes.Span;
        if (span.Length < HeaderBytes)
        {
            return RecordBatchError.Truncated;
        }

        if (span[0] != Kind || span[1] is not (FormatVersion or VersionWithVerdicts))
        {
            return RecordBatchError.NotABatch;
        }

        if (HeaderCrc(span) != BinaryPrimitives.ReadUInt32LittleEndian(span[HeaderCrcOffset..]))
        {
            return RecordBatchError.HeaderChecksum;
        }

        var length = BinaryPrimitives.ReadUInt32LittleEndian(span[LengthOffset..]);
        if (length < HeaderBytes)
        {
            return RecordBatchError.Structure;
        }

        if (length > (uint)span.Length)
        {
            return RecordBatchError.Truncated;
        }

        if (span[1] == VersionWithVerdicts && !HasSoundVerdicts(span[HeaderBytes..(int)length]))
        {
            return RecordBatchError.Structure;
        }

        batch = new RecordBatch(bytes[..(int)length]);
        return RecordBatchError.None;
    }

    /// <summary>Checks every record's bounds and checksum.</summary>
    public RecordBatchError Verify()
    {
        var rest = Bytes.Span[HeaderBytes..^VerdictSectionBytes];
        for (var i = IsGap ? 0 : Count; i > 0; i--)
        {
            if (!TryMeasure(rest, out var length))
            {
                return RecordBatchError.Structure;
            }

            var expected = BinaryPrimitives.ReadUInt32LittleEndian(rest[RecordCrcOffset..]);
            if (Checksum.Crc32C(rest[RecordCrcStart..length]) != expected)
            {
                return RecordBatchError.RecordChecksum;
            }

            rest = rest[length..];
        }

        return rest.IsEmpty ? RecordBatchError.None : RecordBatchError.Structure;
    }

    /// <summary>The same batch in memory of its own.</summary>
    public RecordBatch Copy() => new(Bytes.ToArray());

    public Enumerator GetEnumerator() => new(this, skipCount: 0);

    /// <summary>The records from one of this batch's sequences on.</summary>
    public Enumerator From(ulong sequence) => new(this, sequence - BaseSequence);

    /// <summary>
    /// Reads the record at an offset after the header and advances the offset; false at the end. For readers that pause inside a batch and track the next
    /// sequence themselves.
    /// </summary>
    public bool TryReadAt(scoped ref int offset, ulong sequence, out Record record)
    {
        var rest = Bytes.Span[(HeaderBytes + offset)..^VerdictSectionBytes];
        if (rest.IsEmpty)
        {
            record = default;
            return false;
        }

        var length = (int)BinaryPrimitives.ReadUInt32LittleEndian(rest);
        record = new Record(rest[..length], sequence, Timestamp);
        offset += length;
        return true;
    }

    /// <summary>The offset, as <see cref="TryReadAt"/> takes it, that lies some records further on; the end if fewer follow.</summary>
    public int Skip(int offset, ulong count)
    {
        var records = Bytes.Span[HeaderBytes..^VerdictSectionBytes];
        while (count > 0 && offset < records.Length)
        {
            // Neighbours often have one length. While they do, the next offset does not depend on a load, so the processor fetches many at once.
            var length = BinaryPrimitives.ReadInt32LittleEndian(records[offset..]);
            do
            {
                offset += length;
            }
            while (--count > 0 && offset < records.Length && BinaryPrimitives.ReadInt32LittleEndian(records[offset..]) == length);
        }

        return offset;
    }

    /// <summary>
    /// Copies the batch without the records at the given positions, and appends <paramref name="verdicts"/>. The copy still has to be stamped. If no record
    /// is left, its header still identifies the batch that arrived.
    /// </summary>
    public Memory<byte> Without(IReadOnlySet<int> places, ReadOnlySpan<byte> verdicts = default)
    {
        // The array has no room to spare: a replica keeps thousands of small entries, and counts only their own bytes.
        var (place, length) = (0, HeaderBytes);
        foreach (var record in this)
        {
            length += places.Contains(place++) ? 0 : record.Bytes.Length;
        }

        var copy = new byte[length + (verdicts.IsEmpty ? 0 : verdicts.Length + VerdictFrameBytes)];
        Bytes.Span[..HeaderBytes].CopyTo(copy);
        (place, length, var count) = (0, HeaderBytes, 0u);
        foreach (var record in this)
        {
            if (!places.Contains(place++))
            {
                record.Bytes.CopyTo(copy.AsSpan(length));
                length += record.Bytes.Length;
                count++;
            }
        }

        if (!verdicts.IsEmpty)
        {
            copy[1] = VersionWithVerdicts;
            verdicts.CopyTo(copy.AsSpan(length));
            BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(length + verdicts.Length), Checksum.Crc32C(verdicts));
            length += verdicts.Length + VerdictFrameBytes;
            BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(length - sizeof(uint)), (uint)(verdicts.Length + VerdictFrameBytes));
        }

        BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(LengthOffset), (uint)length);
        BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(CountOffset), count);
        BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(HeaderCrcOffset), HeaderCrc(copy));
        return copy;
    }

    /// <summary>Copies a stamped batch with only the records between two of its sequences. Its verdicts, which count places, are left out.</summary>
    public RecordBatch Slice(ulong first, ulong last, int channelNameBytes)
    {
        var start = Skip(0, first - BaseSequence);
        var records = Bytes.Span[(HeaderBytes + start)..(HeaderBytes + Skip(start, last - first + 1))];
        byte[] copy = [.. Bytes.Span[..HeaderBytes], .. records];
        copy[1] = FormatVersion;
        BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(LengthOffset), (uint)copy.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(CountOffset), (uint)(last - first + 1));
        BinaryPrimitives.WriteUInt64LittleEndian(copy.AsSpan(BaseSequenceOffset), first);
        var slice = new RecordBatch(copy);
        RecordBatchStamp.Apply(copy, first, Timestamp, Term, AccountedBytes == 0 ? 0 : Accounting.SizeOf(slice, channelNameBytes), IdSeconds);
        return slice;
    }

    internal static uint HeaderCrc(ReadOnlySpan<byte> header)
    {
        Span<byte> copy = stackalloc byte[HeaderBytes];
        header[..HeaderBytes].CopyTo(copy);
        copy.Slice(HeaderCrcOffset, sizeof(uint)).Clear();
        return Checksum.Crc32C(copy);
    }

    private static bool HasSoundVerdicts(ReadOnlySpan<byte> content)
    {
        if (content.Length < VerdictFrameBytes)
        {
            return false;
        }

        var length = BinaryPrimitives.ReadUInt32LittleEndian(content[^sizeof(uint)..]);
        return length >= VerdictFrameBytes && length <= (uint)content.Length
            && Checksum.Crc32C(content[^(int)length..^VerdictFrameBytes]) == BinaryPrimitives.ReadUInt32LittleEndian(content[^VerdictFrameBytes..]);
    }

    private static bool TryMeasure(ReadOnlySpan<byte> rest, out int length)
    {
        length = 0;
        if (rest.Length < RecordHeaderBytes)
        {
            return false;
        }

        var declared = BinaryPrimitives.ReadUInt32LittleEndian(rest);
        var parts = (ulong)RecordHeaderBytes
            + BinaryPrimitives.ReadUInt16LittleEndian(rest[SubjectLengthOffset..])
            + BinaryPrimitives.ReadUInt16LittleEndian(rest[ReplyLengthOffset..])
            + BinaryPrimitives.ReadUInt16LittleEndian(rest[MessageIdLengthOffset..])
            + BinaryPrimitives.ReadUInt32LittleEndian(rest[HeadersLengthOffset..])
            + BinaryPrimitives.ReadUInt32LittleEndian(rest[PayloadLengthOffset..]);
        if (declared != parts || declared > (ulong)rest.Length || !HasSoundMark(rest))
        {
            return false;
        }

        length = (int)declared;
        return true;
    }

    /// <summary>No checksum covers the skip mark, so its two valid values are far apart and any other value counts as damage.</summary>
    private static bool HasSoundMark(ReadOnlySpan<byte> record) =>
        record[RecordFlagsOffset] is 0 or SkippedMark && record[(RecordFlagsOffset + 1)..RecordCrcStart].IndexOfAnyExcept((byte)0) < 0;

    /// <summary>Walks the records in order. The batch must have been verified once since it came from outside.</summary>
    public ref struct Enumerator
    {
        private readonly long _timestamp;
        private ReadOnlySpan<byte> _rest;
        private ulong _nextSequence;
        private Record _current;

        internal Enumerator(RecordBatch batch, ulong skipCount)
        {
            _rest = batch.Bytes.Span[(HeaderBytes + (skipCount > 0 ? batch.Skip(0, skipCount) : 0))..^batch.VerdictSectionBytes];
            _nextSequence = batch.BaseSequence + skipCount;
            _timestamp = batch.Timestamp;
        }

        public readonly Record Current => _current;

        public readonly Enumerator GetEnumerator() => this;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public bool MoveNext()
        {
            if (_rest.IsEmpty)
            {
                return false;
            }

            var length = (int)BinaryPrimitives.ReadUInt32LittleEndian(_rest);
            _current = new Record(_rest[..length], _nextSequence++, _timestamp);
            _rest = _rest[length..];
            return true;
        }
    }
}

/// <summary>The header of a batch whose records are not at hand, because they are compressed.</summary>
public readonly ref struct RecordBatchHeader(ReadOnlySpan<byte> bytes)
{
    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    public bool IsSound => Bytes[0] == Kind && RecordBatch.HeaderCrc(Bytes) == BinaryPrimitives.ReadUInt32LittleEndian(Bytes[HeaderCrcOffset..]);

    /// <summary>Bytes of the whole batch.</summary>
    public int Length => BinaryPrimitives.ReadInt32LittleEndian(Bytes[LengthOffset..]);

    public ulong BaseSequence => BinaryPrimitives.ReadUInt64LittleEndian(Bytes[BaseSequenceOffset..]);

    public ulong LastSequence => BaseSequence + BinaryPrimitives.ReadUInt32LittleEndian(Bytes[CountOffset..]) - 1;

    public long Timestamp => BinaryPrimitives.ReadInt64LittleEndian(Bytes[TimestampOffset..]);

    public ulong Term => BinaryPrimitives.ReadUInt64LittleEndian(Bytes[TermOffset..]);
}

/// <summary>Every way in which bytes can fail to be a record batch.</summary>
public enum RecordBatchError
{
    None,

    /// <summary>Fewer bytes than a header, or than the header's length says.</summary>
    Truncated,

    /// <summary>The first bytes are not those of a record batch of a version known here.</summary>
    NotABatch,

    /// <summary>The header's checksum does not match.</summary>
    HeaderChecksum,

    /// <summary>The records do not fill the batch exactly, or a record's parts do not fill the record.</summary>
    Structure,

    /// <summary>A record's checksum does not match.</summary>
    RecordChecksum,
}
