using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>Answers and events for a user of the system account, on a server with JetStream.</summary>
public sealed class SystemUserTests(SystemUserTests.Server running) : IClassFixture<SystemUserTests.Server>
{
    [Theory]
    [InlineData("INFO")]
    [InlineData("STREAM.CREATE.S")]
    [InlineData("CONSUMER.INFO.S.c")]
    public async Task RequestAboutStreams_IsToldThatTheAccountHasNoJetStream(string request)
    {
        await using var admin = await ConnectAsync("admin");
        var answer = await admin.RequestAsync($"$JS.API.{request}", []);
        Assert.Equal(10039, JsonElement.Parse(answer.Payload).GetProperty("error").GetProperty("err_code").GetInt32());
    }

    [Fact]
    public async Task Jsz_NamesTheDomain()
    {
        await using var admin = await ConnectAsync("admin");
        var answer = JsonElement.Parse((await admin.RequestAsync("$SYS.REQ.SERVER.PING.JSZ", [])).Payload);
        Assert.Equal("shop", answer.GetProperty("data").GetProperty("config").GetProperty("domain").GetString());
    }

    [Fact]
    public async Task EachClientThatComesOrGoes_BringsTheConnectionsOfItsAccount()
    {
        await using var admin = await ConnectAsync("admin");
        var events = admin.Subscribe("$SYS.ACCOUNT.EAST.SERVER.CONNS");
        await admin.RoundTripAsync();
        await using (await ConnectAsync("east"))
        {
            await ExpectAsync(1);
            await using (await ConnectAsync("east"))
            {
                await ExpectAsync(2);
            }

            await ExpectAsync(1);
        }

        await ExpectAsync(0);

        async Task ExpectAsync(int count)
        {
            // The event that comes every 30 seconds may repeat the count before.
            var told = JsonElement.Parse((await events.NextAsync()).Payload);
            told = told.GetProperty("conns").GetInt32() == count ? told : JsonElement.Parse((await events.NextAsync()).Payload);
            Assert.Equal((count, count), (told.GetProperty("conns").GetInt32(), told.GetProperty("total_conns").GetInt32()));
        }
    }

    private async Task<NatsConnection> ConnectAsync(string user) => await NatsConnection.ConnectAsync((await running.GetAsync()).Port, user: user);

    public sealed class Server : RunningServer
    {
        protected override string Configuration => """
            jetstream { domain: shop }
            accounts {
              EAST { jetstream: enabled, users: [ { user: east, password: east } ] }
              SYS { users: [ { user: admin, password: admin } ] }
            }
            system_account: SYS
            """;
    }
}
