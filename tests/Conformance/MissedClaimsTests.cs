using System.Text;
using Bayou.Conformance.Leaves;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using NATS.NKeys;
using Xunit;

namespace Bayou.Conformance;

/// <summary>One of two servers is down while the operator changes an account.</summary>
[Trait("Stage", "extended")]
public sealed class MissedClaimsTests : Sites, IDisposable
{
    private readonly TestOperator _operator = new();
    private readonly TestUserKey _system = new(PrefixByte.Account);
    private readonly TestUserKey _user = new();
    private readonly TemporaryDirectory _directory = new();
    private readonly Site _staying;
    private readonly Site _away;

    public MissedClaimsTests() => (_staying, _away) = (Add('B', "staying"), Add('B', "away"));

    [Theory]
    [InlineData("type: full, allow_delete: true")]
    [InlineData("type: cache")]
    public async Task Deleted_account_stays_away_until_it_is_issued_again(string resolver)
    {
        await StartAsync(resolver);
        await AskAsync("DELETE", TestOperator.Sign(_operator.Key, _operator.Key.Public, new { accounts = new[] { _operator.Account.Public }, version = 2 }));
        await _staying.KillAsync();
        await Task.WhenAll(_staying.StartAsync(), _away.StartAsync());

        await Eventually.HoldsAsync(async () => !await IsLetInAsync(_away));
        Assert.False(await IsLetInAsync(_staying));

        await _away.KillAsync();
        await AskAsync("UPDATE", _operator.SignAccount(issuedAt: 2));
        await _away.StartAsync();

        await Eventually.HoldsAsync(() => IsLetInAsync(_away));
        Assert.True(await IsLetInAsync(_staying));
    }

    [Fact]
    public async Task Cache_learns_of_a_revocation()
    {
        await StartAsync("type: cache");
        await AskAsync("UPDATE", _operator.SignAccount(new { revocations = new Dictionary<string, long> { [_user.Public] = 1 } }));
        await _away.StartAsync();

        await Eventually.HoldsAsync(async () => !await IsLetInAsync(_away));
    }

    public void Dispose()
    {
        _operator.Dispose();
        _system.Dispose();
        _user.Dispose();
        _directory.Dispose();
    }

    /// <summary>Gives both servers the account, and kills one.</summary>
    private async Task StartAsync(string resolver)
    {
        await Task.WhenAll(_staying.StartAsync(Configure(_staying, "type: full, allow_delete: true")), _away.StartAsync(Configure(_away, resolver)));
        await AskAsync("UPDATE", _operator.SignAccount());
        await Eventually.HoldsAsync(() => IsLetInAsync(_away));
        await _away.KillAsync();
    }

    private string Configure(Site site, string resolver) => $$"""
        {{site.Cluster("both", [_staying, _away])}}
        operator: {{_operator.Jwt}}
        system_account: {{_system.Public}}
        resolver { {{resolver}}, dir: "{{_directory.File(site.Name)}}" }
        resolver_preload { {{_system.Public}}: {{_operator.SignAccount(account: _system)}} }
        """;

    private async Task AskAsync(string request, string jwt)
    {
        await using var admin = await NatsConnection.ConnectAsBearerAsync(_staying.Port, _operator.SignUser(_user, new { bearer_token = true }, _system));
        var answer = await admin.RequestAsync("$SYS.REQ.CLAIMS." + request, Encoding.ASCII.GetBytes(jwt));
        Assert.DoesNotContain("error", answer.Text, StringComparison.Ordinal);
    }

    private async Task<bool> IsLetInAsync(Site site)
    {
        using var client = await RawClient.ConnectAsync(site.Port);
        await client.SendAsync($"CONNECT {{\"verbose\":true,\"jwt\":\"{_operator.SignUser(_user, new { bearer_token = true })}\"}}\r\n");
        return (await client.ReadUntilAsync("\r\n")).StartsWith("+OK", StringComparison.Ordinal);
    }
}
