using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary>Accounts that have clients at several servers of a cluster.</summary>
public sealed class AccountRouteTests
{
    private static readonly GatewayOptions Options = new()
    {
        Accounts = [new AccountOptions { Name = "EAST" }, new AccountOptions { Name = "WEST" }],
        Users =
        [
            new GatewayUser { Name = "ann", Password = "p", Account = "EAST" },
            new GatewayUser { Name = "bob", Password = "p", Account = "WEST" },
            new GatewayUser { Name = "guest", Account = "WEST" },
        ],
        NoAuthUser = "guest",
    };

    [Theory]
    [InlineData("BB")]
    [InlineData("Bn")]
    public async Task Messages_StayInTheirAccount(string kinds)
    {
        await using var mesh = await Mesh.StartAsync(kinds, options: Options);
        foreach (var (here, there) in new[] { (mesh[0], mesh[1]), (mesh[1], mesh[0]) })
        {
            using var publisher = await LogInAsync(here, "ann");
            using var ann = await LogInAsync(there, "ann");
            using var bob = await LogInAsync(there, "bob");
            await ann.RoundTripAsync("SUB a 1\r\nSUB b workers 2\r\n");
            await bob.RoundTripAsync("SUB a 1\r\nSUB b workers 2\r\n");
            await mesh.SettleAsync();
            await publisher.RoundTripAsync("PUB a answer 1\r\nx\r\nPUB b 1\r\ny\r\n");
            await mesh.SettleAsync();
            Assert.Equal("MSG a 1 answer 1\r\nx\r\nMSG b 2 1\r\ny\r\n", await ann.RoundTripAsync());
            Assert.Equal("", await bob.RoundTripAsync());
            await ann.LeaveAsync();
            await bob.LeaveAsync();
        }
    }

    private static async Task<RawClient> LogInAsync(MeshNode node, string user)
    {
        var client = await node.Server.ConnectAsync();
        Assert.Equal("", await client.RoundTripAsync($"CONNECT {{\"verbose\":false,\"pedantic\":false,\"user\":\"{user}\",\"pass\":\"p\"}}\r\n"));
        return client;
    }
}
