using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;
using NATS.NKeys;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Where the accounts of an operator come from, beside nats-server with the same configuration.</summary>
public sealed class ResolverTests : IDisposable
{
    private readonly TestOperator _operator = new();
    private readonly TestUserKey _system = new(PrefixByte.Account);
    private readonly TestUserKey _user = new();
    private readonly TemporaryDirectory _directory = new();

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    [Trait("Stage", "extended")]
    public async Task AccountsByUrl_AreFetchedWhenTheyAreNeeded_AndAgainWhenTheyHaveExpired(ServerKind kind)
    {
        using var stranger = new TestUserKey(PrefixByte.Account);
        var accounts = new ConcurrentDictionary<string, string> { [_system.Public] = _operator.SignAccount(account: _system) };
        var asked = new ConcurrentQueue<string>();
        await using var http = await ServeAsync(accounts, asked);
        var configuration = $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\nresolver: URL({http.Urls.First()}/jwt/v1/accounts/)\n";
        await using var server = await ReloadingServer.StartAsync(kind, configuration);

        accounts[_operator.Account.Public] = _operator.SignAccount(expires: DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 3);
        using var client = await LogInAsync(server, _operator.SignUser(_user));
        using var second = await LogInAsync(server, _operator.SignUser(_user));
        Assert.Single(asked, _operator.Account.Public);
        Assert.Contains("Authorization Violation", await RefuseAsync(server, TestOperator.Sign(stranger, _user.Public, UserClaims)), StringComparison.Ordinal);
        Assert.Contains(stranger.Public, asked);

        Assert.Contains("Account Authentication Expired", await client.ReadToEndAsync(), StringComparison.Ordinal);
        accounts[_operator.Account.Public] = _operator.SignAccount();
        using var third = await LogInAsync(server, _operator.SignUser(_user));
        Assert.Equal(2, asked.Count(one => one == _operator.Account.Public));
    }

