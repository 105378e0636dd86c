using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Claims;
using Bayou.TestKit;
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
