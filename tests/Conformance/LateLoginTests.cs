using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance;

/// <summary>A reload ends a login while another server is in the middle of its handshake.</summary>
[Trait("Stage", "extended")]
public sealed class LateLoginTests
{
    private const string Message = "RMSG $G in 2\r\nhi\r\nPING\r\n";

    private readonly int _port = FreePort.Find();

    [Fact]
    public async Task Route_that_came_while_no_login_was_needed_is_refused_without_one()
    {
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Cluster(""));
        using var route = await RawClient.ConnectAsync(_port);
        await server.ReloadAsync(Cluster("authorization { user: r, password: p }"));

        await route.SendAsync("""INFO {"server_id":"FAR","server_name":"far","cluster":"here","headers":true}""" + "\r\n" + Message);

        Assert.Contains("Authorization Violation", await route.ReadToEndAsync(), StringComparison.Ordinal);

        string Cluster(string login) => $"cluster {{ name: here, listen: 127.0.0.1:{_port}\n{login}\n}}";
    }

    [Fact]
    public async Task Region_that_has_given_the_former_password_is_not_registered()
    {
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Gateway("old"));
        using var region = await RawClient.ConnectAsync(_port);
        await region.SendAsync("""CONNECT {"gateway":"west","user":"g","pass":"old"}""" + "\r\n");
        await server.ReloadAsync(Gateway("new"));

        await region.SendAsync("""INFO {"server_id":"FAR","gateway":"west","gateway_nrp":true,"gateway_iom":true,"headers":true}""" + "\r\n");

        Assert.DoesNotContain("RS+", await region.ReadToEndAsync(), StringComparison.Ordinal);

        string Gateway(string password) =>
            $"gateway {{ name: east, listen: 127.0.0.1:{_port}, authorization {{ user: g, password: {password}, timeout: 60 }} }}";
    }
}
