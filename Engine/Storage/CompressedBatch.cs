using System.Buffers;
using Bayou.Records;
using K4os.Compression.LZ4;

namespace Bayou.Storage;

/// <summary>
/// A stamped batch whose records are compressed. The leader compresses once, and the log, the links and the segments pass on its bytes, so replicas have the
/// same files whichever version of the compressor they have. The journal's record or the segment's frame has the checksum. Format level 3.
/// <code>
///   0  u8  kind = 'C'
///   1  u8  1 = LZ4 block
///   2  the batch's header, 64 bytes
///  66  the rest of the batch, compressed
/// </code>
/// </summary>
public readonly struct CompressedBatch
{
    /// <summary>First byte of every compressed batch.</summary>
    public const byte KindByte = (byte)'C';

    private const byte Lz4 = 1;
    private const int HeaderOffset = 2;
    private const int HeaderBytes = RecordBatch.HeaderLength;
    private const int ContentOffset = HeaderOffset + HeaderBytes;

    /// <summary>LZ4 needs a byte for each 255 bytes of a match, so a greater length is damage.</summary>
    private const int BestRatio = 256;

    private CompressedBatch(ReadOnlyMemory<byte> bytes) => Bytes = bytes;

    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>The header of the batch, which is not compressed.</summary>
    public RecordBatchHeader Header => new(Bytes.Span[HeaderOffset..ContentOffset]);

    /// <summary>Compresses a stamped batch; false if that would save less than an eighth.</summary>
    public static bool TryCompress(ReadOnlySpan<byte> batch, out CompressedBatch compressed)
    {
        var room = batch.Length - (batch.Length / 8) - ContentOffset;
        var scratch = ArrayPool<byte>.Shared.Rent(Math.Max(1, room));
        try
        {
            compressed = default;
            if (room <= 0 || LZ4Codec.Encode(batch[HeaderBytes..], scratch.AsSpan(0, room)) is not (> 0 and var length))
            {
                return false;
            }

            var bytes = GC.AllocateUninitializedArray<byte>(ContentOffset + length);
            (bytes[0], bytes[1]) = (KindByte, Lz4);
            batch[..HeaderBytes].CopyTo(bytes.AsSpan(HeaderOffset));
            scratch.AsSpan(0, length).CopyTo(bytes.AsSpan(ContentOffset));
            compressed = new CompressedBatch(bytes);
            return true;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(scratch);
        }
    }

    /// <summary>Reads a compressed batch that fills <paramref name="bytes"/>; only the header is checked.</summary>
    public static bool TryRead(ReadOnlyMemory<byte> bytes, out CompressedBatch batch)
    {
        batch = new CompressedBatch(bytes);
        return bytes.Length > ContentOffset && bytes.Span is [KindByte, Lz4, ..]
            && batch.Header is { IsSound: true, Length: var length } && length > bytes.Length && length / BestRatio <= bytes.Length;
    }

    /// <summary>Restores the batch in a new array; false if the bytes are damaged.</summary>
    /// <param name="isKept">Whether the batch will be cached among its channel's newest batches.</param>
    /// <param name="batch">The batch as the leader stamped it.</param>
    public bool TryExpand(bool isKept, out RecordBatch batch)
    {
        var plain = isKept ? RecordBatchBuilder.AllocateArray(Header.Length) : GC.AllocateUninitializedArray<byte>(Header.Length);
        Header.Bytes.CopyTo(plain);
        batch = default;
        return LZ4Codec.Decode(Bytes.Span[ContentOffset..], plain.AsSpan(HeaderBytes)) == plain.Length - HeaderBytes
            && RecordBatch.TryRead(plain, out batch) == RecordBatchError.None;
    }
}
