using System.Text.Json;
using Bayou.Conformance.Clients;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using NATS.NKeys;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Accounts and users that an operator has signed, beside nats-server with the same configuration.</summary>
public sealed class OperatorTests(NodePrograms programs) : IDisposable
{
    /// <summary>Answer to a client that may do everything: only the mistake that ends its connection.</summary>
    private const string LetIn = "-ERR 'Unknown Protocol Operation'\r\n";

    private readonly TestOperator _operator = new();
    private readonly TestUserKey _system = new(PrefixByte.Account);
    private readonly TestUserKey _signer = new(PrefixByte.Account);
    private readonly TestUserKey _user = new();
    private readonly TemporaryDirectory _directory = new();

    private string Account => _operator.SignAccount(new
    {
        default_permissions = new { pub = new { deny = new[] { "shut" } } },
        signing_keys = new object[] { new { kind = "user_scope", key = _signer.Public, template = new { pub = new { allow = new[] { "{{name()}}.>" } } } } },
    });

    [Fact]
    public async Task WhoIsLetIn_AndWhatTheOthersHear_IsAsAtTheOracle()
    {
        var configuration = _operator.Configure((_operator.Account, Account), (_system, _operator.SignAccount(account: _system)))
            + $"system_account: {_system.Public}\n";
        await using var gateway = await ReloadingServer.StartAsync(ServerKind.Gateway, configuration);
        await using var oracle = await ReloadingServer.StartAsync(ServerKind.Oracle, configuration);
        Assert.Equal(await PlayAsync(oracle), await PlayAsync(gateway));

        var credentials = _directory.File("user.creds");
        await File.WriteAllTextAsync(credentials, _operator.CreateCredentials());
        await programs.RunAsync("users.mjs", "logs_in_with_credentials", gateway.Port, ("BAYOU_CREDENTIALS", credentials));
        await Programs.RunAsync([ServerProgram.Path, "pub", "a", "b", "--creds", credentials, "-s", $"127.0.0.1:{gateway.Port}"]);
    }

