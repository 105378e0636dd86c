using System.Buffers.Binary;
using Bayou.Records.Encryption;
using static Bayou.Records.RecordBatchLayout;

namespace Bayou.Records;

/// <summary>
/// Builds record batches, one at a time. <see cref="Build"/> gives its array away: the array is never reused or returned to a pool, and any slice of it
/// keeps it alive.
/// </summary>
/// <param name="encryption">What the store hides of its messages.</param>
/// <param name="isKept">Whether the batches stay in this process, cached among their channel's newest batches.</param>
public sealed class RecordBatchBuilder(RecordEncryption encryption, bool isKept = true)
{
    private const int LargestGuess = 80 * 1024;
    private const int SmallestPinnedArray = 32 * 1024;

    private readonly PayloadCipher? _cipher = encryption.Cipher;
    private byte[] _buffer = [];
    private int _length;
    private int _lastLength;

    /// <summary>Number of records added since the last <see cref="Build"/>.</summary>
    public int Count { get; private set; }

    /// <summary>Bytes the batch has now, header included; 0 when empty.</summary>
    public int Length => _length;

    /// <summary>Appends a message, and encrypts what the store hides and is not encrypted yet.</summary>
    public void Add(in NewRecord message)
    {
        var cipher = message.IsEncrypted || _cipher is not { IsEncrypting: true } ? null : _cipher;
        var headers = _cipher is null ? message.Headers : message.IsEncrypted ? encryption.SealAgain(message.Headers) : encryption.SealHeaders(message.Headers);
        var record = Begin(
            message.Subject, message.ReplyTo, message.MessageId, headers, message.Payload.Length + (cipher is null ? 0 : PayloadCipher.OverheadBytes),
            message.IsEncrypted || cipher is not null, out var target);
        if (cipher is null)
        {
            message.Payload.CopyTo(target);
        }
        else
        {
            cipher.Encrypt(message.Payload, target);
        }

        Complete(record);
    }

    /// <summary>Appends a skipped record, which uses up a sequence but holds no message. Subscribers pass over it.</summary>
    public void AddSkipped()
    {
        var record = Begin([], [], [], [], payloadLength: 0, isEncrypted: false, out _);
        Complete(record);
        record[RecordFlagsOffset] = SkippedMark;
    }

    /// <summary>
    /// Finishes the batch as number <paramref name="batchNumber"/> of <paramref name="producerId"/>, with <paramref name="ahead"/> earlier batches still in
    /// flight, and starts a new batch.
    /// </summary>
    public Memory<byte> Build(ulong producerId, ulong batchNumber, uint ahead = 0)
    {
        if (Count == 0)
        {
            throw new InvalidOperationException("A batch holds at least one record.");
        }

        var batch = _buffer.AsMemory(0, _length);
        WriteHeader(batch.Span, Count, producerId, batchNumber, ahead);
        _lastLength = _length;
        _buffer = [];
        _length = 0;
        Count = 0;
        return batch;
    }

    /// <summary>
    /// Finishes the batch as one without a producer that a leader has stamped, in the first <see cref="Length"/> bytes of <paramref name="target"/>. The
    /// builder keeps its array for the next batch.
    /// </summary>
    public RecordBatch BuildStamped(Memory<byte> target, ulong baseSequence, long timestamp, ulong term, uint accountedBytes)
    {
        var batch = target[.._length];
        var bytes = batch.Span;
        _buffer.AsSpan(HeaderBytes.._length).CopyTo(bytes[HeaderBytes..]);
        BeginHeader(bytes, Count);
        RecordBatchStamp.Apply(batch, baseSequence, timestamp, term, accountedBytes);
        (_length, Count) = (0, 0);
        return new RecordBatch(batch);
    }

    /// <summary>
    /// Allocates the array for a batch that stays in memory. The newest batches are kept for a fraction of a second, during which a busy server collects
    /// garbage many times. Large arrays are pinned, because moving them at each collection was measured to cost a sixth of the processor time.
    /// </summary>
    public static byte[] AllocateArray(int length) => GC.AllocateUninitializedArray<byte>(length, pinned: length >= SmallestPinnedArray);

