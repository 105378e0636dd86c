using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration;
using Bayou.TestKit;
using Microsoft.Extensions.Time.Testing;
using NATS.NKeys;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary>Configurations with an operator, as <c>nsc</c> writes them.</summary>
public sealed class OperatorConfigTests : IDisposable
{
    private readonly TestOperator _operator = new();
    private readonly TestUserKey _system = new(PrefixByte.Account);

    [Fact]
    public void Operator_StandsInTheConfigurationOrInAFile()
    {
        var options = Options(_operator.Configuration).Gateway.Operator;
        Assert.Equal((_operator.Jwt, true, null), (Assert.Single(options.Operators), options.HasResolver, options.Directory));
        Assert.Single(options.Accounts);

        const string Text = "operators: [ a.jwt ]\nsystem_account: {0}\nresolver {{ type: full, dir: accounts, allow_delete: true }}";
        var file = $"-----BEGIN NATS OPERATOR JWT-----\n{_operator.Jwt}\n------END NATS OPERATOR JWT------\n";
        var loaded = ServerConfiguration.Load(["-c", ConfFile], With((ConfFile, string.Format(null, Text, _system.Public)), ("a.jwt", file)));
        options = Valid(loaded).Gateway.Operator;
        Assert.Equal((_operator.Jwt, "accounts", true), (Assert.Single(options.Operators), options.Directory, options.AllowDelete));
    }

    /// <summary>nats-server refuses such a file. Released versions of Bayou start with it.</summary>
    [Theory]
    [InlineData("URL(http://accounts.test/)", true)]
    [InlineData("MEMORY", false)]
    public void PreloadsBesideAUrl_AreAWarning(string resolver, bool isWarned) => Assert.Equal(
        isWarned,
        LoadText(_operator.Configuration.Replace("resolver: MEMORY", $"resolver: {resolver}", StringComparison.Ordinal)).Warnings.Any(
            static warning => warning.Contains("while the resolver's URL is down", StringComparison.Ordinal)));

    [Theory]
    [InlineData("authorization { users: [ { user: a, password: b } ] }", true)]
    [InlineData("authorization { user: a, password: b }", true)]
    [InlineData("authorization { timeout: 2 }", false)]
    public void LoginsOfLeavesBesideAnOperator_AreAWarning(string logins, bool isWarned) => Assert.Equal(
        isWarned,
        LoadText($"{_operator.Configuration}\nleafnodes {{ port: 7422, {logins} }}").Warnings.Any(
            static warning => warning.Contains("in place of the operator", StringComparison.Ordinal)));

    /// <summary>nats-server refuses a name that is no key. Released versions of Bayou start with it.</summary>
    [Theory]
    [InlineData("account: notankey", true)]
    [InlineData("account: ABJHLOVMPA4CI6R5KLNGOB4GSLNIY7IOUPAJC4YFNDLQVIOBYQGUWVLA", true)]
    [InlineData("timeout: 2", false)]
    public void AccountOfLeavesBesideAnOperator_IsAWarning_AlsoInATest(string keys, bool isWarned)
    {
        const string Warning = "leafnodes.authorization.account has no effect";
        var text = $"{_operator.Configuration}\nleafnodes {{ port: 7422, authorization {{ {keys} }} }}";
        var (started, tested) = (LoadText(text), LoadText(text, "-t"));
        Valid(started);
        Assert.Equal(isWarned, started.Warnings.Any(static warning => warning.Contains(Warning, StringComparison.Ordinal)));
        Assert.Equal((0, isWarned), (tested.ExitCode, tested.ErrorOutput.Contains(Warning, StringComparison.Ordinal)));
    }

    [Fact]
    public void Resolver_HasTheKeysOfNatsServer()
    {
        var text = $"operator: {_operator.Jwt}\nsystem_account: {_system.Public}\n";
        var full = Options($"{text}resolver {{ type: full, dir: a, allow_delete: true, hard_delete: true, interval: \"2m\", limit: 1000, timeout: \"3s\" }}");
        Assert.Equal(
            (false, true, true, 120, 1000, 3),
            Describe(full.Gateway.Operator));
        var cache = Options($"{text}resolver {{ type: cache, dir: a, ttl: 1h }}").Gateway.Operator;
        Assert.Equal((true, 3600, (int?)null), (cache.IsCache, (int)cache.CacheTime.TotalSeconds, cache.MaxAccounts));
        Assert.Null(Options($"{text}resolver {{ type: memory, dir: a }}").Gateway.Operator.Directory);

        static (bool, bool, bool, int, int?, int) Describe(OperatorOptions options) => (
            options.IsCache, options.AllowDelete, options.DeletesForGood, (int)options.SyncInterval.TotalSeconds, options.MaxAccounts,
            (int)options.LookupTimeout.TotalSeconds);
    }

