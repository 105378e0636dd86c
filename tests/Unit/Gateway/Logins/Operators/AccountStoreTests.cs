using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Claims;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Logins.Operators;

/// <summary>Accounts that arrive while the server runs.</summary>
public sealed class AccountStoreTests
{
    [Theory]
    [InlineData(2, 2)]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public void AccountThatTwoServersSendAtOnce_IsStoredInItsNewestVersion(long firstIssued, long secondIssued)
    {
        using var signer = new TestOperator();
        using var directory = new TemporaryDirectory();
        var options = new OperatorOptions { Operators = [signer.Jwt], Directory = directory.File("accounts") };
        var settings = new ReloadableSettings(new GatewayOptions { Operator = options }, TimeProvider.System);
        var store = new AccountStore(settings, new Reload(settings), TimeProvider.System);

        Assert.Null(store.Add([Issue(firstIssued), Issue(secondIssued)]));

        Assert.Equal(2, Assert.Single(store.Accounts.All).Jwt.IssuedAt);
        Assert.Equal(2, Assert.Single(OperatorAccounts.Load(options, now: 0, directory: settings.Now.Directory).All).Jwt.IssuedAt);

        SignedAccount Issue(long issuedAt)
        {
            var jwt = TestOperator.Sign(signer.Key, signer.Account.Public, new { type = "account", version = 2 }, issuedAt: issuedAt);
            Assert.Null(store.Accounts.Read(jwt, out var account));
            return account!;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void DeletedAccount_IsNotTakenFromAServerThatHasMissedThat(bool isCache)
    {
        using var signer = new TestOperator();
        using var directory = new TemporaryDirectory();
        var options = new OperatorOptions { Operators = [signer.Jwt], Directory = directory.File("accounts"), IsCache = isCache };
        var settings = new ReloadableSettings(new GatewayOptions { Operator = options }, TimeProvider.System);
        var store = new AccountStore(settings, new Reload(settings), TimeProvider.System);
        var text = TestOperator.Sign(signer.Key, signer.Key.Public, new { accounts = new[] { signer.Account.Public }, version = 2 });
        Assert.Null(AccountDeletion.Read(text, out var deletion));
        Assert.Null(store.Accounts.Read(signer.SignAccount(), out var account));

        Assert.Null(store.CatchUp(deletion!, undone: new HashSet<string>()) ?? store.Merge([account!]));
        Assert.Empty(store.Accounts.All);

        Assert.Null(store.CatchUp(deletion!, undone: new HashSet<string> { account!.Name }) ?? store.Merge([account]));
        Assert.Single(store.Accounts.All);
    }

    private sealed class Reload(ReloadableSettings settings) : IAccountReload
    {
        public void Apply(Func<OperatorAccounts, OperatorAccounts> change) => settings.Replace(settings.Now.With(change(settings.Now.Accounts!)));

        public void Report(IEnumerable<string> problems) => Assert.Empty(problems);
    }
}
