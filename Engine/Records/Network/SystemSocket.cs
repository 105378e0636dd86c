using System.Net;
using System.Net.Sockets;

namespace Bayou.Records.Network;

/// <summary>A socket of the operating system.</summary>
public sealed class SystemSocket(Socket socket) : ISocket
{
    private const int TcpLevel = 6;
    private const int LinuxNotSentLowWater = 25;

    /// <summary>The socket itself, for libraries that take nothing else.</summary>
    public Socket Socket => socket;

    public EndPoint? LocalEndPoint => socket.LocalEndPoint;

    public EndPoint? RemoteEndPoint => socket.RemoteEndPoint;

    public int Available => socket.Available;

    public bool CanRead
    {
        get
        {
            try
            {
                return socket.Poll(TimeSpan.Zero, SelectMode.SelectRead);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // A read would fail at once.
                return true;
            }
        }
    }

    public ValueTask<int> PeekAsync(Memory<byte> buffer, CancellationToken cancellation) => socket.ReceiveAsync(buffer, SocketFlags.Peek, cancellation);

    /// <summary>Allocates nothing if the socket takes the bytes at once.</summary>
    public ValueTask SendAllAsync(ReadOnlyMemory<byte> bytes)
    {
        ValueTask<int> send;
        try
        {
            send = socket.SendAsync(bytes, SocketFlags.None);
        }
        catch (ObjectDisposedException e)
        {
            return ValueTask.FromException(e);
        }

        if (!send.IsCompletedSuccessfully)
        {
            return FinishAsync(send, bytes);
        }

        var sent = send.GetAwaiter().GetResult();
        return sent == bytes.Length ? ValueTask.CompletedTask : SendAllAsync(bytes[sent..]);
    }

    public Stream OpenStream(bool ownsSocket) => new NetworkStream(socket, ownsSocket);

    public void SetNoDelay() => socket.NoDelay = true;

    public void LimitSilence(SilenceLimits limits)
    {
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, optionValue: true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, limits.KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, limits.KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, limits.Probes);

        // TCP_USER_TIMEOUT of Linux, which counts milliseconds, TCP_RXT_CONNDROPTIME of macOS and TCP_MAXRT of Windows.
        var seconds = limits.UnconfirmedSeconds;
        var (option, limit) = OperatingSystem.IsLinux() ? (18, 1000 * seconds) : (OperatingSystem.IsMacOS() ? 0x80 : 5, seconds);
        socket.SetRawSocketOption(TcpLevel, option, BitConverter.GetBytes(limit));
    }

    public void LimitUnsent(int bytes)
    {
        try
        {
            if (OperatingSystem.IsLinux())
            {
                socket.SetRawSocketOption(TcpLevel, LinuxNotSentLowWater, BitConverter.GetBytes(bytes));
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Some sandboxes lack the option, and a closed socket needs none.
        }
    }

    public void EndOutput() => socket.Shutdown(SocketShutdown.Send);

    public void Reset() => socket.Close(timeout: 0);

    public void Dispose() => socket.Dispose();

    private async ValueTask FinishAsync(ValueTask<int> send, ReadOnlyMemory<byte> bytes)
    {
        var sent = await send;
        if (sent < bytes.Length)
        {
            await SendAllAsync(bytes[sent..]);
        }
    }
}
