using System.Net.Sockets;

namespace Bayou.Gateway.Transports;

/// <summary>Writes all bytes to a socket, without allocating if the socket takes them at once.</summary>
internal static class SocketSend
{
    public static ValueTask SendAllAsync(this Socket socket, ReadOnlyMemory<byte> bytes)
    {
        ValueTask<int> send;
        try
        {
            send = socket.SendAsync(bytes, SocketFlags.None);
        }
        catch (ObjectDisposedException e)
        {
            // Do not throw: the caller may be a publisher's read loop, which another connection's failure must not affect.
            return ValueTask.FromException(e);
        }

        if (!send.IsCompletedSuccessfully)
        {
            return FinishAsync(socket, send, bytes);
        }

        var sent = send.GetAwaiter().GetResult();
        return sent == bytes.Length ? ValueTask.CompletedTask : socket.SendAllAsync(bytes[sent..]);
    }

    private static async ValueTask FinishAsync(Socket socket, ValueTask<int> send, ReadOnlyMemory<byte> bytes)
    {
        var sent = await send;
        if (sent < bytes.Length)
        {
            await socket.SendAllAsync(bytes[sent..]);
        }
    }
}
