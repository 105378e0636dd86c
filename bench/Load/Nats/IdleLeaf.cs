using System.Net.Sockets;
using System.Text;

namespace Bayou.Load.Nats;

/// <summary>A leaf node that announces its interest and then only answers PINGs. It does not compress.</summary>
public sealed class IdleLeaf : IDisposable
{
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private string _rest = "";

    /// <summary>Logs in, and subscribes to a mark for loops, an inbox, a subject of its own, and one that all leaves share in a queue group.</summary>
    public IdleLeaf(ServerUrl hub, string name)
    {
        _socket.Connect(hub.Host, hub.Port);
        _socket.Send(Encoding.UTF8.GetBytes(
            $$"""CONNECT {"version":"2.14.5","server_id":"{{name}}","name":"{{name}}","cluster":"{{name}}","headers":true{{hub.LoginFields()}}}"""
            + $"\r\nLS+ $LDS.{name}\r\nLS+ _INBOX.{name}.*\r\nLS+ sites.{name}.>\r\nLS+ jobs workers 1\r\nPING\r\n"));
    }

    /// <summary>Whether the hub has answered the PING that follows the login and the interest.</summary>
    public bool IsServed { get; private set; }

    /// <summary>Reads what has arrived, without waiting; false if that is nothing.</summary>
    public bool Read(byte[] buffer)
    {
        if (!_socket.Poll(TimeSpan.Zero, SelectMode.SelectRead))
        {
            return false;
        }

        var count = _socket.Receive(buffer);
        var lines = count > 0 ? (_rest + Encoding.ASCII.GetString(buffer, 0, count)).Split("\r\n") : throw new LoadException("The hub closed a connection.");
        _rest = lines[^1];
        foreach (var line in lines.AsSpan(..^1))
        {
            IsServed |= line == "PONG";
            if (line == "PING")
            {
                _socket.Send("PONG\r\n"u8);
            }
            else if (line.StartsWith("-ERR", StringComparison.Ordinal))
            {
                throw new LoadException($"The hub sent {line}");
            }
        }

        return true;
    }

    public void Dispose() => _socket.Dispose();
}
