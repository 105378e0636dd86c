using Bayou.Hosting.Reloading;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary><c>gateway { }</c>.</summary>
public sealed class SuperClusterConfigTests
{
    private const string East = "name: east, port: 7222";

    [Theory]
    [InlineData("gateway { name: east }", "write port: 7222")]
    [InlineData("cluster { name: west, port: 6222 }, gateway { port: 7222 }", "write name: west")]
    [InlineData($"cluster {{ name: west, port: 6222 }}, gateway {{ {East} }}", "gateway.name must be the name of the cluster: write name: west")]
    [InlineData("gateway { name: 'far east', port: 7222 }", "without spaces")]
    [InlineData("gateway { name: east, port: 4222 }", "port and gateway.port are both 4222")]
    [InlineData($"leafnodes {{ port: 7222 }}, gateway {{ {East} }}", "leafnodes.port and gateway.port are both 7222")]
    [InlineData($"gateway {{ {East}, gateways: [ {{ name: west }} ] }}", "needs a name without spaces and a URL")]
    [InlineData($"gateway {{ {East}, gateways: [ {{ name: west, url: 'nats://ann:hidden@a.test:port' }} ] }}", "URL number 1 of a gateway is invalid")]
    [InlineData($"gateway {{ {East}, authorization {{ token: hidden }} }}", "has no token")]
    [InlineData($"gateway {{ {East}, authorization {{ password: hidden }} }}", "needs a user and a password")]
    [InlineData($"gateway {{ {East}, authorization {{ user: ann, password: '' }} }}", "needs a user and a password")]
    [InlineData($"gateway {{ {East}, tls {{ timeout: 2 }} }}", "gateway.tls.cert_file is missing")]
    public void WhatCannotWork_IsAnErrorWithoutSecrets(string text, string expected)
    {
        var errors = LoadText(text).ErrorOutput;
        Assert.Contains(expected, errors, StringComparison.Ordinal);
        Assert.DoesNotContain("hidden", errors, StringComparison.Ordinal);
    }

    [Fact]
    public void ReloadThatAddsTheBlock_RestartsTheServer() =>
        Assert.Equal("gateway", ReloadPlan.Of(LoadText("port: 4222").Options!, LoadText($"gateway {{ {East} }}").Options!).RestartReason);

    [Fact]
    public void EntriesOfOneName_AreOneWhateverTheirSchemes()
    {
        var options = LoadText($"gateway {{ {East}, gateways: [ {{ name: west, url: 'gateway://a.test' }}, {{ name: west, url: 'b.test:1' }} ] }}").Options!;

        Assert.Equal(["a.test:7222", "b.test:1"], options.Gateway.SuperCluster.Clusters.Single().Urls.Select(static url => url.Address));
    }

    [Fact]
    public void ClusterWithoutAName_TakesThatOfTheGateway()
    {
        var options =
            LoadText($"cluster {{ port: 6222 }}, gateway {{ {East}, gateways: [ {{ name: west, url: 'nats-gateway://a.test' }} ] }}").Options!.Gateway;

        Assert.Equal("east", options.Cluster!.Name);
        Assert.Equal("a.test:7222", options.SuperCluster.Clusters.Single().Urls.Single().Address);
    }

    [Theory]
    [InlineData($"{East}, gateways: [ {{ name: west, url: 'ann:hidden@a.test' }} ]", "gateway gateways")]
    [InlineData($"{East}, authorization {{ user: hidden, password: hidden }}", "gateway user,gateway password")]
    [InlineData($"{East}, reject_unknown_cluster: true", "gateway reject_unknown_cluster = true")]
    [InlineData("name: west, port: 7222", "")]
    public void Reload_TakesAllButNameAndAddress(string keys, string changes)
    {
        var plan = ReloadPlan.Of(LoadText($"gateway {{ {East} }}").Options!, LoadText($"gateway {{ {keys} }}").Options!);

        Assert.Equal((changes, changes.Length == 0), (string.Join(',', plan.Changes), plan.Refusal is not null));
    }
}
