using System.Buffers;
using Bayou.Gateway.Listeners;
using NATS.Client.Core;

namespace Bayou.Hosting.Embedded;

/// <summary>Connection of NATS.Net to the server in the same application, instead of a socket.</summary>
internal sealed class InProcessConnection(InProcessClient pipe) : INatsSocketConnection
{
    public async ValueTask<int> SendAsync(ReadOnlyMemory<byte> buffer)
    {
        var result = await pipe.Output.WriteAsync(buffer);
        return result.IsCompleted ? throw new IOException("The server has closed the connection.") : buffer.Length;
    }

    public async ValueTask<int> ReceiveAsync(Memory<byte> buffer)
    {
        var result = await pipe.Input.ReadAsync();
        var count = (int)Math.Min(result.Buffer.Length, buffer.Length);
        var taken = result.Buffer.Slice(0, count);
        taken.CopyTo(buffer.Span);
        pipe.Input.AdvanceTo(taken.End);
        return count;
    }

    public ValueTask DisposeAsync() => pipe.DisposeAsync();

    /// <summary>Creates in-process connections; the address is ignored.</summary>
    internal sealed class Factory(InProcessClients clients) : INatsSocketConnectionFactory
    {
        public ValueTask<INatsSocketConnection> ConnectAsync(Uri uri, NatsOpts opts, CancellationToken cancellationToken) =>
            new(new InProcessConnection(clients.Connect()));
    }
}
