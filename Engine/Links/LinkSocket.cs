using System.Net.Sockets;

namespace Bayou.Links;

/// <summary>How sockets between silos are set up.</summary>
internal static class LinkSocket
{
    private const int TcpLevel = 6;

    /// <summary>
    /// Seconds after which unacknowledged bytes end the connection. Without this limit, a connection that was cut off would stall after the network recovers,
    /// for as long as the outage lasted.
    /// </summary>
    private const int UnconfirmedSeconds = 3;

    /// <summary>Seconds of silence before the first keep-alive probe, and between probes.</summary>
    private const int KeepAliveSeconds = 5;

    public static void SetUp(Socket socket)
    {
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, optionValue: true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);

        // TCP_USER_TIMEOUT of Linux, which counts milliseconds, TCP_RXT_CONNDROPTIME of macOS and TCP_MAXRT of Windows.
        var (option, limit) = OperatingSystem.IsLinux() ? (18, 1000 * UnconfirmedSeconds) : (OperatingSystem.IsMacOS() ? 0x80 : 5, UnconfirmedSeconds);
        socket.SetRawSocketOption(TcpLevel, option, BitConverter.GetBytes(limit));
    }
}
