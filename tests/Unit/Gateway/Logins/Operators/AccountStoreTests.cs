using System.Text.Json.Nodes;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Claims;
using Bayou.TestKit;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Logins.Operators;

/// <summary>Accounts that arrive while the server runs.</summary>
public sealed class AccountStoreTests : IDisposable
{
    private readonly TestOperator _signer = new();
    private readonly TemporaryDirectory _directory = new();
    private readonly ReloadableSettings _settings;
    private readonly AccountStore _store;

    public AccountStoreTests()
    {
        var options = new OperatorOptions { Operators = [_signer.Jwt], Directory = _directory.File("accounts") };
        _settings = new ReloadableSettings(new GatewayOptions { Operator = options }, TimeProvider.System);
        _store = new AccountStore(_settings, new Reload(_settings), TimeProvider.System);
    }

    [Theory]
    [InlineData(2, 2)]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public void AccountThatTwoServersSendAtOnce_IsStoredInItsNewestVersion(long firstIssued, long secondIssued)
    {
        Assert.Null(_store.Merge([Issue(firstIssued), Issue(secondIssued)], areFetched: false));

        Assert.Equal(2, Assert.Single(_store.Accounts.All).Jwt.IssuedAt);
        Assert.Equal(2, Assert.Single(Load().All).Jwt.IssuedAt);
    }

    [Fact]
    public void PushThatIsNotTheLastIssued_IsRefusedInTheWordsOfNatsServer()
    {
        Assert.Null(_store.Push(Issue(2)));
        Assert.Equal("jwt is older than the stored jwt, it must be re-issued", _store.Push(Issue(1)));

        Assert.Null(_store.Delete(Delete(3), isKept: true));
        Assert.Equal("jwt was deleted, it must be re-issued", _store.Push(Issue(3)));
        Assert.Null(_store.Push(Issue(4)));
    }

    /// <summary>As after a crash between the two changes of the directory.</summary>
    [Fact]
    public void FileOfAnAccountBesideItsDeletion_IsLeftOut()
    {
        Assert.Null(_store.Push(Issue(1)) ?? _settings.Now.Directory!.Write(Delete(1)));

        Assert.Empty(Load().All);
        Assert.EndsWith("is left out: jwt was deleted, it must be re-issued", Assert.Single(Load().Problems), StringComparison.Ordinal);
    }

    /// <summary>Beside a full resolver of nats-server, which does not tell of the deletion once more.</summary>
    [Fact]
    public void AnswerThatADeletionHasOvertaken_IsPassedOverForAWhile()
    {
        _store.Recent.Note(Delete(1));
        _store.Recent.Age();
        Assert.Null(_store.Merge([Issue(1)], areFetched: true));
        Assert.Empty(_store.Accounts.All);

        _store.Recent.Age();
        Assert.Null(_store.Merge([Issue(1)], areFetched: true));
        Assert.Single(_store.Accounts.All);
    }

    [Fact]
    public void AnswerThatAPushHasOvertaken_GivesWayToIt()
    {
        _store.Recent.Note(Issue(2));
        Assert.Null(_store.Merge([Issue(1)], areFetched: true));
        Assert.Equal(2, Assert.Single(_store.Accounts.All).Jwt.IssuedAt);
    }

