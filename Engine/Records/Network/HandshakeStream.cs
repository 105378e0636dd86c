using System.Net.Security;

namespace Bayou.Records.Network;

/// <summary>
/// Stands below TLS, and moves its handshake from the socket's thread to the pool. The check of a certificate can block on a request to its authority, whose
/// answer may need that very thread.
/// </summary>
public sealed class HandshakeStream : Stream
{
    private readonly Stream _plain;

    /// <summary>Null once the handshake is over.</summary>
    private SslStream? _opening;

    private HandshakeStream(Stream plain) => _plain = plain;

    public override bool CanRead => _plain.CanRead;

    public override bool CanWrite => _plain.CanWrite;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>A TLS stream that owns the plain one, before its handshake.</summary>
    public static SslStream Secure(Stream plain)
    {
        var below = new HandshakeStream(plain);
#pragma warning disable RS0030 // The one place that may make one.
        return below._opening = new SslStream(below, leaveInnerStreamOpen: false);
#pragma warning restore RS0030
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_opening is { IsAuthenticated: false })
        {
            return ReadOnPoolAsync(buffer, cancellationToken);
        }

        _opening = null;
        return _plain.ReadAsync(buffer, cancellationToken);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _plain.WriteAsync(buffer, cancellationToken);

    public override Task FlushAsync(CancellationToken cancellationToken) => _plain.FlushAsync(cancellationToken);

    public override void Flush() => _plain.Flush();

    public override int Read(byte[] buffer, int offset, int count) => _plain.Read(buffer, offset, count);

    public override void Write(byte[] buffer, int offset, int count) => _plain.Write(buffer, offset, count);

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _plain.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask<int> ReadOnPoolAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        var count = await _plain.ReadAsync(buffer, cancellation);
        if (!Thread.CurrentThread.IsThreadPoolThread)
        {
            await Task.Yield();
        }

        return count;
    }
}
