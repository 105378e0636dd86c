using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;
using Xunit;

namespace Bayou.Unit.Gateway.Transports;

public sealed class SocketWriterTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task BufferedBytes_GoOutOnce_AndBeforeLaterOnes()
    {
        using var socket = new SlowSocket();
        await using var connection = new DefaultConnectionContext();
        var writer = new SocketWriter(socket, new ArrivedInput(connection));
        socket.Room.SetResult();

        writer.Write("a"u8);
        Assert.Empty(socket.Sent);
        await writer.WriteAsync("b"u8.ToArray(), Cancellation);
        await writer.FlushAsync(Cancellation);
        await writer.WriteAsync("c"u8.ToArray(), Cancellation);

        Assert.Equal(["ab", "c"], socket.Sent);
    }

    [Fact]
    public async Task CancelledWrite_ResetsTheSocket_AndIsNotedAsItsFailure()
    {
        using var socket = new SlowSocket();
        using var patience = new CancellationTokenSource();
        await using var connection = new DefaultConnectionContext();
        var arrived = new ArrivedInput(connection);
        var write = new SocketWriter(socket, arrived).WriteAsync("a"u8.ToArray(), patience.Token).AsTask();
        Assert.False(write.IsCompleted);

        await patience.CancelAsync();

        Assert.True((await write.WaitAsync(TimeSpan.FromSeconds(10), Cancellation)).IsCompleted);
        Assert.Equal(ClosedReason.WriteError, arrived.Failure);
    }

    /// <summary>Takes bytes once there is <see cref="Room"/>.</summary>
    private sealed class SlowSocket : ISocket
    {
        public TaskCompletionSource Room { get; } = new();

        public List<string> Sent { get; } = [];

        public EndPoint? LocalEndPoint => null;

        public EndPoint? RemoteEndPoint => null;

        public int Available => 0;

        public bool CanRead => false;

        public async ValueTask SendAllAsync(ReadOnlyMemory<byte> bytes)
        {
            await Room.Task;
            Sent.Add(Encoding.ASCII.GetString(bytes.Span));
        }

        public void Reset() => Room.TrySetException(new SocketException((int)SocketError.OperationAborted));

        public void Dispose() => Room.TrySetCanceled();

        public ValueTask<int> PeekAsync(Memory<byte> buffer, CancellationToken cancellation) => throw new NotSupportedException();

        public Stream OpenStream(bool ownsSocket) => throw new NotSupportedException();

        public void SetNoDelay() => throw new NotSupportedException();

        public void LimitSilence(SilenceLimits limits) => throw new NotSupportedException();

        public void LimitUnsent(int bytes) => throw new NotSupportedException();

        public void EndOutput() => throw new NotSupportedException();
    }
}
