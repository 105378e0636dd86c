using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using NATS.NKeys;
using Xunit;

namespace Bayou.Unit.Gateway.Logins.Operators;

/// <summary>Exports, imports and limits of signed accounts, as options of the server.</summary>
public sealed class AccountAssemblyTests : IDisposable
{
    private const long Now = 1_000_000;

    private readonly TestOperator _operator = new();
    private readonly TestUserKey _importer = new(PrefixByte.Account);

    [Fact]
    public void Claims_BecomeOptions()
    {
        var exporter = _operator.SignAccount(new
        {
            exports = new object[]
            {
                new { subject = "prices.*", type = "stream" },
                new { subject = "ask", type = "service", response_type = "Stream", response_threshold = 5_000_000_000 },
            },
            mappings = new { a = new object[] { new { subject = "b", weight = 40 }, new { subject = "c", weight = 60, cluster = "east" } } },
            limits = new { conn = 5, subs = -1, imports = -1, exports = -1, wildcards = true },
        });
        var (accounts, problems) = Build(exporter, Import(
            new { subject = "prices.*", type = "stream", local_subject = "p.$1" },
            new { subject = "prices.x", type = "stream", to = "old" },
            new { subject = "ask", type = "service", local_subject = "question", share = true },
            new { subject = "older", type = "service", to = "ask" }));
        Assert.Empty(problems);
        Assert.Equal((5, null, 0), (accounts[0].Limits.MaxConnections, accounts[0].Limits.MaxSubscriptions, accounts[0].Limits.MaxPayloadBytes));
        Assert.Equal([("prices.*", false, false, 120), ("ask", true, true, 5)],
            accounts[0].Exports.Select(static export => (export.Subject, export.IsService, export.HasManyResponses, (int)export.Threshold.TotalSeconds)));
        Assert.Equal([new MappingDestination("b", 40), new MappingDestination("c", 60, "east")], Assert.Single(accounts[0].Mappings).Destinations);
        Assert.Equal(
            [("prices.*", "p.$1", false), ("prices.x", "old.prices.x", false), ("ask", "question", true), ("ask", "older", false)],
            accounts[1].Imports.Select(static import => (import.Subject, import.To, import.IsShared)));
        Assert.All(accounts[1].Imports, import => Assert.Equal(_operator.Account.Public, import.Account));
        Assert.Empty(AccountRules.Check(accounts));
    }

    [Fact]
    public void EmptyListsAndRecords_MayBeNull_AsTheToolsOfNatsWriteThem()
    {
        string[]? none = null;
        Assert.Empty(Build(_operator.SignAccount(new { authorization = new { auth_users = none }, imports = none, default_permissions = none })).Problems);
        var odd = Build(_operator.SignAccount(new { exports = new[] { none } }));
        Assert.Contains("it is damaged", Assert.Single(odd.Problems), StringComparison.Ordinal);
    }

    [Fact]
    public void MappingOrTierThatIsNull_CountsAsEmpty()
    {
        string[]? none = null;
        var (accounts, _) = Build(_operator.SignAccount(new { mappings = new { a = none }, limits = new { tiered_limits = new { R1 = none } } }));
        Assert.Empty(Assert.Single(accounts).Storage!);
    }

    /// <summary>On a route, the rest of the subject would be read as a message of another account.</summary>
    [Theory]
    [InlineData("a\t0\r\n\r\nRMSG\tOTHER\tb", false)]
    [InlineData("a b", false)]
    [InlineData("a.b", true)]
    public void SubjectToWhichTheServerPublishes_MustBeOneWord(string subject, bool isValid)
    {
        var mappings = new { m = new[] { new { subject = "{{ random(2) }}." + subject } }, n = new[] { new { subject = "o" } } };
        Assert.Equal(isValid ? "mn" : "n", string.Concat(Build(_operator.SignAccount(new { mappings })).Accounts.Single().Mappings.Select(one => one.Source)));
        object[] claims =
        [
            new { trace = new { dest = subject } },
            new { exports = new[] { new { subject = "ask", type = "service", service_latency = new { sampling = 100, results = subject } } } },
        ];
        Assert.All(claims, one => Assert.Equal(isValid, Build(_operator.SignAccount(one)).Accounts.Count == 1));
    }

    [Fact]
    public void WhatTheExporterDoesNotAllow_IsLeftOut()
    {
        var (accounts, problems) = Build(
            _operator.SignAccount(new { exports = new object[] { new { subject = "a", type = "stream" }, new { subject = "b", type = "service" } } }),
            Import(
                new { subject = "a", type = "stream" }, new { subject = "a", type = "stream" }, new { subject = "a", type = "service" },
                new { subject = "c", type = "stream" }));
        Assert.Equal("a", Assert.Single(accounts[1].Imports).Subject);
        Assert.Equal(3, problems.Count);
    }

