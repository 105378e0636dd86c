using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Transports;

/// <summary>A connection in the frames of S2. Each frame is a kind, a length, a checksum and a block, which may be compressed or not.</summary>
internal sealed class S2Transport : IConnectionTransport, IAsyncDisposable
{
    /// <summary>The largest block that the format has.</summary>
    public const int LargestBlockBytes = 4 << 20;

    private const int HeadBytes = 4;
    private const int ChecksumBytes = 4;
    private const byte Compressed = 0x00;
    private const byte Uncompressed = 0x01;

    /// <summary>Frames of this kind and above have no content, like the one that begins a stream.</summary>
    private const byte FirstSkippable = 0x80;

    /// <summary>Smaller blocks are not worth compressing.</summary>
    private const int SmallestCompressed = 128;

    /// <summary>After this much, other connections get the thread: one read can unpack to ten thousand times its size.</summary>
    private const int TurnBytes = 1 << 20;

    private readonly IConnectionTransport _inner;
    private readonly TimeProvider _time;
    private readonly Task _receiving;
    private readonly Pipe _received =
        new(new PipeOptions(readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
    private bool _hasBegun;

    public S2Transport(IConnectionTransport inner, TimeProvider time, int maxBlockBytes)
    {
        (_inner, _time, MaxBlockBytes) = (inner, time, maxBlockBytes);
        _receiving = ReceiveAsync();
    }

    public IPEndPoint? RemoteEndPoint => _inner.RemoteEndPoint;

    public PipeReader Input => _received.Reader;

    /// <summary>Whether blocks are compressed before they are sent. May change at any time.</summary>
    public bool Compresses { get; set; }

    /// <summary>The largest block that is taken, which a stranger could otherwise have unpacked from a few bytes.</summary>
    public int MaxBlockBytes { get; set; }

    /// <summary>When bytes last arrived, by the monotonic clock. One frame may take minutes on a slow line.</summary>
    public TimeSpan LastHeard { get; private set; }

    private static ReadOnlySpan<byte> Start => [0xff, 0x06, 0x00, 0x00, (byte)'S', (byte)'2', (byte)'s', (byte)'T', (byte)'w', (byte)'O'];

    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var block = bytes[..Math.Min(bytes.Length, S2Block.MaxEncodedBlock)];
            bytes = bytes[block.Length..];
            var frame = ArrayPool<byte>.Shared.Rent(Start.Length + HeadBytes + ChecksumBytes + S2Block.MaxEncodedBytes(block.Length));

            // A write that fails may still use its buffer, which then is left to the collector.
            await _inner.WriteAsync(frame.AsMemory(0, Frame(block.Span, frame)));
            ArrayPool<byte>.Shared.Return(frame);
        }
    }

    public void CancelRead() => Input.CancelPendingRead();

    public ValueTask EndOutputAsync(ClosedReason reason) => _inner.EndOutputAsync(reason);

    public void Abort() => _inner.Abort();

    /// <summary>Stops receiving, but leaves the underlying connection open.</summary>
    public async ValueTask DisposeAsync()
    {
        await Input.CompleteAsync();
        _inner.CancelRead();
        await _receiving;
    }

    private int Frame(ReadOnlySpan<byte> block, Span<byte> target)
    {
        var start = _hasBegun ? [] : Start;
        _hasBegun = true;
        start.CopyTo(target);
        var frame = target[start.Length..];
        var content = frame[(HeadBytes + ChecksumBytes)..];
        var length = Compresses && block.Length >= SmallestCompressed ? Math.Min(S2Block.Encode(block, content), block.Length) : block.Length;
        if (length == block.Length)
        {
            block.CopyTo(content);
        }

        BinaryPrimitives.WriteInt32LittleEndian(frame, ((length + ChecksumBytes) << 8) | (length == block.Length ? Uncompressed : Compressed));
        BinaryPrimitives.WriteUInt32LittleEndian(frame[HeadBytes..], S2Block.ChecksumOf(block));
        return start.Length + HeadBytes + ChecksumBytes + length;
    }

    /// <summary>Unpacks frames until the connection ends. The reader gets each before the next is unpacked, so few bytes cannot take much memory.</summary>
    private async Task ReceiveAsync()
    {
        var (input, output) = (_inner.Input, _received.Writer);
        Exception? failure = null;
        try
        {
            for (var goesOn = true; goesOn;)
            {
                var result = await input.ReadAsync();
                var buffer = result.Buffer;
                LastHeard = Moment.ReadMonotonic(_time);
                try
                {
                    var unpacked = 0L;
                    while (goesOn && TryUnpack(ref buffer, output))
                    {
                        unpacked += output.UnflushedBytes;
                        goesOn = !(await output.FlushAsync()).IsCompleted;
                        if (unpacked >= TurnBytes)
                        {
                            unpacked = 0;
                            await Task.Yield();
                        }
                    }
                }
                finally
                {
                    input.AdvanceTo(buffer.Start, buffer.End);
                }

                goesOn &= result is { IsCompleted: false, IsCanceled: false };
            }
        }
        catch (Exception e) when (e is IOException or InvalidDataException or OperationCanceledException or ObjectDisposedException)
        {
            failure = new IOException(e.Message, e);
        }

        await output.CompleteAsync(failure);
    }

    /// <summary>Takes one frame off the input, and writes its block. False if the frame is not all there yet.</summary>
    private bool TryUnpack(ref ReadOnlySequence<byte> input, PipeWriter output)
    {
        var reader = new SequenceReader<byte>(input);
        if (!reader.TryReadLittleEndian(out int head))
        {
            return false;
        }

        var (kind, length) = ((byte)head, head >>> 8);
        if (length > S2Block.MaxEncodedBytes(MaxBlockBytes) || (kind < FirstSkippable && (kind > Uncompressed || length < ChecksumBytes)))
        {
            throw new InvalidDataException("a compressed frame is too large, or of no known kind");
        }

        if (reader.Remaining < length)
        {
            return false;
        }

        if (kind < FirstSkippable && reader.TryReadLittleEndian(out int checksum))
        {
            var content = reader.UnreadSequence.Slice(0, length - ChecksumBytes);
            var block = kind == Compressed ? Decompress(content, output) : Copy(content, output);
            output.Advance((uint)checksum == S2Block.ChecksumOf(block) ? block.Length : throw new InvalidDataException("a compressed frame is damaged"));
        }

        input = input.Slice(HeadBytes + length);
        return true;
    }

    private static Span<byte> Copy(in ReadOnlySequence<byte> content, PipeWriter output)
    {
        var block = output.GetSpan((int)content.Length)[..(int)content.Length];
        content.CopyTo(block);
        return block;
    }

    private Span<byte> Decompress(in ReadOnlySequence<byte> content, PipeWriter output)
    {
        var rented = content.IsSingleSegment ? null : ArrayPool<byte>.Shared.Rent((int)content.Length);
        if (rented is not null)
        {
            content.CopyTo(rented);
        }

        var source = rented is null ? content.FirstSpan : rented.AsSpan(0, (int)content.Length);
        var size = S2Block.SizeOf(source);
        var block = size >= 0 && size <= MaxBlockBytes ? output.GetSpan(size)[..size] : throw new InvalidDataException("a compressed block is too large");
        S2Block.Decode(source, block);
        if (rented is not null)
        {
            ArrayPool<byte>.Shared.Return(rented);
        }

        return block;
    }
}