    [Fact]
    public async Task PushedAccount_GetsItsNewImport_AndKeepsTheOpenRequestsOfItsUsers()
    {
        using var exporter = new TestUserKey(PrefixByte.Account);
        var accounts = new ConcurrentDictionary<string, string>
        {
            [_system.Public] = _operator.SignAccount(account: _system),
            [_operator.Account.Public] = _operator.SignAccount(),
            [exporter.Public] = _operator.SignAccount(new { exports = new[] { new { subject = "news", type = "stream" } } }, exporter),
        };
        await using var http = await ServeAsync(accounts, []);
        await using var server = await ReloadingServer.StartAsync(
            ServerKind.Gateway, $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\nresolver: URL({http.Urls.First()}/jwt/v1/accounts/)\n");
        using var admin = await LogInAsync(server, _operator.SignUser(_user, signer: _system));
        using var service = await LogInAsync(server, _operator.SignUser(_user, new { resp = new { max = 1 } }));
        using var client = await LogInAsync(server, _operator.SignUser(_user));
        await service.RoundTripAsync("SUB price 1\r\n");
        await client.SendAsync("SUB inbox 1\r\nPUB price inbox 0\r\n\r\n");
        await service.ReadUntilAsync("MSG price 1 inbox 0\r\n\r\n");

        var pushed = _operator.SignAccount(new { imports = new[] { new { subject = "news", account = exporter.Public, type = "stream" } } });
        await admin.SendAsync($"SUB answer 1\r\nPUB $SYS.REQ.ACCOUNT.{_operator.Account.Public}.CLAIMS.UPDATE answer {pushed.Length}\r\n{pushed}\r\n");
        await admin.ReadUntilAsync("jwt updated");

        // The exporter has no client on this server, as when its clients are at another one.
        await Eventually.HoldsAsync(() => HasImportAsync(server));
        var refusal = ReloadingServer.Heard(await service.RoundTripAsync("PUB inbox 0\r\n\r\n"));
        Assert.Equal("", refusal);
        Assert.Contains("Permissions Violation", await service.RoundTripAsync("PUB inbox 0\r\n\r\n"), StringComparison.Ordinal);
    }

    /// <summary>Both JWTs are of the same second, as when a script writes the configuration and then revokes a user.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PushedRevocation_OutlastsAReloadWithThePreloadedAccount(bool isByUrl)
    {
        await using var http = await ServeAsync([], []);
        var configuration = Preloading(isByUrl ? $"URL({http.Urls.First()}/jwt/v1/accounts/)" : $"{{ type: full, dir: \"{_directory.File("accounts")}\" }}");
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, configuration);
        using var admin = await LogInAsync(server, _operator.SignUser(_user, signer: _system));
        var pushed = SignRevocation();
        await admin.SendAsync($"SUB answer 1\r\nPUB $SYS.REQ.ACCOUNT.{_operator.Account.Public}.CLAIMS.UPDATE answer {pushed.Length}\r\n{pushed}\r\n");
        await admin.ReadUntilAsync("jwt updated");

        await server.ReloadAsync(configuration);
        Assert.Contains("Authorization Violation", await RefuseAsync(server, _operator.SignUser(_user)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task PreloadedAccount_GivesWayAtTheStartToThatOfTheUrl()
    {
        await using var http = await ServeAsync(new([KeyValuePair.Create(_operator.Account.Public, SignRevocation())]), []);
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Preloading($"URL({http.Urls.First()}/jwt/v1/accounts/)"));
        await Eventually.HoldsAsync(() => IsRefusedAsync(server));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task PreloadedAccount_GivesWayToThatOfAUrlThatHadFailed()
    {
        var accounts = new ConcurrentDictionary<string, string>();
        await using var http = await ServeAsync(accounts, []);
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Preloading($"URL({http.Urls.First()}/jwt/v1/accounts/)"));
        await server.Process.WaitForLogAsync($"account {_operator.Account.Public} could not be fetched");
        accounts[_operator.Account.Public] = SignRevocation();
        await Eventually.HoldsAsync(() => IsRefusedAsync(server));
    }

    /// <summary>The exporter has no client on this server, as when its clients are at another one.</summary>
    [Fact]
    public async Task PreloadedAccount_GetsItsImport()
    {
        using var exporter = new TestUserKey(PrefixByte.Account);
        var importer = _operator.SignAccount(new { imports = new[] { new { subject = "news", account = exporter.Public, type = "stream" } } });
        var accounts = new ConcurrentDictionary<string, string>
        {
            [_operator.Account.Public] = importer,
            [exporter.Public] = _operator.SignAccount(new { exports = new[] { new { subject = "news", type = "stream" } } }, exporter),
        };
        await using var http = await ServeAsync(accounts, []);
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Preloading($"URL({http.Urls.First()}/jwt/v1/accounts/)", importer));
        await Eventually.HoldsAsync(() => HasImportAsync(server));
    }

    /// <summary>The next start would fail, and a change of the resolver's kind brings one at once.</summary>
    [Fact]
    public async Task ReloadWithACertificateOfTheResolverThatCannotBeRead_IsRefused()
    {
        await using var http = await ServeAsync([], []);
        var configuration = Preloading($"URL({http.Urls.First()}/jwt/v1/accounts/)");
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, configuration);
        await File.WriteAllTextAsync(_directory.File("ca.pem"), "nothing", TestContext.Current.CancellationToken);
        await server.ReloadAsync($"{configuration}resolver_tls {{ ca_file: \"{_directory.File("ca.pem")}\" }}\n", "holds no certificate");
    }

