using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Monitoring;

/// <summary>The list of troubles that <c>bayou cluster status</c> and the dashboard show.</summary>
public sealed class StatusTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Each_server_names_what_stands_in_the_whole_cluster()
    {
        var settings = $$"""
            jetstream { store_dir: js }
            leafnodes { remotes: [ { url: "nats-leaf://127.0.0.1:{{FreePort.Find()}}" } ] }
            """;
        await using var cluster = await Regions.StartAsync(new RegionPlan("east") { Size = 2, Settings = settings });
        var first = cluster["east", 0];
        await first.WaitForPageAsync("/healthz", static _ => true);
        await using var client = await NatsConnection.ConnectAsync(first.Port);
        await BlockKeyAsync(client);
        using var pages = new HttpClient { BaseAddress = first.Monitoring };
        using var old = new StringContent($$"""{"taken_at":"{{TimeProvider.System.GetUtcNow().AddHours(-3):O}}"}""", Encoding.UTF8, "application/json");
        (await pages.PostAsync(new Uri("bayou/backup/saved", UriKind.Relative), old, Cancellation)).EnsureSuccessStatusCode();

        string[] expected = ["the hub ", "at consumer bank of ORDERS", "stream DEAD holds 1 dead letter", "the last backup began 3 hours ago"];
        foreach (var server in cluster.Servers)
        {
            var page = await server.WaitForPageAsync(
                "/bayou/cluster", answer => Array.TrueForAll(expected, text => answer.ToString().Contains(text, StringComparison.Ordinal)));
            var troubles = page.GetProperty("troubles").EnumerateArray().ToList();
            Assert.Equal(2, troubles.Sum(static trouble => trouble.TryGetProperty("servers", out var servers) ? servers.GetArrayLength() : 0));
            Assert.All(troubles, static trouble => Assert.NotEmpty(trouble.GetProperty("advice").GetString()!));
        }

        // Troubles leave the exit code at 0, since scripts use the command to wait for a server.
        var status = await first.AdministerAsync("cluster status");
        Assert.All(expected, text => Assert.Contains(text, status, StringComparison.Ordinal));
        var metrics = await pages.GetStringAsync(new Uri("metrics/jetstream", UriKind.Relative), Cancellation);
        Assert.Matches("\njetstream_stream_num_dead_letters\\{[^}]*\"DEAD\"} 1\n", metrics);
    }

    private static async Task BlockKeyAsync(NatsConnection client)
    {
        await client.AskJetStreamAsync("STREAM.CREATE.DEAD", """{"name":"DEAD"}""");
        await client.AskJetStreamAsync("STREAM.CREATE.ORDERS", """{"name":"ORDERS"}""");
        await client.AskJetStreamAsync("CONSUMER.CREATE.ORDERS.bank", """
            {"stream_name":"ORDERS","config":{"durable_name":"bank","ack_policy":"explicit",
             "metadata":{"bayou.order_by":"subject","bayou.dead_letters":"DEAD","bayou.on_dead_letter":"wait"}}}
            """);
        await client.RequestAsync("ORDERS", []);
        var inbox = client.Subscribe(UniqueName.Inbox());
        client.Publish("$JS.API.CONSUMER.MSG.NEXT.ORDERS.bank", [], inbox.Subject);
        await client.RequestAsync((await inbox.NextAsync()).ReplyTo, "+TERM"u8.ToArray());
    }
}
