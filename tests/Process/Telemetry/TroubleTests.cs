using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Telemetry;

/// <summary>Clients that are refused or fall behind, as an operator finds them in the log and in metrics.</summary>
[Trait("Stage", "extended")]
public sealed class TroubleTests(TroubleTests.Server fixture) : IClassFixture<TroubleTests.Server>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("ann", """User "ann", Account "SHOP": Wrong password or token""")]
    [InlineData(@"x\n[INF] y", """User "x\n[INF] y": No such user""")]
    public async Task Wrong_login_is_one_line_and_is_counted(string user, string line)
    {
        const string Series = "bayou_reason=\"login\"";
        var server = await fixture.GetAsync();
        var before = ValueOf(await ReadAsync(server, "metrics"), Series);
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", server.Port, Token);
        await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes($$"""CONNECT {"user":"{{user}}","pass":"wrong"}{{"\r\n"}}"""), Token);
        await client.GetStream().CopyToAsync(Stream.Null, Token);

        await server.WaitForLogAsync($"authentication error - {line}");
        Assert.Single(server.Log.Split('\n'), one => one.Contains($"{client.Client.LocalEndPoint}".Split(':')[^1] + " - cid", StringComparison.Ordinal));
        Assert.Equal(before + 1, ValueOf(await ReadAsync(server, "metrics"), Series));
    }

    [Fact]
    public async Task Account_sees_its_own_connections_alone()
    {
        var server = await fixture.GetAsync();
        await using var ann = await NatsConnection.ConnectAsync(server.Port, user: "ann");
        await using var ben = await NatsConnection.ConnectAsync(server.Port, user: "ben");
        var answer = await ben.RequestAsync("$SYS.REQ.SERVER.PING.CONNZ", """{"auth":true,"acc":"SHOP","account":"SHOP"}"""u8);
        var connections = JsonElement.Parse(answer.Payload).GetProperty("data").GetProperty("connections").EnumerateArray();
        Assert.Equal(["ben"], connections.Select(static one => one.GetProperty("authorized_user").GetString()).Distinct());
    }

    [Fact]
    public async Task Consumers_that_are_behind_are_named_and_the_page_stays_short()
    {
        var server = await fixture.GetAsync();
        await using var connection = await NatsConnection.ConnectAsync(server.Port, user: "ann");
        await connection.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","subjects":["s.*"]}""");
        foreach (var (name, filter) in Enumerable.Range(0, 30).Select(static i => ($"few{i}", "s.few")).Append(("all", "")).Append(("none", "s.none")))
        {
            await connection.AskJetStreamAsync(
                $"CONSUMER.CREATE.S.{name}", $$$"""{"stream_name":"S","config":{"durable_name":"{{{name}}}","filter_subject":"{{{filter}}}"}}""");
        }

        foreach (var subject in (string[])["s.few", "s.many", "s.many"])
        {
            await connection.RequestAsync(subject, "x"u8);
        }

        var stan = await StanClient.ConnectAsync(connection, "billing");
        await stan.SubscribeAsync("orders", static request => (request.DurableName, request.MaxInFlight, request.AckWaitInSecs) = ("invoices", 1, 600));
        for (var i = 0; i < 5; i++)
        {
            await stan.PublishAsync("orders", "x");
        }

        // The log has a delivery a moment later, and the instruments show the reading before.
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (await ReadAsync(server, "metrics") is var totals
            && (ValueOf(totals, "bayou_streaming_consumers_lag{"), ValueOf(totals, "bayou_streaming_consumers_pending{")) != (30 + 3 + 4, 1))
        {
            await Task.Delay(100, timeout.Token);
        }

        string[] page;
        do
        {
            await Task.Delay(100, timeout.Token);
            page = await ReadAsync(server, "metrics/consumers");
        }
        while (ValueOf([page.First(static line => line.StartsWith("bayou_consumer_stalled", StringComparison.Ordinal))], "seconds") == 0);

        Assert.Equal(4, ValueOf(page, """bayou_consumer_lag{account="SHOP",stream="orders",consumer="billing/invoices"}"""));
        Assert.Equal(3, ValueOf(page, """bayou_consumer_lag{account="SHOP",stream="S",consumer="all"}"""));
        Assert.Equal(20, page.Count(static line => line.StartsWith("bayou_consumer_lag{", StringComparison.Ordinal)));
    }

    private static async Task<string[]> ReadAsync(ServerProcess server, string page)
    {
        using var client = new HttpClient();
        return (await client.GetStringAsync(new Uri(server.Monitoring, page), Token)).Split('\n');
    }

    private static int ValueOf(string[] page, string series) =>
        int.Parse(page.Single(line => line.Contains(series, StringComparison.Ordinal)).Split("} ")[^1].Split(' ')[0], provider: null);

    public sealed class Server : RunningServer
    {
        protected override string Configuration =>
            """
            jetstream: enabled
            accounts {
              SHOP { jetstream: enabled, users: [ { user: ann, password: ann } ] }
              OTHER { users: [ { user: ben, password: ben } ] }
            }
            """;
    }
}