    [Fact]
    public void PrivateExport_NeedsAnActivation()
    {
        var free = _operator.SignAccount(new { exports = new object[] { new { subject = "a.*", type = "stream", token_req = true } } });
        var revocations = new Dictionary<string, long> { [_importer.Public] = 1 };
        var revoked = _operator.SignAccount(new { exports = new object[] { new { subject = "a.*", type = "stream", token_req = true, revocations } } });
        Assert.Equal((1, Now + 5), Count(free, Activate("a.x", expires: Now + 5)));
        Assert.Equal((0, null), Count(revoked, Activate("a.x")));
        Assert.Equal((0, null), Count(free, Activate("a.y")));
        Assert.Equal((0, null), Count(free, Activate("a.x", expires: Now)));
        Assert.Equal((0, null), Count(free, Activate("a.x", kind: "service")));
        Assert.Equal((0, null), Count(free, Activate("a.x", signer: _importer)));
        Assert.Equal((0, null), Count(free, ""));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void Activation_NeedsAKeyWithoutAScope(bool isScoped, int imports)
    {
        using var key = new TestUserKey(PrefixByte.Account);
        object[] keys = [isScoped ? new { kind = "user_scope", key = key.Public } : key.Public];
        var exporter = _operator.SignAccount(new { exports = new[] { new { subject = "a.*", type = "stream", token_req = true } }, signing_keys = keys });
        var claims = new { subject = "a.x", kind = "stream", type = "activation", version = 2, issuer_account = _operator.Account.Public };
        Assert.Equal(imports, Count(exporter, TestOperator.Sign(key, _importer.Public, claims)).Count);
    }

    [Fact]
    public void Tiers_TakeThePlaceOfFlatLimits()
    {
        var limits = new { disk_storage = -1, tiered_limits = new { R1 = new { disk_storage = 5 } } };
        var tier = Assert.Single(Build(_operator.SignAccount(new { limits })).Accounts.Single().Storage!);
        Assert.Equal((1, 5), (tier.Replicas, tier.MaxFileBytes));
    }

    [Fact]
    public void Options_StayTheSameObject_WhereAnotherAccountHasChanged()
    {
        var exporter = _operator.SignAccount(new { exports = new object[] { new { subject = "a", type = "stream" } } });
        var before = Load(exporter, Import(new { subject = "a", type = "stream" }));
        using var third = new TestUserKey(PrefixByte.Account);
        Assert.Null(before.Read(_operator.SignAccount(account: third), out var added));
        var with = before.With([added!], Now);
        Assert.Equal([third.Public], with.Changes);
        Assert.Equal(OptionsOf(before), OptionsOf(with).FindAll(account => account.Name != third.Public), ReferenceEqualityComparer.Instance);

        Assert.Null(before.Read(_operator.SignAccount(), out var without));
        var after = with.With([without!], Now);
        Assert.Null(after.Changes);
        Assert.Equal((1, 0), (OptionsOf(before)[1].Imports.Count, OptionsOf(after)[^1].Imports.Count));

        // No account imports from the importer, so it can be added or removed without affecting the others.
        Assert.Equal((0, 3), (OptionsOf(with.Without([_importer.Public], Now))[^1].Imports.Count, with.Count));
        Assert.NotNull(with.Without([_importer.Public], Now).Changes);
        Assert.Null(with.Without([_operator.Account.Public], Now).Changes);
    }

    /// <summary>No login need follow: the importer's streams, and its clients that are connected already, get the messages at once.</summary>
    [Theory]
    [InlineData("stream", true)]
    [InlineData("stream", false)]
    [InlineData("service", true)]
    [InlineData("service", false)]
    public void Activation_OpensAnExportOnlyIfItIsSigned_HoweverTheAccountsArrive(string type, bool isSigned)
    {
        var exporter = _operator.SignAccount(new { exports = new object[] { new { subject = "a", type, token_req = true } } });
        var importer = Import(new { subject = "a", type, token = isSigned ? Activate("a", type) : Forge(Activate("a", type)) });
        var both = new OperatorOptions { Operators = [_operator.Jwt], Accounts = [exporter, importer] };
        OperatorAccounts[] ways =
            [Load(exporter, importer), Push(Load(exporter), importer), Push(Load(importer), exporter), OperatorAccounts.Load(both, Now, Load(exporter))];

        Assert.All(ways, accounts => Assert.Equal(isSigned ? (1, 0) : (0, 1), (OptionsOf(accounts)[1].Imports.Count, accounts.Problems.Count)));

        static OperatorAccounts Push(OperatorAccounts accounts, string text)
        {
            Assert.Null(accounts.Read(text, out var pushed));
            return accounts.With([pushed!], Now);
        }
    }

    [Fact]
    public void ForgedAccount_IsDetectedWhenItIsNeeded_AndLeftOut()
    {
        var exporter = _operator.SignAccount(new { exports = new object[] { new { subject = "a", type = "stream", token_req = true } } });
        var accounts = Load(Forge(exporter), Import(new { subject = "a", type = "stream", token = Activate("a") }));
        Assert.Empty(accounts.Problems);
        Assert.Equal((2, 1), (accounts.Count, OptionsOf(accounts)[^1].Imports.Count));
        Assert.False(accounts.HaveValidSignatures(accounts.Find(_importer.Public)!));
        accounts = accounts.With([], Now);
        Assert.Equal((1, 0), (accounts.Count, OptionsOf(accounts)[^1].Imports.Count));
        Assert.True(accounts.HaveValidSignatures(accounts.Find(_importer.Public)!));
        Assert.Contains(accounts.Problems, problem => problem.Contains(_operator.Account.Public, StringComparison.Ordinal));
    }

    [Fact]
    public void OfTwoJwtsOfAnAccount_TheNewerOneHolds_IfItIsSigned()
    {
        var (older, newer) = (_operator.SignAccount(), Sign(issuedAt: 2));
        Assert.Equal(newer, Assert.Single(Load(newer, older).All).Text);
        var accounts = Load(older, Forge(newer));
        Assert.Equal(older, Assert.Single(accounts.All).Text);
        Assert.Contains("signature", Assert.Single(accounts.Problems), StringComparison.Ordinal);

        string Sign(long issuedAt) =>
            TestOperator.Sign(_operator.Key, _operator.Account.Public, new { type = "account", version = 2 }, issuedAt: issuedAt);
    }

    [Fact]
    public void AccountAgainstItsLimits_IsNone()
    {
        var wide = _operator.SignAccount(new { exports = new object[] { new { subject = "a.*", type = "stream" } }, limits = new { exports = 1 } });
        var (accounts, problems) = Build(wide, _operator.SignAccount(account: _importer));
        Assert.Equal(_importer.Public, Assert.Single(accounts).Name);
        Assert.Contains("wildcard exports", Assert.Single(problems), StringComparison.Ordinal);
    }

    [Fact]
    public void Service_EndsWithItsAccount()
    {
        var exporter = _operator.SignAccount(new { exports = new[] { new { subject = "ask", type = "service" } } }, expires: Now + 5);
        var accounts = Load(exporter);
        Assert.Null(accounts.Read(Import(new { subject = "ask", type = "service" }), out var importer));
        accounts = accounts.With([importer!], Now);
        Assert.Equal((1, Now + 5), (OptionsOf(accounts)[1].Imports.Count, accounts.NextEnd));
        accounts = accounts.With([], Now + 5);
        Assert.Equal((0, null), (OptionsOf(accounts)[1].Imports.Count, accounts.NextEnd));
    }

    public void Dispose()
    {
        _operator.Dispose();
        _importer.Dispose();
    }

    /// <summary>Options of the accounts, those of the importer last.</summary>
    private List<AccountOptions> OptionsOf(OperatorAccounts accounts) => [.. accounts.Options.OrderBy(account => account.Name == _importer.Public)];

    /// <summary>The same JWT with another signature.</summary>
    private static string Forge(string jwt) => jwt[..(jwt.LastIndexOf('.') + 1)] + new string('A', 86);

    /// <summary>Number of imports with this activation, and the time of their end.</summary>
    private (int Count, long? End) Count(string exporter, string token)
    {
        var accounts = Load(exporter, Import(new { subject = "a.x", type = "stream", token }));
        return (OptionsOf(accounts)[1].Imports.Count, accounts.NextEnd);
    }

    private string Activate(string subject, string kind = "stream", long expires = 0, TestUserKey? signer = null) =>
        TestOperator.Sign(signer ?? _operator.Account, _importer.Public, new { subject, kind, type = "activation", version = 2 }, expires);

    private string Import(params object[] imports) =>
        _operator.SignAccount(new { imports = imports.Select(import => TestOperator.Join(import, new { account = _operator.Account.Public })) }, _importer);

    private (IReadOnlyList<AccountOptions> Accounts, IReadOnlyList<string> Problems) Build(params string[] accounts)
    {
        var loaded = Load(accounts);
        return (OptionsOf(loaded), loaded.Problems);
    }

    private OperatorAccounts Load(params string[] accounts) =>
        OperatorAccounts.Load(new OperatorOptions { Operators = [_operator.Jwt], Accounts = accounts }, Now);
}