    [Fact]
    public void SignaturesOfConfiguredAccounts_AreCheckedByATestOfTheConfiguration()
    {
        var account = _operator.SignAccount();
        var forged = _operator.Configure((_operator.Account, account[..(account.LastIndexOf('.') + 1)] + new string('A', 86)));
        Valid(LoadText(forged));
        var tested = ServerConfiguration.Load(["-t", "-c", ConfFile], With((ConfFile, forged)));
        Assert.Contains("resolver_preload has an invalid JWT", string.Join('\n', tested.Errors), StringComparison.Ordinal);
    }

    [Fact]
    public void OperatorThatHasExpired_PreventsAStart_ButNoReload()
    {
        var trusted = TestOperator.Sign(_operator.Key, _operator.Key.Public, new { type = "operator", version = 2 }, expires: 10);
        var reload = With((ConfFile, $"operator: {trusted}\nresolver: MEMORY"));
        Valid(ServerConfiguration.Load(["-c", ConfFile], reload));
        Valid(StartAt(9));
        Assert.Contains("is not valid: claim is expired", Assert.Single(Errors(StartAt(10))), StringComparison.Ordinal);

        LoadResult StartAt(long now) =>
            ServerConfiguration.Load(["-c", ConfFile], reload with { StartClock = new FakeTimeProvider(DateTimeOffset.FromUnixTimeSeconds(now)) });
    }

    [Theory]
    [InlineData("resolver: URL(http://localhost:9090/jwt/v1/accounts/)")]
    [InlineData("resolver: 'url(\"http://localhost:9090/jwt/v1/accounts/\")'")]
    public void AccountsMayComeByUrl(string setting) =>
        Assert.Equal("http://localhost:9090/jwt/v1/accounts/", Options($"operator: {_operator.Jwt}\n{setting}").Gateway.Operator.Url);

    [Theory]
    [InlineData("accounts { A {} }", "accounts cannot be used with operator")]
    [InlineData("authorization { users: [ { user: a, password: b } ] }", "users cannot be used with operator")]
    [InlineData("no_auth_user: a", "no_auth_user cannot be used")]
    [InlineData("resolver_pinned_accounts: [ A ]", "must be public keys of accounts, not \"A\"")]
    [InlineData("resolver_preload { A: eyJ }", "resolver_preload has an invalid JWT")]
    [InlineData("resolver: URL(a)", "must be MEMORY, URL(http://host/path/), or a block")]
    [InlineData("resolver { type: half, dir: a }", "type must be full, cache or memory")]
    [InlineData("resolver { type: full }", "needs a dir")]
    [InlineData("resolver { type: full, dir: a, ttl: 1h }", "ttl has no effect on a resolver of type full")]
    [InlineData("resolver { type: full, dir: a, hard_delete: true }", "hard_delete has no effect without allow_delete")]
    [InlineData("resolver { type: full, dir: a, interval: 0s }", "must be positive")]
    [InlineData("resolver { type: cache, dir: a, interval: 1m }", "interval has no effect on a resolver of type cache")]
    [InlineData("resolver { type: cache, dir: a, allow_delete: true }", "allow_delete has no effect on a resolver of type cache")]
    [InlineData("resolver { type: full, dir: a }", "system_account is missing")]
    public void WhatAnOperatorExcludes_IsAnError(string setting, string error) =>
        Assert.Contains(error, string.Join('\n', Errors(LoadText($"{_operator.Configuration}{setting}"))), StringComparison.Ordinal);

    [Theory]
    [InlineData("operator: {0}", "operator needs a resolver")]
    [InlineData("operator: {0}x\nresolver: MEMORY", "operator JWT cannot be read")]
    [InlineData("operator: missing.jwt\nresolver: MEMORY", "operator JWT cannot be read")]
    [InlineData("trusted_keys: [ x ]\nresolver: MEMORY", "must be public keys of operators, not \"x\"")]
    public void OperatorThatCannotBeTrusted_IsAnError(string text, string error) =>
        Assert.Contains(error, string.Join('\n', Errors(LoadText(string.Format(null, text, _operator.Jwt)))), StringComparison.Ordinal);

    public void Dispose()
    {
        _operator.Dispose();
        _system.Dispose();
    }
}
