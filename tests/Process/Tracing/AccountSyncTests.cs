using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using NATS.NKeys;
using Xunit;

namespace Bayou.ProcessTests.Tracing;

/// <summary>A change of an operator's account is confirmed only when it is on the disk. Otherwise a power cut could bring a revoked user back.</summary>
public sealed class AccountSyncTests
{
    [Fact]
    [Trait("Stage", "extended")]
    public async Task Change_of_an_account_whose_sync_fails_is_not_confirmed()
    {
        using var directory = new TemporaryDirectory();
        using var signer = new TestOperator();
        using var tenant = new TestUserKey(PrefixByte.Account);
        using var user = new TestUserKey();
        var (accounts, configuration) = (directory.File("accounts"), directory.File("bayou.conf"));
        await File.WriteAllTextAsync(
            configuration,
            $$"""
            operator: {{signer.Jwt}}
            system_account: {{signer.Account.Public}}
            resolver { type: full, dir: "{{accounts}}", allow_delete: true }
            resolver_preload { {{signer.Account.Public}}: {{signer.SignAccount()}} }
            """,
            TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", configuration] });
        await using var system = await NatsConnection.ConnectAsBearerAsync(server.Port, signer.SignUser(user, new { bearer_token = true }));
        var update = signer.SignAccount(account: tenant);
        var deletion = TestOperator.Sign(signer.Key, signer.Key.Public, new { accounts = new[] { tenant.Public }, version = 2 });
        Assert.Contains("jwt updated", await AskAsync("UPDATE", update), StringComparison.Ordinal);

        await RequireRefusalAsync("UPDATE", update, Path.Combine(accounts, $"{tenant.Public}.jwt.new"));
        await RequireRefusalAsync("UPDATE", update, accounts);
        await RequireRefusalAsync("DELETE", deletion, accounts);

        Assert.Contains("deleted 1 accounts", await AskAsync("DELETE", deletion), StringComparison.Ordinal);

        async Task<string> AskAsync(string request, string jwt) => (await system.RequestAsync("$SYS.REQ.CLAIMS." + request, Encoding.ASCII.GetBytes(jwt))).Text;

        async Task RequireRefusalAsync(string request, string jwt, string failing)
        {
            using var tracer = await Strace.FailRunningAsync(server.ProcessId, directory.File("trace"), "fsync,fdatasync", failing);
            var answer = await AskAsync(request, jwt);
            tracer.Kill();
            await tracer.WaitForExitAsync(TestContext.Current.CancellationToken);
            Assert.Contains($"sync of {failing} failed", answer, StringComparison.Ordinal);
        }
    }
}
