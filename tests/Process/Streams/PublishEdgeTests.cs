using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>Requests and publishes at the edges: without a receiver, through imports, in batches, and at the limits of size.</summary>
public sealed class PublishEdgeTests(PublishEdgeTests.Server running) : IClassFixture<PublishEdgeTests.Server>
{
    [Theory]
    [InlineData("plain.subject")]
    [InlineData("$JS.API.CONSUMER.MSG.NEXT.absent.c")]
    [InlineData("$JS.API.DIRECT.GET.absent.key")]
    [InlineData("$JS.ACK.absent.c.1.1.1.1.0")]
    [InlineData("$JS.SNAPSHOT.RESTORE.absent.id")]
    public async Task NoResponders_NamesTheSubject(string subject)
    {
        await using var client = await StreamClient.ConnectAsync(await running.GetAsync());
        Assert.Equal($"NATS/1.0 503\r\nNats-Subject: {subject}\r\n\r\n", (await client.Connection.RequestAsync(subject, [])).Headers);
    }

    public sealed class Server : RunningServer
    {
        protected override string Configuration => "jetstream: enabled";
    }
}
