using System.Net;
using System.Net.Sockets;

namespace Bayou.Hosting.Logging;

/// <summary>
/// Where a syslog listens: on this machine, or as <c>remote_syslog</c> says (<c>udp://host:514</c>, <c>tcp://host:514</c>, <c>unix:///dev/log</c>).
/// </summary>
internal sealed record SyslogAddress(EndPoint EndPoint, ProtocolType Protocol)
{
    private const int DefaultPort = 514;

    /// <summary>Where the daemons of Linux, BSD and macOS have their sockets.</summary>
    private static readonly string[] Local = ["/dev/log", "/var/run/syslog", "/var/run/log"];

    /// <summary>Whether the syslog may be on another machine, so that lines must carry the host name.</summary>
    public bool IsRemote => EndPoint is not UnixDomainSocketEndPoint;

    /// <exception cref="IOException">This machine has no syslog.</exception>
    public static SyslogAddress Find() => Array.Find(Local, File.Exists) is { } path
        ? new SyslogAddress(new UnixDomainSocketEndPoint(path), ProtocolType.Unspecified)
        : throw new IOException("there is no syslog on this machine");

    /// <summary>Parses a syslog URL; null if the text is not one.</summary>
    public static SyslogAddress? Parse(string text) =>
        !Uri.TryCreate(text, UriKind.Absolute, out var url) ? null
        : url.Scheme == "unix" && url.AbsolutePath.Length > 1 ? new(new UnixDomainSocketEndPoint(url.AbsolutePath), ProtocolType.Unspecified)
        : url.Scheme is "udp" or "tcp" && url.Host.Length > 0
            ? new(new DnsEndPoint(url.Host, url.Port > 0 ? url.Port : DefaultPort), url.Scheme == "udp" ? ProtocolType.Udp : ProtocolType.Tcp)
        : null;

    /// <exception cref="SocketException">The syslog does not listen.</exception>
    public async Task<Socket> ConnectAsync(CancellationToken cancellation)
    {
        var socket = IsRemote
            ? new Socket(Protocol == ProtocolType.Udp ? SocketType.Dgram : SocketType.Stream, Protocol)
            : new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(EndPoint, cancellation);
            return socket;
        }
        catch (Exception)
        {
            socket.Dispose();
            throw;
        }
    }
}
