using System.IO.Pipes;
using Microsoft.Win32.SafeHandles;

namespace Bayou.Silo.Commands;

/// <summary>
/// Standard output for data that must arrive whole. The console's own stream takes a write for done when the reader of its pipe has ended. Every write
/// blocks, since an asynchronous one would make the pipe non-blocking for the other programs that write to it.
/// </summary>
internal sealed class StandardOutput : Stream
{
    private readonly Stream _target = Open();

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override void Write(ReadOnlySpan<byte> buffer) => _target.Write(buffer);

    public override void Write(byte[] buffer, int offset, int count) => _target.Write(buffer, offset, count);

    public override void Flush() => _target.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _target.Dispose();
        base.Dispose(disposing);
    }

    private static Stream Open()
    {
        if (OperatingSystem.IsWindows())
        {
            return Console.OpenStandardOutput();
        }

        // A pipe's stream never finishes closing a handle that it does not own. The console's writers have a copy of this one.
        var handle = new SafePipeHandle(preexistingHandle: 1, ownsHandle: true);
        try
        {
            return new AnonymousPipeClientStream(PipeDirection.Out, handle);
        }
        catch (IOException)
        {
            // It is no pipe, and has to stay open.
            handle.SetHandleAsInvalid();
            return Console.OpenStandardOutput();
        }
    }
}
