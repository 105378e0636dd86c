using Bayou.TestKit;
using Bayou.TestKit.Nats;
using NATS.NKeys;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>The account is known only by its JWT in the directory of nats-server's resolver, and its streams are in a folder named after its key.</summary>
[Trait("Stage", "long")]
public sealed class OperatorTests : IDisposable
{
    private readonly TestOperator _operator = new();
    private readonly TestUserKey _system = new(PrefixByte.Account);
    private readonly TestUserKey _user = new();

    public void Dispose()
    {
        _operator.Dispose();
        _system.Dispose();
        _user.Dispose();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Streams_of_a_signed_account_come_along_and_count_against_its_limits(int count)
    {
        await using var fleet = new Fleet(count);
        foreach (var (place, site) in fleet.Sites.Index())
        {
            site.Configure(more: $$"""
                operator: {{_operator.Jwt}}
                system_account: {{_system.Public}}
                resolver { type: full, dir: "{{site.Store}}.accounts" }
                resolver_preload { {{_system.Public}}: {{_operator.SignAccount(account: _system)}} }
                {{(count > 1 ? fleet.Member(place, "here", ..) : "")}}
                """);
        }

        var history = new RandomHistory(TestSeed.Value, isEncrypted: false, replicas: count);
        var nats = await Task.WhenAll(fleet.Sites.Select(site => fleet.KeepAsync(site.StartNatsServerAsync())));
        await Task.WhenAll(nats.Select(PushAccountAsync));
        List<string> ofNats;
        await using (var client = await ConnectAsync(nats[0], _operator.Account))
        {
            // Only a cluster that knows all its servers makes a stream with a replica on each.
            var spare = $$"""{"name":"SPARE","num_replicas":{{count}} }""";
            await Eventually.HoldsAsync(async () => (await client.TryAsync("$JS.API.STREAM.CREATE.SPARE", spare))?.TryGetProperty("error", out _) == false);
            await history.RunAsync(client, steps: 200);

            // The limit is reached only now, since nats-server 2.9 counts the history's repeated creation against it.
            await client.CreateStreamAsync("LAST");
            ofNats = await new Observation(client, "signed").OfStreamsAsync();
        }

        await Task.WhenAll(nats.Select(static server => server.InterruptAsync()));
        var bayous = await Task.WhenAll(fleet.Sites.Select(site => fleet.KeepAsync(site.StartBayouAsync())));
        await using var later = await ConnectAsync(bayous[^1], _operator.Account);
        foreach (var request in RandomHistory.InfoRequests)
        {
            await Eventually.HoldsAsync(async () => (await later.TryAsync(request))?.TryGetProperty("error", out _) == false);
        }

        Assert.Equal(ofNats, await new Observation(later, "signed").OfStreamsAsync());
        var oneMore = await Assert.ThrowsAsync<InvalidOperationException>(() => later.CreateStreamAsync("BEYOND"));
        Assert.Contains("maximum number of streams", oneMore.Message, StringComparison.Ordinal);
    }

    private Task<NatsConnection> ConnectAsync(ServerProcess server, TestUserKey account) =>
        NatsConnection.ConnectAsBearerAsync(server.Port, _operator.SignUser(_user, new { bearer_token = true }, account));

    private async Task PushAccountAsync(ServerProcess server)
    {
        var streams = RandomHistory.StreamCount + 2;
        var limits = new { subs = -1, data = -1, payload = -1, conn = -1, mem_storage = -1, disk_storage = 100 << 20, streams, consumer = -1 };
        var jwt = _operator.SignAccount(new { limits });
        await using var admin = await ConnectAsync(server, _system);
        await Eventually.HoldsAsync(async () => (await admin.TryAsync("$SYS.REQ.CLAIMS.UPDATE", jwt))?.TryGetProperty("error", out _) == false);
    }
}
