using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Claims;
using Bayou.TestKit;
using Bayou.Unit.Gateway.Peers.Routes;
using Microsoft.Extensions.Time.Testing;
using NATS.NKeys;
using Xunit;

namespace Bayou.Unit.Gateway.Logins.Operators;

/// <summary>Accounts that a server forgets which keeps only some.</summary>
public sealed class AccountCacheTests : IDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly TestOperator _operator = new();
    private readonly TestUserKey[] _keys = [.. Enumerable.Range(0, 4).Select(static _ => new TestUserKey(PrefixByte.Account))];
    private readonly FakeTimeProvider _time = new();
    private readonly AccountTable _table;
    private readonly AccountCache _cache;
    private readonly OperatorAccounts _accounts;

    /// <summary>The table holds its accounts weakly; in a server, the configuration and the clients keep them alive.</summary>
    private readonly Account[] _alive;

    public AccountCacheTests()
    {
        (_table, _accounts) = (new AccountTable(new SubjectRouter(), _time) { ServesRoutes = true }, Load());
        _cache = new AccountCache(_table, _time);
        _alive = [.. _keys.Select(key => _table.GetOrAdd(key.Public))];
    }

    [Fact]
    public void UnusedAccount_GoesAfterItsTime()
    {
        Assert.Empty(Find(Hour));
        _time.Advance(Hour / 2);
        Use(0);
        Assert.Empty(Find(Hour));
        _time.Advance(Hour / 2);
        Assert.Equal([Name(2), Name(1)], Find(Hour));
        _time.Advance(Hour / 2);
        Assert.Equal([Name(0)], Find(Hour));
    }

    [Fact]
    public void AboveTheLimit_TheOnesGoThatWereNotUsedForLongest()
    {
        Assert.Empty(Find(limit: 3));
        _time.Advance(Hour);
        Use(0);
        Use(1);
        Assert.Equal([Name(2)], Find(limit: 3));
    }

    /// <summary>The next client of the importer would find its account, and so cause no fetch.</summary>
    [Fact]
    public void Exporter_StaysAsLongAsItsImporter()
    {
        Assert.Empty(Find(Hour));
        _time.Advance(Hour / 2);
        Use(2);
        Assert.Empty(Find(Hour));
        _time.Advance(Hour / 2);
        Assert.Equal([Name(0)], Find(Hour));
        Assert.Equal([Name(2)], Find(limit: 3));
    }

    [Fact]
    public void AccountWithClients_StaysWithThoseFromWhichItImports_AndSoDoesTheSystemAccount()
    {
        // The third one imports from the second one.
        _alive[2].TryEnter();
        Find(Hour);
        _time.Advance(2 * Hour);
        Assert.Equal([Name(0)], Find(Hour));
    }

    [Fact]
    public void AccountWithALeaf_Stays()
    {
        _alive[2].TryEnterLeaf();
        Find(Hour);
        _time.Advance(2 * Hour);
        Assert.Equal([Name(0)], Find(Hour));
    }

    [Fact]
    public void AccountWithClientsOfAStandby_StaysUntilTheRouteEnds()
    {
        using var route = new FakeRoute(_table.Global.Router);
        route.Route.Subscriptions.Set(_alive[2].Router, "_INBOX.a"u8, default, weight: 0);
        route.Route.Subscriptions.Set(_alive[0].Router, "$SYS.REQ.USER.INFO"u8, default, weight: 0);
        Find(Hour);
        _time.Advance(2 * Hour);
        Assert.Equal([Name(0)], Find(Hour));
        route.Route.Subscriptions.Clear();
        _time.Advance(2 * Hour);
        Assert.Contains(Name(2), Find(Hour));
    }

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void AccountWithAStream_Stays_AlsoWhileThatStoresNothingThatItImports(string subject)
    {
        _table.Apply(new GatewayOptions(), _accounts.Options);
        _alive[2].Router.Replace([], [new(Encoding.ASCII.GetBytes(subject), new Store(), predicate: null, InterestScope.ThisServer) { TakesImports = true }]);
        Find(Hour);
        _time.Advance(2 * Hour);
        Assert.Equal([Name(0)], Find(Hour));
    }

    public void Dispose()
    {
        _operator.Dispose();
        Array.ForEach(_keys, static key => key.Dispose());
    }

    private string Name(int account) => _keys[account].Public;

    /// <summary>A client comes and goes.</summary>
    private void Use(int account)
    {
        _alive[account].TryEnter();
        _alive[account].Close();
    }

    private IReadOnlyList<string> Find(TimeSpan time = default, int? limit = null) => _cache.FindUnused(
        _accounts, new GatewayOptions { SystemAccount = Name(3), Operator = new OperatorOptions { CacheTime = time, MaxAccounts = limit } });

    /// <summary>Four accounts, as they come from elsewhere.</summary>
    private OperatorAccounts Load()
    {
        var none = OperatorAccounts.Load(new OperatorOptions { Operators = [_operator.Jwt] }, now: 0);
        return none.With([.. _keys.Select((key, place) => Read(_operator.SignAccount(
            place == 2 ? new { imports = new[] { new { subject = "a", type = "stream", account = Name(1) } } }
                : place == 1 ? new { exports = new[] { new { subject = "a", type = "stream" } } }
                : (object?)null,
            key)))], now: 0);

        SignedAccount Read(string jwt)
        {
            Assert.Null(none.Read(jwt, out var account));
            return account!;
        }
    }

    private sealed class Store : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message) => Assert.Fail("Nothing is published.");

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush.
        }
    }
}
