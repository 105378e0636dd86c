using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated.Commands;

/// <summary>Blocking reads from a pipe. The pipe's own would block the thread, and with it the loop whose events fill the pipe.</summary>
internal sealed class LaneReadStream(Stream pipe, BlockingLane lane) : Stream
{
    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override int Read(byte[] buffer, int offset, int count)
    {
        var reading = pipe.ReadAsync(buffer.AsMemory(offset, count)).AsTask().ConfigureAwait(false).GetAwaiter();
        if (!reading.IsCompleted)
        {
            reading.UnsafeOnCompleted(lane.Poke);
            lane.WaitUntil(() => reading.IsCompleted);
        }

        return reading.GetResult();
    }

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Flush() => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            pipe.Dispose();
        }

        base.Dispose(disposing);
    }
}
