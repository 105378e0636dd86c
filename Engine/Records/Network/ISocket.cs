using System.Net;
using System.Net.Sockets;

namespace Bayou.Records.Network;

/// <summary>One end of a TCP connection. Members throw <see cref="SocketException"/> or <see cref="ObjectDisposedException"/>, as a socket's do.</summary>
public interface ISocket : IDisposable
{
    EndPoint? LocalEndPoint { get; }

    EndPoint? RemoteEndPoint { get; }

    /// <summary>Bytes that have arrived and have not been read.</summary>
    int Available { get; }

    /// <summary>Whether a read would not wait: bytes or the end have arrived, or the socket is broken or closed. Never throws.</summary>
    bool CanRead { get; }

    /// <summary>Waits for bytes, and leaves them for the next read; 0 if the peer has closed.</summary>
    ValueTask<int> PeekAsync(Memory<byte> buffer, CancellationToken cancellation);

    /// <summary>Writes all bytes. A failure is in the task: the caller may be a publisher's read loop, which another connection must not affect.</summary>
    ValueTask SendAllAsync(ReadOnlyMemory<byte> bytes);

    /// <summary>The connection as a stream, which throws <see cref="IOException"/>.</summary>
    Stream OpenStream(bool ownsSocket);

    /// <summary>Sends small writes at once.</summary>
    void SetNoDelay();

    void LimitSilence(SilenceLimits limits);

    /// <summary>Keeps the system from taking more than this many bytes that it cannot send yet, where it can. Never throws.</summary>
    void LimitUnsent(int bytes);

    /// <summary>Tells the peer that no more bytes come.</summary>
    void EndOutput();

    /// <summary>Closes with a reset; bytes that were not sent yet are lost.</summary>
    void Reset();
}
