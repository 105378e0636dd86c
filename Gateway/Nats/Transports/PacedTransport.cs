using System.IO.Pipelines;
using System.Net;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Records.Network;

namespace Bayou.Gateway.Transports;

/// <summary>
/// A connection that may be very slow. It writes in pieces to see that it makes progress and how fast, and lets a PONG overtake what waits:
/// behind hours of messages the other server would take this one for dead.
/// </summary>
/// <param name="inner">The connection.</param>
/// <param name="bytesPerSecond">The speed below which the connection counts as slow.</param>
/// <param name="time">The clock.</param>
internal sealed class PacedTransport(IConnectionTransport inner, double bytesPerSecond, TimeProvider time) : IConnectionTransport
{
    public const int PieceBytes = 64 * 1024;

    /// <summary>Delay that a fast connection may have, such as a pause of the process at its other end.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(1);

    private int _owedPongs;
    private long _waitingSince;
    private TimeSpan _lag;

    public IPEndPoint? RemoteEndPoint => inner.RemoteEndPoint;

    public PipeReader Input => inner.Input;

    /// <summary>When the connection last took bytes that had to wait, by the monotonic clock. Only a live receiver makes room for them.</summary>
    public TimeSpan LastProgress { get; private set; }

    /// <summary>Whether the writes have fallen behind the speed that is expected. Any thread.</summary>
    public bool IsSlow => _lag + (Volatile.Read(ref _waitingSince) is not 0 and var since ? time.GetElapsedTime(since) : TimeSpan.Zero) > Tolerance;

    /// <summary>Keeps the system from taking megabytes that it cannot send yet, which nothing could overtake. Bytes on their way are not limited.</summary>
    public static void LimitUnsent(ISocket? socket) => socket?.LimitUnsent(2 * PieceBytes);

    /// <summary>Has a PONG written before the next bytes. True for the first that is owed, whose caller must see to it that there are next bytes.</summary>
    public bool OwePong() => Interlocked.Increment(ref _owedPongs) == 1;

    /// <summary>Writes whole operations, so that a PONG may stand before them.</summary>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        for (var count = _owedPongs == 0 ? 0 : Interlocked.Exchange(ref _owedPongs, 0); count > 0; count--)
        {
            await inner.WriteAsync(ServerWriter.Pong.ToArray());
        }

        while (!bytes.IsEmpty)
        {
            var piece = bytes[..Math.Min(bytes.Length, PieceBytes)];
            bytes = bytes[piece.Length..];
            var waited = TimeSpan.Zero;
            var write = inner.WriteAsync(piece);
            if (write.IsCompletedSuccessfully)
            {
                await write;
            }
            else
            {
                Volatile.Write(ref _waitingSince, time.GetTimestamp());
                await write;
                waited = time.GetElapsedTime(Interlocked.Exchange(ref _waitingSince, 0));
                LastProgress = Moment.ReadMonotonic(time);
            }

            _lag = TimeSpan.FromSeconds(Math.Clamp((_lag + waited).TotalSeconds - (piece.Length / bytesPerSecond), 0, 2 * Tolerance.TotalSeconds));
        }
    }

    public void CancelRead() => inner.CancelRead();

    public ValueTask EndOutputAsync(ClosedReason reason) => inner.EndOutputAsync(reason);

    public void Abort() => inner.Abort();
}
