using System.Text.Json;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Clients;

/// <summary>Accounts of one server with clients from npm: none notices that another one uses the same names.</summary>
public sealed class AccountStreamingTests(AccountStreamingTests.Server server, NodePrograms programs) : IClassFixture<AccountStreamingTests.Server>
{
    [Fact]
    public async Task Tenants_HaveTheSameNames_ThroughARestart()
    {
        await programs.RunAsync("tenants.mjs", "begin", (await server.GetAsync()).Port);
        await programs.RunAsync("tenants.mjs", "go_on", (await server.KillAndRestartAsync()).Port);
    }

    [Fact]
    public async Task AccountWithoutJetStream_UsesThatOfAnotherOneUnderTheSameSubjects() =>
        await programs.RunAsync("tenants.mjs", "lend", (await server.GetAsync()).Port);

    [Fact]
    [Trait("Stage", "extended")]
    public async Task BucketsOfAnAccount_AreOnThePagesWithItsName()
    {
        var running = await server.GetAsync();
        await programs.RunAsync("tenants.mjs", "bucket", running.Port);
        using var http = new HttpClient { BaseAddress = running.Monitoring };
        var buckets = await http.GetFromJsonAsync<JsonElement>("/bayou/buckets", TestContext.Current.CancellationToken);
        Assert.Equal("SOUTH/config", Assert.Single(buckets.GetProperty("buckets").EnumerateArray()).GetProperty("name").GetString());
        var keys = await http.GetFromJsonAsync<JsonElement>("/bayou/buckets/keys?bucket=SOUTH/config", TestContext.Current.CancellationToken);
        Assert.Equal("blue", Assert.Single(keys.GetProperty("keys").EnumerateArray()).GetProperty("value").GetProperty("text").GetString());
        var stores = await http.GetFromJsonAsync<JsonElement>("/bayou/object_stores", TestContext.Current.CancellationToken);
        Assert.Equal("SOUTH/files", Assert.Single(stores.GetProperty("buckets").EnumerateArray()).GetProperty("name").GetString());
        Assert.Equal("content", await http.GetStringAsync("/bayou/object_stores/content?store=SOUTH/files&name=link", TestContext.Current.CancellationToken));
    }

    public sealed class Server : RunningServer
    {
        protected override string Configuration =>
            """
            jetstream: enabled
            accounts {
              EAST { jetstream: enabled, users: [ { user: east, password: p } ] }
              WEST { jetstream: enabled, users: [ { user: west, password: p } ] }
              SOUTH { jetstream: enabled, users: [ { user: south, password: p } ]
                exports: [ { service: "$JS.API.>", response_type: stream }, { service: "$JS.ACK.>" } ] }
              MIDDLE { jetstream: enabled, users: [ { user: middle, password: p } ]
                imports: [ { service: { account: SOUTH, subject: "$JS.API.>" }, to: "south.API.>" }, { service: { account: SOUTH, subject: "$JS.ACK.>" } } ] }
              $SYS { users: [ { user: admin, password: p } ] }
              NORTH { users: [ { user: north, password: p } ]
                imports: [ { service: { account: SOUTH, subject: "$JS.API.>" } }, { service: { account: SOUTH, subject: "$JS.ACK.>" } } ] }
            }
            """;
    }
}
