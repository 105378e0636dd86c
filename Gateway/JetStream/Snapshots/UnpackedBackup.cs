using System.Diagnostics.CodeAnalysis;
using Bayou.Import.Blocks;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>Reads the content of a backup from its beginning, decompressing as it goes, so that it takes no disk space however far it expands.</summary>
internal sealed class UnpackedBackup : Stream
{
    [SuppressMessage("Usage", "CA2213", Justification = "The backup is its caller's, who reads it several times.")]
    private readonly Stream _packed;
    private readonly IEnumerator<ReadOnlyMemory<byte>> _blocks;
    private readonly long _maxBytes;
    private ReadOnlyMemory<byte> _rest;
    private long _position;

    /// <summary>Where the next frame begins. Another reader of the same backup may have moved its position meanwhile.</summary>
    private long _nextFrame;

    /// <param name="packed">The backup, which stays open.</param>
    /// <param name="maxBytes">Reading more than this throws <see cref="QuotaExceededException"/>.</param>
    public UnpackedBackup(Stream packed, long maxBytes)
    {
        (_packed, _blocks, _maxBytes) = (packed, S2Format.Read(packed).GetEnumerator(), maxBytes);
    }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => _position; set => throw new NotSupportedException(); }

    /// <summary>Refuses a part before memory is taken for it, if it would go beyond the limit.</summary>
    public long Allow(long length) => length <= _maxBytes - _position ? length : throw new QuotaExceededException();

    public override int Read(Span<byte> buffer)
    {
        while (_rest.IsEmpty)
        {
            _packed.Position = _nextFrame;
            if (!_blocks.MoveNext())
            {
                return 0;
            }

            (_rest, _nextFrame) = (_blocks.Current, _packed.Position);
        }

        var count = (int)Allow(Math.Min(buffer.Length, _rest.Length));
        _rest.Span[..count].CopyTo(buffer);
        _rest = _rest[count..];
        _position += count;
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int ReadByte()
    {
        Span<byte> one = stackalloc byte[1];
        return Read(one) == 0 ? -1 : one[0];
    }

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _blocks.Dispose();
        base.Dispose(disposing);
    }
}

/// <summary>A backup holds more than the limits of its account, or of the server, have room for.</summary>
public sealed class QuotaExceededException : IOException
{
    public QuotaExceededException()
        : base("the backup is larger than the limits allow")
    {
    }

    public QuotaExceededException(string message)
        : base(message)
    {
    }

    public QuotaExceededException(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}