    /// <summary>The stream would otherwise miss what its account imports, until a client of that account comes.</summary>
    [Fact]
    [Trait("Stage", "extended")]
    public async Task AccountWithAStream_IsFetchedAfterARestartWithoutAClient()
    {
        var limits = new { subs = -1, payload = -1, conn = -1, disk_storage = -1 };
        var accounts = new ConcurrentDictionary<string, string>
        {
            [_system.Public] = _operator.SignAccount(account: _system), [_operator.Account.Public] = _operator.SignAccount(new { limits }),
        };
        var asked = new ConcurrentQueue<string>();
        await using var http = await ServeAsync(accounts, asked);
        var launch = new ServerLaunch { Directory = _directory.File("data"), Flags = ["-js", "-c", _directory.File("server.conf")] };
        await File.WriteAllTextAsync(
            _directory.File("server.conf"),
            $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\nresolver: URL({http.Urls.First()}/jwt/v1/accounts/)\n",
            TestContext.Current.CancellationToken);
        await using (var first = await ServerProcess.StartAsync(launch))
        {
            using var client = await RawClient.ConnectAsync(first.Port);
            await client.SendAsync(Connect(client, _operator.SignUser(_user)));
            await client.SendAsync("SUB answer 1\r\nPUB $JS.API.STREAM.CREATE.S answer 12\r\n{\"name\":\"S\"}\r\n");
            await client.ReadUntilAsync("did_create");
            Assert.Equal(0, await first.StopAsync());
        }

        // The first fetch fails.
        accounts.TryRemove(_operator.Account.Public, out _);
        await using var second = await ServerProcess.StartAsync(launch);
        await second.WaitForLogAsync($"account {_operator.Account.Public} could not be fetched");
        await Task.Delay(TimeSpan.FromSeconds(3), TestContext.Current.CancellationToken);
        asked.Clear();
        await Eventually.HoldsAsync(() => Task.FromResult(asked.Contains(_operator.Account.Public)));
    }

    [Fact]
    public async Task UrlOfTheResolver_FollowsAReload()
    {
        var system = KeyValuePair.Create(_system.Public, _operator.SignAccount(account: _system));
        await using var first = await ServeAsync(new([system]), []);
        await using var second = await ServeAsync(new([system, KeyValuePair.Create(_operator.Account.Public, _operator.SignAccount())]), []);
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Using(first));
        await server.ReloadAsync(Using(second));
        using var client = await LogInAsync(server, _operator.SignUser(_user));

