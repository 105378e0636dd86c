using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary><c>leafnodes { }</c> and <c>default_js_domain</c>.</summary>
public sealed class LeafConfigTests
{
    [Theory]
    [InlineData("leafnodes { port: 4222 }", "port and leafnodes.port are both 4222")]
    [InlineData("leafnodes { port: 7422, min_version: '2.7.0' }", "at least \"2.8.0\"")]
    [InlineData("leafnodes { port: 7422, compression: zip }", "off, accept, s2_auto or s2_fast")]
    [InlineData("leafnodes { port: 7422, authorization { user: a, users: [ { user: b } ] } }", "can have user, nkey or users, not several of them")]
    [InlineData("leafnodes { port: 7422, authorization { users: [ { user: b }, { user: b } ] } }", "user \"b\" is defined twice")]
    [InlineData("leafnodes { port: 7422, authorization { account: SHOP } }", "the account \"SHOP\", which is none of the accounts")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', account: SHOP } ] }", "the account \"SHOP\", which is none of the accounts")]
    [InlineData("leafnodes { remotes: [ { urls: [ 'nats://hub.test', 'ws://hub.test' ] } ] }", "must all be WebSockets, or none of them")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', deny_exports: 'a..b' } ] }", "deny_exports has an invalid subject")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', deny_imports: 't.{{account-hash()}}.>' } ] }", "deny_imports would deny nothing")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', proxy { url: 'socks://proxy.test' } } ] }", "an address such as")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', forward { subjects: a } } ] }", "enable jetstream")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', forward { max_bytes: 1MB } } ] }", "forward needs subjects")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', forward { subjects: '>' } } ] }", "cannot begin with a wildcard")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', forward { subjects: ['a.*', 'a.b'] } } ] }", "overlaps with another")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', forward { subjects: a, name: 'x.y' } } ] }", "up to 64 letters")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://hub.test', hub: true, forward { subjects: a } } ] }", "forward or hub, not both")]
    [InlineData("leafnodes { remotes: [ { url: 'a.test', forward { subjects: a } }, { url: 'b.test', forward { subjects: b } } ] }", "a name of its own")]
    [InlineData("default_js_domain { SHOP: centre }", "default_js_domain names \"SHOP\"")]
    public void WhatCannotWork_IsAnError(string text, string expected) => Assert.Contains(expected, LoadText(text).ErrorOutput, StringComparison.Ordinal);

    [Fact]
    public void MqttWithADomainThatIsNoName_IsTurnedOffWithAWarning() => Assert.Contains(
        LoadText("server_name: shop, mqtt { port: 1883, js_domain: 'my own hub' }").Warnings,
        static warning => warning.Contains("js_domain must be a name without spaces", StringComparison.Ordinal));

    [Theory]
    [InlineData("", "enable jetstream in the account \"SHOP\"")]
    [InlineData("jetstream { max_file: 1000 }", "forward needs a max_bytes of at most 1000")]
    public void OutboxThatItsAccountCannotHave_IsAnError(string account, string expected) => WhatCannotWork_IsAnError(
        $"jetstream {{}}, accounts {{ SHOP {{ {account} }} }}, leafnodes {{ remotes: [ {{ url: 'hub.test', account: SHOP, forward {{ subjects: a }} }} ] }}",
        expected);

    [Theory]
    [InlineData("listen: '127.0.0.1:7999', leafnodes { listen: '127.0.0.2:7999' }")]
    [InlineData("leafnodes { remotes: [ { url: '' } ] }")]
    [InlineData("leafnodes { remotes: [ { url: 'nats://:7422' } ] }")]
    public void WhatNatsServerStartsWith_IsNoError(string text) => Assert.NotNull(LoadText(text).Options);

    [Theory, InlineData("ann", true), InlineData("bob", false)]
    public void RemoteThatIsListedTwice_IsAWarning(string user, bool isTwice)
    {
        var loaded = LoadText($"leafnodes {{ remotes: [ {{ url: 'nats://ann:p@hub.test' }}, {{ url: 'nats://{user}:p@hub.test' }} ] }}");
        Assert.NotNull(loaded.Options);
        Assert.Equal(isTwice, loaded.Warnings.Any(static warning => warning.Contains("listed twice", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("url: 'nats://ann:hidden@hub.test:port'", "URL number 1 of a remote is invalid")]
    [InlineData("url: 'nats://hub.test', nkey: hidden", "must be the private key of a user")]
    public void AnError_ShowsNoSecret(string remote, string expected)
    {
        var errors = LoadText($"leafnodes {{ remotes: [ {{ {remote} }} ] }}").ErrorOutput;
        Assert.Contains(expected, errors, StringComparison.Ordinal);
        Assert.DoesNotContain("hidden", errors, StringComparison.Ordinal);
    }
}
