using System.Buffers.Binary;

namespace Bayou.Links;

/// <summary>Reads the frames that <see cref="OutboundFrames"/> writes.</summary>
internal static class InboundFrames
{
    private const uint FramesPerTurn = 64;
    private const uint BytesPerTurn = 16 << 10;
    private const uint SmallestPinnedFrame = 32 << 10;

    /// <summary>Passes each frame to the callback, until the connection ends or <paramref name="cancellation"/> fires, either of which throws.</summary>
    public static async Task ReadAsync(Stream stream, PeerLane lane, int maxFrameBytes, Action<ReadOnlyMemory<byte>> onFrame, CancellationToken cancellation)
    {
        // Not disposed of: that would close the stream while the sending task still writes to it.
        var buffered = new BufferedStream(stream, 64 << 10);
        var header = new byte[sizeof(uint)];
        var frames = 0u;
        while (true)
        {
            await buffered.ReadExactlyAsync(header, cancellation);
            var length = BinaryPrimitives.ReadUInt32LittleEndian(header);
            if (length > (uint)maxFrameBytes)
            {
                throw new InvalidDataException($"It announced a frame of {length} bytes, more than {maxFrameBytes}.");
            }

            // Consensus and segments keep slices of the frame indefinitely. Large frames are pinned, so that garbage collections do not keep moving them.
            // Pieces of a copy are garbage at once, and only a full collection would free them if they were pinned.
            var frame = GC.AllocateUninitializedArray<byte>((int)length, pinned: length >= SmallestPinnedFrame && lane != PeerLane.Bulk);
            await buffered.ReadExactlyAsync(frame, cancellation);
            if (!Thread.CurrentThread.IsThreadPoolThread && (++frames % FramesPerTurn == 0 || length > BytesPerTurn))
            {
                // The socket event thread serves all sockets, so it must not be held for long.
                await Task.Yield();
            }

            onFrame(frame);
        }
    }
}
