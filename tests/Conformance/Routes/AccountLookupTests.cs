using Bayou.Gateway.Settings;
using Bayou.TestKit;
using NATS.NKeys;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary>Accounts of an operator that a server gets from the others of its cluster.</summary>
public sealed class AccountLookupTests : IDisposable
{
    private readonly TestOperator _operator = new();
    private readonly TestUserKey _system = new(PrefixByte.Account);
    private readonly TestUserKey _user = new();
    private readonly TemporaryDirectory _directory = new();

    /// <summary>A server with all accounts, of either kind, beside one that has only those of its clients.</summary>
    [Theory]
    [InlineData(ServerKind.Gateway)]
    [InlineData(ServerKind.Oracle)]
    public async Task Cache_GetsTheAccountOfItsFirstClient_AndHearsOfChanges(ServerKind kind)
    {
        Directory.CreateDirectory(_directory.File("full"));
        await File.WriteAllTextAsync(_directory.File($"full/{_operator.Account.Public}.jwt"), _operator.SignAccount());
        await using var full = await StartAsync(kind, "full");
        await using var cache = await StartAsync(ServerKind.Gateway, "cache", new RouteUrl("127.0.0.1", full.ClusterPort));
        using var client = await LogInAsync(cache);
        Assert.Equal(_operator.SignAccount(), await File.ReadAllTextAsync(_directory.File($"cache/{_operator.Account.Public}.jwt")));

        using var admin = await LogInAsync(full, _system);
        var revoked = _operator.SignAccount(new { revocations = new Dictionary<string, long> { [_user.Public] = 1 } });
        await admin.SendAsync($"PUB $SYS.REQ.CLAIMS.UPDATE {revoked.Length}\r\n{revoked}\r\n");
        Assert.Contains("User Authentication Revoked", await client.ReadToEndAsync(), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _operator.Dispose();
        _system.Dispose();
        _user.Dispose();
        _directory.Dispose();
    }

    private async Task<TestServer> StartAsync(ServerKind kind, string type, params RouteUrl[] routes)
    {
        var options = new GatewayOptions { Cluster = new ClusterOptions { Name = "east", Routes = routes }, ServerName = type };
        var system = _operator.SignAccount(account: _system);
        if (kind == ServerKind.Oracle)
        {
            Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed.");
            return await OracleServer.StartAsync(options, $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\n"
                + $"resolver {{ type: {type}, dir: \"{_directory.File(type)}\" }}\nresolver_preload {{ {_system.Public}: {system} }}\n");
        }

        return await GatewayServer.StartAsync(options with
        {
            SystemAccount = _system.Public,
            Operator = new OperatorOptions
            {
                Operators = [_operator.Jwt], HasResolver = true, Directory = _directory.File(type), IsCache = type == "cache", Accounts = [system],
            },
        });
    }

    /// <summary>Logs in once the servers have a route.</summary>
    private async Task<RawClient> LogInAsync(TestServer server, TestUserKey? account = null)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            timeout.Token.ThrowIfCancellationRequested();
            var client = await server.ConnectAsync();
            var (jwt, signature) = (_operator.SignUser(_user, signer: account), _user.Sign(NKeyTests.NonceOf(client.Info)));
            await client.SendAsync($"CONNECT {{\"verbose\":false,\"pedantic\":false,\"jwt\":\"{jwt}\",\"sig\":\"{signature}\"}}\r\nPING\r\n");
            if ((await client.ReadUntilAsync("\r\n")).StartsWith("PONG", StringComparison.Ordinal))
            {
                return client;
            }

            client.Dispose();
        }
    }
}
