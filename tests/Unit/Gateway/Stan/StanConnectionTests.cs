using Bayou.Gateway.Channels;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Unit.Gateway.Routing;
using Xunit;

namespace Bayou.Unit.Gateway.Stan;

/// <summary>Clients that share a connection, and those that do not.</summary>
public sealed class StanConnectionTests
{
    /// <summary>Senders remember the connections of their recent receivers, and with them all that belongs to those.</summary>
    [Fact]
    public void ConnectionThatEnds_LetsGoOfItsState()
    {
        using var client = new FakeClient(new SubjectRouter(), maxPendingBytes: 1000);
        Assert.Same(StanConnection.Of(client.Connection).Publishes, client.Connection.StreamingState);
        client.Connection.OnEnded();
        Assert.Null(client.Connection.StreamingState);
    }

    [Fact]
    public void ConnectionThatStays_RemembersItsOpenSessions_AndTheLastClosedOnes()
    {
        var connection = Connect();
        var returning = new ClientId("returning");
        connection.OnSessionOpened(returning, new SessionEpoch(1));
        connection.OnSessionClosed(returning);
        connection.OnSessionOpened(returning, new SessionEpoch(2));
        ClientId[] clients = [.. Enumerable.Range(0, 2000).Select(static number => new ClientId($"client{number}"))];
        foreach (var client in clients)
        {
            connection.OnSessionOpened(client, new SessionEpoch(3));
            connection.OnSessionClosed(client);
        }

        Assert.Equal(clients[^64..], clients.Where(client => connection.SessionOf(client) is not null));
        Assert.Equal(new SessionEpoch(2), connection.SessionOf(returning));
    }

    [Fact]
    public void OwnConnection_IsTheSameForWhateverItSends()
    {
        var connection = Connect();
        Assert.Same(connection, connection.Of("a"u8));
        Assert.Same(connection, connection.Of("b"u8));
    }

    [Fact]
    public async Task ClientsOfASharedConnection_DoNotWaitForEachOther()
    {
        var connection = Connect(isShared: true);
        (var one, var other) = (connection.Of("a"u8), connection.Of("b"u8));
        Assert.Same(one, connection.Of("a"u8));
        one.Publishes.OnPublishIssued(cost: 1);
        Assert.False(one.Publishes.WhenPublishesCompletedAsync().IsCompleted);
        Assert.True(other.Publishes.WhenPublishesCompletedAsync().IsCompleted);

        var first = new TaskCompletionSource();
        var second = new TaskCompletionSource();
        var isInOrder = false;
        Assert.True(one.TryEnqueueControl(() => first.Task));
        Assert.True(one.TryEnqueueControl(() =>
        {
            isInOrder = first.Task.IsCompleted;
            second.SetResult();
            return Task.CompletedTask;
        }));
        var apart = new TaskCompletionSource();
        Assert.True(other.TryEnqueueControl(() =>
        {
            apart.SetResult();
            return Task.CompletedTask;
        }));
        await apart.Task;
        first.SetResult();
        await second.Task;
        Assert.True(isInOrder);
    }

    [Fact]
    public void ClientsThatHaveNothingUnderWay_AreForgottenWhenThereAreTooMany()
    {
        var connection = Connect(isShared: true);
        var busy = connection.Of("busy"u8);
        var idle = connection.Of("idle"u8);
        busy.Publishes.OnPublishIssued(cost: 1);
        for (var i = 0; i < 16 * 1024; i++)
        {
            connection.Of(BitConverter.GetBytes(i));
        }

        Assert.Same(busy, connection.Of("busy"u8));
        Assert.NotSame(idle, connection.Of("idle"u8));
    }

    /// <summary>The id alone does not tell which of two clients sent a request.</summary>
    [Fact]
    public void SessionOverASharedConnection_IsNotRemembered()
    {
        var (own, shared) = (Connect(), Connect(isShared: true).Of("a"u8));
        own.OnSessionOpened(new ClientId("a"), new SessionEpoch(1));
        shared.OnSessionOpened(new ClientId("a"), new SessionEpoch(1));
        Assert.Equal(new SessionEpoch(1), own.SessionOf(new ClientId("a")));
        Assert.Null(shared.SessionOf(new ClientId("a")));
    }

    private static StanConnection Connect(bool isShared = false) => new(new StreamingConnection(), isShared);
}