        string Using(WebApplication http) =>
            $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\nresolver: URL({http.Urls.First()}/jwt/v1/accounts/)\n";
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("insecure: true", true)]
    [InlineData("verify: true, ca_file: \"{0}\"", true)]
    [InlineData("min_version: \"1.3\", timeout: 5, ca_file: \"{0}\"", true)]
    [InlineData("ca_file: \"{0}\", pinned_certs: [ \"0000000000000000000000000000000000000000000000000000000000000000\" ]", false)]
    [Trait("Stage", "extended")]
    public async Task AccountsOverTls_ComeFromAServerWithTheRightCertificate(string tls, bool isTrusted)
    {
        using var certificates = new TestCertificates();
        var accounts = new ConcurrentDictionary<string, string>
        {
            [_system.Public] = _operator.SignAccount(account: _system), [_operator.Account.Public] = _operator.SignAccount(),
        };
        await using var http = await ServeAsync(accounts, [], certificates.Load("server"));
        await using var server = await ReloadingServer.StartAsync(
            ServerKind.Gateway,
            $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\nresolver: URL({http.Urls.First()}/jwt/v1/accounts/)\n"
                + $"resolver_tls {{ {string.Format(null, tls, certificates.CaFile)} }}\n");
        if (isTrusted)
        {
            using var client = await LogInAsync(server, _operator.SignUser(_user));
        }
        else
        {
            Assert.Contains("Authorization Violation", await RefuseAsync(server, _operator.SignUser(_user)), StringComparison.Ordinal);
        }
    }

    /// <summary>Requests of <c>nsc push</c>, <c>nsc pull</c> and <c>nsc delete account</c>.</summary>
    [Fact]
    public async Task RequestsOfTheOperatorsTools_AreAnsweredAsByTheOracle() =>
        Assert.Equal(await PlayAsync(ServerKind.Oracle), await PlayAsync(ServerKind.Gateway));

    [Fact]
    public async Task DeletionThatCannotBeWritten_IsReported_AndHoldsAllTheSame()
    {
        var folder = _directory.File("accounts");
        await using var server = await ReloadingServer.StartAsync(
            ServerKind.Gateway,
            $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\nresolver {{ type: full, dir: \"{folder}\", allow_delete: true }}\n"
                + $"resolver_preload {{ {_system.Public}: {_operator.SignAccount(account: _system)} }}\n");
        using var admin = await LogInAsync(server, _operator.SignUser(_user, signer: _system));
        Assert.StartsWith("data 200", await AskAsync("UPDATE", _operator.SignAccount()), StringComparison.Ordinal);
        var deletion = TestOperator.Sign(_operator.Key, _operator.Key.Public, new { accounts = new[] { _operator.Account.Public }, version = 2 });
        var file = Path.Combine(folder, Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(deletion))) + ".deletion");
        Directory.CreateDirectory(file);

        Assert.StartsWith("error 500", await AskAsync("DELETE", deletion), StringComparison.Ordinal);
        Assert.Contains("Authorization Violation", await RefuseAsync(server, _operator.SignUser(_user)), StringComparison.Ordinal);

        Directory.Delete(file);
        Assert.StartsWith("data 200", await AskAsync("DELETE", deletion), StringComparison.Ordinal);
        Assert.True(File.Exists(file));

        async Task<string> AskAsync(string request, string jwt)
        {
            await admin.SendAsync($"SUB answer 1\r\nPUB $SYS.REQ.CLAIMS.{request} answer {jwt.Length}\r\n{jwt}\r\n");
            return await ReadAsync(admin, untilEmpty: false);
        }
    }

    public void Dispose()
    {
        _operator.Dispose();
        _system.Dispose();
        _user.Dispose();
        _directory.Dispose();
    }

    private static object UserClaims => new { subs = -1, data = -1, payload = -1, type = "user", version = 2 };

    private static async Task<WebApplication> ServeAsync(
        ConcurrentDictionary<string, string> accounts, ConcurrentQueue<string> asked, X509Certificate2? certificate = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener =>
        {
            if (certificate is not null)
            {
                listener.UseHttps(certificate);
            }
        }));
        var http = builder.Build();
        http.MapGet("/jwt/v1/accounts/{key?}", (string? key) =>
        {
            asked.Enqueue(key ?? "");
            return key is null ? Results.Ok() : accounts.TryGetValue(key, out var jwt) ? Results.Text(jwt) : Results.NotFound();
        });
        await http.StartAsync();
        return http;
    }

    private string Preloading(string resolver, string? jwt = null) => $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\nresolver: {resolver}\n"
        + $"resolver_preload {{ {_system.Public}: {_operator.SignAccount(account: _system)}\n"
        + $"{_operator.Account.Public}: {jwt ?? _operator.SignAccount()} }}\n";

    private async Task<bool> HasImportAsync(ReloadingServer server) =>
        (await server.PageAsync($"accountz?acc={_operator.Account.Public}")).GetProperty("account_detail").TryGetProperty("imports", out _);

    private async Task<bool> IsRefusedAsync(ReloadingServer server)
    {
        using var client = await server.ConnectAsync();
        await client.SendAsync(Connect(client, _operator.SignUser(_user)) + "PING\r\n");
        return (await client.ReadUntilAsync("\r\n")).Contains("Authorization Violation", StringComparison.Ordinal);
    }

    private string SignRevocation() => _operator.SignAccount(new { revocations = new Dictionary<string, long> { [_user.Public] = 1 } });

    private async Task<List<string>> PlayAsync(ServerKind kind)
    {
        var configuration = $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\n"
            + $"resolver {{ type: full, dir: \"{_directory.File(kind.ToString())}\", allow_delete: true }}\n"
            + $"resolver_preload {{ {_system.Public}: {_operator.SignAccount(account: _system)} }}\n";
        await using var server = await ReloadingServer.StartAsync(kind, configuration);
        using var admin = await LogInAsync(server, _operator.SignUser(_user, signer: _system));
        using var stranger = new TestOperator();
        (string Subject, string Body)[] requests =
        [
            ("$SYS.REQ.CLAIMS.LIST", ""),
            ("$SYS.REQ.CLAIMS.UPDATE", _operator.SignAccount()),
            ("$SYS.REQ.CLAIMS.UPDATE", "nonsense"),
            ($"$SYS.REQ.ACCOUNT.{_operator.Account.Public}.CLAIMS.UPDATE", _operator.SignAccount()),
            ($"$SYS.REQ.ACCOUNT.{_system.Public}.CLAIMS.UPDATE", _operator.SignAccount()),
            ($"$SYS.REQ.ACCOUNT.{_operator.Account.Public}.CLAIMS.LOOKUP", ""),
            ("$SYS.REQ.CLAIMS.LIST", ""),
            ("$SYS.REQ.CLAIMS.PACK", ""),
            ("$SYS.REQ.CLAIMS.DELETE", Delete(stranger.Key, _operator.Account.Public)),
            ("$SYS.REQ.CLAIMS.DELETE", Delete(_operator.Key, _system.Public)),
            ("$SYS.REQ.CLAIMS.DELETE", Delete(_operator.Key, _operator.Account.Public)),
            ("$SYS.REQ.CLAIMS.LIST", ""),
        ];
        var answers = new List<string>();
        foreach (var (subject, body) in requests)
        {
            await admin.SendAsync($"SUB answer 1\r\nPUB {subject} answer {body.Length}\r\n{body}\r\n");
            answers.Add($"{subject}: {await ReadAsync(admin, untilEmpty: subject.EndsWith("PACK", StringComparison.Ordinal))}");
        }

        return answers;

        static string Delete(TestUserKey operatorKey, string account) =>
            TestOperator.Sign(operatorKey, operatorKey.Public, new { accounts = new[] { account }, version = 2 });
    }

    /// <summary>An answer without the server that gives it; several accounts in an order of their own.</summary>
    private static async Task<string> ReadAsync(RawClient client, bool untilEmpty)
    {
        var answers = new List<string>();
        string answer;
        do
        {
            await client.ReadUntilAsync("MSG answer 1 ");
            await client.ReadUntilAsync("\r\n");
            answer = (await client.ReadUntilAsync("\r\n")).TrimEnd();
            answers.Add(answer.StartsWith('{') ? Describe(JsonElement.Parse(answer)) : answer);
        }
        while (untilEmpty && answer.Length > 0);

        return string.Join('\n', answers.Order(StringComparer.Ordinal));
    }

    private static string Describe(JsonElement answer)
    {
        var (kind, content) = answer.TryGetProperty("data", out var data) ? ("data", data) : ("error", answer.GetProperty("error"));
        return content.ValueKind == JsonValueKind.Array
            ? string.Join(' ', content.EnumerateArray().Select(static one => one.GetString()).Order(StringComparer.Ordinal))
            : $"{kind} {content.GetProperty("code")} {(content.TryGetProperty("account", out var account) ? account : default)}";
    }

    private async Task<RawClient> LogInAsync(ReloadingServer server, string jwt)
    {
        var client = await server.ConnectAsync();
        Assert.Equal("", ReloadingServer.Heard(await client.RoundTripAsync(Connect(client, jwt))));
        return client;
    }

    private async Task<string> RefuseAsync(ReloadingServer server, string jwt)
    {
        using var client = await server.ConnectAsync();
        await client.SendAsync(Connect(client, jwt) + "PING\r\n");
        return await client.ReadToEndAsync();
    }

    private string Connect(RawClient client, string jwt) =>
        $"CONNECT {{\"verbose\":false,\"pedantic\":false,\"jwt\":\"{jwt}\",\"sig\":\"{_user.Sign(NKeyTests.NonceOf(client.Info))}\"}}\r\n";
}