    /// <summary>nats-server stores some JWTs that Bayou would not take in a push. An older one in their place would undo their revocations.</summary>
    [Theory]
    [InlineData("""{"mappings":{"a.*":[{"subject":"b.{{wildcard(2)}}"}]}}""", true)]
    [InlineData("""{"trace":{"dest":"a b"}}""", false)]
    [InlineData("""{"exports":[{"subject":"a","type":"stream"}],"limits":{"exports":0}}""", false)]
    [InlineData("""{"exports":[null]}""", false)]
    [InlineData("""{"signing_keys":[{"kind":"unheard_of"}]}""", false)]
    public void NewerJwtWithAMistake_OutweighsAnOlderOne_ByWhateverWayItComes(string claims, bool isUsable)
    {
        using var user = new TestUserKey();
        var (name, older) = (_signer.Account.Public, _signer.SignAccount());
        var newer = _signer.SignAccount(JsonNode.Parse(claims), issuedAt: 2);
        var preloading = _store.Options with { Accounts = [older] };
        Assert.Null(_store.Push(Issue(1)));
        var preloaded = OperatorAccounts.Load(preloading with { Accounts = [newer] }, now: 0, directory: _settings.Now.Directory);
        File.WriteAllText(Path.Combine(preloading.Directory!, name + ".jwt"), newer);
        var started = OperatorAccounts.Load(preloading, now: 0, directory: _settings.Now.Directory);
        Assert.Empty(started.Unstored);
        Assert.Null(_store.Accounts.Read(newer, out var sent) ?? _store.Merge([sent!], areFetched: false));

        Assert.All([started, OperatorAccounts.Load(preloading, now: 0, started, _settings.Now.Directory), preloaded, _store.Accounts], accounts =>
        {
            Assert.Equal(ClaimOrder.Older, accounts.Refuse(Issue(1), winsTie: true));
            Assert.Contains(name, Assert.Single(accounts.Problems), StringComparison.Ordinal);
            Assert.Equal(isUsable ? 0 : null, accounts.FindOptions(name)?.Mappings.Count);
            Assert.Equal(isUsable, LogIn(accounts) is JwtAttempt);
        });
        Assert.Null(_store.Push(Issue(3)));
        Assert.IsType<JwtAttempt>(LogIn(_store.Accounts));

        LoginAttempt LogIn(OperatorAccounts accounts) =>
            new OperatorUsers(accounts, "$SYS").Find(new ConnectOptions { Jwt = _signer.SignUser(user) }, nonce: null, address: null, now: 0);
    }

    [Fact]
    public void OperatorThatHasExpired_SignsNoMoreAccounts()
    {
        var time = new FakeTimeProvider(DateTimeOffset.FromUnixTimeSeconds(9));
        var trusted = TestOperator.Sign(_signer.Key, _signer.Key.Public, new { type = "operator", version = 2 }, expires: 10);
        var options = new GatewayOptions { Operator = _store.Options with { Operators = [trusted] } };
        var settings = new ReloadableSettings(options, time);
        var store = new AccountStore(settings, new Reload(settings), time);
        Assert.Null(store.Push(Issue(1)));

        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("not signed by trusted operator", store.Push(Issue(2)));
        Assert.Null(store.Merge([Issue(2)], areFetched: true));
        Assert.Equal(1, Assert.Single(store.Accounts.All).Jwt.IssuedAt);
    }

    public void Dispose()
    {
        _signer.Dispose();
        _directory.Dispose();
    }

    private OperatorAccounts Load() => OperatorAccounts.Load(_store.Options, now: 0, directory: _settings.Now.Directory);

    private SignedAccount Issue(long issuedAt)
    {
        var jwt = TestOperator.Sign(_signer.Key, _signer.Account.Public, new { type = "account", version = 2 }, issuedAt: issuedAt);
        Assert.Null(_store.Accounts.Read(jwt, out var account));
        return account!;
    }

    private AccountDeletion Delete(long issuedAt)
    {
        var jwt = TestOperator.Sign(_signer.Key, _signer.Key.Public, new { accounts = new[] { _signer.Account.Public }, version = 2 }, issuedAt: issuedAt);
        Assert.Null(AccountDeletion.Read(jwt, out var deletion));
        return deletion!;
    }

    private sealed class Reload(ReloadableSettings settings) : IAccountReload
    {
        public void Apply(Func<OperatorAccounts, OperatorAccounts> change) => settings.Replace(settings.Now.With(change(settings.Now.Accounts!)));

        public void StorePreloads() => Assert.Fail("Nothing is preloaded.");

        public void Report(IEnumerable<string> problems) => Assert.Empty(problems);
    }
}