    /// <summary>Builds a gap: a batch that covers the given number of sequences and holds no message.</summary>
    public static Memory<byte> BuildGap(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        var batch = new byte[HeaderBytes];
        WriteHeader(batch, count, producerId: 0, batchNumber: 0, ahead: 0);
        return batch;
    }

    private static Span<byte> BeginHeader(Span<byte> batch, int count)
    {
        var header = batch[..HeaderBytes];
        header.Clear();
        header[0] = Kind;
        header[1] = FormatVersion;
        BinaryPrimitives.WriteUInt32LittleEndian(header[LengthOffset..], (uint)batch.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(header[CountOffset..], (uint)count);
        return header;
    }

    private static void WriteHeader(Span<byte> batch, int count, ulong producerId, ulong batchNumber, uint ahead)
    {
        var header = BeginHeader(batch, count);
        BinaryPrimitives.WriteUInt64LittleEndian(header[ProducerIdOffset..], producerId);
        BinaryPrimitives.WriteUInt64LittleEndian(header[BatchNumberOffset..], batchNumber);
        BinaryPrimitives.WriteUInt32LittleEndian(header[AheadOffset..], ahead);
        BinaryPrimitives.WriteUInt32LittleEndian(header[HeaderCrcOffset..], RecordBatch.HeaderCrc(header));
    }

    /// <summary>Writes everything of a record but its payload and its checksum.</summary>
    private Span<byte> Begin(
        ReadOnlySpan<byte> subject,
        ReadOnlySpan<byte> replyTo,
        ReadOnlySpan<byte> messageId,
        ReadOnlySpan<byte> headers,
        int payloadLength,
        bool isEncrypted,
        out Span<byte> payload)
    {
        var length = RecordHeaderBytes + subject.Length + replyTo.Length + messageId.Length + headers.Length + payloadLength;
        var record = Reserve(length);
        BinaryPrimitives.WriteUInt32LittleEndian(record, (uint)length);
        BinaryPrimitives.WriteUInt32LittleEndian(record[RecordFlagsOffset..], 0);
        BinaryPrimitives.WriteUInt16LittleEndian(record[SubjectLengthOffset..], (ushort)subject.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(record[ReplyLengthOffset..], (ushort)replyTo.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(record[MessageIdLengthOffset..], (ushort)messageId.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(record[PayloadFormOffset..], isEncrypted ? EncryptedForm : PlainForm);
        BinaryPrimitives.WriteUInt32LittleEndian(record[HeadersLengthOffset..], (uint)headers.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(record[PayloadLengthOffset..], (uint)payloadLength);
        var rest = record[RecordHeaderBytes..];
        rest = Put(rest, subject);
        rest = Put(rest, replyTo);
        rest = Put(rest, messageId);
        payload = Put(rest, headers);
        return record;
    }

    private void Complete(Span<byte> record)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(record[RecordCrcOffset..], Checksum.Crc32C(record[RecordCrcStart..]));
        Count++;
    }

    private static Span<byte> Put(Span<byte> target, ReadOnlySpan<byte> part)
    {
        part.CopyTo(target);
        return target[part.Length..];
    }

    /// <summary>
    /// A busy channel's batches are similar in size, so the first array is a little larger than the last batch. The guess is capped, so that a small batch
    /// after a large one wastes little.
    /// </summary>
    private int NextCapacity() => _buffer.Length == 0
        ? Math.Min(_lastLength + (_lastLength / 8), LargestGuess)
        : _buffer.Length < LargestGuess ? Math.Min(_buffer.Length * 2, LargestGuess)
        : _buffer.Length + (_buffer.Length / 4);

    private Span<byte> Reserve(int recordBytes)
    {
        var start = Math.Max(_length, HeaderBytes);
        var needed = checked(start + recordBytes);
        if (needed > _buffer.Length)
        {
            var size = Math.Max(needed, NextCapacity());
            var larger = isKept ? AllocateArray(size) : GC.AllocateUninitializedArray<byte>(size);
            _buffer.AsSpan(0, _length).CopyTo(larger);
            _buffer = larger;
        }

        _length = needed;
        return _buffer.AsSpan(start, recordBytes);
    }
}
