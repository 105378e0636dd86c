using System.IO.Pipelines;
using Bayou.Gateway.Listeners;
using Xunit;

namespace Bayou.Unit.Gateway.Listeners;

public sealed class InProcessClientsTests
{
    /// <summary>An abort that is left to a pool thread meets the disposed connection in some rounds, and ends the process.</summary>
    [Fact]
    public async Task Abort_HasDoneItsWork_BeforeTheConnectionIsDisposedOf()
    {
        for (var round = 0; round < 1000; round++)
        {
            var toServer = new Pipe();
            await using var connection = new InProcessClients.PipeConnection("client", toServer, new Pipe());

            connection.Abort();

            Assert.True(toServer.Reader.TryRead(out var read) && read.IsCanceled);
        }
    }
}
