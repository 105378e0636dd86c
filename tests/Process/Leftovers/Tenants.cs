using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using NATS.NKeys;

namespace Bayou.ProcessTests.Leftovers;

/// <summary>An operator with one account that stays, and others that come and go.</summary>
internal sealed class Tenants : IDisposable
{
    private static readonly object WithStreams = new
    {
        limits = new { subs = -1, data = -1, payload = -1, conn = -1, disk_storage = -1, mem_storage = -1, streams = -1, consumer = -1 },
    };

    private readonly TestOperator _operator = new();
    private readonly TestUserKey _system = new(PrefixByte.Account);
    private readonly TestUserKey _user = new();
    private readonly string _jwt;

    public Tenants() => _jwt = SignUser(_operator.Account);

    public string Configure(string directory) => $$"""
        operator: {{_operator.Jwt}}
        system_account: {{_system.Public}}
        resolver { type: full, dir: "{{directory}}", allow_delete: true, hard_delete: true }
        resolver_preload {
          {{_system.Public}}: {{_operator.SignAccount(account: _system)}}
          {{_operator.Account.Public}}: {{_operator.SignAccount(WithStreams)}}
        }
        """;

    /// <summary>Connects to the account that stays.</summary>
    public Task<NatsConnection> ConnectAsync(int port) => NatsConnection.ConnectAsBearerAsync(port, _jwt);

    public Task<NatsConnection> ConnectToSystemAsync(int port) => NatsConnection.ConnectAsBearerAsync(port, SignUser(_system));

    /// <summary>Pushes a new account, has a client come to it, and deletes it.</summary>
    public async Task MakeAndEndAsync(int port, NatsConnection system, int processes)
    {
        using var account = new TestUserKey(PrefixByte.Account);
        await AskAsync(system, processes, "UPDATE", _operator.SignAccount(WithStreams, account));
        await using (var client = await NatsConnection.ConnectAsBearerAsync(port, SignUser(account)))
        {
            await client.AskJetStreamAsync("STREAM.NAMES");
        }

        var deletion = TestOperator.Sign(_operator.Key, _operator.Key.Public, new { accounts = new[] { account.Public }, version = 2 });
        await AskAsync(system, processes, "DELETE", deletion);
    }

    public void Dispose()
    {
        _operator.Dispose();
        _system.Dispose();
        _user.Dispose();
    }

    /// <summary>Waits for the answer of each process: a process that is too far behind drops requests, and would keep the accounts.</summary>
    private static async Task AskAsync(NatsConnection system, int processes, string request, string jwt)
    {
        var answers = system.Subscribe(UniqueName.Inbox());
        system.Publish("$SYS.REQ.CLAIMS." + request, Encoding.ASCII.GetBytes(jwt), answers.Subject);
        for (var i = 0; i < processes; i++)
        {
            var answer = (await answers.NextAsync()).Text;
            if (!answer.Contains("\"data\"", StringComparison.Ordinal))
            {
                throw new InvalidOperationException($"{request}: {answer}");
            }
        }

        system.Unsubscribe(answers);
    }

    private string SignUser(TestUserKey account) => _operator.SignUser(_user, new { bearer_token = true }, account);
}
