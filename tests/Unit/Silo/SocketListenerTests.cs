using System.Net;
using System.Net.Sockets;
using Bayou.Hosting.Ports;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class SocketListenerTests
{
    [Fact]
    public async Task CallerThatHasGivenUpByNow_IsClosedAndNotAccepted()
    {
        var time = new FakeTimeProvider();
        using Socket abandoned = new(SocketType.Stream, ProtocolType.Tcp), waiting = new(SocketType.Stream, ProtocolType.Tcp);
        var opened = new List<Socket>();
        await using var listener = new SocketListener(new IPEndPoint(IPAddress.Loopback, 1), Open, time) { Patience = TimeSpan.FromSeconds(5) };
        listener.Take(new SystemSocket(abandoned));
        time.Advance(TimeSpan.FromSeconds(1));
        listener.Take(new SystemSocket(waiting));
        time.Advance(TimeSpan.FromSeconds(4));

        await using var accepted = await listener.AcceptAsync(TestContext.Current.CancellationToken);

        Assert.Equal([waiting], opened);
        Assert.True(abandoned.SafeHandle.IsClosed);

        ConnectionContext Open(ISocket socket)
        {
            opened.Add(((SystemSocket)socket).Socket);
            return new DefaultConnectionContext();
        }
    }
}