    [Theory]
    [InlineData(ServerKind.Gateway)]
    [InlineData(ServerKind.Oracle)]
    public async Task TagsAndIssuerOfAUser_AreInItsEventAndOnThePage(ServerKind kind)
    {
        var configuration = _operator.Configure((_operator.Account, Account), (_system, _operator.SignAccount(account: _system)))
            + $"system_account: {_system.Public}\n";
        await using var server = await ReloadingServer.StartAsync(kind, configuration);
        using var admin = await server.ConnectAsync();
        await admin.RoundTripAsync(Connect(admin, _operator.SignUser(_user, signer: _system)) + $"SUB $SYS.ACCOUNT.{_operator.Account.Public}.CONNECT 1\r\n");
        using var client = await server.ConnectAsync();
        await client.RoundTripAsync(Connect(client, _operator.SignUser(_user, new { tags = (string[])["team:a"] })));

        var page = await server.PageAsync($"connz?auth=1&acc={_operator.Account.Public}");
        await admin.ReadUntilAsync("\"client\":");
        foreach (var text in (string[])[await admin.ReadUntilAsync("\r\n"), JsonSerializer.Serialize(page)])
        {
            Assert.Contains("\"tags\":[\"team:a\"]", text, StringComparison.Ordinal);
            Assert.Contains($"\"issuer_key\":\"{_operator.Account.Public}\"", text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task PushedAccount_IsThereAtOnce_AndAfterARestart()
    {
        var options = new GatewayOptions
        {
            Operator = new OperatorOptions
            {
                Operators = [_operator.Jwt], HasResolver = true, Directory = _directory.File("accounts"), Accounts = [_operator.SignAccount(account: _system)],
            },
            SystemAccount = _system.Public,
        };
        await using (var server = await GatewayServer.StartAsync(options))
        {
            using var admin = await server.ConnectAsync();
            await admin.RoundTripAsync(Connect(admin, _operator.SignUser(_user, signer: _system)));
            Assert.Contains("Authorization Violation", await TryAsync(await server.ConnectAsync(), _operator.SignUser(_user)), StringComparison.Ordinal);
            using var stranger = new TestOperator();
            Assert.Contains("\"code\":500", await AskAsync(admin, "$SYS.REQ.CLAIMS.UPDATE", stranger.SignAccount()), StringComparison.Ordinal);
            Assert.Contains("\"code\":200", await AskAsync(admin, "$SYS.REQ.CLAIMS.UPDATE", _operator.SignAccount()), StringComparison.Ordinal);
            Assert.Equal(LetIn, await TryAsync(await server.ConnectAsync(), _operator.SignUser(_user)));
            Assert.Contains(_operator.Account.Public, await AskAsync(admin, "$SYS.REQ.CLAIMS.LIST", ""), StringComparison.Ordinal);
        }

        await using var next = await GatewayServer.StartAsync(options);
        Assert.Equal(LetIn, await TryAsync(await next.ConnectAsync(), _operator.SignUser(_user)));
    }

    [Fact]
    public async Task ResolverInMemory_TakesNoPushOfAnUnknownAccount_NorOneWithAMistake()
    {
        var configuration = _operator.Configure((_system, _operator.SignAccount(account: _system))) + $"system_account: {_system.Public}\n";
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, configuration);
        using var admin = await server.ConnectAsync();
        await admin.RoundTripAsync(Connect(admin, _operator.SignUser(_user, signer: _system)));
        Assert.Contains("jwt update skipped", await PushAsync(_operator.Account, claims: null), StringComparison.Ordinal);
        Assert.Contains("Authorization Violation", await TryAsync(await server.ConnectAsync(), _operator.SignUser(_user)), StringComparison.Ordinal);
        Assert.Contains("white space", await PushAsync(_system, new { trace = new { dest = "a b" } }), StringComparison.Ordinal);
        Assert.Contains("white space", await PushAsync(_system, new { mappings = new { a = new[] { new { subject = "a b" } } } }), StringComparison.Ordinal);

        Task<string> PushAsync(TestUserKey account, object? claims) =>
            AskAsync(admin, $"$SYS.REQ.ACCOUNT.{account.Public}.CLAIMS.UPDATE", _operator.SignAccount(claims, account));
    }

    [Fact]
    public async Task ClientWithoutAJwt_BecomesTheSentinel_WhichMustBeABearer()
    {
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, _operator.Configuration);
        Assert.Contains("Authorization Violation", await server.RefuseAsync(""), StringComparison.Ordinal);
        await server.ReloadAsync($"{_operator.Configuration}\ndefault_sentinel: {_operator.SignUser(_user)}", "default_sentinel must be a bearer token");
        await server.ReloadAsync($"{_operator.Configuration}\ndefault_sentinel: {_operator.SignUser(_user, new { bearer_token = true })}");
        using var client = await server.LogInAsync("");
    }

    public void Dispose()
    {
        _operator.Dispose();
        _system.Dispose();
        _signer.Dispose();
        _user.Dispose();
        _directory.Dispose();
    }

    /// <summary>Answers to clients that log in with all kinds of JWTs, and after their account has revoked them.</summary>
    private async Task<List<string>> PlayAsync(ReloadingServer server)
    {
        using var stranger = new TestOperator();
        var scoped = new { type = "user", version = 2, issuer_account = _operator.Account.Public };
        string[] users =
        [
            _operator.SignUser(_user),
            _operator.SignUser(_user, new { pub = new { allow = new[] { "open" } } }),
            TestOperator.Sign(_signer, _user.Public, scoped, name: "open"),
            _operator.SignUser(_user, new { issuer_account = _operator.Account.Public }, _signer),
            _operator.SignUser(_user, new { src = new[] { "10.0.0.0/8" } }),
            _operator.SignUser(_user, expires: 5),
            stranger.SignUser(_user),
            "nonsense",
            "",
        ];
        var heard = new List<string>();
        foreach (var user in users)
        {
            heard.Add(await TryAsync(await server.ConnectAsync(), user));
        }

        using var shortLived = await server.ConnectAsync();
        heard.Add(await shortLived.RoundTripAsync(Connect(shortLived, _operator.SignUser(_user, expires: DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 2))));
        heard.Add(ReloadingServer.Heard(await shortLived.ReadToEndAsync()));

        using var revoked = await server.ConnectAsync();
        using var admin = await server.ConnectAsync();
        heard.Add(await revoked.RoundTripAsync(Connect(revoked, _operator.SignUser(_user))));
        heard.Add(await admin.RoundTripAsync(Connect(admin, _operator.SignUser(_user, signer: _system))));
        var account = _operator.SignAccount(new { revocations = new Dictionary<string, long> { [_user.Public] = 1 } });
        Assert.Contains("jwt updated", await AskAsync(admin, $"$SYS.REQ.ACCOUNT.{_operator.Account.Public}.CLAIMS.UPDATE", account), StringComparison.Ordinal);
        heard.Add(ReloadingServer.Heard(await revoked.ReadToEndAsync()));
        heard.Add(await TryAsync(await server.ConnectAsync(), _operator.SignUser(_user)));
        return heard;
    }

    /// <summary>Answers to a client that logs in and publishes to three subjects.</summary>
    private async Task<string> TryAsync(RawClient client, string jwt)
    {
        using (client)
        {
            // The last line is a mistake, and ends the connection.
            await client.SendAsync(Connect(client, jwt) + "PUB open 0\r\n\r\nPUB open.a 0\r\n\r\nPUB shut 0\r\n\r\nPUB\r\n");
            return ReloadingServer.Heard(await client.ReadToEndAsync());
        }
    }

    private string Connect(RawClient client, string jwt) =>
        $"CONNECT {{\"verbose\":false,\"pedantic\":false,\"jwt\":\"{jwt}\",\"sig\":\"{_user.Sign(NKeyTests.NonceOf(client.Info))}\"}}\r\n";

    private static async Task<string> AskAsync(RawClient client, string subject, string body)
    {
        await client.SendAsync($"SUB answer 1\r\nPUB {subject} answer {body.Length}\r\n{body}\r\n");
        await client.ReadUntilAsync("MSG answer 1 ");
        await client.ReadUntilAsync("\r\n");
        return await client.ReadUntilAsync("\r\n");
    }
}
