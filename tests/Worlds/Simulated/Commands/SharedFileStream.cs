using System.Runtime.InteropServices;

namespace Bayou.Worlds.Simulated.Commands;

/// <summary>An open file of the <see cref="SharedFiles"/>. A reader can seek; a writer appends, and has the file's lock.</summary>
internal sealed class SharedFileStream(SharedFile file, FilePace pace, bool isWriter) : Stream
{
    private bool _isClosed;

    public override bool CanRead => !isWriter;

    public override bool CanSeek => !isWriter;

    public override bool CanWrite => isWriter;

    public override long Length => file.Bytes.Count;

    public override long Position { get; set; }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        pace.Wait();
        return Take(buffer);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await pace.WaitAsync();
        return Take(buffer.Span);
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        pace.Wait();
        file.Bytes.AddRange(buffer);
        Position = Length;
    }

    public override long Seek(long offset, SeekOrigin origin) =>
        Position = offset + (origin == SeekOrigin.Begin ? 0 : origin == SeekOrigin.End ? Length : Position);

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Flush()
    {
        // Nothing is buffered.
    }

    protected override void Dispose(bool disposing)
    {
        if (isWriter && !_isClosed)
        {
            (_isClosed, file.Writer) = (true, null);
        }

        base.Dispose(disposing);
    }

    private int Take(Span<byte> buffer)
    {
        var rest = CollectionsMarshal.AsSpan(file.Bytes)[(int)Math.Min(Position, Length)..];
        var count = Math.Min(rest.Length, buffer.Length);
        rest[..count].CopyTo(buffer);
        Position += count;
        return count;
    }
}
